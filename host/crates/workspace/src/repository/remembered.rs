//! What each state remembers of the other roots, so that a fresh clone can find the state of a root
//! whose directory has been deleted. Credentials are never stored: another root lends its own.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_model::Address;
use pravo_model::settings::{KeySource, Location, StateSettings};
use pravo_model::specification::Kind;
use pravo_model::state::{Annotation, AnnotationKey, StateView};
use pravo_specification::Root;
use pravo_state::{State, TerraformBackend};
use pravo_tfstate::{Backend, BackendKind};
use serde::{Deserialize, Serialize};
use url::Url;

use crate::base::blocking::blocking;
use crate::loader::backend::adjacent::AdjacentStore as _;
use crate::loader::backend::backend_of;
use crate::loader::backend::binding::{storable, with_login_of, without_logins, without_password};
use crate::loader::publishers::StateIdentity;
use crate::parameters::workspaces::DEFAULT;
use crate::{Error, Loader, sync};

/// A root, and how to find its state in one stage. This is a stored format.
///
/// Paths are absolute in memory. In a state, they start at the root that owns that state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct RememberedRoot {
    pub(super) directory: PathBuf,
    pub(super) stage: Option<String>,
    location: Location,
    /// The server and the database in the URL of a state in PostgreSQL.
    database: Option<String>,
    schema: Option<String>,
    /// The environment variables and the files that have the state's keys.
    passphrase_variables: Vec<String>,
    key_files: Vec<PathBuf>,
    /// A command is never taken from a state, so another root has to name the same one.
    has_key_command: bool,
    /// The project's backend, if that has pravo's state or is synced with it.
    backend: Option<Backend>,
    /// The workspace of Terraform's state, if that state is synced and so has the last word.
    synced_workspace: Option<String>,
}

/// Tells the states of one directory apart, such as those that a variable chooses.
pub(super) type RememberedKey = (PathBuf, String);

impl RememberedRoot {
    /// `None` if the state is in the root's directory, and so cannot outlive that directory.
    pub(super) fn of(loader: &Loader, root: &Root, state: &StateSettings) -> Option<Self> {
        let directory = loader.directory();
        let environment = loader.environment();
        let is_synced = sync::is_requested(&loader.context).ok()? == Some(true);
        let backend = backend_of(&loader.context, root, &[])
            .ok()
            .filter(|backend| {
                is_synced || state.uses_backend_login || backend.holds(state, environment)
            });

        let mut remembered = Self {
            directory: PathBuf::new(),
            stage: loader.stage_of(root).map(str::to_owned),
            location: state.location.clone(),
            database: None,
            schema: state.schema.clone(),
            passphrase_variables: Vec::new(),
            key_files: Vec::new(),
            has_key_command: false,
            backend: backend.as_ref().map(storable),
            synced_workspace: None,
        };
        for key in &state.keys {
            match key {
                KeySource::Passphrase(name) => remembered.passphrase_variables.push(name.clone()),
                KeySource::File(path) => remembered.key_files.push(path.into()),
                KeySource::Command(_) => remembered.has_key_command = true,
            }
        }
        remembered.drop_credentials(loader);
        if is_synced && let Some(backend) = &mut remembered.backend {
            remembered.synced_workspace = Some(root.workspace().to_owned());
            if backend.kind == BackendKind::Local {
                let path = backend.local_path(root.workspace()).ok()?;
                backend.settings.clear();
                backend
                    .settings
                    .insert("path".to_owned(), text_of(&path).into());
                remembered.synced_workspace = Some(DEFAULT.to_owned());
            }
        }

        remembered.map_paths(|path| pravo_files::clean_path(&directory.join(path)));
        let file = remembered.state_file();
        let is_inside = file.is_some_and(|file| file.starts_with(directory));
        (!is_inside).then_some(remembered)
    }

    /// Like [`Self::of`], for a root that has not been loaded. `None` also if it has errors.
    pub(super) fn of_loader(loader: &Loader) -> Option<Self> {
        let state = loader.state_settings().ok()?.settings;
        Self::of(loader, &loader.parse_for_settings().ok()?, &state)
    }

    /// The servers that opening the state would log in to, apart from a cloud's own and those that
    /// the environment names.
    pub(super) fn servers(&self) -> BTreeSet<String> {
        let mut servers = BTreeSet::new();
        match &self.location {
            Location::File(_) => {}
            Location::S3(bucket) | Location::Gcs(bucket) | Location::Azure(bucket) => {
                servers.extend(bucket.endpoint.clone());
            }
            Location::Postgres { url, .. } => {
                servers.extend(url.iter().chain(&self.database).cloned())
            }
        }

        let Some(backend) = &self.backend else {
            return servers;
        };
        for (name, value) in &backend.settings {
            if name.contains("endpoint") || name == "conn_str" {
                servers.insert(value.to_string());
            } else if name.ends_with("address") {
                // Each state of the backend `http` has a path of its own.
                let url = value.as_str().and_then(|text| Url::parse(text).ok());
                servers.extend(url.map(|url| url.origin().ascii_serialization()));
            }
        }
        servers
    }

    /// The roots that the state of the root in `directory` remembers.
    pub(super) fn read_all(state: &dyn StateView, directory: &Path) -> Result<Vec<Self>, Error> {
        let stored: Option<Vec<Self>> = AnnotationKey::RememberedRoots.read_json(state)?;
        let mut roots = stored.unwrap_or_default();
        for root in &mut roots {
            root.map_paths(|path| pravo_files::clean_path(&directory.join(path)));
        }
        Ok(roots)
    }

    /// The annotation with which the state of the root in `directory` remembers `roots`.
    pub(super) fn annotation(mut roots: Vec<Self>, directory: &Path) -> Annotation {
        for root in &mut roots {
            root.map_paths(|path| pravo_files::relative_path(directory, path));
        }
        AnnotationKey::RememberedRoots.set_json(&roots)
    }

    pub(super) fn key(&self) -> RememberedKey {
        (self.directory.clone(), State::name_of(&self.location))
    }

    /// The state's name for a message, with the paths starting at `start`.
    pub(super) fn state_name(&self, start: &Path) -> String {
        match self.state_file() {
            Some(file) => text_of(&pravo_files::relative_path(start, file)),
            None => State::name_of(&self.location),
        }
    }

    /// The file with the records that count, unless they are on a server.
    fn state_file(&self) -> Option<&Path> {
        let path = match (&self.backend, &self.location) {
            (Some(backend), _) if self.synced_workspace.is_some() => match backend.kind {
                BackendKind::Local => backend.text("path")?,
                _ => return None,
            },
            (_, Location::File(path)) => path,
            _ => return None,
        };
        Some(Path::new(path))
    }

    fn drop_credentials(&mut self, loader: &Loader) {
        match &mut self.location {
            Location::File(_) => {}
            Location::S3(bucket) | Location::Gcs(bucket) | Location::Azure(bucket) => {
                let endpoint = bucket.endpoint.take();
                let public = endpoint.and_then(|url| without_logins(&url.into()));
                bucket.endpoint = public.and_then(|url| url.as_str().map(str::to_owned));
            }
            Location::Postgres { url, .. } => {
                let secret = url.take();
                self.database = secret.as_deref().map(|url| database_of(url, loader));
                *url = secret.and_then(|url| Some(without_password(&url).ok()?.into()));
            }
        }
    }

    fn map_paths(&mut self, map: impl Fn(&Path) -> PathBuf) {
        self.directory = map(&self.directory);
        for file in &mut self.key_files {
            *file = map(file);
        }
        if let Location::File(path) = &mut self.location {
            *path = text_of(&map(path.as_ref()));
        }
        if let Some(backend) = &mut self.backend
            && backend.kind == BackendKind::Local
            && let Some(path) = backend.text("path")
        {
            let path = text_of(&map(path.as_ref()));
            backend.settings.insert("path".to_owned(), path.into());
        }
    }
}

/// The states of a remembered root, opened with the logins of another root.
pub(super) struct RememberedState<'a> {
    root: &'a RememberedRoot,
    lender: &'a Loader,
    settings: StateSettings,
    backend: Option<Backend>,
    state: State,
}

impl<'a> RememberedState<'a> {
    /// Sends no request yet.
    pub(super) fn open(root: &'a RememberedRoot, lender: &'a Loader) -> Result<Self, Error> {
        let settings = settings_with_login(root, lender)?;

        // A pull request never logs in with the settings of a backend.
        let mut backend = None;
        if lender.trust().is_reviewed() {
            let own = backend_of(&lender.context, &lender.parse_for_settings()?, &[]);
            let own = own.unwrap_or_default();
            backend = root
                .backend
                .clone()
                .map(|stored| with_login_of(stored, &own));
        }

        let mut login = backend.as_ref();
        if matches!(settings.location, Location::File(_)) {
            login = None;
        }
        let state = lender.store_in(login, &settings, lender.state_operator())?;
        Ok(Self {
            root,
            lender,
            state: state.without_warnings(),
            settings,
            backend,
        })
    }

    /// pravo's state, and Terraform's if that is synced.
    pub(super) fn identities(&self) -> Vec<StateIdentity> {
        let mut identities = vec![StateIdentity::of_state(&self.state, &self.settings)];
        if let (Some(backend), Some(workspace)) = (&self.root.backend, &self.root.synced_workspace)
        {
            identities.extend(StateIdentity::of_backend(
                &self.lender.context,
                backend,
                workspace,
            ));
        }
        identities
    }

    /// The resources that have a record, or a create that was interrupted.
    pub(super) fn resources(&self) -> Result<BTreeSet<Address>, Error> {
        if let (Some(backend), Some(workspace)) = (&self.backend, &self.root.synced_workspace) {
            return self.resources_in_tfstate(backend, workspace);
        }
        let is_file = matches!(self.settings.location, Location::File(_));
        if self.root.synced_workspace.is_some() && is_file {
            self.lender
                .trust()
                .require_review("read Terraform's state")?;
        }

        let resources = self.resources_in_store();
        self.state.discard_cache();
        resources
    }

    fn resources_in_store(&self) -> Result<BTreeSet<Address>, Error> {
        // A state that has moved to another store is a copy of what is there.
        if self.state.has_moved() {
            return Ok(BTreeSet::new());
        }
        let view = self.state.inspect()?;
        let heads = view.heads()?.into_iter();
        let recorded = heads.filter(|(_, head)| head.kind == Kind::Resource);
        let interrupted = view.intents()?.into_iter().map(|intent| intent.address);
        Ok(recorded
            .map(|(address, _)| address)
            .chain(interrupted)
            .collect())
    }

    fn resources_in_tfstate(
        &self,
        backend: &Backend,
        workspace: &str,
    ) -> Result<BTreeSet<Address>, Error> {
        let source = self
            .lender
            .open_backend(backend, workspace)
            .map_err(Error::of)?;
        let Some(text) = blocking(|| source.find())? else {
            return Ok(BTreeSet::new());
        };

        let unreadable = |why: String| Error::message("tfstate.format", why);
        let mut addresses = BTreeSet::new();
        for record in pravo_tfstate::records(&text).map_err(unreadable)? {
            if record.kind == Kind::Resource {
                let address = record.places.into_iter().next();
                let why = || unreadable(format!("{} has no address in pravo", record.name));
                addresses.insert(address.ok_or_else(why)?);
            }
        }
        Ok(addresses)
    }
}

/// The settings of a remembered state, with the password and the key command of `lender`.
fn settings_with_login(root: &RememberedRoot, lender: &Loader) -> Result<StateSettings, Error> {
    let own = lender.settings()?.state;
    let mut settings = StateSettings {
        schema: root.schema.clone(),
        timeout: own.timeout,
        ..root.location.clone().into()
    };

    let variables = root.passphrase_variables.iter().cloned();
    settings.keys.extend(variables.map(KeySource::Passphrase));
    let files = root.key_files.iter().map(|file| text_of(file));
    settings.keys.extend(files.map(KeySource::File));
    if root.has_key_command {
        let keys = own.keys.into_iter();
        let commands = keys.filter(|key| matches!(key, KeySource::Command(_)));
        settings.keys.extend(commands);
    }

    if let (Location::Postgres { url, .. }, Some(database)) =
        (&mut settings.location, &root.database)
    {
        match own.location {
            Location::Postgres { url: Some(own), .. } if database_of(&own, lender) == *database => {
                *url = Some(own);
            }
            _ if url.is_some() || database_of("", lender) == *database => {}
            _ => {
                let summary = format!("no other root has a login for the database {database}");
                return Err(Error::message("state.store", summary));
            }
        }
    }
    Ok(settings)
}

fn database_of(url: &str, loader: &Loader) -> String {
    TerraformBackend::postgres_database(url, loader.environment())
}

fn text_of(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_annotation_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/remembered-roots-1.json");
        let mut roots: Vec<RememberedRoot> = serde_json::from_str(fixture).unwrap();
        let directory = Path::new("/repository/web");
        for root in &mut roots {
            root.map_paths(|path| pravo_files::clean_path(&directory.join(path)));
        }

        let names = roots
            .iter()
            .map(|root| root.state_name("/repository".as_ref()));
        assert_eq!(
            names.collect::<Vec<_>>(),
            ["s3://states/db@prod", "postgres:dns", "states/mail.tfstate"]
        );
        let (_, written) = RememberedRoot::annotation(roots, directory);
        let written: serde_json::Value = serde_json::from_slice(&written.unwrap()).unwrap();
        assert_eq!(
            written,
            serde_json::from_str::<serde_json::Value>(fixture).unwrap()
        );
    }
}
