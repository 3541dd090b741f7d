//! The output of `pravo init` about providers and the lock file.

use std::collections::BTreeSet;
use std::fmt;

use pravo_diag::Diagnostic;
use pravo_model::capability::{Access, Capability, Grants};
use pravo_registry::binary::{Binary, LockedBinary, ProviderAddress};
use pravo_registry::{
    Artifact, Entry, LockFile, Origin, Package, ResolvedProvider, VerifiedComponent,
};
use pravo_workspace::Environment;
use pravo_workspace::init::Resolution;

use crate::exit::Failure;

pub(super) const OUTDATED: &str = "pravo.lock is out of date";

pub(super) const UNUSED: &str = "Note: pravo.lock has more than this code needs, and a pull \
                                 request could use it. Unless it is for other stages or an \
                                 upcoming change, remove it with pravo init --prune.";

/// Something that a provider needs, and whether it is approved.
pub(crate) struct ProviderNeed {
    /// The start of the line, with a trailing space. Empty if `text` is complete without a verb.
    verb: &'static str,
    text: String,
    pub(crate) is_approved: bool,
}

impl ProviderNeed {
    fn new(text: String, is_approved: bool) -> Self {
        Self {
            verb: "needs ",
            text,
            is_approved,
        }
    }

    /// A line for a capability, followed by a line for each of its requests that the `earlier`
    /// approvals do not list.
    pub(crate) fn of(capability: &Capability, earlier: &Grants, is_approved: bool) -> Vec<Self> {
        let question = capability.question(earlier);
        let first = Self {
            verb: capability.verb(),
            text: question.summary,
            is_approved: is_approved || question.only_adds_requests,
        };
        let requests = question.new_requests.into_iter().map(|text| Self {
            verb: "",
            text,
            is_approved,
        });
        [first].into_iter().chain(requests).collect()
    }
}

impl fmt::Display for ProviderNeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.verb, self.text)
    }
}

/// Describes each provider: its version, where it came from, and what it needs.
pub(crate) fn describe(
    resolution: &Resolution,
    before: &LockFile,
    environment: &Environment,
) -> String {
    // If any provider runs as a process, the description ends with how this system confines it.
    let is_confined = resolution
        .providers
        .iter()
        .any(|provider| provider.needs_defaults)
        || resolution
            .binaries()
            .any(|binary| !binary.locked.requires_gateway());
    let has_gateway = resolution
        .providers
        .iter()
        .any(|provider| provider.behind_gateway.is_some());
    let confinement = is_confined.then(|| pravo_legacy::confinement_in(environment));
    let isolation = has_gateway.then(|| {
        pravo_legacy::gateway_isolation(environment)
            .map_or_else(|reason| reason, |isolation| isolation.to_string())
    });
    let system = confinement
        .into_iter()
        .chain(isolation)
        .map(|line| format!("\n{line}\n"));

    resolution
        .providers
        .iter()
        .map(|provider| describe_provider(provider, before))
        .chain(system)
        .collect()
}

/// Describes one provider: a heading with its version and source, and an indented line for each
/// note and need. `before` is the existing lock file.
fn describe_provider(provider: &ResolvedProvider, before: &LockFile) -> String {
    let heading = match &provider.artifact {
        Artifact::Component(VerifiedComponent { locked, .. }) => {
            format!("{} ({})", locked.version, locked.source)
        }
        Artifact::Binary(binary) if binary.is_override() => {
            format!("({}{})", ProviderAddress::SCHEME, binary.locked.source)
        }
        Artifact::Binary(Binary { locked, .. }) => format!(
            "{} ({}{})",
            locked.version,
            ProviderAddress::SCHEME,
            locked.source
        ),
    };

    let mut lines = vec![format!("{} {heading}", provider.package().short())];
    lines.extend(
        before
            .entry(provider.package())
            .zip(provider.entry())
            .and_then(|(before, now)| replaced(before, &now)),
    );
    lines.extend_from_slice(&provider.notes);

    let needs = needs(provider, before);
    for need in signer(provider, before).into_iter().chain(needs) {
        lines.push(format!(
            "{need} ({})",
            if need.is_approved {
                "approved"
            } else {
                "not approved yet"
            }
        ));
    }
    let kept = provider.renewed_hosts.net.iter();
    lines.extend(kept.map(|host| format!("keeps the approved host {host}")));
    lines.extend(root_access(provider));
    lines.extend(declined(provider));
    lines.extend(outside_gateway(provider));
    lines.join("\n  ") + "\n"
}

/// A warning for a provider that can write to the root directory. Bundled providers get none,
/// because they write only the files that the code names.
fn root_access(provider: &ResolvedProvider) -> Option<String> {
    let is_bundled = provider
        .artifact
        .as_component()
        .is_some_and(|component| component.locked.source == Origin::Bundled);
    let mut grants = provider
        .behind_gateway
        .iter()
        .chain([&provider.asked])
        .flat_map(|asked| &asked.fs);
    let writes_root = grants.any(|grant| grant.access == Access::Write && grant.includes_root());
    (!is_bundled && writes_root).then(|| {
        "can change the scripts and build files in the root, which later run outside the sandbox; \
         allow only a subdirectory in $allow: fs if that is enough"
            .to_owned()
    })
}

/// A line with the needs in a component's manifest that its `$allow` leaves out, if there are any.
fn declined(provider: &ResolvedProvider) -> Option<String> {
    let declined = provider
        .artifact
        .as_component()?
        .locked
        .needs
        .beyond(&provider.asked);
    let declined = declined
        .iter()
        .map(|need| need.summary())
        .collect::<Vec<_>>()
        .join(", ");
    (!declined.is_empty()).then(|| format!("does not get what $allow replaces: {declined}"))
}

/// Says how to put a binary behind the gateway. If it is there already, its needs say so.
fn outside_gateway(provider: &ResolvedProvider) -> Option<String> {
    let locked = &provider.artifact.as_binary()?.locked;
    let line = match provider.behind_gateway {
        None => {
            "is not behind the gateway, so it sees its credentials; to put it there, set \
             gateway: true in its $allow, or in $settings for all providers"
        }
        Some(_) if !locked.requires_gateway() => {
            "is also approved to run without the gateway, where it sees its credentials"
        }
        Some(_) => return None,
    };
    Some(line.to_owned())
}

/// Describes the previous entry of a provider, if its version, its code or its source is different.
fn replaced(before: &Entry, now: &Entry) -> Option<String> {
    let (code, source) = code_and_source(before);
    match code_and_source(now) {
        (_, new_source) if new_source != source => Some(format!("was {code} ({source})")),
        (new_code, _) => (new_code != code).then(|| format!("was {code}")),
    }
}

/// Describes the code of a provider (its version, and a component's hash), and its source.
fn code_and_source(entry: &Entry) -> (String, String) {
    match entry {
        Entry::Component(locked) => (
            format!("{} {:.12}", locked.version, locked.hash.hex()),
            locked.source.to_string(),
        ),
        Entry::Binary(locked) => (
            locked.version.to_string(),
            format!("{}{}", ProviderAddress::SCHEME, locked.source),
        ),
    }
}

/// A line that says who has signed a component, and who had signed it in the `before` lock file.
/// `None` for a binary, and for a component that has never been signed.
fn signer(provider: &ResolvedProvider, before: &LockFile) -> Option<ProviderNeed> {
    let VerifiedComponent {
        locked,
        is_signer_approved,
        ..
    } = provider.artifact.as_component()?;
    let text = match (
        &locked.signer,
        before
            .component(&locked.package)
            .and_then(|before| before.signer.as_ref()),
    ) {
        (Some(signer), Some(previous)) if signer != previous => {
            format!("signed by {signer} instead of {previous}")
        }
        (Some(signer), _) => format!("signed by {signer}"),
        (None, previous) => format!("no longer signed by {}", previous?),
    };
    Some(ProviderNeed {
        verb: "",
        text,
        is_approved: *is_signer_approved,
    })
}

/// Everything that a provider needs, in the order in which `init` lists it. `before` is the
/// existing lock file.
fn needs(provider: &ResolvedProvider, before: &LockFile) -> Vec<ProviderNeed> {
    let asked = provider.asked.iter().flat_map(|capability| {
        ProviderNeed::of(
            &capability,
            &provider.earlier,
            provider.approves(&capability),
        )
    });
    let locked = match &provider.artifact {
        Artifact::Binary(binary) => &binary.locked,
        Artifact::Component(component) => {
            let named = component.locked.named.grants();
            return asked
                .chain(
                    named
                        .iter()
                        .map(|capability| ProviderNeed::new(capability.to_string(), true)),
                )
                .collect();
        }
    };

    let defaults = provider.needs_defaults.then(|| {
        let kind = if locked.gateway.is_some() {
            "to run without the gateway, with "
        } else {
            ""
        };
        ProviderNeed::new(
            format!(
                "{kind}{}",
                pravo_legacy::default_grants(&locked.package.short())
            ),
            provider.are_defaults_approved,
        )
    });

    let directory = locked.input_directory.as_ref().map(|path| {
        let earlier = before
            .binary(&locked.package)
            .filter(|before| before.source == locked.source);
        ProviderNeed::new(
            pravo_legacy::describe_inputs(path),
            provider.are_defaults_approved || earlier.is_some(),
        )
    });
    let inputs = locked
        .inputs
        .iter()
        .map(|path| ProviderNeed::new(format!("fs read on the input {path}"), true));
    let outputs = locked
        .outputs
        .iter()
        .map(|path| ProviderNeed::new(format!("fs write on the output {path}"), true));

    defaults
        .into_iter()
        .chain(asked)
        .chain(needs_behind_gateway(provider, locked, before))
        .chain(directory)
        .chain(inputs)
        .chain(outputs)
        .collect()
}

/// What a binary needs in order to run behind the gateway. Empty if it does not use the gateway.
fn needs_behind_gateway(
    provider: &ResolvedProvider,
    locked: &LockedBinary,
    before: &LockFile,
) -> Vec<ProviderNeed> {
    let Some(asked) = &provider.behind_gateway else {
        return Vec::new();
    };
    // Whoever has approved a binary without the gateway has approved more than this.
    let may_run = provider.are_defaults_approved
        || before
            .binary(&locked.package)
            .is_some_and(|before| before.source == locked.source);
    let unapproved = provider.unapproved_behind_gateway();
    let asked = asked.iter().flat_map(|capability| {
        let is_approved = unapproved.iter().all(|new| new != capability);
        let mut needs = ProviderNeed::of(&capability, &provider.earlier, is_approved);
        if let Some(first) = needs.first_mut() {
            if matches!(&capability, Capability::Net(host) if host.terms().tcp) {
                first.text = pravo_legacy::describe_need(&capability);
            }
            first.text.push_str(" behind the gateway");
        }
        needs
    });
    [ProviderNeed::new(
        "to run behind the gateway".to_owned(),
        may_run,
    )]
    .into_iter()
    .chain(asked)
    .collect()
}

/// A line for each signer and need that is not approved.
pub(crate) fn unapproved(resolution: &Resolution, before: &LockFile) -> Vec<String> {
    let mut lines = Vec::new();
    for provider in &resolution.providers {
        let unapproved = signer(provider, before)
            .into_iter()
            .chain(needs(provider, before))
            .filter(|need| !need.is_approved);
        lines.extend(
            unapproved.map(|need| format!("{}: {}", provider.package().short(), need.text)),
        );
    }
    lines
}

/// Creates the error for `--check`, with a line for each package whose entry would change.
pub(super) fn outdated(file: Option<&LockFile>, wanted: &LockFile) -> Failure {
    match file {
        Some(before) => needs_init(OUTDATED, &lock_file_changes(before, wanted)),
        None => needs_init(
            "there is no pravo.lock",
            &lock_file_changes(&LockFile::default(), wanted),
        ),
    }
}

/// A line for each entry and approval in the lock file that the code does not ask for.
///
/// With `--check`, `unchanged` is the existing lock file, whose unused modules and provisioners are
/// then listed too.
pub(super) fn unused(resolution: &Resolution, unchanged: Option<&LockFile>) -> Vec<String> {
    let mut lines: Vec<_> = resolution
        .unused
        .iter()
        .map(|name| format!("{} is not used", name.escape_debug()))
        .collect();
    for provider in &resolution.providers {
        lines.extend(
            provider
                .unused
                .iter()
                .map(|capability| format!("{}: {capability}", provider.package().short())),
        );
    }
    if let Some(before) = unchanged {
        let wanted = resolution.lock();
        lines.extend(super::modules::changes(before, &wanted));
        lines.extend(super::provisioners::changes(before, &wanted));
    }
    lines
}

/// A line for each provider, module and provisioner that differs between two lock files.
fn lock_file_changes(before: &LockFile, wanted: &LockFile) -> Vec<String> {
    let packages: BTreeSet<&Package> = before.packages().chain(wanted.packages()).collect();
    let changed = packages
        .into_iter()
        .filter(|package| before.entry(package) != wanted.entry(package));
    changed
        .map(|package| {
            let of_gateway = before
                .binary(package)
                .zip(wanted.binary(package))
                .and_then(|(was, is)| gateway_change(was, is));
            format!(
                "{} {}",
                package.short(),
                of_gateway.unwrap_or_else(|| describe_change(
                    entry(before, package),
                    entry(wanted, package)
                ))
            )
        })
        .chain(super::modules::changes(before, wanted))
        .chain(super::provisioners::changes(before, wanted))
        .collect()
}

pub(super) fn needs_init(summary: &str, lines: &[String]) -> Failure {
    Failure::of(
        Diagnostic::error("init.outdated", summary)
            .with_detail(lines.join("\n"))
            .with_help("Run pravo init, and commit pravo.lock."),
    )
}

/// A package's version, source and signer as a string, and its grants.
fn entry<'l>(lock: &'l LockFile, package: &Package) -> Option<(String, &'l Grants)> {
    let signer = lock
        .component(package)
        .and_then(|locked| locked.signer.as_ref())
        .map(|signer| format!(", signed by {signer}"))
        .unwrap_or_default();
    lock.entry(package).map(|entry| {
        (
            format!("{} ({}{signer})", entry.version(), entry.source()),
            entry.approved(),
        )
    })
}

/// Says how the entry of a provider would change. Each side has a description of the release and
/// its approved grants, or is `None` if that lock file lacks the provider.
fn describe_change(before: Option<(String, &Grants)>, after: Option<(String, &Grants)>) -> String {
    match (before, after) {
        (None, _) => "is not locked".to_owned(),
        (_, None) => "is not used".to_owned(),
        (Some((was, _)), Some((is, _))) if was != is => format!("is {is}, but locked as {was}"),
        (Some((_, was)), Some((_, is))) if was != is => {
            let new: Grants = is
                .iter()
                .filter(|new| was.iter().all(|old| old != *new))
                .collect();
            needs_approval(&new)
        }
        _ => "has hashes that are not locked".to_owned(),
    }
}

fn needs_approval(new: &Grants) -> String {
    if new.reads.is_empty() {
        format!("needs approval for {new}")
    } else {
        format!("needs approval: {new}")
    }
}

/// Says how the approvals behind the gateway would change. `None` if they stay the same, or if
/// `after` does not use the gateway.
fn gateway_change(before: &LockedBinary, after: &LockedBinary) -> Option<String> {
    if before.gateway == after.gateway {
        return None;
    }
    let is = after.gateway.as_ref()?;
    let Some(was) = &before.gateway else {
        return Some("is not approved behind the gateway".to_owned());
    };
    Some(match was.unapproved(&is.approved) {
        _ if is.optional && !was.optional => "needs approval to run without the gateway".to_owned(),
        new if new.is_empty() => format!(
            "needs less behind the gateway than was approved: {}",
            is.approved
        ),
        new => format!("{} behind the gateway", needs_approval(&new)),
    })
}
