//! What lies next to a state: other workspaces, and signs that an empty state is not a new one.

use pravo_model::state::StateError;

use super::{State, Storage, refused};

/// Something that was found at or near the location of a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trace {
    /// This Terraform state or workspace uses the same key as the state.
    TerraformKey(String),
    /// This Terraform state is stored nearby. It may belong to another root.
    TerraformNearby(String),
    /// This snapshot still exists, although the manifest and entries of its log are gone.
    Snapshot(String),
    /// The root directory has the cache of some remote state.
    Cache,
}

impl State {
    /// Whether anything has been stored at this location. The state itself is not read.
    ///
    /// # Errors
    /// If the store cannot be reached, or refuses.
    pub fn exists(&self) -> Result<bool, StateError> {
        match self.storage() {
            Storage::File(path) => Ok(path.exists()),
            Storage::Remote(log, _) => log.has_manifest(),
        }
    }

    /// Removes what reading this state has left in the root, because it is another project's.
    pub fn discard_cache(&self) {
        if let Some(id) = self.log_id() {
            crate::log::remove_cache(&self.context.root, &id);
        }
        if let Storage::Remote(log, _) = self.storage() {
            log.forget_length();
        }
    }

    /// Looks for traces of other states near a state that has no transactions. This takes several
    /// requests. Anything unreadable is skipped.
    pub fn traces(&self) -> Vec<Trace> {
        let mut traces = match self.storage() {
            Storage::File(_) => Vec::new(),
            Storage::Remote(log, _) => log.traces(),
        };
        traces.extend(crate::log::has_cache(&self.context.root).then_some(Trace::Cache));
        traces
    }

    /// Lists each `NAME` for which there is a state with this state's name followed by `@NAME`.
    ///
    /// # Errors
    /// If the store cannot be listed.
    pub fn workspaces(&self) -> Result<Vec<String>, StateError> {
        let path = match self.storage() {
            Storage::File(path) => path,
            Storage::Remote(log, _) => return log.workspaces(),
        };
        let start = format!("{}@", path.file_name().unwrap_or_default().display());
        let entries = std::fs::read_dir(path.with_file_name(".")).map_err(|error| {
            refused(format!("cannot list the files next to {self}: {error}"), "")
        })?;
        // A state's own dots are escaped, so a name with one is that of a lock or a journal.
        Ok(entries
            .flatten()
            .filter_map(|entry| Some(entry.file_name().to_str()?.strip_prefix(&start)?.to_owned()))
            .filter(|name| !name.contains('.'))
            .map(|name| name.replace("%2E", "."))
            .collect())
    }
}
