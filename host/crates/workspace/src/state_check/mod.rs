//! Decides whether a state is the right one for a command.
//!
//! A store returns an empty state whether that is new, missing, left behind or still Terraform's,
//! and a state with records may have been replaced, or overtaken by Terraform. A plan on the wrong
//! one would create everything a second time, or destroy what somebody else manages.
//!
//! | Question | Module |
//! |---|---|
//! | What is known? | `facts`, which `gather` collects from the stores, `known` and `files` |
//! | What follows from it? | `decision`, a pure function. `tests` is its table of cases |
//! | What is the user told? | `findings` |
//! | How does a team go on from a state that has lost transactions? | `acceptance` |
//! | Is a project with a backend really new? | `first_state` |
//! | Where were the states before `$settings.state` changed? | `remembered` |
//! | Which stage does a state belong to? | `stage` |
//! | What has become of Terraform's state since the import, and who owns it? | `predecessor` |
//!
//! Evidence that cannot result from correct use causes an error, and any other a warning.
//!
//! Add a new case to the table in `tests` first.

use pravo_tfstate::Backend;

use crate::loader::context::RootContext;

pub(crate) mod acceptance;
mod decision;
mod facts;
mod files;
mod findings;
mod first_state;
mod gather;
mod known;
pub(crate) mod predecessor;
mod remembered;
pub(crate) mod stage;
#[cfg(test)]
mod tests;

use pravo_diag::{Diagnostic, Flag, Severity, SourceMap, Subcommand, message};
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_model::state::{StateStore as _, StateView};
use pravo_specification::Root;
use pravo_state::{KeptFiles, State};

pub(crate) use self::decision::{CheckPurpose, Finding, ImportKind, decide};
pub(crate) use self::facts::{FoundTfstate, ImportCandidate, StateFacts, TfstateLookup};
use self::known::{KnownPlace, KnownStates};
pub(crate) use self::remembered::RememberedState;
use crate::parameters::tofu_files;
use crate::sync::Syncer;
use crate::{Error, Loader};

pub(crate) const CREATE_COMMAND: &str = "state create";

/// Checks that the state selected by a root's settings and tags is the intended one.
#[derive(Clone, Copy)]
pub(crate) struct StateCheck<'a> {
    pub(crate) loader: &'a Loader,
    pub(crate) root: &'a Root,
    pub(crate) settings: &'a RootSettings,
    pub(crate) state: &'a State,
    /// Whether the command imports existing objects. If so, finding a Terraform state is expected
    /// and is not reported.
    pub(crate) is_importing: bool,
    /// Lists a project's other workspaces that may have records. That evaluates the settings of each,
    /// which is the job of a higher layer.
    pub(crate) deployed_workspaces: fn(&Loader) -> Result<Vec<String>, Error>,
}

/// What a check does about a state that has vanished, gone back in time or been replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnLoss {
    Refuse,
    Warn,
}

/// Fails if the state has records, and the project names another backend than the one that they
/// belong to. No request is sent.
pub(crate) fn check_backend(
    context: &RootContext,
    root: &Root,
    state: &State,
    view: &dyn StateView,
) -> Result<(), Error> {
    if Syncer::active(state).is_some() {
        return Ok(());
    }
    let facts = StateFacts {
        other_backend: gather::other_backend(context, root, view)?,
        ..StateFacts::default()
    };
    conclude(
        &decide(&facts, CheckPurpose::Repair).findings,
        state,
        Some(root),
    )
    .map(drop)
}

/// Converts findings to diagnostics. Fails if any is an error, and otherwise returns the warnings.
pub(crate) fn conclude(
    findings: &[Finding],
    state: &State,
    root: Option<&Root>,
) -> Result<Vec<Diagnostic>, Error> {
    let (errors, warnings): (Vec<_>, Vec<_>) = findings
        .iter()
        .map(|finding| finding.diagnostic(&state.place(), root))
        .partition(Diagnostic::is_error);
    if errors.is_empty() {
        Ok(warnings)
    } else {
        Err(Error::new(errors, SourceMap::new()))
    }
}

/// A state that had records when this checkout last saw it.
pub(crate) struct UsedState {
    pub(crate) name: String,
    pub(crate) is_file: bool,
    pub(crate) workspace: String,
}

pub(crate) fn used_states(context: &RootContext) -> Vec<UsedState> {
    KnownStates::read(context)
        .iter()
        .filter(|known| known.has_records)
        .map(|known| UsedState {
            name: known.place.name.clone(),
            is_file: known.place.file().is_some(),
            workspace: known.workspace().to_owned(),
        })
        .collect()
}

/// Remembers that this checkout has left its states on purpose.
pub(crate) fn forget_states(context: &RootContext) {
    KnownStates::read(context).forget_where(|_| true);
}

impl StateCheck<'_> {
    pub(crate) fn importing(self, is_importing: bool) -> Self {
        Self {
            is_importing,
            ..self
        }
    }

    /// Returns warnings about the state. Fails if the state has lost transactions, or if it is empty
    /// and certainly not a new one.
    pub(crate) fn check(self, view: &dyn StateView) -> Result<Vec<Diagnostic>, Error> {
        self.check_code(view)?;
        self.check_for_any_backend(view, OnLoss::Refuse)
    }

    /// Like [`StateCheck::check`], for a command that changes nothing. It still works on a state
    /// that has lost transactions, so that the user can find out what is missing.
    pub(crate) fn check_for_reading(self, view: &dyn StateView) -> Result<Vec<Diagnostic>, Error> {
        self.check_code(view)?;
        self.check_for_any_backend(view, OnLoss::Warn)
    }

    /// Fails if the state was applied with another backend or other files than the project has now.
    fn check_code(self, view: &dyn StateView) -> Result<(), Error> {
        check_backend(&self.loader.context, self.root, self.state, view)?;
        tofu_files::check(self.loader.environment(), self.root, view)
    }

    /// Like [`StateCheck::check`], for a command that compares Terraform's backends itself.
    ///
    /// A state that passes without a finding is remembered as the one that this checkout has seen.
    /// A provisional view is never remembered, because its last transaction has only been pulled
    /// from Terraform's state into memory.
    pub(crate) fn check_for_any_backend(
        self,
        view: &dyn StateView,
        on_loss: OnLoss,
    ) -> Result<Vec<Diagnostic>, Error> {
        if self.loader.purpose.is_test() {
            return Ok(Vec::new());
        }
        let mut known = KnownStates::read(&self.loader.context);
        let facts = self.facts_to_open(view, &known)?;
        let purpose = CheckPurpose::Open {
            is_importing: self.is_importing,
        };
        let (losses, others): (Vec<_>, Vec<_>) = decide(&facts, purpose)
            .findings
            .into_iter()
            .partition(Finding::is_loss);

        // Another command in this checkout may have applied since `view` was taken. That looks like
        // a rollback, but the state itself has all that the checkout remembers.
        if !losses.is_empty() && !self.has_loss(&*self.state.view()?)? {
            return Ok(Vec::new());
        }
        let mut warnings = self.conclude_losses(&losses, on_loss)?;
        warnings.extend(self.conclude_findings(&others)?);
        if view.is_provisional() {
            return Ok(warnings);
        }

        // A warning is repeated until a command has written to this state.
        if warnings.is_empty() && facts.own.last_transaction.is_some() {
            known.remember(&self.settings.state, self.state, self.root, view)?;
        } else {
            // An empty or replaced state rejects the results that were saved for the previous one.
            warnings.extend(foreign_results(self.state, &self.state.kept_files()?));
        }
        warnings.extend(own_results(&self.state.kept_files()?));
        Ok(warnings)
    }

    /// Converts findings about lost transactions to an error, or to warnings.
    fn conclude_losses(
        self,
        losses: &[Finding],
        on_loss: OnLoss,
    ) -> Result<Vec<Diagnostic>, Error> {
        let mut diagnostics: Vec<_> = losses
            .iter()
            .map(|loss| loss.diagnostic(&self.state.place(), Some(self.root)))
            .collect();
        if on_loss == OnLoss::Warn {
            for diagnostic in &mut diagnostics {
                diagnostic.severity = Severity::Warning;
            }
        }
        if on_loss == OnLoss::Warn || diagnostics.is_empty() {
            return Ok(diagnostics);
        }

        // Saved results may be all that is left of the lost transactions.
        let kept = self.state.kept_files()?;
        diagnostics.extend(foreign_results(self.state, &kept));
        diagnostics.extend(own_results(&kept));
        Err(Error::new(diagnostics, SourceMap::new()))
    }

    /// Fails if the facts forbid the purpose, and otherwise returns the warnings.
    pub(crate) fn judge(
        self,
        facts: &StateFacts,
        purpose: CheckPurpose<'_>,
    ) -> Result<Vec<Diagnostic>, Error> {
        self.conclude_findings(&decide(facts, purpose).findings)
    }

    fn conclude_findings(self, findings: &[Finding]) -> Result<Vec<Diagnostic>, Error> {
        if let [finding @ Finding::StillInTerraform(_)] = findings {
            let error = finding.diagnostic(&self.state.place(), Some(self.root));
            return Err(Error::of(error.with_help(self.ways_to_start()?)));
        }
        conclude(findings, self.state, Some(self.root))
    }

    /// Like [`StateCheck::check`], but reports the warnings directly, for a command that has no
    /// plan to attach them to.
    pub(crate) fn report(self, view: &dyn StateView) -> Result<(), Error> {
        self.loader.warn(&self.check(view)?);
        note_absence(self.loader, &self.settings.state, self.state, view)
    }

    /// Like [`StateCheck::report`], with the checks of [`StateCheck::check_for_reading`].
    pub(crate) fn report_for_reading(self, view: &dyn StateView) -> Result<(), Error> {
        self.loader.warn(&self.check_for_reading(view)?);
        note_absence(self.loader, &self.settings.state, self.state, view)
    }

    /// Fails if the state is empty because the project's objects are still in Terraform's.
    pub(crate) fn require_imported(self, view: &dyn StateView) -> Result<(), Error> {
        if self.loader.purpose.is_test() || view.last_transaction()?.is_some() {
            return Ok(());
        }
        let facts = StateFacts {
            terraform: self.terraform_of_empty_state(view)?,
            ..StateFacts::of(view)?
        };
        self.judge(&facts, CheckPurpose::Answer).map(drop)
    }

    /// Remembers the state as this checkout has just written it. If the state has lost transactions
    /// during the run, the checkout keeps its earlier memory, which is the evidence for that.
    pub(crate) fn accept(self) {
        if self.loader.purpose.is_test() {
            return;
        }
        let noted = self.state.view().map_err(Error::from).and_then(|view| {
            if view.last_transaction()?.is_some() && !self.has_loss(&*view)? {
                KnownStates::read(&self.loader.context).remember(
                    &self.settings.state,
                    self.state,
                    self.root,
                    &*view,
                )?;
            }
            Ok(())
        });
        if let Err(error) = noted {
            tracing::debug!(%error, "the state was not noted");
        }
    }

    /// Remembers that a transaction has ended since it was accepted.
    pub(crate) fn note_end(self, transaction: u64) {
        if !self.loader.purpose.is_test() {
            KnownStates::read(&self.loader.context).note_end(&self.place(), transaction);
        }
    }

    /// Remembers that the states which these tags used to select were abandoned on purpose.
    pub(crate) fn start_over(self) -> Result<(), Error> {
        let mut known = KnownStates::read(&self.loader.context);
        known.forget(self.root);
        Ok(known.remember(
            &self.settings.state,
            self.state,
            self.root,
            &*self.state.view()?,
        )?)
    }

    fn place(self) -> KnownPlace {
        KnownPlace::of(&self.settings.state, self.state)
    }
}

/// Warns about locally saved results that the state lacks. Only a command that takes the lock
/// records them.
fn own_results(files: &KeptFiles) -> Option<Diagnostic> {
    (!files.own.is_empty()).then(|| {
        Diagnostic::warning(
            "state.unrecorded",
            format!(
                "the results in {} are not in the state yet",
                files.own.join(", ")
            ),
        )
        .with_help(message!(
            "run {} with the same variables, and plan again",
            Subcommand::StateRecover
                .with_flag(Flag::Wait)
                .with_word("5m")
        ))
    })
}

/// Warns about locally saved results that belong to another state.
pub(crate) fn foreign_results(state: &State, files: &KeptFiles) -> Option<Diagnostic> {
    (!files.foreign.is_empty()).then(|| {
        Diagnostic::warning(
            "state.unrecorded",
            format!(
                "the results in {} were kept for another state than {state}",
                files.foreign.join(", ")
            ),
        )
        .with_detail("Their objects may exist without a record.")
        .with_help(message!(
            "for another stage, run {} with its variables; if their state was deleted, restore it \
             first, or import the objects and delete the file",
            Subcommand::StateRecover.command().as_written()
        ))
    })
}

/// Adds a note if there is no state at the configured location. In a fresh checkout, that is the
/// only sign of a mistyped key. There is no note for the default file, because its name cannot have
/// been mistyped.
pub(crate) fn note_absence(
    loader: &Loader,
    settings: &StateSettings,
    state: &State,
    view: &dyn StateView,
) -> Result<(), Error> {
    if !loader.purpose.is_test()
        && settings.location != StateSettings::default().location
        && view.last_transaction()?.is_none()
        && !crate::sync::has_local_history(state)
    {
        loader.services.reporter.note(&format!(
            "Note: there is no state at {}; an apply creates a new one.",
            state.place()
        ));
    }
    Ok(())
}

/// The reason not to use a state, if Terraform's has changes that it lacks. Other checks cover
/// the backends that pravo cannot read.
pub(crate) fn unimported(
    loader: &Loader,
    backend: &Backend,
    workspace: &str,
    state: &State,
) -> Result<Option<Diagnostic>, Error> {
    if !backend.is_supported() {
        return Ok(None);
    }
    let source = loader.open_backend(backend, workspace).map_err(Error::of)?;
    let view = state.view()?;
    let facts = StateFacts {
        terraform: TfstateLookup::read(&source, &*view)?,
        ..StateFacts::of(&*view)?
    };
    let findings = decide(&facts, CheckPurpose::Answer).findings;
    Ok(findings
        .first()
        .map(|finding| finding.diagnostic(&state.place(), None)))
}
