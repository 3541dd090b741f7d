//! Signs that a state without transactions is not simply a new one.

use super::{State, Storage};

/// Something that was found at or near the place of a state.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[doc(hidden)]
pub enum Trace {
    /// The state has the key of this state of Terraform, or of this workspace.
    TerraformKey(String),
    /// Terraform keeps this state next to it, which may belong to another root.
    TerraformNearby(String),
    /// This snapshot has outlived the manifest and the entries of its log.
    Snapshot(String),
    /// The root directory has the cache of some remote state.
    Cache,
}

impl State {
    /// Searches the surroundings of a state that has no transactions. It takes several requests; what cannot be read is passed over.
    #[doc(hidden)]
    pub fn traces(&self) -> Vec<Trace> {
        let mut traces = match self.storage() {
            Storage::File(_) => Vec::new(),
            Storage::Remote(log, _) => log.traces(),
        };
        traces.extend(crate::log::has_cache(&self.context.root).then_some(Trace::Cache));
        traces
    }
}
