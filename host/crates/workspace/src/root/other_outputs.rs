//! Reads the outputs of another root. `$settings.roots` and `terraform_remote_state` both come
//! here, in every mode.
//!
//! A reader names a state, but the root may have left that state: Terraform's when it migrated to
//! pravo, or pravo's when it went back. The outputs then come from the state that is in use.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Severity, Subcommand, message};
use pravo_engine::StoredOutputs;
use pravo_files::Environment;
use pravo_model::settings::{Bucket, Location, StateSettings};
use pravo_model::state::{StateStore as _, StateView};
use pravo_state::{State, TerraformBackend};
use pravo_tfstate::{
    Backend, BackendKind, OwnerFile, Tfstate, TfstateSource, TfstateVersion, marker,
};

use super::neighbour::TerraformSuccessor;
use super::published;
use crate::base::outdated_outputs::{OutdatedOutputs, OutputKind};
use crate::base::values::some_of;
use crate::loader::publishers::{
    RootOutputs, outputs_in_place_of_backend, outputs_in_place_of_store,
};
use crate::parameters::workspaces::state_of;
use crate::state_check::unimported;
use crate::sync::SyncSetting;
use crate::{DEFAULT_STATE, Error, Loader};

/// If it is false, there is no warning about an owner file that cannot be read.
const WARN: &str = "PRAVO_WARN_REMOTE_STATE";

/// The state of another root, as a reader names it.
pub(crate) enum NamedState<'a> {
    /// One of pravo's states.
    Store(&'a StateSettings),
    /// One of Terraform's states. The caller must have admitted the backend.
    Backend {
        backend: &'a Backend,
        workspace: &'a str,
        /// The environment for the login.
        environment: &'a Environment,
    },
}

/// The outputs of another root, and where they come from.
#[derive(Default)]
pub(crate) struct OtherOutputs {
    pub(crate) outputs: Arc<RootOutputs>,
    /// The state that was read, for messages. `None` if the outputs come from the root's plan.
    pub(crate) place: Option<String>,
    pub(crate) is_encrypted: bool,
    /// Whether the state does not exist, which Terraform takes for a state without outputs.
    pub(crate) is_missing: bool,
    pub(crate) warning: Option<Diagnostic>,
}

/// The outputs of another root that are marked as outdated.
#[derive(Clone, Debug)]
pub(crate) struct OutdatedRead {
    /// How the reader knows that root, such as `the root data`.
    pub(crate) publisher: String,
    /// The state that has the marks.
    pub(crate) place: String,
    pub(crate) names: BTreeSet<String>,
}

impl OutdatedRead {
    /// The error for a reader that uses these outputs.
    pub(crate) fn error(&self) -> Diagnostic {
        let names = some_of(&self.names, 10);
        let publisher = &self.publisher;
        let summary = if self.names.len() == 1 {
            format!("the output {names} of {publisher} is outdated")
        } else {
            format!("the outputs {names} of {publisher} are outdated")
        };
        let detail = "Objects of that root have changed without a complete apply, or its apply is \
                      still running.";
        let help = message!(
            "in the root whose state is {}, run {} (terraform apply in Terraform mode) without a \
             target; then try again",
            self.place,
            Subcommand::Apply.command().as_written().needing_pravo()
        );
        Diagnostic::error("outputs.outdated", summary)
            .with_detail(detail)
            .with_help(help)
    }

    /// The same as a warning, for a plan that may have failed because such an output is absent.
    pub(crate) fn explanation(&self) -> Diagnostic {
        Diagnostic {
            severity: Severity::Warning,
            ..self.error()
        }
    }
}

impl OtherOutputs {
    /// The marked outputs of one kind, if there are any.
    pub(crate) fn outdated(&self, kind: OutputKind, publisher: String) -> Option<OutdatedRead> {
        let names = self.outputs.outdated.get(&kind)?.clone();
        (!names.is_empty()).then(|| OutdatedRead {
            publisher,
            place: self.place.clone().unwrap_or_default(),
            names,
        })
    }

    fn of_store(state: &State, view: &dyn StateView) -> Result<Self, Error> {
        Ok(Self {
            outputs: Arc::new(stored_outputs(view)?),
            place: Some(state.to_string()),
            is_encrypted: view.is_encrypted(),
            ..Self::default()
        })
    }

    fn of_tfstate(text: &str, place: String) -> Result<Self, Error> {
        let invalid = |what| Error::message("terraform.remote_state", format!("{place}: {what}"));
        let mut project = StoredOutputs::default();
        for (name, output) in pravo_tfstate::outputs(text).map_err(invalid)? {
            let output = output.decode().ok_or_else(|| {
                invalid(format!(
                    "its output {name:?} does not have the type that it states"
                ))
            })?;
            project.0.insert(name.into(), output);
        }
        let outputs = RootOutputs {
            published: None,
            project: Some(project),
            outdated: [(OutputKind::Project, marker::outdated_outputs(text))].into(),
        };
        Ok(Self {
            outputs: Arc::new(outputs),
            place: Some(place),
            ..Self::default()
        })
    }
}

/// The outputs in one of pravo's states, with their marks.
pub(crate) fn stored_outputs(view: &dyn StateView) -> Result<RootOutputs, Error> {
    let marks = OutdatedOutputs::read(view)?;
    let kinds = [OutputKind::Published, OutputKind::Project];
    Ok(RootOutputs {
        published: published::read(view)?,
        project: StoredOutputs::read(view)?,
        outdated: kinds.map(|kind| (kind, marks.names(kind))).into(),
    })
}

/// Reads the current outputs of the root that owns a state. If the command runs in that root too,
/// it supplies them.
///
/// # Errors
/// If the state cannot be read, or if the root has left it for a state that cannot be read.
pub(crate) fn read_outputs(loader: &Loader, state: NamedState<'_>) -> Result<OtherOutputs, Error> {
    match state {
        NamedState::Store(settings) => match outputs_in_place_of_store(loader, settings)? {
            Some(outputs) => Ok(OtherOutputs {
                outputs,
                ..OtherOutputs::default()
            }),
            None => read_store(loader, settings),
        },
        NamedState::Backend {
            backend,
            workspace,
            environment,
        } => {
            let help = "check config; for another backend, save the output of terraform state \
                        pull and read that with the backend local";
            let in_place = outputs_in_place_of_backend(loader, backend, workspace)?;
            let source = loader.open_backend_in(environment, backend, workspace);
            if let Some(outputs) = in_place {
                return Ok(OtherOutputs {
                    outputs,
                    place: source.ok().map(|source| source.place()),
                    ..OtherOutputs::default()
                });
            }
            let state = TerraformState {
                loader,
                backend,
                workspace,
                source: source.map_err(|error| Error::of(error.with_help(help)))?,
            };
            state.read()
        }
    }
}

/// Opens the state of another root. If that has moved, the store's own advice is meant for its owner.
fn view_for_reader(state: &State) -> Result<Box<dyn StateView>, Error> {
    let view = state.view().map_err(|mut error| {
        if state.has_moved() {
            error.help = "copy that root's new settings to where this root reads it: \
                          $settings.roots, or the config of terraform_remote_state"
                .into();
        }
        error
    });
    Ok(view?)
}

fn read_store(loader: &Loader, settings: &StateSettings) -> Result<OtherOutputs, Error> {
    let state = loader.store(settings)?.without_warnings();
    let view = view_for_reader(&state)?;
    let own = OtherOutputs::of_store(&state, &*view)?;
    let Some(successor) = TerraformSuccessor::find(loader, settings, &*view) else {
        return Ok(own);
    };

    let theirs = OtherOutputs::of_tfstate(&successor.text, successor.place)?;
    if successor.is_in_use {
        return Ok(theirs);
    }
    // Both programs have gone on from the import, so neither state is the root's for certain.
    let values = |read: &OtherOutputs| {
        let mut project = read.outputs.project.clone().unwrap_or_default();
        project.0.retain(|_, output| !output.value.is_null());
        project.to_struct().value
    };
    if Tfstate::is_empty(&successor.text) || values(&own) == values(&theirs) {
        return Ok(own);
    }
    let summary = format!(
        "the outputs in the state {state} are outdated: Terraform has changed {} since pravo \
         imported it",
        theirs.place.unwrap_or_default()
    );
    Err(Error::of(
        Diagnostic::error("tfstate.advanced", summary).with_help(message!(
            "run {} in that root, or read Terraform's state",
            Subcommand::StateImportTfstate.command().as_written()
        )),
    ))
}

/// The state of one workspace in one of Terraform's backends.
struct TerraformState<'a> {
    loader: &'a Loader,
    backend: &'a Backend,
    workspace: &'a str,
    source: TfstateSource,
}

impl TerraformState<'_> {
    fn read(&self) -> Result<OtherOutputs, Error> {
        let place = self.source.place();
        let text = self.source.find()?;
        // A reader's credentials need not cover anything but a state that pravo keeps current.
        if let Some(text) = text.as_deref().filter(|text| marker::is_kept_current(text)) {
            return OtherOutputs::of_tfstate(text, place);
        }

        let mut warning = None;
        if let Some(origin) = text.as_deref().and_then(TfstateVersion::of_text) {
            match OwnerFile::read(&self.source, &origin) {
                Ok(Some(owner)) if owner.has_taken_over(&origin) => {
                    return self.read_owner(&owner);
                }
                Ok(_) => {}
                Err(_) => warning = self.uncertainty_warning(&self.source.owner_name()),
            }
        }

        // A root that has only ever used pravo has no Terraform state, and so no owner file.
        if text.as_deref().is_none_or(Tfstate::is_empty) {
            match self.read_adjacent() {
                Ok(Some(outputs)) => return Ok(outputs),
                Ok(None) => {}
                Err(error) if text.is_none() && self.loader.trust().is_reviewed() => {
                    return Err(error);
                }
                Err(_) => warning = self.uncertainty_warning("pravo's state next to it"),
            }
        }

        let outputs = match text {
            Some(text) => OtherOutputs::of_tfstate(&text, place)?,
            None if self.counts_as_empty() => OtherOutputs {
                place: Some(place),
                is_missing: true,
                ..OtherOutputs::default()
            },
            None => return Err(self.source.absent().into()),
        };
        Ok(OtherOutputs { warning, ..outputs })
    }

    /// Whether Terraform takes this state for empty if it does not exist. Its remote backends
    /// create the states of workspaces that they do not list, and some always list `default`.
    fn counts_as_empty(&self) -> bool {
        match self.backend.kind {
            BackendKind::Gcs | BackendKind::Azure => true,
            BackendKind::S3 | BackendKind::Postgres => {
                self.workspace != TerraformBackend::DEFAULT_WORKSPACE
            }
            BackendKind::Local | BackendKind::Http | BackendKind::Other(_) => false,
        }
    }

    /// The places where a root with this backend has pravo's state, unless it names another.
    fn usual_stores(&self) -> Vec<Result<State, Error>> {
        let settings = StateSettings::default();
        let adjacent = || {
            self.loader
                .adjacent_state(self.backend, self.workspace, settings.clone())
        };
        let Some(written) = self.source.written_path() else {
            return vec![adjacent()];
        };

        // Without a path, the adjacent state would be the reader's own.
        let mut stores = Vec::new();
        let path = self.backend.settings.get("path");
        if path.is_some_and(|path| path.as_str().is_some_and(|path| !path.is_empty())) {
            stores.push(adjacent());
        }
        // A project without a backend block keeps the default file in its directory.
        let usual = Backend::default().local_path(self.workspace);
        if let Ok(usual) = usual
            && written.ends_with(&usual)
            && let Some(directory) = written.ancestors().nth(usual.components().count())
        {
            let file = Location::File(directory.join(DEFAULT_STATE).display().to_string());
            stores.push(self.loader.store(&state_of(file.into(), self.workspace)));
        }
        stores
    }

    /// The outputs of pravo's state in one of the usual places. `None` if there is no such state,
    /// or if it only follows Terraform's.
    fn read_adjacent(&self) -> Result<Option<OtherOutputs>, Error> {
        for state in self.usual_stores() {
            let state = state?.without_warnings();
            let view = view_for_reader(&state)?;
            if StoredOutputs::read(&*view)?.is_some()
                && SyncSetting::read(&*view)?.is_none()
                && unimported(self.loader, self.backend, self.workspace, &state)?.is_none()
            {
                return OtherOutputs::of_store(&state, &*view).map(Some);
            }
        }
        Ok(None)
    }

    /// Reads the state that has taken this one over. The owner file may come from another machine,
    /// so the state is recognised by its ID wherever it is found.
    fn read_owner(&self, owner: &OwnerFile) -> Result<OtherOutputs, Error> {
        // A pull request can choose the owner file, and so the place in it.
        let mut named = Vec::new();
        if self.loader.trust().is_reviewed() {
            named.extend(location_of(&owner.place).map(StateSettings::from));
        }
        // These have the keys and the login that the reader was given.
        let configured = std::iter::once_with(|| self.loader.settings())
            .flatten()
            .flat_map(|settings| settings.roots.into_values());
        let others = named.into_iter().chain(configured);
        let others = others.map(|settings| self.loader.store(&settings));

        let mut obstacle = None;
        for state in self.usual_stores().into_iter().chain(others) {
            match state.and_then(|state| outputs_if_owner(&state.without_warnings(), owner)) {
                Ok(Some(outputs)) => return Ok(outputs),
                Ok(None) => {}
                Err(error) => obstacle = Some(error.reason()),
            }
        }

        let summary = format!(
            "the outputs in {} are outdated: that root has moved to pravo, and its state at {} \
             cannot be read",
            self.source.place(),
            owner.place.escape_debug()
        );
        let error = Diagnostic::error("tfstate.owner", summary)
            .with_detail(obstacle.unwrap_or_else(|| "That state was not found.".into()))
            .with_help(
                "copy that root's $settings.state to $settings.roots.NAME, in a .cue file of this \
                 root that has $terraform: {}; or run both roots with one pattern",
            );
        Err(Error::of(error))
    }

    /// The warning for a file that would tell whether the outputs are current, and cannot be read.
    /// It can be turned off, because a reader's credentials often cover nothing but the state.
    fn uncertainty_warning(&self, unreadable: &str) -> Option<Diagnostic> {
        let is_off = matches!(self.loader.environment().text(WARN), Some("false" | "0"));
        let summary = format!(
            "pravo cannot tell whether the outputs in {} are current",
            self.source.place()
        );
        let help = format!(
            "allow reading {unreadable}; if that root uses Terraform, or keeps this state current, \
             set {WARN}=false"
        );
        (!is_off).then(|| Diagnostic::warning("tfstate.owner", summary).with_help(help))
    }
}

/// The outputs of `state`, if that is the state which an owner file names.
fn outputs_if_owner(state: &State, owner: &OwnerFile) -> Result<Option<OtherOutputs>, Error> {
    let view = state.view()?;
    let is_owner = view.project_id() == owner.state || state.place() == owner.place;
    if !is_owner || view.last_transaction()?.is_none() {
        return Ok(None);
    }
    if StoredOutputs::read(&*view)?.is_none() {
        let summary = format!("the state {state} has no outputs until that root's next apply");
        return Err(Error::message("tfstate.owner", summary));
    }
    OtherOutputs::of_store(state, &*view).map(Some)
}

/// The location of a state, from its place in an owner file. A server in the place is left out,
/// because another team's file must not choose where the reader's credentials go.
fn location_of(place: &str) -> Option<Location> {
    if Path::new(place).is_absolute() {
        return Some(Location::File(place.to_owned()));
    }
    let name = place.rsplit_once(" at ").map_or(place, |(name, _)| name);
    let (scheme, path) = name.split_once("://")?;
    let (name, key) = path.split_once('/')?;
    let mut bucket = Bucket::default();
    name.clone_into(&mut bucket.name);
    key.clone_into(&mut bucket.key);
    match scheme {
        "s3" => Some(Location::S3(bucket)),
        "gs" => Some(Location::Gcs(bucket)),
        "az" => Some(Location::Azure(bucket)),
        _ => None,
    }
}
