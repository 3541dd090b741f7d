//! pravo's state next to Terraform's: in the same backend and with its login, under another name.
//!
//! A project uses it once `init` has run in Terraform's place, or `state create` has put a state
//! there, unless `$settings.state` names a store.

use pravo_diag::{Diagnostic, Mention, Message, codes, message};
use pravo_files::Environment;
use pravo_model::settings::{Bucket, Location, RootSettings, StateSettings};
use pravo_model::state::{Annotation, AnnotationKey};
use pravo_specification::Root;
use pravo_state::State;
use pravo_tfstate::{Backend, BackendKind};

use super::binding::BackendBinding;
use super::init_file::InitFile;
use super::local_history;
use super::workspace_states::WorkspaceNames;
use super::{backend_of, declared};
use crate::base::store::is_same_place;
use crate::loader::context::RootContext;
use crate::parameters::workspaces::{self, state_of};
use crate::{Error, Loader};

/// What is added to the name of Terraform's state.
pub(crate) const SUFFIX: &str = ".pravo";

/// Where pravo's state is if it lies next to the state of a backend.
pub(crate) trait AdjacentStore {
    fn required(&self, name: &str) -> Result<&str, String>;

    /// The path, key or name of the adjacent state of the default workspace.
    fn adjacent_name(&self, environment: &Environment) -> Result<String, String>;

    /// The schema of the backend `pg`.
    fn schema<'a>(&'a self, environment: &'a Environment) -> &'a str;

    /// Returns `state` with its location changed to the place next to the backend's own state. Its
    /// keys and timeouts stay the same.
    fn locate(
        &self,
        state: StateSettings,
        environment: &Environment,
    ) -> Result<StateSettings, String>;

    /// Whether `state` is in the backend's bucket, container or schema.
    fn reaches(&self, state: &StateSettings, environment: &Environment) -> bool;

    /// Whether `state` is the adjacent state of one of the workspaces.
    fn holds(&self, state: &StateSettings, environment: &Environment) -> bool;
}

impl AdjacentStore for Backend {
    fn required(&self, name: &str) -> Result<&str, String> {
        self.text(name)
            .ok_or_else(|| format!("the backend's {name} is not set"))
    }

    fn adjacent_name(&self, environment: &Environment) -> Result<String, String> {
        let suffixed = |path: &str| without_dots(path) + SUFFIX;
        match &self.kind {
            BackendKind::Local => self.required("path").map(suffixed),
            BackendKind::S3 | BackendKind::Azure => self.required("key").map(suffixed),
            BackendKind::Gcs => Ok(suffixed(
                format!(
                    "{}/state",
                    self.text("prefix").unwrap_or_default().trim_matches('/')
                )
                .trim_start_matches('/'),
            )),
            BackendKind::Postgres => Ok(self
                .text("table_name")
                .or(environment.text("PG_TABLE_NAME"))
                .unwrap_or("states")
                .to_owned()),
            BackendKind::Http => local_history::http_address(self, environment)
                .map(|address| local_history::file_for(&address))
                .ok_or_else(|| "the backend's address is not set to a URL".to_owned()),
            kind @ BackendKind::Other(_) => Err(format!(
                "pravo cannot keep its state in this backend {}",
                kind.name().escape_debug()
            )),
        }
    }

    fn schema<'a>(&'a self, environment: &'a Environment) -> &'a str {
        self.text("schema_name")
            .or(environment.text("PG_SCHEMA_NAME"))
            .unwrap_or("terraform_remote_state")
    }

    fn locate(
        &self,
        mut state: StateSettings,
        environment: &Environment,
    ) -> Result<StateSettings, String> {
        let name = || self.adjacent_name(environment);
        let bucket = |setting| {
            let bucket = Bucket {
                name: self.required(setting)?.to_owned(),
                key: name()?,
                ..Bucket::default()
            };
            Ok::<_, String>(bucket)
        };
        state.location = match &self.kind {
            BackendKind::Local if self.text("path").is_none() => StateSettings::default().location,
            BackendKind::S3 => Location::S3(bucket("bucket")?),
            BackendKind::Gcs => Location::Gcs(bucket("bucket")?),
            BackendKind::Azure => Location::Azure(bucket("container_name")?),
            BackendKind::Postgres => Location::Postgres {
                url: None,
                name: name()?,
            },
            _ => Location::File(name()?),
        };
        state.schema =
            (self.kind == BackendKind::Postgres).then(|| self.schema(environment).to_owned());
        Ok(state)
    }

    fn reaches(&self, state: &StateSettings, environment: &Environment) -> bool {
        let Ok(own) = self.locate(StateSettings::default(), environment) else {
            return false;
        };
        match (&own.location, &state.location) {
            (Location::S3(own), Location::S3(other))
            | (Location::Gcs(own), Location::Gcs(other))
            | (Location::Azure(own), Location::Azure(other)) => own.name == other.name,
            (Location::Postgres { .. }, Location::Postgres { .. }) => own.schema == state.schema,
            _ => false,
        }
    }

    fn holds(&self, state: &StateSettings, environment: &Environment) -> bool {
        let Ok(default) = self.locate(StateSettings::default(), environment) else {
            return false;
        };
        let is_state_of = |workspace: &str| {
            let own = self.with_own_name(default.clone(), workspace);
            let mut names = own.into_iter().chain([default.clone()]);
            names.any(|name| is_same_place(&state_of(name, workspace), state))
        };

        // Both the key and the name of a workspace may contain an `@`.
        let name = State::name_of(&state.location);
        let mut endings = name
            .match_indices('@')
            .filter_map(|(at, _)| name.get(at + 1..));
        is_state_of(workspaces::DEFAULT) || endings.any(is_state_of)
    }
}

/// A path or key without its `.` segments.
pub(super) fn without_dots(path: &str) -> String {
    let steps: Vec<_> = path.split('/').filter(|step| *step != ".").collect();
    steps.join("/")
}

impl Loader {
    /// The backend of the last `init`, if pravo ran that in Terraform's place.
    pub(crate) fn followed_backend(&self) -> Result<Option<Backend>, Error> {
        Ok(init_file(&self.context)?.followed())
    }

    /// Puts the state next to the followed backend's, unless the settings name a store.
    pub(crate) fn follow_backend(
        &self,
        root: &Root,
        mut settings: RootSettings,
    ) -> Result<RootSettings, Error> {
        let file = init_file(&self.context)?;
        let Some((backend, extension)) = file.followed().zip(file.pravo) else {
            return Ok(settings);
        };
        if root.project().is_some() {
            self.require_same_block(root, extension.block)?;
        }
        if settings.state.location == StateSettings::default().location {
            settings.state = self.adjacent_settings(&backend, root.workspace(), settings.state)?;
        }
        Ok(settings)
    }

    /// Fails unless the `backend` block is as it was `saved` by the last `init`.
    ///
    /// A setting whose variable has no value in this run cannot name another state, so it keeps the
    /// value that it had then.
    fn require_same_block(&self, root: &Root, mut saved: Option<Backend>) -> Result<(), Error> {
        let mut now = declared(root);
        let block = root.project().and_then(|tree| tree.module.backend.as_ref());
        if let (Some(block), Some(saved), Some(now)) = (block, &mut saved, &mut now) {
            for name in block.computed.keys() {
                let then = saved.settings.remove(&**name);
                let value = now.settings.remove(&**name);
                if value.is_some() && value != then && !self.terraform.ignores_backend_variables {
                    let summary = format!("the backend's {name} has changed since the last init");
                    let error = Diagnostic::error(codes::INIT_NEEDED, summary);
                    return Err(Error::of(error.with_help(message!(
                        "pass the same variables as to init; to use another state, run {} in \
                         Terraform mode with -reconfigure and the new variables",
                        Message::from(Mention::TerraformInit)
                    ))));
                }
            }
        }
        if saved == now {
            return Ok(());
        }
        Err(needs_init(
            "the backend block has changed since the last init",
        ))
    }

    /// Opens the adjacent state of a workspace, with the keys and timeouts of `state`.
    pub(crate) fn adjacent_state(
        &self,
        backend: &Backend,
        workspace: &str,
        state: StateSettings,
    ) -> Result<State, Error> {
        let state = self.adjacent_settings(backend, workspace, state)?;
        self.workspace_store(backend, workspace, &state)
    }

    /// The annotation that binds a new `state` to the followed backend, so that a project with the
    /// same key and other workspaces does not take that state for its own.
    pub(crate) fn binding_of_new_state(
        &self,
        state: &StateSettings,
    ) -> Result<Option<Annotation>, Error> {
        let file = init_file(&self.context)?;
        let (Some(backend), Some(extension)) = (file.backend(), file.pravo) else {
            return Ok(None);
        };
        if !backend.holds(state, self.environment()) {
            return Ok(None);
        }
        let binding = BackendBinding::of_new_state(&backend, extension.block.as_ref());
        Ok(Some(AnnotationKey::TerraformBackend.set_json(&binding)))
    }

    /// The backend whose login a state with `login: "backend"` uses.
    pub(crate) fn login_backend(&self, state: &StateSettings) -> Result<Backend, Error> {
        self.trust()
            .require_review("log in with the settings of a backend")?;
        let backend = match self.followed_backend()? {
            Some(backend) => backend,
            None => backend_of(&self.context, &self.parse_for_settings()?, &[])?,
        };
        if backend.reaches(state, self.environment()) {
            return Ok(backend);
        }
        let summary = format!(
            r#"the state {} has login: "backend", but the backend block does not name that location"#,
            State::name_of(&state.location)
        );
        Err(Error::of(
            Diagnostic::error("tfstate.backend", summary).with_help(message!(
                "if the backend needs -backend-config, run {} with it; otherwise remove login, and \
                 log in through the environment",
                Message::from(Mention::TerraformInit)
            )),
        ))
    }
}

/// The error that tells the user to run `terraform init` in Terraform mode.
pub(crate) fn needs_init(summary: &str) -> Error {
    Error::of(
        Diagnostic::error(codes::INIT_NEEDED, summary).with_help(message!(
            "run {} in Terraform mode, with the usual -backend-config",
            Message::from(Mention::TerraformInit)
        )),
    )
}

/// Reads what the last `init` has saved. The file is ignored outside a Terraform project, and for a
/// pull request, which could have committed it and must not choose a server for the credentials.
fn init_file(context: &RootContext) -> Result<InitFile, Error> {
    if context.trust().is_reviewed() && pravo_terraform::tree::is_project(context.directory()) {
        InitFile::read(context)
    } else {
        Ok(InitFile::default())
    }
}

/// Like `Backend::locate`, with an error for the user.
pub(super) fn next_to(
    context: &RootContext,
    backend: &Backend,
    state: StateSettings,
) -> Result<StateSettings, Error> {
    backend.locate(state, context.environment()).map_err(|why| {
        let summary = format!("cannot keep the state next to Terraform's: {why}");
        Error::of(Diagnostic::error("tfstate.backend", summary).with_help(
            "complete the backend with init -backend-config, or name another backend in \
             $settings.state",
        ))
    })
}
