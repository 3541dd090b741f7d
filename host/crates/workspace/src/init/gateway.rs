//! Approval of what a binary's instances need behind the gateway, and of the instances that run without it.
//!
//! The hosts and logins of a well-known provider follow from its settings, and only the evaluation shows whether a `#Provider` without
//! `gateway: true` is an instance. So `init` asks about both along with the connections of components.

use std::path::PathBuf;

use pravo_model::capability::{Allow, Capabilities, Capability, InstanceAllow, Needs};
use pravo_model::schema::ProviderSchema;
use pravo_net::egress::Proxies;
use pravo_registry::binary::{LockedBinary, LockedGateway};
use pravo_registry::{Package, Resolution};
use pravo_specification::Root;

use super::connections::{Changes, note_unused, proxies_for};
use super::instances::{Instance, Instances, Origin};
use crate::providers::{gateway_options, program, wasm_host};
use crate::{Error, LoadedRoot, Loader};

/// What the instances of one binary use.
#[derive(Default)]
struct Usage {
    /// `None` if no instance runs behind the gateway.
    behind_gateway: Option<Needs>,
    /// What the removed instances without the gateway ask for, or `None` if no instance runs without it.
    without_gateway: Option<Capabilities>,
    /// Whether they may need more.
    is_partial: bool,
}

/// Approves what the instances of a binary need, and withdraws a way of running it that none uses.
pub(super) fn extend(loader: &Loader, root: &LoadedRoot, instances: &Instances, entry: &mut LockedBinary) -> Result<Changes, Error> {
    let package = entry.package.to_string();
    let Some(mut gateway) = entry.gateway.clone() else { return Ok(Changes::default()) };
    let usage = Usage::of(loader, instances, entry, &gateway, &*root.providers.schema(&package)?)?;
    let is_written = |behind_gateway| root.root.allows(&package).iter().any(|allow| allow.gateway == behind_gateway);
    let (mut lines, mut withdrawn) = (Vec::new(), Vec::new());
    if let Some(asked) = &usage.without_gateway {
        if !std::mem::replace(&mut gateway.optional, true) {
            lines.push(format!("needs to run without the gateway, with {}", pravo_legacy::default_grants(&entry.package.short())));
        }
        let new = entry.unapproved(asked);
        lines.extend(new.iter().map(|capability| format!("needs {capability}")));
        entry.approved = entry.approved.union(&new);
    } else if gateway.optional && !instances.is_partial && is_written(false) {
        let note = "without the gateway, which this run does not use; set optional = false in its entry to withdraw that";
        loader.reporter.note(&format!("Note: pravo.lock also approves running {} {note}.", entry.package.short()));
    } else if gateway.optional && !instances.is_partial {
        gateway.optional = false;
        withdrawn.push("no longer runs without the gateway".to_owned());
    }
    if usage.behind_gateway.is_none() && gateway.optional && !instances.is_partial && !is_written(true) {
        entry.gateway = None;
        withdrawn.push("no longer runs behind the gateway".to_owned());
        return Ok(Changes::new(lines, withdrawn));
    }
    let needs = usage.behind_gateway.unwrap_or_default();
    lines.extend(connect(&mut gateway, &needs, &Proxies::new(loader.environment())));
    if !usage.is_partial {
        unused(&gateway, &needs).for_each(|unused| note_unused(loader, &unused));
    }
    entry.gateway = Some(gateway);
    Ok(Changes::new(lines, withdrawn))
}

/// Checks that this machine can give what `$allow` asks for behind the gateway, before anything is approved or started.
pub(super) fn check_machine(loader: &Loader, root: &Root, resolution: &Resolution) -> Result<(), Error> {
    for package in resolution.binaries().map(|binary| &binary.locked.package) {
        let mut allows = root.allows(&package.to_string()).iter().filter(|allow| allow.gateway).map(|allow| &allow.capabilities);
        allows.try_for_each(|allow| check_isolation(loader, package, allow, &allow.asked()))?;
    }
    Ok(())
}

fn check_isolation(loader: &Loader, package: &Package, allow: &Allow, needs: &Needs) -> Result<(), Error> {
    let (name, is_reviewed) = (package.short(), loader.trust().is_reviewed());
    let isolation = pravo_legacy::instance_isolation(loader.environment(), &name, allow, needs, is_reviewed);
    isolation.map(drop).map_err(|reason| Error::message("init.gateway", format!("provider {name} cannot run behind the gateway: {reason}")))
}

impl Usage {
    fn of(loader: &Loader, instances: &Instances, entry: &LockedBinary, gateway: &LockedGateway, schema: &ProviderSchema) -> Result<Self, Error> {
        // Nothing is started, so the executable is not needed.
        let binary = program(loader, entry, PathBuf::new()).behind_gateway(gateway_options(loader, &wasm_host(loader)?, gateway));
        let mut usage = Self { is_partial: instances.is_partial, ..Self::default() };
        // The configuration at the last apply is not used for as long as the specification has the instance.
        for instance in instances.of(entry.package.to_string()).filter(|instance| instance.origin != Origin::Applied) {
            let failed = |reason: String| Error::message("init.gateway", format!("{}: {reason}", instance.address));
            let allow = InstanceAllow::parse(&instance.binding.allow).map_err(|error| failed(error.to_string()))?;
            if !allow.gateway {
                let asked = usage.without_gateway.get_or_insert_default();
                if instance.origin == Origin::Removed {
                    *asked = asked.union(&allow.capabilities.asked());
                }
                continue;
            }
            let asked = allow.capabilities.asked();
            let needs = match binary.gateway_needs(schema, &allow.capabilities, &instance.config) {
                Ok(needs) => needs,
                Err(reason) if instance.origin == Origin::Specification && instance.config.is_wholly_known() => return Err(failed(reason)),
                Err(reason) => {
                    loader.reporter.note(&later(instance, instances, &reason));
                    usage.is_partial = true;
                    asked
                }
            };
            check_isolation(loader, &entry.package, &allow.capabilities, &needs)?;
            usage.behind_gateway = Some(usage.behind_gateway.unwrap_or_default().union(&needs));
        }
        Ok(usage)
    }
}

fn later(instance: &Instance, instances: &Instances, reason: &str) -> String {
    if instance.origin == Origin::Removed {
        format!("{}: the hosts of this removed instance are not known: {reason}", instance.address)
    } else {
        format!("{}: its hosts are not known yet ({reason}); {}", instance.address, instances.advice())
    }
}

/// Approves these needs, and the proxies for their hosts. Returns a line for each change.
fn connect(gateway: &mut LockedGateway, needs: &Needs, configured: &Proxies) -> Vec<String> {
    let new = gateway.unapproved(&needs.union(&proxies_for(needs.net.iter(), configured)));
    let mut lines: Vec<String> = new.iter().map(|capability| format!("needs {}", pravo_legacy::describe_need(&capability))).collect();
    for cluster in &new.clusters {
        // People connect to the same cluster with different plugins and proxies, so those approvals coexist.
        let moved = gateway.connections.clusters.extract_if(.., |old| {
            old.selector == cluster.selector
                && (&old.server, &old.authority) != (&cluster.server, &cluster.authority)
                && !needs.clusters.contains(old)
        });
        lines.extend(moved.map(|old| format!("no longer uses {old}")));
    }
    gateway.connections = gateway.connections.union(&new);
    lines
}

/// The approved connections that cover none of these needs. Proxies are left out, because other machines use other ones.
fn unused(gateway: &LockedGateway, needs: &Needs) -> impl Iterator<Item = String> {
    let is_used = |approved: &Capability| {
        let approved = Capabilities::from_iter([approved.clone()]);
        needs.iter().any(|need| approved.covers(&need))
    };
    gateway.connections.iter().filter(move |approved| !is_used(approved)).filter_map(|approved| match approved {
        Capability::Proxy(_) => None,
        Capability::Net(host) => Some(format!("host {host}{}", host.terms())),
        other => Some(other.to_string()),
    })
}
