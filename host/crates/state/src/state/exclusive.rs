//! Locks a state in order to replace it entirely.

use std::path::Path;

use pravo_model::state::StateError;

use super::{State, Storage};
use crate::holder::Holder;
use crate::image::TableImage;
use crate::lock::FileLock;
use crate::log::{HeldLock, Log, LogSession};
use crate::open;

/// A locked state.
pub(super) enum ExclusiveLock<'a> {
    File(&'a Path, Box<FileLock>),
    Remote(Box<LogSession>),
}

impl ExclusiveLock<'_> {
    pub(super) fn holder(&self) -> &Holder {
        match self {
            Self::File(_, lock) => &lock.holder,
            Self::Remote(session) => &session.holder,
        }
    }
}

impl State {
    /// Takes the lock, even if the state is frozen.
    pub(super) fn exclusive(&self, command: &str) -> Result<ExclusiveLock<'_>, StateError> {
        self.allow_writing()?;
        self.retry_while_locked(|| match self.storage() {
            Storage::File(path) => Ok(ExclusiveLock::File(
                path,
                Box::new(FileLock::take(path, command, &self.context.environment)?),
            )),
            Storage::Remote(log, _) => Ok(ExclusiveLock::Remote(Box::new(LogSession::lock(
                log, command,
            )?))),
        })
    }

    /// Replaces the state file with a new one, because the free pages of the old file still contain
    /// old data. If the file is encrypted, its log keeps the ID `log`.
    pub(super) fn write_file(
        &self,
        path: &Path,
        lock: &FileLock,
        image: TableImage,
        encrypt: bool,
        log: Option<String>,
    ) -> Result<(), StateError> {
        self.context.operator.before_writing(path);
        if !encrypt {
            return open::create(path, |transaction| image.restore(transaction));
        }
        open::replace_with(path, |new| {
            let mut session = LogSession::new(
                &Log::in_file(new, self.context.clone())?,
                lock.holder.clone(),
                HeldLock::File { _lock: None },
            )?;
            session.adopt(log);
            session.replace(image)
        })
    }
}
