//! The states that a checkout has seen, which are listed in `.pravo/known-states.json`.
//!
//! The file is only used as evidence, and may be deleted like the rest of that directory. If it
//! cannot be read or written, it is treated as empty.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use pravo_engine::SeenTransaction;
use pravo_model::settings::{Location, StateSettings};
use pravo_model::specification::Kind;
use pravo_model::state::{StateError, StateView, Timestamp};
use pravo_registry::ContentHash;
use pravo_specification::Root;
use pravo_specification::load::Stages;
use pravo_state::State;
use serde::{Deserialize, Serialize};

use super::remembered::StoreAccess;
use crate::loader::context::RootContext;
use crate::parameters::workspaces;

const FILE: &str = ".pravo/known-states.json";
const FORMAT: u32 = 1;
const MAX_BYTES: u64 = 1 << 20;
/// The maximum number of entries. The oldest ones are dropped first.
const MAX_STATES: usize = 256;

/// Where a state is, in the form that this file stores.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownPlace {
    /// The name in the settings. A file's path stays relative, so that a checkout can be moved.
    pub(super) name: String,
    /// The full location of a remote state, a part of which may come from the environment.
    remote: Option<String>,
}

impl KnownPlace {
    pub(super) fn of(settings: &StateSettings, state: &State) -> Self {
        match &settings.location {
            Location::File(path) => Self {
                name: path.clone(),
                remote: None,
            },
            _ => Self {
                name: state.to_string(),
                remote: Some(state.place()),
            },
        }
    }

    pub(super) fn default_file(workspace: &str) -> Self {
        Self {
            name: workspaces::file_of(crate::DEFAULT_STATE, workspace),
            remote: None,
        }
    }

    pub(super) fn file(&self) -> Option<&str> {
        self.remote.is_none().then_some(&self.name)
    }
}

impl fmt::Display for KnownPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.remote.as_ref().unwrap_or(&self.name))
    }
}

/// The tags that can select the state. Only a short hash of each value is stored, because one may
/// be the store's password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StageTags(BTreeMap<String, String>);

impl StageTags {
    pub(super) fn of(root: &Root) -> Self {
        Self(
            root.state_tags()
                .into_iter()
                .flatten()
                .map(|name| (name.clone(), value_hash(root, &name)))
                .collect(),
        )
    }

    /// Whether the root has only one state, whatever its tags are.
    pub(super) fn is_only_one(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether one of these tags says which of the root's listed stages is meant.
    pub(super) fn reads_stage_of(&self, root: &Root) -> bool {
        root.stages().is_some_and(|stages| {
            let mut tags = self.0.keys();
            tags.any(|tag| tag == Stages::TAG || tag == workspaces::TAG || stages.contains(tag))
        })
    }

    /// Whether a root has the same values for these tags, even if other tags choose its state now.
    pub(super) fn applies_to(&self, root: &Root) -> bool {
        self.0
            .iter()
            .all(|(name, hash)| value_hash(root, name) == *hash)
    }
}

/// A short hash of the values that the root has for `tag`.
fn value_hash(root: &Root, tag: &str) -> String {
    let values: Vec<_> = root
        .tags()
        .values
        .iter()
        .filter(|(name, _)| name == tag)
        .map(|(_, value)| value)
        .collect();
    format!(
        "{:.8}",
        ContentHash::of(serde_json::json!(values).to_string().as_bytes()).hex()
    )
}

/// A state as it was last seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownState {
    pub(super) place: KnownPlace,
    pub(super) stage: StageTags,
    /// The workspace of a Terraform project or the listed stage, unless it is `default`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    workspace: Option<String>,
    pub(super) id: String,
    pub(super) transaction: u64,
    /// The time at which that transaction began. After a restore, the same number may refer to a
    /// different transaction.
    #[serde(default)]
    pub(super) begun: Option<u64>,
    /// When it ended, if it had. A copy that was made before that lacks some of its commits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ended: Option<u64>,
    pub(super) has_records: bool,
    /// How to reach a remote state once the code no longer says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) access: Option<StoreAccess>,
}

impl KnownState {
    pub(super) fn workspace(&self) -> &str {
        self.workspace.as_deref().unwrap_or(workspaces::DEFAULT)
    }

    pub(super) fn seen(&self) -> SeenTransaction {
        SeenTransaction {
            id: self.transaction,
            begun: self.begun,
            has_ended: self.ended.is_some(),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct KnownStatesFile {
    format: u32,
    states: Vec<KnownState>,
}

pub(super) struct KnownStates {
    /// The path of the file. This is `None` for a pull request, which could have committed its own
    /// version.
    file: Option<PathBuf>,
    /// Oldest first.
    states: Vec<KnownState>,
}

impl KnownStates {
    pub(super) fn read(context: &RootContext) -> Self {
        let file = context
            .trust()
            .is_reviewed()
            .then(|| context.directory().join(FILE));
        let bytes = file
            .as_ref()
            .and_then(|file| pravo_files::read_bytes(file, MAX_BYTES).ok());
        let document = bytes
            .and_then(|bytes| serde_json::from_slice::<KnownStatesFile>(&bytes).ok())
            .filter(|document| document.format == FORMAT);
        Self {
            file,
            states: document.map(|document| document.states).unwrap_or_default(),
        }
    }

    /// Newest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &KnownState> {
        self.states.iter().rev()
    }

    pub(super) fn at(&self, place: &KnownPlace) -> Option<&KnownState> {
        self.iter().find(|known| known.place == *place)
    }

    /// Remembers a state if it has transactions and has changed since it was last seen.
    ///
    /// The new entry replaces the one for the same place. It also replaces those with the same ID
    /// and stage, because that state has moved here and must not be reported as left behind.
    /// Nothing is remembered for a pull request or a local history, and a failure to write the file is ignored.
    pub(super) fn remember(
        &mut self,
        settings: &StateSettings,
        state: &State,
        root: &Root,
        view: &dyn StateView,
    ) -> Result<(), StateError> {
        let Some(last) = view.last_transaction()? else {
            return Ok(());
        };
        if self.file.is_none() || crate::sync::has_local_history(state) {
            return Ok(());
        }

        let place = KnownPlace::of(settings, state);
        let access = StoreAccess::of(settings);
        let id = view.project_id();
        let begun = Some(last.begun);
        // A transaction that is still running may add the first record, or remove the last.
        if self.at(&place).is_some_and(|known| {
            known.id == id
                && known.transaction == last.id
                && known.begun == begun
                && known.ended.is_some() == last.ended.is_some()
                && known.has_records
                && known.access == access
                && known.workspace() == root.workspace()
        }) {
            return Ok(());
        }

        let workspace =
            (root.workspace() != workspaces::DEFAULT).then(|| root.workspace().to_owned());
        let seen = KnownState {
            place,
            stage: StageTags::of(root),
            workspace,
            id,
            transaction: last.id,
            begun,
            ended: last.ended,
            access,
            // The result of a data source can be read again, so losing it is no loss.
            has_records: view
                .heads()?
                .iter()
                .any(|(_, head)| head.kind == Kind::Resource),
        };
        if self.at(&seen.place) != Some(&seen) {
            let has_moved_here =
                |known: &KnownState| known.id == seen.id && known.stage.applies_to(root);
            self.states
                .retain(|known| known.place != seen.place && !has_moved_here(known));
            self.states.push(seen);
            // `pravo init` creates the directory only for providers, which a project may not need.
            if let Some(directory) = root
                .project()
                .and(self.file.as_deref())
                .and_then(Path::parent)
            {
                crate::loader::gitignore::ignore_all(directory);
            }
            self.states
                .drain(..self.states.len().saturating_sub(MAX_STATES));
            self.write();
        }
        Ok(())
    }

    /// Notes that the remembered transaction has just ended.
    pub(super) fn note_end(&mut self, place: &KnownPlace, transaction: u64) {
        if let Some(known) = self
            .states
            .iter_mut()
            .find(|known| known.place == *place && known.transaction == transaction)
        {
            known.ended.get_or_insert(Timestamp::now().0);
            self.write();
        }
    }

    /// Marks the states of the root's stage and workspace as having no records, so that they are no
    /// longer reported as left behind.
    pub(super) fn forget(&mut self, root: &Root) {
        let stage = StageTags::of(root);
        self.forget_where(|known| known.stage == stage && known.workspace() == root.workspace());
    }

    /// Marks the states for which `is_abandoned` holds as having no records, and writes the file.
    pub(super) fn forget_where(&mut self, is_abandoned: impl Fn(&KnownState) -> bool) {
        self.states
            .iter_mut()
            .filter(|known| is_abandoned(known))
            .for_each(|known| known.has_records = false);
        self.write();
    }

    fn write(&self) {
        let Some(file) = &self.file else { return };
        let bytes = serde_json::to_vec(&KnownStatesFile {
            format: FORMAT,
            states: self.states.clone(),
        })
        .map_err(std::io::Error::from);
        if let Err(error) = bytes.and_then(|bytes| pravo_files::replace_private(file, &bytes)) {
            tracing::debug!(%error, file = %file.display(), "the known states were not written");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_anything_else_counts_as_empty() {
        let stored = r#"{"format":1,"states":[{"place":{"name":"pravo.state","remote":null},"stage":{"stage":"0a1b2c3d"},"id":"00ff","transaction":3,"has_records":true}]}"#;
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join(".pravo")).unwrap();
        let loader = crate::Loader::new(
            directory.path(),
            crate::Trust::Reviewed,
            crate::Environment::default(),
        )
        .unwrap();
        let read = |text: &str| {
            std::fs::write(directory.path().join(FILE), text).unwrap();
            KnownStates::read(&loader.context)
                .at(&KnownPlace::default_file(workspaces::DEFAULT))
                .map(|known| known.transaction)
        };
        assert_eq!(read(stored), Some(3));
        assert_eq!(
            read(include_str!(
                "../../../../../tests/fixtures/known-states-1-ended.json"
            )),
            Some(2)
        );
        assert_eq!(
            read(&stored.replace(r#""format":1"#, r#""format":2"#)),
            None
        );
        assert_eq!(read(&stored[..40]), None);
    }
}
