//! Prepares records for display.

use std::panic::AssertUnwindSafe;
use std::path::Path;

use pravo_model::state::Record;

/// The schemas of a root's providers.
pub struct Schemas(AssertUnwindSafe<pravo_workspace::records::Schemas>);

impl Schemas {
    /// Reads the lock file of a root. Schemas are read when they are needed.
    pub fn new(root: &Path) -> Self {
        Self(AssertUnwindSafe(
            super::loader(root)
                .map(|loader| pravo_workspace::records::Schemas::new(&loader))
                .unwrap_or_default(),
        ))
    }

    /// Marks the sensitive values of a record, or all of them if its schema is not available. The
    /// result must not be stored.
    pub fn mark(&self, record: Record) -> Record {
        self.0.mark(record)
    }
}
