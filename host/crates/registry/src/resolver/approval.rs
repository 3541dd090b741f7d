//! What a provider asks for, and how much of that is already approved.

use pravo_model::capability::{Capabilities, CapabilityError, Grants};

use super::{ResolvedProvider, VerifiedComponent};
use crate::binary::{LockedBinary, LockedGateway};
use crate::requirement::Wanted;
use crate::{Artifact, Entry, Error, Origin};

/// Fills in the approvals of a new entry. A previous approval stays for as long as the capability
/// is asked for, even in another version, so an upgrade asks only for what is new. A move to, from
/// or between repositories asks for everything again.
pub(super) fn carry_over(
    wanted: &Wanted,
    previous: Option<&Entry>,
    mut artifact: Artifact<VerifiedComponent>,
    mut notes: Vec<String>,
) -> Result<ResolvedProvider, Error> {
    let previous = previous.filter(|previous| match (previous, &artifact) {
        (Entry::Component(previous), Artifact::Component(new)) => {
            new.locked.source.inherits_approvals_of(&previous.source)
        }
        _ => true,
    });
    let still_approved = |asked: &Capabilities| -> Grants {
        asked
            .iter()
            .filter(|capability| previous.is_some_and(|entry| entry.approves(capability)))
            .collect()
    };
    let (asked, are_defaults_approved) = match &mut artifact {
        Artifact::Component(VerifiedComponent { locked, .. }) => {
            let allowed = wanted.of_component();
            allowed
                .check_wildcards(&locked.needs)
                .map_err(|error| Error::Allow {
                    package: wanted.package.to_string(),
                    error,
                })?;
            let asked = locked.needs.union(&allowed);
            locked.approved = still_approved(&asked);
            // These are asked for by the operator's environment and by the providers'
            // configurations, which differ between machines.
            if let Some(previous) = previous {
                locked
                    .approved
                    .proxies
                    .clone_from(&previous.approved().proxies);
                locked
                    .approved
                    .clusters
                    .clone_from(&previous.approved().clusters);
                let pins = previous
                    .approved()
                    .net
                    .iter()
                    .filter(|pin| asked.net.iter().any(|template| pin.is_pin_of(template)));
                locked.approved.net.extend(pins.cloned());
            }
            if locked.source == Origin::Bundled {
                locked.approved = locked.approved.union(&locked.needs);
                if let Some(previous) = previous.and_then(Entry::as_component) {
                    locked.named.clone_from(&previous.named);
                }
            }
            (asked, true)
        }
        Artifact::Binary(binary) => {
            let (asked, previous) = (
                wanted.allowed.clone().unwrap_or_default(),
                previous.and_then(Entry::as_binary),
            );
            if let Some(template) = asked.net.iter().find(|host| host.is_template()) {
                let reason = "only a component can take its host from a setting; list the host \
                              instead, or add gateway: true"
                    .to_owned();
                let error = CapabilityError {
                    what: "grant for a Terraform provider",
                    text: format!("net {template}"),
                    reason,
                };
                return Err(Error::Allow {
                    package: wanted.package.to_string(),
                    error,
                });
            }
            let ignored = asked
                .net
                .iter()
                .filter(|host| host.terms().has_credential());
            notes.extend(ignored.map(|host| {
                format!("the credential for {host} is ignored; it needs gateway: true in $allow")
            }));
            binary.locked.approved = still_approved(&asked);
            binary.locked.gateway = gateway(wanted, previous);
            (
                asked,
                previous.is_some_and(|previous| !previous.requires_gateway()),
            )
        }
    };
    let is_binary = artifact.as_binary().is_some();
    let behind_gateway = wanted.behind_gateway.clone().filter(|_| is_binary);
    let needs_defaults = is_binary && wanted.allowed.is_some();
    Ok(ResolvedProvider {
        artifact,
        asked,
        behind_gateway,
        needs_defaults,
        are_defaults_approved,
        notes,
    })
}

/// The approvals of a binary behind the gateway. If the specification no longer asks for the
/// gateway, they are kept, because a removed instance may still have objects to destroy. `init`
/// withdraws them once it has seen the state.
fn gateway(wanted: &Wanted, previous: Option<&LockedBinary>) -> Option<LockedGateway> {
    let kept = previous.and_then(|previous| previous.gateway.clone());
    let Some(asked) = &wanted.behind_gateway else {
        return kept;
    };
    let Some(kept) = kept else {
        return Some(LockedGateway {
            optional: previous.is_some() && wanted.allowed.is_some(),
            ..LockedGateway::default()
        });
    };
    let unapproved = kept.unapproved(asked);
    let approved = asked
        .iter()
        .filter(|capability| unapproved.iter().all(|new| new != *capability))
        .collect();
    Some(LockedGateway { approved, ..kept })
}
