//! Grants to read the local files that the specification passes to binary providers.
//!
//! `init` asks about them after the other grants, because it needs the providers' schemas to
//! evaluate the specification. Other tags may name other files, so an approval stays until it is
//! deleted from the lock file.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_engine::FrontEnd as _;
use pravo_legacy::{Inputs, Proposal, Proposals};
use pravo_model::front_end::{Event, Purpose};
use pravo_model::specification::{Answer, Demand, Instance};
use pravo_wasm::Protected;

use super::Resolution;
use crate::{Error, Loader, Workspace, protected};

/// Grants the proposed files and writes the lock file. Returns whether it has changed.
pub fn grant(
    loader: &Loader,
    resolution: &mut Resolution,
    proposals: &[Proposal],
) -> Result<bool, Error> {
    for binary in resolution.binaries_mut() {
        let package = binary.locked.package.short();
        binary.locked.inputs.extend(
            proposals
                .iter()
                .filter(|proposal| proposal.package == package)
                .map(|proposal| proposal.path.clone()),
        );
        // A development override keeps its approvals in its receipt, so the receipt has to be
        // updated too.
        binary.register()?;
    }
    Ok(resolution.lock().write(loader.directory())?)
}

/// Finds the input files that are not granted yet.
///
/// Errors in the specification do not fail `init`: the plan reports them, and refuses any file that
/// is not granted.
pub fn propose(loader: &Loader, resolution: &Resolution) -> Vec<Proposal> {
    if resolution.binaries().next().is_none() {
        return Vec::new();
    }
    let mut search = loader
        .open()
        .ok()
        .map(|workspace| Search::new(workspace, resolution));
    if search.as_mut().and_then(Search::run).is_none() {
        loader.reporter.note(
            "Note: the specification cannot be evaluated in full, so input files may lack grants. \
             pravo validate says why.",
        );
    }
    let (proposals, notes) = search
        .map(|search| search.proposals.finish())
        .unwrap_or_default();
    notes
        .iter()
        .for_each(|note| loader.reporter.note(&format!("Note: {note}")));
    proposals
}

/// An evaluation that ignores the state, so that it finds the same files before and after an apply.
struct Search<'a> {
    workspace: Workspace,
    resolution: &'a Resolution,
    packages: HashMap<String, Arc<Inputs>>,
    proposals: Proposals,
}

impl<'a> Search<'a> {
    fn new(workspace: Workspace, resolution: &'a Resolution) -> Self {
        let protected = protected::states(&workspace.loader, workspace.settings());
        let proposals = Proposals::new(
            protected.map(|(Protected::Path(path) | Protected::Package(path))| path),
        );
        Self {
            workspace,
            resolution,
            packages: HashMap::new(),
            proposals,
        }
    }

    /// Evaluates the specification and collects the proposals. Returns `None` if the specification
    /// has an error.
    fn run(&mut self) -> Option<()> {
        let mut conversation = self
            .workspace
            .loaded
            .front_end()
            .start(&Purpose::provision(Demand::Nothing))
            .ok()?;
        loop {
            let batch = conversation.advance().ok()?;
            let mut goes_on = batch.more;
            for event in batch.events {
                match event {
                    Event::Instance(instance) => self.add_instance(&instance)?,
                    Event::Body(body) => self.proposals.add_body(&body),
                    Event::Question(question) => {
                        conversation.answer(
                            question.id,
                            Answer::Unknown {
                                sensitive: false,
                                ephemeral: false,
                            },
                        );
                        goes_on = true;
                    }
                    Event::Action(action) => self.proposals.add_action(&action),
                    _ => {}
                }
            }
            if batch.done || !goes_on {
                return Some(());
            }
        }
    }

    fn add_instance(&mut self, instance: &Instance) -> Option<()> {
        let package = &instance.binding.package;
        let locked = self
            .resolution
            .binaries()
            .map(|binary| &binary.locked)
            .find(|locked| locked.package.to_string() == *package);
        let schema = self.workspace.loaded.providers.schema(package).ok()?;
        let name = locked.map_or_else(|| package.clone(), |locked| locked.package.short());
        let loader = &self.workspace.loader;
        let inputs = self.packages.entry(package.clone()).or_insert_with(|| {
            Arc::new(Inputs::new(
                &name,
                loader.directory(),
                schema,
                loader.environment(),
            ))
        });
        match locked {
            Some(locked) => self
                .proposals
                .add_binary(Arc::clone(inputs), &locked.inputs, instance),
            None => self.proposals.add_component(Arc::clone(inputs), instance),
        }
        Some(())
    }
}
