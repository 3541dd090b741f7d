//! Read grants for the local files that the specification gives to binary providers.
//!
//! They are asked for after the rest, since it takes the providers' schemas to evaluate the specification. Other tags may name other
//! files, so an approval stays until it is deleted from the lock file.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_engine::Conversations as _;
use pravo_legacy::{Inputs, Proposal, Proposals};
use pravo_model::provider::Providers as _;
use pravo_model::specification::{Answer, Demand, Event, Instance};
use pravo_wasm::Protected;

use super::resolution::Resolution;
use super::{Init, report};
use crate::exit::{Failure, registry_failure};
use crate::workspace::{Context, Workspace};

/// Asks for the input files that are not granted, and writes them into the lock file. Tells whether there were any.
pub(super) async fn approve(context: &Context, arguments: &Init, resolution: &mut Resolution) -> Result<bool, Failure> {
    if resolution.binaries.is_empty() {
        return Ok(false);
    }
    let proposals = propose(context, arguments, resolution);
    let is_required = proposals.iter().any(|proposal| proposal.is_required);
    let lines: Vec<String> =
        proposals.iter().map(|one| format!("{} needs fs read on {} (named by {})", one.package, one.path, one.named_by)).collect();
    if arguments.check && is_required {
        return Err(report::needs_init(report::OUTDATED, &lines));
    }
    if arguments.check || proposals.is_empty() {
        return Ok(false);
    }
    context.terminal.line(&format!("\n{}", lines.join("\n")));
    let explanation = "Only 'yes' will be accepted; pravo init --approve approves without asking.";
    if !arguments.approve && !context.terminal.confirm("May these providers read these files?", explanation, &context.interrupt).await {
        let refusal = Failure::message("init.not_approved", "the input files were not approved, and pravo.lock does not have them");
        return if is_required { Err(refusal) } else { Ok(false) };
    }
    for one in &mut resolution.binaries {
        let package = one.binary.locked.package.short();
        one.binary.locked.inputs.extend(proposals.iter().filter(|proposal| proposal.package == package).map(|proposal| proposal.path.clone()));
        // The approvals of a development override are in its receipt.
        one.binary.register().map_err(|error| registry_failure(&error))?;
    }
    resolution.lock().write(&context.directory).map_err(|error| registry_failure(&error))
}

/// A specification that cannot be evaluated does not fail `init`: the plan reports its errors, and refuses what is not granted.
fn propose(context: &Context, arguments: &Init, resolution: &Resolution) -> Vec<Proposal> {
    let mut search = context.open(&arguments.evaluation).ok().map(|workspace| Search::new(context, workspace, resolution));
    if search.as_mut().and_then(Search::run).is_none() {
        context.terminal.note("Note: the specification cannot be evaluated in full, so input files may lack grants. pravo validate says why.");
    }
    let (proposals, notes) = search.map(|search| search.proposals.finish()).unwrap_or_default();
    notes.iter().for_each(|note| context.terminal.note(&format!("Note: {note}")));
    proposals
}

/// An evaluation in which nothing is known of the state, so that it finds the same files before and after an apply.
struct Search<'a> {
    context: &'a Context,
    workspace: Workspace,
    resolution: &'a Resolution,
    packages: HashMap<String, Arc<Inputs>>,
    proposals: Proposals,
}

impl<'a> Search<'a> {
    fn new(context: &'a Context, workspace: Workspace, resolution: &'a Resolution) -> Self {
        let states = workspace.root_settings.roots.values().chain([&workspace.root_settings.state]);
        let protected = states.flat_map(|state| crate::protected::of_settings(&context.directory, state));
        let proposals = Proposals::new(protected.map(|(Protected::Path(path) | Protected::Package(path))| path));
        Self { context, workspace, resolution, packages: HashMap::new(), proposals }
    }

    /// `None` if the specification has an error.
    fn run(&mut self) -> Option<()> {
        let mut specification = self.workspace.conversations().begin().ok()?;
        specification.demand(Demand::Nothing);
        loop {
            let progress = specification.advance().ok()?;
            let mut goes_on = progress.more;
            for event in progress.events {
                match event {
                    Event::Instance(instance) => self.add_instance(&instance)?,
                    Event::Body(body) => self.proposals.add_body(&body),
                    Event::Question(question) => {
                        specification.answer(question.id, Answer::Unknown { sensitive: false, ephemeral: false });
                        goes_on = true;
                    }
                    Event::Group(_) => {}
                }
            }
            specification.take_actions().iter().for_each(|action| self.proposals.add_action(action));
            if progress.done || !goes_on {
                return Some(());
            }
        }
    }

    fn add_instance(&mut self, instance: &Instance) -> Option<()> {
        let package = &instance.binding.package;
        let locked = self.resolution.binaries.iter().map(|one| &one.binary.locked).find(|locked| locked.package.to_string() == *package);
        let schema = self.workspace.providers.schema(package).ok()?;
        let name = locked.map_or_else(|| package.clone(), |locked| locked.package.short());
        let inputs = self
            .packages
            .entry(package.clone())
            .or_insert_with(|| Arc::new(Inputs::new(&name, &self.context.directory, schema, &pravo_files::Environment::of_process())));
        match locked {
            Some(locked) => self.proposals.add_binary(Arc::clone(inputs), &locked.inputs, instance),
            None => self.proposals.add_component(Arc::clone(inputs), instance),
        }
        Some(())
    }
}
