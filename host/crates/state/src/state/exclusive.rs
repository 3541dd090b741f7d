//! Locks a state in order to replace it entirely.

use std::path::Path;

use pravo_model::state::StateError;

use super::{State, Storage};
use crate::holder::Holder;
use crate::image::Image;
use crate::lock::Lock;
use crate::log::{HeldLock, Log, Session};
use crate::open;

/// A locked state.
pub(super) enum Exclusive<'a> {
    File(&'a Path, Box<Lock>),
    Remote(Box<Session>),
}

impl Exclusive<'_> {
    pub(super) fn holder(&self) -> &Holder {
        match self {
            Self::File(_, lock) => &lock.holder,
            Self::Remote(session) => &session.holder,
        }
    }
}

impl State {
    pub(super) fn exclusive(&self, command: &str) -> Result<Exclusive<'_>, StateError> {
        self.allow_writing()?;
        self.retry_while_locked(|| match self.storage() {
            Storage::File(path) => Ok(Exclusive::File(
                path,
                Box::new(Lock::take(path, command, &self.context.environment)?),
            )),
            Storage::Remote(log, _) => {
                Ok(Exclusive::Remote(Box::new(Session::lock(log, command)?)))
            }
        })
    }

    /// Replaces the state file with a new one, because the free pages of the old file still contain
    /// old data. If the file is encrypted, its log keeps the ID `log`.
    pub(super) fn write_file(
        &self,
        path: &Path,
        lock: &Lock,
        image: Image,
        encrypt: bool,
        log: Option<String>,
    ) -> Result<(), StateError> {
        self.context.operator.before_writing(path);
        if !encrypt {
            return open::create(path, |transaction| image.restore(transaction));
        }
        open::replace_with(path, |new| {
            let mut session = Session::new(
                &Log::in_file(new, self.context.clone())?,
                lock.holder.clone(),
                HeldLock::File { _lock: None },
            )?;
            session.adopt(log);
            session.replace(image)
        })
    }
}
