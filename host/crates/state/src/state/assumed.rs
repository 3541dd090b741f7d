//! Shows a state as it will be after a transfer of records, so that both roots of a move can be
//! planned before either state is written.

use std::sync::{Arc, OnceLock};

use pravo_model::state::{Change, StateError};

use super::State;
use crate::commit::Commit;
use crate::open::ReadHandle;
use crate::view::{View, ViewSource};

/// Changes to records that views show, although no transaction has made them.
#[derive(Clone, Debug, Default)]
pub struct AssumedChanges(Arc<Commit>);

impl AssumedChanges {
    /// Adds changes after those that it has.
    pub fn extend(&mut self, changes: Vec<Change>) {
        Arc::make_mut(&mut self.0).changes.extend(changes);
    }

    pub(super) fn apply_to(&self, stored: View, name: &str) -> Result<View, StateError> {
        if self.0.changes.is_empty() {
            return Ok(stored);
        }
        let tables = stored.current_tables_after(&self.0)?;
        let source = ViewSource::Assumed {
            stored: Box::new(stored),
            commit: Arc::clone(&self.0),
            past: OnceLock::new(),
        };
        View::new(ReadHandle::Memory(tables), name.as_ref(), source)
    }
}

impl State {
    /// Makes views show these changes, even if the state is frozen for a transfer. The result
    /// cannot be locked, so nothing that follows from the assumption is ever written.
    #[must_use]
    pub fn assuming(self, changes: AssumedChanges) -> Self {
        Self {
            assumed: Some(changes),
            ..self
        }
    }
}
