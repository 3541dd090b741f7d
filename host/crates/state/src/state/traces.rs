//! Signs that a state without transactions is not simply a new one.

use super::{State, Storage};

/// Something that was found at or near the location of a state.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[doc(hidden)]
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
    /// Looks for traces of other states near a state that has no transactions. This takes several
    /// requests. Anything unreadable is skipped.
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
