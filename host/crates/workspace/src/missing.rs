//! Distinguishes a new state from one that is missing, was left behind, was replaced or belongs to
//! Terraform.
//!
//! A store returns an empty state in all of these cases, and a plan based on it would create
//! everything a second time. Evidence that cannot result from correct use causes an error, which
//! `pravo state create` overrides. Any other evidence causes a warning. If the state has
//! transactions, the check only has to read one small file.

mod known;
mod terraform;

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, Severity, SourceMap};
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_model::state::{StateError, StateStore as _, StateView, TransactionRecord};
use pravo_specification::Root;
use pravo_state::{KeptFiles, RedbStore, State, Trace};

use self::known::{Known, KnownPlace, KnownStates, Stage};
use crate::parameters::workspaces::state_of;
use crate::tfstate::backend::Backend;
use crate::tfstate::check_backend;
use crate::values::some_of;
use crate::{Error, Loader, Workspace};

const START_EMPTY: &str = "to start with an empty state, run pravo state create";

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
}

impl Workspace {
    pub(crate) fn state_check(&self) -> StateCheck<'_> {
        StateCheck {
            loader: &self.loader,
            root: self.root(),
            settings: self.settings(),
            state: &self.store,
            is_importing: false,
        }
    }
}

/// A state that had records when this checkout last saw it.
pub(crate) struct UsedState {
    pub(crate) name: String,
    pub(crate) is_file: bool,
    pub(crate) workspace: String,
}

pub(crate) fn used_states(loader: &Loader) -> Vec<UsedState> {
    KnownStates::read(loader)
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
pub(crate) fn forget_states(loader: &Loader) {
    KnownStates::read(loader).forget_where(|_| true);
}

impl StateCheck<'_> {
    pub(crate) fn importing(self, is_importing: bool) -> Self {
        Self {
            is_importing,
            ..self
        }
    }

    /// Returns warnings about the state, or fails if an empty state is certainly not a new one.
    pub(crate) fn check(self, view: &dyn StateView) -> Result<Vec<Diagnostic>, Error> {
        check_backend(self.loader, self.root, self.state, view)?;
        self.check_for_any_backend(view)
    }

    /// Like [`StateCheck::check`], for a command that compares Terraform's backends itself.
    pub(crate) fn check_for_any_backend(
        self,
        view: &dyn StateView,
    ) -> Result<Vec<Diagnostic>, Error> {
        if !self.loader.state_kind.is_permanent() {
            return Ok(Vec::new());
        }
        let mut known = KnownStates::read(self.loader);
        let Some(last) = view.last_transaction()? else {
            let (errors, warnings): (Vec<_>, Vec<_>) = self
                .examine_empty(&known)?
                .into_iter()
                .partition(Diagnostic::is_error);
            return if errors.is_empty() {
                self.with_kept_files(warnings)
            } else {
                Err(Error::new(errors, SourceMap::new()))
            };
        };
        // The warning is repeated until a command has written to this state.
        if let Some(warning) = self.examine_used(&known, view, &last)? {
            return self.with_kept_files(vec![warning]);
        }
        known.remember(self.place(), self.root, view)?;
        Ok(Vec::new())
    }

    /// Adds a warning if there are locally saved results that an empty or replaced state rejects,
    /// because they belong to the previous state.
    fn with_kept_files(self, mut warnings: Vec<Diagnostic>) -> Result<Vec<Diagnostic>, Error> {
        warnings.extend(foreign_results(self.state, &self.state.kept_files()?));
        Ok(warnings)
    }

    /// Like [`StateCheck::check`], but reports the warnings directly, for a command that has no
    /// plan to attach them to.
    pub(crate) fn report(self, view: &dyn StateView) -> Result<(), Error> {
        self.loader.warn(&self.check(view)?);
        note_absence(self.loader, &self.settings.state, self.state, view)
    }

    /// Fails if the state is empty because the project's objects are still in Terraform's.
    pub(crate) fn require_imported(self, view: &dyn StateView) -> Result<(), Error> {
        if self.loader.state_kind.is_permanent()
            && view.last_transaction()?.is_none()
            && let Some(error) = self.unimported()?
        {
            return Err(Error::of(error));
        }
        Ok(())
    }

    /// The backend that can tell whether Terraform has a state, so that there is no need to guess.
    fn readable_backend(self) -> Result<Option<Backend>, Error> {
        Ok(self
            .loader
            .followed_backend()?
            .filter(Backend::is_supported))
    }

    fn unimported(self) -> Result<Option<Diagnostic>, Error> {
        match self.readable_backend()? {
            Some(backend) => self
                .loader
                .unimported(&backend, self.root.workspace(), self.state),
            None => Ok(terraform::of_project(self.loader.directory(), self.root)
                .map(|name| self.not_imported(&name))),
        }
    }

    /// Remembers that this checkout has written to the state.
    pub(crate) fn accept(self) {
        if !self.loader.state_kind.is_permanent() {
            return;
        }
        let noted = self.state.view().and_then(|view| {
            KnownStates::read(self.loader).remember(self.place(), self.root, &*view)
        });
        if let Err(error) = noted {
            tracing::debug!(%error, "the state was not noted");
        }
    }

    /// Remembers that the states which these tags used to select were abandoned on purpose.
    pub(crate) fn start_over(self) {
        KnownStates::read(self.loader).forget(self.root);
        self.accept();
    }

    fn place(self) -> KnownPlace {
        KnownPlace::of(&self.settings.state, self.state)
    }

    /// The known states of this workspace that had records.
    fn with_records(self, known: &KnownStates) -> impl Iterator<Item = &Known> {
        known.iter().filter(move |earlier| {
            earlier.has_records && earlier.workspace() == self.root.workspace()
        })
    }

    fn examine_used(
        self,
        known: &KnownStates,
        view: &dyn StateView,
        last: &TransactionRecord,
    ) -> Result<Option<Diagnostic>, StateError> {
        let (place, state, id, transaction) =
            (self.place(), self.state.place(), view.project_id(), last.id);
        let (summary, help) = match known.at(&place) {
            Some(earlier) if earlier.id != id && earlier.has_records => (
                format!(
                    "the state {state} is not the one that this checkout saw there: it has been \
                     replaced"
                ),
                "if nobody has started over on purpose, restore the earlier state before you apply",
            ),
            Some(earlier) if earlier.id == id && earlier.transaction > transaction => (
                format!(
                    "the state {state} ends at transaction {transaction}, but this checkout has \
                     seen transaction {}",
                    earlier.transaction
                ),
                "an older copy has taken its place, so objects that were created since have no \
                 records",
            ),
            Some(earlier) if earlier.id == id && earlier.is_superseded(view, last)? => (
                format!(
                    "transaction {} of the state {state} is not the one that this checkout has \
                     seen",
                    earlier.transaction
                ),
                "an older copy has taken its place and was used, so objects that were created in \
                 between have no records",
            ),
            Some(_) => return Ok(None),
            None => {
                let stage = Stage::of(self.root);
                let Some(earlier) = self
                    .with_records(known)
                    .find(|earlier| earlier.id != id && earlier.stage == stage)
                else {
                    return Ok(None);
                };
                (
                    format!(
                        "this checkout has used the state {} so far, and {state} is another one",
                        earlier.place
                    ),
                    "check $settings.state before you apply",
                )
            }
        };
        Ok(Some(
            Diagnostic::warning("state.replaced", summary).with_help(help),
        ))
    }

    fn examine_empty(self, known: &KnownStates) -> Result<Vec<Diagnostic>, Error> {
        if !self.is_importing
            && let Some(error) = self.unimported()?
        {
            return Ok(vec![error]);
        }
        if let Some(earlier) = known.at(&self.place()) {
            return Ok(Vec::from_iter(
                earlier.has_records.then(|| self.vanished(&earlier.place)),
            ));
        }
        let suspects_terraform = !self.is_importing && self.readable_backend()?.is_none();
        let stage = Stage::of(self.root);
        let mut found: Vec<Diagnostic> = self.earlier_states(known, &stage);
        let mut traces = self.state.traces();
        traces.dedup_by_key(|trace| std::mem::discriminant(trace));
        for trace in traces {
            found.extend(match trace {
                Trace::Snapshot(name) => Some(self.remains(&name)),
                // A cache only counts as evidence if no states are known, as with earlier versions,
                // which did not record them. It must also be this state's cache, and other stages
                // and other roots keep theirs in the same directory.
                Trace::Cache
                    if known.is_empty()
                        && stage.is_only_one()
                        && self.settings.roots.is_empty() =>
                {
                    Some(self.cached())
                }
                Trace::TerraformKey(name) if !self.is_importing => {
                    Some(self.terraform(&name, Severity::Error))
                }
                Trace::TerraformNearby(name) if suspects_terraform => {
                    Some(self.terraform(&name, Severity::Warning))
                }
                _ => None,
            });
        }
        if !self.is_importing {
            found.extend(
                terraform::in_directory(self.loader.directory())
                    .filter(|_| suspects_terraform)
                    .map(|name| self.terraform(&name, Severity::Warning)),
            );
            found.extend(self.other_workspaces(known));
        }
        Ok(found)
    }

    /// The selection is easily lost, for example by deleting `.terraform`, and a name is easily
    /// mistyped.
    fn other_workspaces(self, known: &KnownStates) -> Option<Diagnostic> {
        let own = self.root.workspace();
        let others: BTreeSet<&str> = known
            .iter()
            .filter(|known| known.has_records)
            .map(Known::workspace)
            .filter(|other| *other != own)
            .collect();
        (!others.is_empty()).then(|| {
            let summary = format!(
                "the workspace {own} has no state yet, and this checkout has used {}",
                some_of(others, 10)
            );
            Diagnostic::warning("state.workspace", summary).with_help(
                "if you mean another one, select it with -t workspace=NAME or TF_WORKSPACE",
            )
        })
    }

    fn not_imported(self, name: &str) -> Diagnostic {
        let summary = format!(
            "there is no state at {}, and Terraform keeps this project's in {name}",
            self.state.place()
        );
        let error = Diagnostic::error("state.terraform", summary)
            .with_detail("An apply would create the objects of that state a second time.");
        error.with_help(terraform::ways_to_start(self.root))
    }

    /// Returns diagnostics about the states that this root used before its settings changed.
    fn earlier_states(self, known: &KnownStates, stage: &Stage) -> Vec<Diagnostic> {
        let (place, default) = (
            self.place(),
            KnownPlace::default_file(self.root.workspace()),
        );
        let relevant = self
            .with_records(known)
            .filter(|earlier| earlier.stage.applies_to(self.root));
        // If the name is the same, the environment has selected another server. If different tags
        // select the state now, this may be a new stage.
        let is_certain =
            |earlier: &Known| earlier.stage == *stage && earlier.place.name != place.name;
        let mut found: Vec<Diagnostic> = relevant
            .filter_map(|earlier| match (&earlier.place, earlier.place.file()) {
                (place, Some(file)) if !self.loader.directory().join(file).exists() => {
                    Some(self.vanished(place))
                }
                (place, _) => self.left_behind(place, is_certain(earlier)),
            })
            .collect();
        if place != default && known.at(&default).is_none() && !self.has_migrated() {
            found.extend(self.left_behind(&default, stage.is_only_one()));
        }
        found
    }

    /// Whether the default file has moved, and `init` has selected the backend. Each stage then has its
    /// own state.
    fn has_migrated(self) -> bool {
        let default = || {
            self.loader
                .store(&state_of(StateSettings::default(), self.root.workspace()))
        };
        matches!(self.readable_backend(), Ok(Some(_)))
            && default().is_ok_and(|state| state.has_moved())
    }

    /// Reports a state that was left behind, unless it is a file without records. A remote state is
    /// assumed not to have changed since it was last seen.
    fn left_behind(self, earlier: &KnownPlace, is_certain: bool) -> Option<Diagnostic> {
        if earlier
            .file()
            .is_some_and(|file| has_no_records(self.loader, file))
        {
            return None;
        }
        let warning = Diagnostic::warning(
            "state.left_behind",
            format!(
                "there is no state at {}, but this root has one at {earlier}",
                self.state.place()
            ),
        )
        .with_detail("An apply would create its objects a second time.");
        let advice = "check $settings.state; to take that state along, name it there again and \
                      run pravo state move-to";
        Some(if is_certain {
            refusal(warning, advice)
        } else {
            warning.with_help(advice)
        })
    }

    fn vanished(self, earlier: &KnownPlace) -> Diagnostic {
        Diagnostic::warning(
            "state.missing",
            format!(
                "the state {earlier} is gone, and it had records when this checkout last saw it"
            ),
        )
        .with_help(
            "unless you mean to start over, restore it before you apply: its objects would be \
             created a second time",
        )
    }

    fn remains(self, snapshot: &str) -> Diagnostic {
        let summary = format!(
            "the state {} has lost its manifest and its log, and only {snapshot} is left",
            self.state.place()
        );
        refusal(
            Diagnostic::warning("state.missing", summary),
            "restore it from earlier versions of its objects, or from a backup",
        )
    }

    fn cached(self) -> Diagnostic {
        Diagnostic::warning(
            "state.missing",
            format!(
                "there is no state at {}, but this checkout has read a remote state before",
                self.state.place()
            ),
        )
        .with_help(
            "check $settings.state before you apply: the objects of that state would be created a \
             second time",
        )
    }

    fn terraform(self, name: &str, severity: Severity) -> Diagnostic {
        let warning = Diagnostic::warning(
            "state.terraform",
            format!(
                "there is no state at {}, but Terraform has one in {name}",
                self.state.place()
            ),
        )
        .with_detail("pravo does not read it, so an apply would create its objects a second time.");
        let advice = match self.root.project() {
            Some(_) => {
                "check that the right workspace is selected; terraform state pull | pravo state \
                 import-tfstate - takes them over"
            }
            None => "to take them over, run terraform state pull | pravo state import-tfstate -",
        };
        if severity == Severity::Error {
            refusal(warning, advice)
        } else {
            warning.with_help(advice)
        }
    }
}

fn refusal(finding: Diagnostic, advice: &str) -> Diagnostic {
    Diagnostic {
        severity: Severity::Error,
        ..finding
    }
    .with_help(format!("{advice}; {START_EMPTY}"))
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
        .with_help(
            "for another stage, run pravo state recover with its tags; if their state was \
             deleted, restore it first, or import the objects and delete the file",
        )
    })
}

/// Whether a state file is known to be empty. Returns `false` if the file is encrypted or damaged,
/// because it may have records.
fn has_no_records(loader: &Loader, file: &str) -> bool {
    let is_empty =
        |view: Box<dyn StateView>| Ok(view.heads()?.is_empty() && view.intents()?.is_empty());
    RedbStore::new_in(loader.directory().join(file), loader.environment())
        .and_then(|store| store.view())
        .and_then(is_empty)
        .unwrap_or(false)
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
    if loader.state_kind.is_permanent()
        && settings.location != StateSettings::default().location
        && view.last_transaction()?.is_none()
    {
        loader.reporter.note(&format!(
            "Note: there is no state at {}; an apply creates a new one.",
            state.place()
        ));
    }
    Ok(())
}
