//! The transactional state store: one writer, any number of readers. Its tables are in a redb file, or are made from a log of
//! commits, which is remote, encrypted, or both.
//!
//! Kept true here: what [`StateWriter::commit`](pravo_model::state::StateWriter::commit) acknowledged survives a kill at any moment;
//! all changes of a call are there or none; readers, in this process or another, see one commit and block nobody; the bytes of the
//! file are foreign: whatever they are, the answer is a value or a [`StateError`], never a panic. Deliberately absent: what a record
//! means (the engine's), and any use of redb outside of this crate.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::path::{Path, PathBuf};

use pravo_files::Environment;
use pravo_model::state::{StateError, StateLock, StateStore, StateView};

mod calls;
mod change;
mod codec;
mod commit;
mod compat;
mod crypto;
mod encode;
mod error;
mod file;
mod header;
mod history;
mod holder;
mod image;
mod junctions;
mod lock;
mod log;
mod open;
mod operator;
mod pack;
mod panics;
mod remote;
mod sidecar;
mod state;
mod system;
mod tables;
mod upgrade;
mod view;
mod writer;

pub use crypto::Keys;
pub use history::{Secret, is_purged};
pub use holder::Holder;
pub use log::lease::LockStatus;
pub use operator::{Notice, Operator, Warning};
pub use remote::postgres_files;
pub use state::{KeptFiles, Prune, Pruned, State, Trace};

/// A state without records, for commands that ask no store.
///
/// # Errors
/// Where the system has no randomness.
pub fn empty() -> Result<Box<dyn StateView>, StateError> {
    Ok(Box::new(view::empty(Path::new(""), crypto::random()?)?))
}

/// The state in a file, without encryption.
#[derive(Debug)]
pub struct RedbStore {
    path: PathBuf,
    /// Where the path leads if it is a link. The lock lies beside it, so that all links to one state share it.
    target: PathBuf,
    /// The key that the file gets should this make it; the view of an empty state answers it too.
    new_key: [u8; 32],
    /// Identifies the holder of the lock.
    environment: Environment,
}

impl RedbStore {
    /// The store of a file. Nothing is opened or made yet.
    ///
    /// # Errors
    /// Where the system has no randomness, or links lead in a circle.
    #[doc(hidden)]
    pub fn new_in(path: impl Into<PathBuf>, environment: &Environment) -> Result<Self, StateError> {
        let path = path.into();
        let target = pravo_files::follow_links(&path).map_err(|error| error::system("find", &path, &error))?;
        Ok(Self { path, target, new_key: crypto::random()?, environment: environment.clone() })
    }

    /// The file.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl StateStore for RedbStore {
    fn view(&self) -> Result<Box<dyn StateView>, StateError> {
        Ok(Box::new(view::open(&self.target, self.new_key)?))
    }

    fn lock(&self, command: &str) -> Result<Box<dyn StateLock>, StateError> {
        let lock = lock::Lock::take(&self.target, command, &self.environment)?;
        Ok(Box::new(file::Held { lock, path: self.target.clone(), new_key: self.new_key }))
    }
}
