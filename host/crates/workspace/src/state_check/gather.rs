//! Collects the facts about a state. If it has transactions, opening it only has to read one small
//! file.

use pravo_model::settings::StateSettings;
use pravo_model::state::{StateError, StateStore as _, StateView};
use pravo_specification::Root;
use pravo_state::RedbStore;
use pravo_tfstate::{Backend, Tfstate, TfstateSource, TfstateVersion};

use super::acceptance::Acceptance;
use super::facts::{
    FoundTfstate, OwnStateFacts, PlaceMatch, SeenState, StageMatch, StateContents, StateFacts,
    Surroundings, TfstateLookup,
};
use super::known::{KnownPlace, KnownState, KnownStates, StageTags};
use super::{StateCheck, files};
use crate::Error;
use crate::base::blocking::blocking;
use crate::loader::backend::binding::{BackendBinding, OtherBackend};
use crate::loader::context::RootContext;
use crate::parameters::workspaces::{DEFAULT, state_of};
use crate::sync::{SyncSetting, Syncer, has_local_history, is_cache};

impl StateFacts {
    /// The facts that the state has about itself. All other facts keep their defaults.
    pub(crate) fn of(view: &dyn StateView) -> Result<Self, StateError> {
        let own = OwnStateFacts {
            id: view.project_id(),
            last_transaction: view.last_transaction()?.map(|last| last.id),
            imported: TfstateVersion::read(view)?,
            status: BackendBinding::read(view)?
                .map(|binding| binding.status)
                .unwrap_or_default(),
            is_synced: SyncSetting::read(view)?.is_some(),
        };
        Ok(Self {
            own,
            ..Self::default()
        })
    }
}

impl TfstateLookup {
    /// Fetches the state, but not its owner file.
    pub(crate) fn read(source: &TfstateSource, view: &dyn StateView) -> Result<Self, Error> {
        Ok(match blocking(|| source.find())? {
            Some(text) => Self::Found(FoundTfstate::new(source.place(), &text, view)?),
            None => Self::Absent,
        })
    }
}

impl FoundTfstate {
    /// Summarises the Terraform state `text` at `place`. Its owner file is not read.
    pub(crate) fn new(place: String, text: &str, view: &dyn StateView) -> Result<Self, StateError> {
        let origin = TfstateVersion::of_text(text);
        let is_continued = |old: &TfstateVersion| {
            origin
                .as_ref()
                .is_some_and(|now| now.lineage == old.lineage)
        };
        let is_imported = TfstateVersion::read(view)?
            .as_ref()
            .is_some_and(is_continued);
        Ok(Self {
            place,
            origin,
            // Parsing a large state takes time, and is needless once it has been imported.
            is_empty: !is_imported && Tfstate::is_empty(text),
            owner: None,
        })
    }
}

/// Describes the mismatch if the state has records, and the project names another backend than the
/// state is bound to.
pub(super) fn other_backend(
    context: &RootContext,
    root: &Root,
    view: &dyn StateView,
) -> Result<Option<OtherBackend>, Error> {
    match BackendBinding::read(view)?.map(|binding| binding.mismatch(context, root)) {
        Some(Ok(None)) | None => Ok(None),
        Some(_) if view.heads()?.is_empty() => Ok(None),
        Some(mismatch) => mismatch,
    }
}

impl StateCheck<'_> {
    /// Gathers the facts for basing a plan on the state. Terraform's state and the surroundings are
    /// examined only if the state is empty.
    pub(super) fn facts_to_open(
        self,
        view: &dyn StateView,
        known: &KnownStates,
    ) -> Result<StateFacts, Error> {
        let mut facts = StateFacts::of(view)?;
        // It is normal for a local history to be missing or old.
        if has_local_history(self.state) {
            return Ok(facts);
        }
        let accepted = Acceptance::read(view)?;
        for earlier in known.iter() {
            let seen = self.seen(earlier, accepted.as_ref(), view)?;
            facts.seen.push(seen);
        }
        if facts.own.last_transaction.is_some() {
            return Ok(facts);
        }
        if !self.is_importing {
            facts.terraform = self.terraform_of_empty_state(view)?;
        }
        if known.at(&self.place()).is_none() {
            facts.surroundings = self.surroundings(known)?;
        }
        Ok(facts)
    }

    /// The backend that can tell whether Terraform has a state.
    fn readable_backend(self) -> Result<Option<Backend>, Error> {
        Ok(self
            .loader
            .followed_backend()?
            .filter(Backend::is_supported))
    }

    /// Finds out whether Terraform has a state for a project whose state in pravo is empty. The
    /// backend is asked if possible, and otherwise the project's files decide.
    pub(crate) fn terraform_of_empty_state(
        self,
        view: &dyn StateView,
    ) -> Result<TfstateLookup, Error> {
        // A synced state is empty only if Terraform's is.
        if Syncer::active(self.state).is_some() {
            return Ok(TfstateLookup::Absent);
        }
        let Some(backend) = self.readable_backend()? else {
            let expected = files::of_project(self.loader.directory(), self.root);
            return Ok(expected.map_or(TfstateLookup::Absent, TfstateLookup::Expected));
        };
        let source = self.loader.open_backend(&backend, self.root.workspace());
        TfstateLookup::read(&source.map_err(Error::of)?, view)
    }

    /// Relates a state that this checkout has used before to the selected state `view`.
    ///
    /// A state at another place is opened only if it could have been left behind: the selected
    /// state is empty, and the other one may belong to the same stage and workspace. Otherwise
    /// `contents` keeps its default, which assumes that there are records.
    fn seen(
        self,
        known: &KnownState,
        accepted: Option<&Acceptance>,
        view: &dyn StateView,
    ) -> Result<SeenState, StateError> {
        let place = self.place();
        let last = view.last_transaction()?;
        let distance = match &known.place {
            earlier if *earlier == place => PlaceMatch::Here,
            earlier if earlier.name == place.name => PlaceMatch::OtherServer,
            _ => PlaceMatch::Elsewhere,
        };
        let stage = match &known.stage {
            stage if *stage == StageTags::of(self.root) => StageMatch::Same,
            stage if stage.applies_to(self.root) => StageMatch::Compatible,
            _ => StageMatch::Other,
        };
        let other_workspace = Some(known.workspace()).filter(|name| *name != self.root.workspace());
        let may_be_left_behind =
            last.is_none() && stage != StageMatch::Other && other_workspace.is_none();
        Ok(SeenState {
            place: known.place.to_string(),
            distance,
            stage,
            other_workspace: other_workspace.map(str::to_owned),
            id: known.id.clone(),
            transaction: known.transaction,
            is_superseded: known.id == view.project_id() && !known.seen().is_in(view)?,
            is_given_up: accepted.is_some_and(|one| one.gives_up(known, &view.project_id())),
            had_records: known.has_records,
            contents: if may_be_left_behind {
                self.contents(&known.place)
            } else {
                StateContents::default()
            },
        })
    }

    /// Finds out whether the state at `place` still has records. A state that is remote, encrypted
    /// or damaged may have some. The records in a mere cache of a synced state do not count.
    fn contents(self, place: &KnownPlace) -> StateContents {
        let Some(path) = place.file().map(|file| self.loader.directory().join(file)) else {
            return StateContents::MayHaveRecords;
        };
        if !path.exists() {
            return StateContents::Gone;
        }
        let is_synced = Syncer::active(self.state).is_some();
        let is_empty = RedbStore::new(path, self.loader.environment())
            .and_then(|store| store.view())
            .map_err(Error::from)
            .and_then(|view| {
                Ok((view.heads()?.is_empty() || is_synced && is_cache(&*view)?)
                    && view.intents()?.is_empty())
            });
        match is_empty {
            Ok(true) => StateContents::NoRecords,
            _ => StateContents::MayHaveRecords,
        }
    }

    /// The stages that are no longer listed, and still have resources.
    fn unlisted_stages(self, known: &KnownStates) -> Vec<String> {
        let Some(stages) = self.root.stages() else {
            return Vec::new();
        };
        if self.settings.state.has_stage_suffix {
            return super::stage::unlisted_stages(self.loader, self.root, &self.settings.state);
        }

        // The settings name each state in their own way, so only this checkout's memory leads to
        // the others. A remote state that it remembers may have been destroyed by a colleague.
        known
            .iter()
            .filter(|known| known.has_records && known.place.file().is_some())
            .filter(|known| known.workspace() != DEFAULT && !stages.contains(known.workspace()))
            .filter(|known| self.contents(&known.place) == StateContents::MayHaveRecords)
            .map(|known| known.workspace().to_owned())
            .collect()
    }

    /// The other workspaces with records, if a project is in `default` because nothing selects one.
    /// Terraform mode keeps Terraform's behaviour, on which pipelines that plan there rely.
    fn unselected_workspaces(self) -> Vec<String> {
        let is_unselected = self.root.project().is_some()
            && self.root.stages().is_none()
            && self.root.workspace() == DEFAULT
            && matches!(self.loader.selected_workspace(), Ok(None));
        if !is_unselected || self.loader.terraform.addresses.is_some() {
            return Vec::new();
        }
        // The login may be limited to one state, so a failure to list the others is no evidence.
        (self.deployed_workspaces)(self.loader).unwrap_or_default()
    }

    /// Looks around an empty state for signs that the root has a state somewhere else.
    fn surroundings(self, known: &KnownStates) -> Result<Surroundings, Error> {
        let has_asked_backend =
            self.readable_backend()?.is_some() || Syncer::active(self.state).is_some();
        let mut traces = self.state.traces();
        traces.dedup_by_key(|trace| std::mem::discriminant(trace));
        let default = KnownPlace::default_file(self.root.workspace());
        // Once that file has moved and `init` has selected the backend, each stage has its own
        // state.
        let has_migrated = || {
            let settings = state_of(StateSettings::default(), self.root.workspace());
            has_asked_backend
                && self
                    .loader
                    .store(&settings)
                    .is_ok_and(|state| state.has_moved())
        };
        let is_left_behind = self.place() != default
            && known.at(&default).is_none()
            && self.contents(&default) == StateContents::MayHaveRecords
            && !has_migrated();
        Ok(Surroundings {
            traces,
            terraform_files: files::in_directory(self.loader.directory()),
            default_file: is_left_behind.then(|| default.to_string()),
            has_asked_backend,
            has_stages: !StageTags::of(self.root).is_only_one(),
            lists_stages: self.root.stages().is_some(),
            state_from_before_stages: super::stage::state_from_before_stages(
                self.loader,
                self.root,
                &self.settings.state,
            ),
            unlisted_stages: self.unlisted_stages(known),
            unselected_workspaces: self.unselected_workspaces(),
            is_new_workspace: self.loader.purpose.allows_new_workspace,
            reads_other_roots: !self.settings.roots.is_empty(),
        })
    }
}
