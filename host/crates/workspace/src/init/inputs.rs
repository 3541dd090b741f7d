//! Grants for the files and URLs that the specification passes to binaries and bundled providers,
//! unless a binary's directory of inputs covers them.
//!
//! `init` asks about them after the other grants, because it needs the providers' schemas to
//! evaluate the specification. Other tags may name other files, so an approval stays until it is
//! deleted from the lock file.

use pravo_diag::{Subcommand, message};
use pravo_legacy::Proposal;
use pravo_model::capability::{Access, Capability, Grants};
use pravo_registry::{Artifact, Entry, LockFile};

use super::{Resolution, search};
use crate::base::permissions::{self, ApprovalRequest, Enforcement, InstanceChange};
use crate::{Error, Loader};

/// Describes proposals: a line for each of a bundled provider, and a change for each of a binary.
pub fn describe(resolution: &Resolution, proposals: &[Proposal]) -> ApprovalRequest {
    let mut request = ApprovalRequest::default();
    for proposal in proposals {
        let added: Grants = [proposal.grant.clone()].into_iter().collect();
        let mut packages = resolution.binaries().map(|binary| &binary.locked.package);
        let Some(package) = packages.find(|package| package.short() == proposal.package) else {
            let text = permissions::of_additions(Enforcement::Bundled, &added, &added).join(", ");
            request.lines.push(format!(
                "{} {text} (named by {})",
                proposal.package, proposal.named_by
            ));
            continue;
        };

        let mut change = InstanceChange::new(package.clone());
        match &proposal.grant {
            Capability::Fs(directory) if proposal.is_input_directory => {
                change.input_directory = Some(directory.path.clone());
            }
            _ => change.added = added,
        }
        request.changes.push(change);
    }
    request
}

/// Grants what was proposed and writes the lock file. Returns whether it has changed.
pub fn grant(
    loader: &Loader,
    resolution: &mut Resolution,
    proposals: &[Proposal],
) -> Result<bool, Error> {
    add_to(resolution, proposals);
    // A development override keeps its approvals in its receipt, so the receipt has to be updated
    // too.
    resolution
        .binaries()
        .try_for_each(|binary| binary.register())?;
    Ok(resolution.lock().write(loader.directory())?)
}

/// Adds what was proposed to the approvals of the providers, without writing anything.
pub(super) fn add_to(resolution: &mut Resolution, proposals: &[Proposal]) {
    for provider in &mut resolution.providers {
        let package = provider.package().short();
        for proposal in proposals.iter().filter(|one| one.package == package) {
            match (&mut provider.artifact, proposal.grant.clone()) {
                (Artifact::Binary(binary), Capability::Fs(file)) if proposal.is_input_directory => {
                    binary.locked.input_directory = Some(file.path);
                }
                (Artifact::Binary(binary), Capability::Fs(file)) => {
                    match file.access {
                        Access::Read => binary.locked.inputs.insert(file.path),
                        Access::Write => binary.locked.outputs.insert(file.path),
                    };
                }
                (Artifact::Component(component), Capability::Fs(file)) => {
                    component.locked.named.fs.insert(file);
                }
                (Artifact::Component(component), Capability::Net(host)) => {
                    component.locked.named.net.insert(host);
                }
                _ => {}
            }
        }
    }
}

/// Finds the files and hosts that are not granted yet, in the chosen stage or else in all stages.
///
/// Errors in the specification do not fail `init`: the plan reports them, and refuses whatever is
/// not granted.
pub fn propose(loader: &Loader, resolution: &Resolution) -> Vec<Proposal> {
    let mut lock = resolution.lock();
    // The file has no entries for development overrides.
    lock.extend(
        resolution
            .binaries()
            .map(|binary| Entry::Binary(binary.locked.clone())),
    );

    let mut proposals: Vec<Proposal> = Vec::new();
    for of_stage in loader.for_each_stage() {
        for new in propose_for_stage(&of_stage, &lock) {
            let same = proposals.iter_mut().find(|known| {
                (&known.package, &known.grant, known.is_input_directory)
                    == (&new.package, &new.grant, new.is_input_directory)
            });
            match same {
                Some(known) => known.is_required |= new.is_required,
                None => proposals.push(new),
            }
        }
    }
    proposals
}

fn propose_for_stage(loader: &Loader, lock: &LockFile) -> Vec<Proposal> {
    let found = search::run(loader, lock);
    if found.is_partial && lock.binaries().next().is_some() {
        loader.services.reporter.advise(&message!(
            "Note: the specification has an error or lacks a variable, so input files may lack \
             permissions. {} says what is wrong.",
            Subcommand::Plan
        ));
    }
    for note in found.notes {
        loader.services.reporter.advise(&message!("Note: {}", note));
    }
    found.proposals
}

/// What `init` would propose if it ran now, with this loader's tags and variables.
pub(crate) fn pending(loader: &Loader) -> Vec<Proposal> {
    let lock = LockFile::read(loader.directory()).ok().flatten();
    lock.map(|lock| search::run(loader, &lock).proposals)
        .unwrap_or_default()
}
