//! Refuses a plan that would create or destroy an object which is only moving between two roots.
//!
//! A run of both roots plans them as if the records had moved, and so passes these checks. They stop
//! a run of one root alone, and an entry of `$settings.moved_from` that does not match the code.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_diag::{AdvisedCommand, Diagnostic, Flag, Message, Subcommand, message};
use pravo_model::Address;
use pravo_model::plan::{Action, PlanDocument, ResourceChange};
use pravo_model::specification::Kind;
use pravo_model::state::{StateStore as _, StateView};
use pravo_specification::Root;
use pravo_state::AssumedChanges;

use super::provenance::relative_to;
use crate::base::reporter::LogReporter;
use crate::per_root::own_stage::own_stage;
use crate::per_root::share::{parse_leniently, share_of};
use crate::root::moved_from::{
    DeclaredMove, declared_moves, directories_declaring_moves, has_text,
};
use crate::{Error, Loader, Workspace};

const CODE: &str = "roots.move";

pub(super) fn check(
    workspace: &Workspace,
    state: &dyn StateView,
    plan: &PlanDocument,
) -> Result<(), Error> {
    // Whoever asks for a destroy wants all objects gone, whichever root their code is in.
    let is_removed = workspace.settings().removal.is_some();
    if workspace.loader.purpose.is_test() || (workspace.is_destroy && !is_removed) {
        return Ok(());
    }

    let with_action = |actions: &[Action]| -> Vec<&ResourceChange> {
        let changes = plan.changes.iter();
        changes
            .filter(|change| change.kind == Kind::Resource && actions.contains(&change.action))
            .collect()
    };
    let check = MoveCheck {
        workspace,
        state,
        created: with_action(&[Action::Create]),
        dropped: with_action(&[Action::Delete, Action::Forget]),
    };

    if !is_removed {
        for arrival in declared_moves(&workspace.loader, workspace.root(), workspace.settings())? {
            check.refuse_second_object(&arrival)?;
            check.refuse_lost_arrival(&arrival)?;
        }
    }
    check.refuse_remaining_code()?;
    check.refuse_claimed_deletions()
}

struct MoveCheck<'a> {
    workspace: &'a Workspace,
    state: &'a dyn StateView,
    created: Vec<&'a ResourceChange>,
    /// The resources whose records the plan removes.
    dropped: Vec<&'a ResourceChange>,
}

impl MoveCheck<'_> {
    /// Fails if the plan creates an object whose record is still in the root that it comes from.
    fn refuse_second_object(&self, arrival: &DeclaredMove) -> Result<(), Error> {
        let mut created = self.created.iter().map(|change| &change.address);
        let Some(first) = created.find(|address| arrival.to.contains(address)) else {
            return Ok(());
        };
        let source = &arrival.source_name;
        if !arrival.source.is_dir() {
            let summary = format!("{first} has moved from {source}, but there is no such root");
            let help = "correct the path, or restore that root until every stage has been applied\n\
                        if they all have been, remove this entry";
            return Err(self.error_at(arrival, summary, help.into()));
        }

        if self.stage().is_none()
            && !has_records(self.state, &arrival.to)?
            && self.has_stages(&arrival.source)?
        {
            let summary =
                format!("{first} moves here from {source}, which has stages, unlike this root");
            let create = Subcommand::StateCreate
                .with_flag(Flag::Stage)
                .with_word("NAME");
            let help = message!(
                "give this root the same stages, in $settings.stages or with {}",
                create
            );
            return Err(self.error_at(arrival, summary, help));
        }

        let Some(source_state) = self.state_of(&arrival.source)? else {
            return Ok(());
        };
        for change in &self.created {
            if let Some(old) = change.address.rebase(&arrival.to, &arrival.from)
                && source_state.record(&old)?.is_some()
            {
                let new = &change.address;
                let summary =
                    format!("{new} would be created, but it is moving here from {source}");
                return Err(self.error_at(arrival, summary, self.plan_both(&arrival.source)));
            }
        }
        Ok(())
    }

    /// Fails if the plan destroys an object that has moved here, and that this root has never had
    /// code for. A record has a fingerprint only once it has been applied in its root.
    fn refuse_lost_arrival(&self, arrival: &DeclaredMove) -> Result<(), Error> {
        for change in &self.dropped {
            let address = &change.address;
            if arrival.to.contains(address)
                && let Some(record) = self.state.record(address)?
                && record.head.fingerprint.is_none()
            {
                let source = &arrival.source_name;
                let summary = format!("{address} moves here from {source}, but is not in the code");
                let help = "correct to, or add the resource; to delete it, first apply the move";
                return Err(self.error_at(arrival, summary, help.into()));
            }
        }
        Ok(())
    }

    /// Fails if the plan creates an object again whose record moves away.
    fn refuse_remaining_code(&self) -> Result<(), Error> {
        let Some(moves) = &self.workspace.loader.pattern.moves else {
            return Ok(());
        };
        for ResourceChange { address, .. } in &self.created {
            if let Some(target) = moves.departures.get(address) {
                let summary = format!("{address} moves to {target}, but is still in the code here");
                return Err(Error::of(Diagnostic::error(CODE, summary).with_help(
                    format!(
                        "remove it here, or remove its entry from $settings.moved_from in {target}"
                    ),
                )));
            }
        }
        Ok(())
    }

    /// Fails if the plan drops a record that another root takes over.
    fn refuse_claimed_deletions(&self) -> Result<(), Error> {
        if self.dropped.is_empty() {
            return Ok(());
        }
        let loader = &self.workspace.loader;
        let search = || directories_declaring_moves(loader);
        let directories: Vec<PathBuf> = match &loader.pattern.declaring_moves {
            Some(shared) => shared.get_or_init(search).clone(),
            None => search(),
        };
        directories
            .iter()
            .filter(|directory| *directory != loader.directory())
            .try_for_each(|directory| self.refuse_deletions_claimed_by(directory))
    }

    fn refuse_deletions_claimed_by(&self, directory: &Path) -> Result<(), Error> {
        let own_directory = self.workspace.loader.directory();
        let target = relative_to(own_directory, directory);
        let target = target.display();
        let (code, claims) = match self.moves_of(directory) {
            Ok(declared) => declared,
            Err(error) => {
                let own_name = own_directory.file_name().unwrap_or_default();
                if !has_text(
                    &self.workspace.loader,
                    directory,
                    &own_name.to_string_lossy(),
                ) {
                    return Ok(());
                }
                let summary = format!("cannot tell which resources {target} takes over from here");
                let refusal = Diagnostic::error(CODE, summary).with_detail(error.reason());
                return Err(Error::of(refusal.with_help(format!("fix {target} first"))));
            }
        };

        for claim in claims.iter().filter(|claim| claim.source == own_directory) {
            let mut addresses = self.dropped.iter().map(|change| &change.address);
            if let Some(address) = addresses.find(|address| claim.from.contains(address)) {
                let summary = format!("{address} would be removed, but it is moving to {target}");
                return Err(Error::of(Diagnostic::error(CODE, summary).with_help(message!(
                    "{}\nif every stage has had that move, remove it from $settings.moved_from there",
                    self.plan_both(directory)
                ))));
            }

            let mut dropped = self.dropped.iter();
            if let Some(change) = dropped.find(|change| declares(&code, &change.type_name))
                && self.matches_nothing(claim, directory)?
            {
                let summary = format!(
                    "{target} takes over {} from here, which has no record, and {} would be removed",
                    claim.from, change.address
                );
                return Err(Error::of(Diagnostic::error(CODE, summary).with_help(
                    format!("correct that entry of $settings.moved_from in {target}, or remove it"),
                )));
            }
        }
        Ok(())
    }

    /// Whether neither root has a record for a move, which suggests a misspelt address.
    fn matches_nothing(&self, claim: &DeclaredMove, target: &Path) -> Result<bool, Error> {
        let moves = self.workspace.loader.pattern.moves.iter();
        let mut departures = moves.flat_map(|moves| moves.departures.keys());
        if departures.any(|address| claim.from.contains(address))
            || has_records(self.state, &claim.from)?
        {
            return Ok(false);
        }
        // An entry may stay long after its move, and must not make every run need the other state.
        match self.state_of(target) {
            Ok(Some(state)) => Ok(!has_records(&*state, &claim.to)?),
            Ok(None) | Err(_) => Ok(false),
        }
    }

    /// The code of the root in `directory`, and the moves that it declares.
    fn moves_of(&self, directory: &Path) -> Result<(Root, Vec<DeclaredMove>), Error> {
        let loader = self.loader_of(directory)?.in_command_stage_if_possible()?;
        let code = parse_leniently(&loader)?;
        let settings = code.root_settings(&|_| Ok(Arc::default()))?;
        let moves = declared_moves(&loader, &code, &settings)?;
        Ok((code, moves))
    }

    /// The state that the root in `directory` has in this stage, even during an interrupted move.
    /// `None` if that root lists only other stages.
    fn state_of(&self, directory: &Path) -> Result<Option<Box<dyn StateView>>, Error> {
        let loader = self.loader_of(directory)?;
        let share = share_of(&loader)?;
        if self.stage().is_some() && !share.has_stage && !share.loader.listed_stages()?.is_empty() {
            return Ok(None);
        }
        let state = share.loader.open_state()?.into_store().without_warnings();
        Ok(Some(state.assuming(AssumedChanges::default()).view()?))
    }

    fn has_stages(&self, directory: &Path) -> Result<bool, Error> {
        let loader = share_of(&self.loader_of(directory)?)?.loader;
        Ok(own_stage(&loader, &parse_leniently(&loader)?)?.has_stages())
    }

    /// A loader for another root, which asks for the stage of this one.
    fn loader_of(&self, directory: &Path) -> Result<Loader, Error> {
        let own = &self.workspace.command_loader;
        let mut loader = own
            .for_root_at(&relative_to(own.directory(), directory))?
            .without_selection()?
            .with_reporter(Arc::new(LogReporter));
        loader.pattern = Default::default();
        loader.parameters.saved_variables = Default::default();
        Ok(match self.stage() {
            Some(stage) => loader.without_stage_variable()?.with_stage(stage),
            None => loader,
        })
    }

    fn stage(&self) -> Option<&str> {
        self.workspace.loader.stage_of(self.workspace.root())
    }

    /// The advice for a move whose other root, in `directory`, is not part of the run.
    fn plan_both(&self, directory: &Path) -> Message {
        let loader = &self.workspace.loader;
        let name = |directory| {
            let path = relative_to(loader.environment().working_directory(), directory);
            pravo_files::clean_path(&path).display().to_string()
        };
        let mut command: AdvisedCommand = Subcommand::Plan.command();
        for root in [loader.directory(), directory] {
            command = command.with_flag(Flag::Roots).with_word(name(root));
        }
        if let Some(stage) = self.stage() {
            command = command.with_flag(Flag::Stage).with_word(stage);
        }
        // In a pattern, advice is otherwise made to run in one root.
        if loader.pattern.selected_as.is_some() {
            command = command.as_written();
        }
        message!(
            "a run of both roots moves the record, as in {}\nboth have to be in the same stage, and \
             free of errors",
            command
        )
    }

    fn error_at(&self, arrival: &DeclaredMove, summary: String, help: Message) -> Error {
        let error = Diagnostic::error(CODE, summary).at_known(arrival.span);
        Error::new(
            vec![error.with_help(help)],
            self.workspace.root().sources().clone(),
        )
    }
}

fn has_records(state: &dyn StateView, group: &Address) -> Result<bool, Error> {
    Ok(state
        .heads()?
        .iter()
        .any(|(address, _)| group.contains(address)))
}

/// Whether the files of a root or of its modules name a resource type, in HCL or in CUE.
pub(crate) fn declares(code: &Root, type_name: &str) -> bool {
    let label = format!("resource \"{type_name}\"");
    let selector = format!("#Resource.{type_name}");
    code.sources().iter().any(|(_, source)| {
        let text = source.text();
        let mut after_selectors = text.split(&selector).skip(1);
        let continues_name = |c: char| c.is_alphanumeric() || c == '_';
        text.contains(&label) || after_selectors.any(|rest| !rest.starts_with(continues_name))
    })
}
