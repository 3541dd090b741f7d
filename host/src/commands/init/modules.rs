//! The output of `pravo init` about modules, both CUE's and Terraform's.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::text::one_line;
use pravo_registry::terraform_modules::LockedTree;
use pravo_registry::{LockFile, LockedModule};

/// The maximum length of the names of calls in a line.
const MAX_NAMES: usize = 200;

/// Describes each module, and the version that it had before.
pub(super) fn describe(lock: &LockFile, before: &LockFile) -> String {
    let previous = by_call(before);
    let of_cue = lock
        .modules()
        .iter()
        .map(|(name, module)| describe_cue_module(name, module, before));
    let of_terraform = lock
        .terraform_modules()
        .iter()
        .map(|pin| describe_terraform_module(pin, &previous));
    of_cue.chain(of_terraform).collect()
}

/// Describes a CUE module, and its version in the `before` lock file if that differs.
fn describe_cue_module(name: &str, module: &LockedModule, before: &LockFile) -> String {
    let LockedModule { version, digest } = module;
    let was = before
        .modules()
        .get(name)
        .filter(|was| was.version != *version)
        .map(|was| format!("  was {}\n", was.version));
    format!(
        "{} {version} (module {:.12})\n{}",
        name.split('@').next().unwrap_or(name),
        digest.hex(),
        was.unwrap_or_default()
    )
}

/// Describes a Terraform module with its calls, and the releases that it replaces. `previous` has
/// the module that was locked for each call.
fn describe_terraform_module(pin: &LockedTree, previous: &BTreeMap<&str, &LockedTree>) -> String {
    let mut replaced = BTreeSet::new();
    for was in pin
        .calls
        .iter()
        .filter_map(|call| previous.get(call.as_str()))
    {
        if was.hash != pin.hash || !was.is_release_of(pin) {
            let remark = if was.is_release_of(pin) {
                ", whose files have changed since"
            } else {
                ""
            };
            replaced.insert(format!("  was {}{remark}\n", describe_release(was)));
        }
    }

    let calls: Vec<&str> = pin.calls.iter().map(String::as_str).collect();
    let calls = one_line(&calls.join(", "), MAX_NAMES);
    format!(
        "{}\n  called as {calls}\n{}",
        describe_release(pin),
        replaced.into_iter().collect::<String>()
    )
}

/// A line for each module whose entry would change.
pub(super) fn changes(before: &LockFile, wanted: &LockFile) -> Vec<String> {
    let of_cue = |lock: &LockFile| {
        lock.modules()
            .iter()
            .map(|(name, locked)| (name.clone(), locked.clone()))
            .collect()
    };
    let of_terraform = |lock| {
        by_call(lock)
            .into_iter()
            .map(|(call, pin)| (format!("the module {}", one_line(call, MAX_NAMES)), pin))
            .collect()
    };
    let mut lines = differences(
        &of_cue(before),
        &of_cue(wanted),
        LockedModule::eq,
        |locked| locked.version.clone(),
    );
    lines.extend(differences(
        &of_terraform(before),
        &of_terraform(wanted),
        |was: &&LockedTree, is| was.is_same(is),
        |pin| describe_release(pin),
    ));
    lines
}

/// A line for each name that is new in `wanted`, has a different entry there, or is only in
/// `before`. `show` describes an entry.
fn differences<T>(
    before: &BTreeMap<String, T>,
    wanted: &BTreeMap<String, T>,
    is_same: fn(&T, &T) -> bool,
    show: fn(&T) -> String,
) -> Vec<String> {
    let changed = wanted
        .iter()
        .filter_map(|(name, is)| match before.get(name) {
            None => Some(format!("{name} is not locked")),
            Some(was) => (!is_same(was, is))
                .then(|| format!("{name} is {}, but locked as {}", show(is), show(was))),
        });
    changed
        .chain(
            before
                .keys()
                .filter(|name| !wanted.contains_key(*name))
                .map(|name| format!("{name} is not used")),
        )
        .collect()
}

/// The locked Terraform module of each module call.
fn by_call(lock: &LockFile) -> BTreeMap<&str, &LockedTree> {
    lock.terraform_modules()
        .iter()
        .flat_map(|pin| pin.calls.iter().map(move |call| (call.as_str(), pin)))
        .collect()
}

fn describe_release(pin: &LockedTree) -> String {
    format!("{} (module {:.12})", pin.name(), pin.hash.hex())
}
