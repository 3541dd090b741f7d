//! What `pravo init` says about providers and the lock file.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_model::capability::{Capabilities, Grants};
use pravo_registry::binary::{ProviderAddress, ResolvedBinary};
use pravo_registry::{Lock, Package, Resolved};
use pravo_workspace::Environment;
use pravo_workspace::init::Resolution;

use crate::exit::Failure;

pub(super) const OUTDATED: &str = "pravo.lock is out of date";

/// Something that a provider needs, and whether it is approved.
type Need = (String, bool);

/// What was chosen, from where, and what it needs.
pub(super) fn describe(resolution: &Resolution, before: &Lock, environment: &Environment) -> String {
    let components = resolution.components.iter().map(component);
    let binaries = resolution.binaries.iter().map(|one| binary(one, before));
    let confinement = resolution.binaries.first().map(|_| format!("\n{}\n", pravo_legacy::confinement_in(environment)));
    components.chain(binaries).chain(confinement).collect()
}

fn component(one: &Resolved) -> String {
    let locked = &one.locked;
    let mut lines = vec![format!("{} {} ({})", locked.package.short(), locked.version, locked.source)];
    let before = one.before.as_ref().filter(|before| before.version != locked.version || before.hash != locked.hash);
    lines.extend(before.map(|before| format!("was {} {:.12}", before.version, before.hash.hex())));
    paragraph(lines, needs(&one.asked, &locked.approved))
}

fn binary(one: &ResolvedBinary, before: &Lock) -> String {
    let locked = &one.binary.locked;
    let version = if one.binary.is_override() { String::new() } else { format!(" {}", locked.version) };
    let mut lines = vec![format!("{}{version} ({}{})", locked.package.short(), ProviderAddress::SCHEME, locked.source)];
    let before = before.binary(&locked.package).filter(|before| before.version != locked.version && !one.binary.is_override());
    lines.extend(before.map(|before| format!("was {}", before.version)));
    lines.extend_from_slice(&one.notes);
    paragraph(lines, binary_needs(one))
}

fn paragraph(mut lines: Vec<String>, needs: Vec<Need>) -> String {
    lines
        .extend(needs.into_iter().map(|(need, is_approved)| format!("needs {need} ({})", if is_approved { "approved" } else { "not approved yet" })));
    lines.join("\n  ") + "\n"
}

fn needs(asked: &Capabilities, approved: &Grants) -> Vec<Need> {
    asked.iter().map(|capability| (capability.to_string(), approved.covers(&capability))).collect()
}

fn binary_needs(one: &ResolvedBinary) -> Vec<Need> {
    let locked = &one.binary.locked;
    let asked = one.asked.iter().map(|capability| (capability.to_string(), locked.approves(&capability)));
    let inputs = locked.inputs.iter().map(|path| (format!("fs read on the input {path}"), true));
    [(pravo_legacy::default_grants(&locked.package.short()), one.is_approved)].into_iter().chain(asked).chain(inputs).collect()
}

/// A line for each need that is not approved.
pub(super) fn unapproved(resolution: &Resolution) -> Vec<String> {
    let components = resolution.components.iter().map(|one| (&one.locked.package, needs(&one.asked, &one.locked.approved)));
    let binaries = resolution.binaries.iter().map(|one| (&one.binary.locked.package, binary_needs(one)));
    let mut lines = Vec::new();
    for (package, needs) in components.chain(binaries) {
        lines.extend(needs.iter().filter(|(_, is_approved)| !is_approved).map(|(need, _)| format!("{}: {need}", package.short())));
    }
    lines
}

/// The failure of `--check`, with a line for each package whose entry would change.
pub(super) fn outdated(file: Option<&Lock>, wanted: &Lock) -> Failure {
    let before = file.cloned().unwrap_or_default();
    let packages: BTreeSet<&Package> = before.packages().chain(wanted.packages()).collect();
    let changed =
        packages.into_iter().filter(|package| (before.get(package), before.binary(package)) != (wanted.get(package), wanted.binary(package)));
    let lines: Vec<String> =
        changed.map(|package| format!("{} {}", package.short(), change(entry(&before, package), entry(wanted, package)))).collect();
    needs_init(if file.is_some() { OUTDATED } else { "there is no pravo.lock" }, &lines)
}

pub(super) fn needs_init(summary: &str, lines: &[String]) -> Failure {
    Failure::of(Diagnostic::error("init.outdated", summary).with_detail(lines.join("\n")).with_help("Run pravo init, and commit pravo.lock."))
}

/// A package's version and source as text, and its grants.
fn entry<'l>(lock: &'l Lock, package: &Package) -> Option<(String, &'l Grants)> {
    let component = lock.get(package).map(|entry| (format!("{} ({})", entry.version, entry.source), &entry.approved));
    component.or_else(|| lock.binary(package).map(|entry| (format!("{} ({})", entry.version, entry.source), &entry.approved)))
}

fn change(before: Option<(String, &Grants)>, after: Option<(String, &Grants)>) -> String {
    match (before, after) {
        (None, _) => "is not locked".to_owned(),
        (_, None) => "is no longer used".to_owned(),
        (Some((was, _)), Some((is, _))) if was != is => format!("is {is}, but locked as {was}"),
        (Some((_, was)), Some((_, is))) if !is.beyond(was).is_empty() => format!("needs approval for {}", is.beyond(was)),
        (Some((_, was)), Some((_, is))) if was != is => format!("needs less than was approved: {is}"),
        _ => "has hashes that are not locked".to_owned(),
    }
}
