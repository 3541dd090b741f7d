//! The directory of a test that creates real objects. It holds the state, and everything else that
//! a clean-up needs after a kill.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_diag::codes;
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::state::{InstanceRecord, Record, StateView};
use pravo_workspace::scratch::ScratchState;
use pravo_workspace::{CheckedPlan, Error, Loader, Workspace};
use serde::{Deserialize, Serialize};

use crate::definition::StepInputs;

const DIRECTORY: &str = ".pravo/tests";
const MANIFEST: &str = "test.json";
const FORMAT: u32 = 1;
const MAX_MANIFEST_BYTES: u64 = 256 << 20;

/// The contents of a test's `test.json`: all that a clean-up needs besides the state.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct TestManifest {
    format: u32,
    pub(crate) file: String,
    pub(crate) test: String,
    /// The directory of the lock file, relative to the root if it is below that.
    pub(crate) installation: PathBuf,
    pub(crate) unmocked: BTreeSet<String>,
    pub(crate) project: Option<String>,
    #[serde(default)]
    pub(crate) unique_names: bool,
    /// Whether the test is a scenario of a provider. Nothing has checked that the names of its
    /// objects were free, so its clean-up adopts no object, and it respects `keep`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_scenario: bool,
    /// The inputs of the steps that have begun to apply, without repetitions and with the latest
    /// first.
    pub(crate) applied: Vec<StepInputs>,
    /// The records that were dropped while their objects were left in place.
    pub(crate) released: Vec<ReleasedRecord>,
}

/// A record that a step has dropped without deleting its object, with its provider instance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ReleasedRecord {
    pub(crate) record: Record,
    pub(crate) instance: Option<InstanceRecord>,
}

/// The locked directory of a test with real objects, and its manifest.
pub(crate) struct TestDirectory {
    pub(crate) directory: PathBuf,
    manifest: Mutex<TestManifest>,
    /// The directory, locked for as long as a process works in it.
    _lock: File,
}

/// A test that has ended without destroying its objects.
pub struct Leftover(pub(crate) TestDirectory);

impl TestDirectory {
    /// Creates and locks a private directory below `.pravo/tests`, and writes `manifest` to it.
    pub(crate) fn create(root: &Loader, manifest: TestManifest) -> Result<Self, Error> {
        let parent = root.directory().join(DIRECTORY);
        let create = || {
            fs::create_dir_all(&parent)?;
            let directory = tempfile::Builder::new()
                .prefix("run-")
                .permissions(Permissions::from_mode(0o700))
                .tempdir_in(&parent)?
                .keep();
            let lock = File::open(&directory)?;
            lock.lock()?;
            io::Result::Ok((directory, lock))
        };
        let (directory, lock) =
            create().map_err(|error| Error::file("create a directory in", &parent, &error))?;

        let durable = Self {
            directory,
            manifest: Mutex::new(TestManifest {
                format: FORMAT,
                ..manifest
            }),
            _lock: lock,
        };
        durable.update(|_| {})?;
        Ok(durable)
    }

    /// Locks and reads the directory of an earlier test. Returns `None` if that test is still
    /// running, or has created nothing.
    fn open(directory: PathBuf) -> io::Result<Option<Self>> {
        let read = || {
            let lock = File::open(&directory)?;
            match lock.try_lock() {
                Err(fs::TryLockError::WouldBlock) => return Ok(None),
                other => other?,
            }
            let manifest = TestManifest::decode(&pravo_files::read_bytes(
                &directory.join(MANIFEST),
                MAX_MANIFEST_BYTES,
            )?)?;
            io::Result::Ok(Some(Self {
                directory: directory.clone(),
                manifest: Mutex::new(manifest),
                _lock: lock,
            }))
        };
        read().or_else(|error| {
            if is_absent(&error) {
                Ok(None)
            } else {
                Err(error)
            }
        })
    }

    /// Opens the copy of this directory in `root`, which is a copy of this test's root.
    pub(crate) fn open_copy_in(&self, root: &Loader) -> Result<Self, Error> {
        let name = self.directory.file_name().unwrap_or_default();
        let directory = root.directory().join(DIRECTORY).join(name);
        Self::open(directory.clone())
            .and_then(|opened| opened.ok_or_else(|| io::ErrorKind::NotFound.into()))
            .map_err(|error| Error::file("read", &directory, &error))
    }

    pub(crate) fn state(&self) -> ScratchState {
        ScratchState::Directory(self.directory.clone())
    }

    pub(crate) fn manifest(&self) -> MutexGuard<'_, TestManifest> {
        self.manifest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the manifest, and writes it to the disk.
    pub(crate) fn update(&self, change: impl FnOnce(&mut TestManifest)) -> Result<(), Error> {
        let mut manifest = self.manifest();
        let path = self.directory.join(MANIFEST);
        change(&mut manifest);
        let written = serde_json::to_vec(&*manifest)
            .map_err(io::Error::from)
            .and_then(|bytes| pravo_files::replace_private(&path, &bytes));
        written.map_err(|error| Error::file("write", &path, &error))
    }

    /// Stores what is needed to undo a plan: the inputs of its step, and the records that it drops
    /// without deleting their objects.
    ///
    /// This must happen before the apply, so that a clean-up after a kill finds both. `inputs` is
    /// `None` for the later rounds of an apply, whose inputs are already stored.
    pub(crate) fn before_apply(
        &self,
        inputs: Option<&StepInputs>,
        workspace: &Workspace,
        plan: &CheckedPlan,
    ) -> Result<(), Error> {
        let view = workspace.view()?;
        let document = plan.document();
        let mut released = Vec::new();
        let is_kept = |change: &ResourceChange| {
            document
                .warnings
                .iter()
                .any(|one| one.code == codes::PLAN_KEPT && one.path == change.address.as_str())
        };

        for change in document
            .changes
            .iter()
            .filter(|change| change.action == Action::Forget || is_kept(change))
        {
            if let Some(record) =
                view.record(change.previous.as_ref().unwrap_or(&change.address))?
            {
                let instance = view
                    .instances()?
                    .into_iter()
                    .find(|(address, _)| *address == record.instance)
                    .map(|(_, instance)| instance);
                released.push(ReleasedRecord { record, instance });
            }
        }

        self.update(|manifest| {
            manifest.released.extend(released);
            if let Some(inputs) = inputs {
                manifest.applied.retain(|earlier| earlier != inputs);
                manifest.applied.insert(0, inputs.clone());
            }
        })
    }

    /// Drops the released records that the state still has, because the apply did not get to them.
    pub(crate) fn after_apply(&self, state: &dyn StateView) -> Result<(), Error> {
        let records = state.records()?;
        let is_recorded = |one: &Record| {
            records
                .iter()
                .any(|other| other.type_name == one.type_name && other.object == one.object)
        };
        self.update(|manifest| {
            manifest
                .released
                .retain(|released| !is_recorded(&released.record))
        })
    }

    pub(crate) fn remove(&self) -> Result<(), Error> {
        fs::remove_dir_all(&self.directory)
            .map_err(|error| Error::file("remove", &self.directory, &error))
    }
}

impl TestManifest {
    pub(crate) fn new(
        file: &str,
        test: &str,
        installation: &Path,
        unmocked: BTreeSet<String>,
        project: Option<String>,
        unique_names: bool,
    ) -> Self {
        Self {
            file: file.to_owned(),
            test: test.to_owned(),
            installation: installation.to_owned(),
            unmocked,
            project,
            unique_names,
            ..Self::default()
        }
    }

    pub(crate) fn of_scenario(name: &str, project: &str) -> Self {
        Self {
            file: "scenario".to_owned(),
            test: name.to_owned(),
            project: Some(project.to_owned()),
            is_scenario: true,
            ..Self::default()
        }
    }

    /// Parses a stored manifest. Errors do not quote the file, because tags and records may be
    /// secret.
    fn decode(bytes: &[u8]) -> io::Result<Self> {
        let manifest = serde_json::from_slice::<Self>(bytes)
            .ok()
            .filter(|manifest| manifest.format == FORMAT);
        manifest.ok_or_else(|| {
            io::Error::other(format!(
                "its {MANIFEST} is damaged, or comes from a newer version of pravo"
            ))
        })
    }
}

impl Leftover {
    /// Finds and locks the leftovers of a root. A pull request has none, because it could have
    /// committed them.
    pub fn all(root: &Loader) -> Result<Vec<Self>, Error> {
        let parent = root.directory().join(DIRECTORY);
        let entries = parent.read_dir();
        if entries.as_ref().is_err_and(is_absent) || !root.is_reviewed() {
            return Ok(Vec::new());
        }

        let entries = entries.and_then(|entries| {
            entries
                .map(|entry| Ok(entry?.path()))
                .collect::<io::Result<BTreeSet<_>>>()
        });
        let open = |directory: PathBuf| {
            TestDirectory::open(directory.clone())
                .map_err(|error| Error::file("read", &directory, &error))
                .transpose()
        };
        entries
            .map_err(|error| Error::file("read", &parent, &error))?
            .into_iter()
            .filter_map(open)
            .map(|durable| durable.map(Self))
            .collect()
    }

    /// The test's file and name, as `FILE: NAME`.
    pub fn name(&self) -> String {
        let manifest = self.0.manifest();
        format!("{}: {}", manifest.file, manifest.test)
    }
}

/// A temporary directory that only its owner can enter, because it will hold a state.
pub(crate) fn private_temporary_directory() -> Result<tempfile::TempDir, Error> {
    tempfile::Builder::new()
        .prefix("pravo-test-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .map_err(|error| {
            Error::message(
                "file",
                format!(
                    "cannot create a temporary directory: {}",
                    pravo_diag::reason(&error)
                ),
            )
        })
}

fn is_absent(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_promise_of_unique_names_is_read() {
        let stored =
            include_bytes!("../../../../tests/fixtures/format-1-unique-names.test-manifest");
        assert!(TestManifest::decode(stored).unwrap().unique_names);
    }

    #[test]
    fn the_run_of_a_terraform_test_is_read() {
        let stored = include_bytes!("../../../../tests/fixtures/format-1-run.test-manifest");
        assert!(
            TestManifest::decode(stored).unwrap().applied[0]
                .run
                .is_some()
        );
    }

    #[test]
    fn the_manifest_of_a_scenario_is_read() {
        let stored = include_bytes!("../../../../tests/fixtures/format-1-scenario.test-manifest");
        assert!(TestManifest::decode(stored).unwrap().is_scenario);
    }

    #[test]
    fn format_1_is_read() {
        let manifest = TestManifest::decode(include_bytes!(
            "../../../../tests/fixtures/format-1.test-manifest"
        ))
        .unwrap();
        assert_eq!(
            (manifest.file.as_str(), manifest.applied.len()),
            ("a_test.cue", 3)
        );
        assert_eq!(manifest.released[0].record.type_name, "local_file");
        assert!(TestManifest::decode(br#"{"format": 2}"#).is_err());
    }
}
