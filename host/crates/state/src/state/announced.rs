//! Tells the operator before a state file is written. Taking the lock is too early for that,
//! because a plan that is declined must leave nothing behind.

use std::path::PathBuf;
use std::sync::Arc;

use pravo_model::state::{StateError, StateLock, StateWriter};

use super::{Backend, State, Storage};
use crate::Operator;

struct AnnouncingLock {
    lock: Box<dyn StateLock>,
    path: PathBuf,
    operator: Arc<dyn Operator>,
}

impl State {
    pub(super) fn announcing(&self, lock: Box<dyn StateLock>) -> Box<dyn StateLock> {
        match (self.backend(), self.storage()) {
            (Backend::Memory(_), _) | (_, Storage::Remote(..)) => lock,
            (_, Storage::File(path)) => Box::new(AnnouncingLock {
                lock,
                path: path.to_owned(),
                operator: self.context.operator.clone(),
            }),
        }
    }
}

impl StateLock for AnnouncingLock {
    fn rename(&mut self, command: &str) {
        self.lock.rename(command);
    }

    fn write(self: Box<Self>) -> Result<Box<dyn StateWriter>, StateError> {
        self.operator.before_writing(&self.path);
        self.lock.write()
    }
}
