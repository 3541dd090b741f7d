//! Lets several views share one read of a remote log.

use std::sync::Arc;

use super::{Locking, Log};
use crate::system::locked;

/// While this exists, views of a state show it as it was last read, and send no request. Taking the
/// lock always reads the state again.
#[must_use = "the read is reused only until this is dropped"]
#[derive(Default)]
pub struct ReusedRead(Option<Arc<Log>>);

impl Log {
    pub(crate) fn reuse_last_read(self: &Arc<Self>) -> ReusedRead {
        // Reading a file costs no request, and opens it again in case it has been replaced.
        if matches!(self.locking, Locking::File(_)) {
            return ReusedRead::default();
        }
        locked(&self.known).reuses += 1;
        ReusedRead(Some(self.clone()))
    }
}

impl Drop for ReusedRead {
    fn drop(&mut self) {
        if let Some(log) = &self.0 {
            locked(&log.known).reuses -= 1;
        }
    }
}
