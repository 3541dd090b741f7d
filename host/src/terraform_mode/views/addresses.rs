//! `state list`, and Terraform's order of addresses.

use std::fmt::Display;
use std::str::FromStr;

use pravo_diag::{Diagnostic, Subcommand, codes, message};
use pravo_model::specification::Kind;
use pravo_terraform::address::{InstancePath, ModulePath, Target};
use pravo_workspace::{Loader, migration};

use super::objects::ResourceTypes;
use crate::exit::Failure;

/// Lists the addresses in the state, one per line. If any are `wanted`, lists what each of those
/// selects, and fails if one selects nothing. With an `id`, lists only the objects that have it.
pub(super) fn list(
    loader: &Loader,
    wanted: &[String],
    id: Option<&str>,
) -> Result<String, Failure> {
    let listing = migration::project_state(loader)?.listing()?;
    let mut records: Vec<_> = listing.records.iter().collect();
    records.sort_by_cached_key(|listed| order(&listed.path));

    if !wanted.is_empty() {
        let all = std::mem::take(&mut records);
        for text in wanted {
            let target = parse(text)?;
            let earlier = records.len();
            records.extend(all.iter().filter(|listed| selects(&target, &listed.path)));
            if records.len() == earlier {
                return Err(not_found(text));
            }
        }
    }

    let mut lines = String::new();
    let types = id.map(|_| ResourceTypes::new(loader, &listing.tree));
    for listed in records {
        if let Some(types) = &types {
            let objects = types.objects(listed)?;
            let current = objects.iter().find(|object| object.deposed.is_none());
            if current.and_then(|object| object.value.attribute("id").as_str()) != id {
                continue;
            }
        }
        lines.push_str(&format!("{}\n", listed.path));
    }
    Ok(lines)
}

/// The key that sorts addresses as Terraform does: outer modules come first, and data sources
/// before the resources next to them.
pub(super) fn order(path: &InstancePath) -> impl Ord + use<> {
    let is_managed = path.resource.kind == Kind::Resource;
    (
        path.module.0.len(),
        path.module.clone(),
        is_managed,
        path.resource.clone(),
        path.key.clone(),
    )
}

pub(super) fn parse<T: FromStr<Err: Display>>(text: &str) -> Result<T, Failure> {
    text.parse()
        .map_err(|reason| error(format!("{text:?} is not a valid address: {reason}")))
}

pub(super) fn not_found(address: &str) -> Failure {
    error(format!("the state has no object at {address}"))
}

fn error(summary: String) -> Failure {
    let error = Diagnostic::error(codes::STATE_ADDRESS, summary);
    let help = message!("{} shows the addresses in the state", Subcommand::StateList);
    Failure::of(error.with_help(help))
}

/// Whether `path` is the target or is within it. A target without a key selects all instances.
fn selects(target: &Target, path: &InstancePath) -> bool {
    match target {
        Target::Resource(InstancePath {
            module,
            resource,
            key,
        }) => {
            (module, resource) == (&path.module, &path.resource)
                && (key.is_none() || *key == path.key)
        }
        Target::Module(ModulePath(calls)) => {
            calls.split_last().is_none_or(|((name, key), outer)| {
                let call = path.module.0.strip_prefix(outer).and_then(<[_]>::first);
                call.is_some_and(|call| call.0 == *name && (key.is_none() || call.1 == *key))
            })
        }
    }
}
