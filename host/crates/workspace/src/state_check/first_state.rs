//! Checks that a project with a backend really is new, and says how such a project gets a state.

use pravo_diag::{AdvisedCommand, Diagnostic, Message, Subcommand, message};
use pravo_model::settings::StateSettings;
use pravo_model::state::{StateStore as _, StateView};
use pravo_state::Trace;

use super::{CheckPurpose, Finding, KnownStates, StateCheck, TfstateLookup, decide, files};
use crate::base::advice::link_as_terraform;
use crate::loader::backend::{backend_of, declared};
use crate::parameters::workspaces;
use crate::{Error, sync};

const CODE: &str = "state.terraform";

impl StateCheck<'_> {
    /// Whether the variable or the lock file asks to sync the backend that the project declares.
    pub(crate) fn awaits_syncing(self) -> Result<bool, Error> {
        Ok(
            declared(self.root).is_some_and(|backend| backend.kind.is_supported())
                && self.settings.state.keys.is_empty()
                && sync::is_requested(&self.loader.context)? == Some(true),
        )
    }

    /// The advice for a project that has no state, while Terraform may have one.
    pub(super) fn ways_to_start(self) -> Result<Message, Error> {
        let selected = self.loader.pattern.selected_as.as_ref();
        if self.awaits_syncing()? && !self.loader.is_reviewed() {
            return Ok(
                "the plan of a pull request does not initialise a backend; on the target branch, \
                 name pravo's state in $settings.state"
                    .into(),
            );
        }
        if self.awaits_syncing()? {
            let command = match selected {
                Some(selected) => Subcommand::Init.with_word(&selected.pattern).into(),
                None => message!(
                    "{}, and then {}",
                    link_as_terraform(),
                    Message::verbatim("bin/terraform init")
                ),
            };
            return Ok(message!(
                "the backend is to be synced, but is not initialised in this checkout; run {}",
                command
            ));
        }
        let Some(selected) = selected else {
            return Ok(files::ways_to_start(self.root));
        };

        let pattern = &selected.pattern;
        let backend = declared(self.root).unwrap_or_default();
        let mut ways = Vec::new();
        if backend.kind.is_supported() {
            ways.push(message!(
                "to share that state with Terraform, set PRAVO_SYNC_TFSTATE=true and run {}",
                Subcommand::Init.with_word(pattern)
            ));
        }
        if backend.is_supported() {
            ways.push(message!(
                "to take its objects over, run {}",
                self.in_workspace(Subcommand::StateImportTfstate.command())
            ));
            ways.push(message!(
                "if Terraform has no state there yet, run {}",
                Subcommand::StateCreate.with_word(pattern)
            ));
        } else {
            ways.push(message!(
                "to take its objects over, pipe its {} into {}",
                Message::verbatim("terraform state pull"),
                self.in_workspace(Subcommand::StateImportTfstate.with_word("-"))
            ));
            ways.push(message!(
                "to start with an empty state, run {}",
                self.in_workspace(Subcommand::StateCreate.command())
            ));
        }
        Ok(Message::join(ways, "\n"))
    }

    /// Precedes a command with the variable that selects the root's workspace.
    fn in_workspace(self, command: AdvisedCommand) -> Message {
        workspaces::advised_in(self.root.workspace(), command).into()
    }

    /// Fails unless the backend has no state, and nothing else suggests that the root has one.
    pub(crate) fn require_new_root(self, view: &dyn StateView) -> Result<(), Error> {
        let refusal = |reason: Message, help: Message| {
            let error = Diagnostic::error(CODE, message!("no state was created: {}", reason));
            Error::of(error.with_help(help))
        };

        let if_new = message!(
            "if you are sure that this root is new, run {}",
            self.in_workspace(Subcommand::StateCreate.command())
        );
        let unreadable = |error: Error| {
            let reason = message!(
                "pravo cannot tell whether Terraform has one: {}",
                error.reason()
            );
            refusal(reason, if_new.clone())
        };
        let workspace = self.root.workspace();
        let backend = backend_of(&self.loader.context, self.root, &[]).map_err(unreadable)?;
        let source = self.loader.open_backend(&backend, workspace);
        let source = source.map_err(Error::of).map_err(unreadable)?;
        let take_over = |import: AdvisedCommand| {
            message!(
                "to take its objects over, run {}",
                self.in_workspace(import)
            )
        };
        if let TfstateLookup::Found(found) =
            TfstateLookup::read(&source, view).map_err(unreadable)?
            && !found.is_empty
        {
            return Err(refusal(
                message!("Terraform has one at {}", found.place),
                take_over(Subcommand::StateImportTfstate.command()),
            ));
        }
        if let Some(file) = files::state_in_directory(self.loader.directory()) {
            return Err(refusal(
                message!("Terraform has one in {file}"),
                take_over(Subcommand::StateImportTfstate.with_word("FILE")),
            ));
        }

        // A colleague may have applied in Terraform mode, which need not write Terraform's state.
        let adjacent = self
            .loader
            .adjacent_state(&backend, workspace, StateSettings::default());
        let adjacent = adjacent.map_err(unreadable)?;
        let last = adjacent.view().and_then(|view| view.last_transaction());
        if last.map_err(Error::from).map_err(unreadable)?.is_some() {
            let reason = message!("this root has one at {}", adjacent.place());
            let help = "to use that state, run init in Terraform mode in that root";
            return Err(refusal(reason, help.into()));
        }

        // Even a warning stops the creation, because the new state would silence that warning.
        let mut facts = self.facts_to_open(view, &KnownStates::read(&self.loader.context))?;
        facts.terraform = TfstateLookup::Absent;
        facts.surroundings.has_asked_backend = true;
        // A command that adds a stage has just read the other stages, which has left their caches.
        if self.loader.purpose.allows_new_workspace {
            facts
                .surroundings
                .traces
                .retain(|trace| *trace != Trace::Cache);
        }
        let purpose = CheckPurpose::Open {
            is_importing: false,
        };
        let findings: Vec<Finding> = decide(&facts, purpose).findings;
        match findings.first() {
            Some(finding) => {
                let doubt = finding.diagnostic(&self.state.place(), Some(self.root));
                Err(refusal(doubt.summary, if_new))
            }
            None => Ok(()),
        }
    }
}
