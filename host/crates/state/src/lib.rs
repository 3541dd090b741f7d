//! The transactional state store, for one writer and any number of readers.
//!
//! A state is a set of tables. They are either stored in a redb file, or built in memory from a log
//! of commits. A log is used if the state is remote, encrypted, or both. This crate does not
//! interpret records, which is the engine's job, and no other crate uses redb.
//!
//! # Guarantees
//!
//! - Once [`StateWriter::commit`](pravo_model::state::StateWriter::commit) succeeds, its changes
//!   survive a kill at any moment.
//! - The changes of one call are stored completely or not at all.
//! - A reader, in this process or another, sees exactly one commit and does not block the writer.
//! - Stored bytes are untrusted. Whatever they are, the result is a value or a [`StateError`],
//!   never a panic.
//!
//! # Where to look
//!
//! | Question | Modules |
//! |---|---|
//! | Which tables are there, and how does a change affect them? | `tables`, `change`, `commit` |
//! | How do concurrent results share one commit? | `writer` |
//! | How does the file stay small? | `pack`, `encode`, and `junctions` for dependencies that many records share |
//! | After a crash, which intents led to a provider call? | `calls` |
//! | Who holds the lock? | `holder`, `lock` for a file, `log::lease` for a remote state |
//! | How does a log keep out a writer that lost its lease? | `log`, `log::session` |
//! | How are commits and tables encoded in a log? | `encode::commit`, `image` |
//! | How is a long history read with few requests? | `log::segments`, `log::walk` |
//! | How is history pruned, purged, backed up or salvaged? | `history`, `state::prune`, `log::rewrite`, `state::backup` |
//! | What must a store support, and what if a response is lost? | `remote`, `remote::client` |
//! | Which login opens a bucket, and when is it renewed? | `remote::aws::login`, and `google`, `azure` and `login` in `pravo-net` |
//! | Which proxies, authorities and redirects apply? | `login` and `verifier` in `pravo-net` |
//! | What happens while the store is unavailable? | `log::writing` |
//! | How are states and plan files encrypted or sealed? | `crypto`, `log::rekey` |
//! | How does a state follow the passphrases of OpenTofu's `encryption` block? | `state::passphrases` |
//! | How does a saved plan take a checkout's state to another machine? | `state::portable` |
//! | What happens to results that the store did not accept? | `log::unrecorded`, `state::recover` |
//! | How does a writer notice that its state went back in time? | `log::session`, `watched` |
//! | What can be read from a damaged log? | `log::rescue` |
//! | How does data move between states without a shared transaction? | `state::frozen`, `state::arrival`, `state::relocate`, `state::transfer` |
//! | How is a state in one of Terraform's backends read, locked and written? | `remote::backend`, and `backend` in the module of each store |
//! | Where is the state of a test with mocks? | `memory` |
//! | Is an empty state really new? | `state::traces` |
//!
//! # The environment
//!
//! Variables, the home directory and the working directory come from the [`Environment`] that a
//! state is opened with. Programs that this crate starts get exactly those variables.
//!
//! Some libraries read the process's environment and cannot be given another one. If that could
//! change the identity or the server, the login is refused unless both environments agree
//! (`pravo_net::login::process`):
//!
//! | Login | Library | What must agree |
//! |---|---|---|
//! | AWS container | `aws-config` | `AWS_CONTAINER_CREDENTIALS_*`, `AWS_CONTAINER_AUTHORIZATION_*`; the working directory if the token file is relative |
//! | AWS single sign-on | `aws-config` | `HOME` |
//! | Google, with an AWS identity | `google-cloud-auth` | `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY`, `AWS_SESSION_TOKEN`, `AWS_REGION`, `AWS_DEFAULT_REGION` |
//! | Google, with an executable | `google-cloud-auth`, which starts it | all variables and the working directory |
//! | Azure managed identity | `object_store` | `IDENTITY_HEADER` |
//! | Azure emulator | `object_store` | `AZURITE_BLOB_STORAGE_URL` |
//!
//! The following do not affect the identity, and are not checked:
//!
//! - `google-cloud-auth` has its own HTTP client for the logins in `pravo_net::google::library`.
//!   That client uses the process's proxy variables, `SSL_CERT_FILE` and `SSL_CERT_DIR`, and
//!   follows redirects by reqwest's rules.
//! - If the `Environment` sets neither `SSL_CERT_FILE` nor `SSL_CERT_DIR`, `rustls-native-certs`
//!   still uses the process's values.
//! - The AWS SDK reads `SMITHY_CLIENT_SDK_CUSTOM_PARTITION`, and variables such as
//!   `AWS_EXECUTION_ENV` for its user agent and tracing headers.

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::path::{Path, PathBuf};

use pravo_files::Environment;
use pravo_model::state::{StateError, StateLock, StateStore, StateView};

mod calls;
mod change;
mod codec;
mod commit;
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
mod memory;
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
mod watched;
mod writer;

pub use crypto::{Keys, Passphrases, PlanKey};
pub use history::{RecordHistory, Secret, SecretAttributes, take_attribute};
pub(crate) use holder::Holder;
pub(crate) use log::lease::LockStatus;
pub use log::{Gap, ReusedRead};
pub use memory::MemoryStore;
pub use operator::{Notice, Operator, Warning};
pub use remote::{LockHolder, Logins, TerraformBackend, TerraformLock, postgres_files};
pub use state::{
    AssumedChanges, Backup, BackupOptions, KeptFiles, Pending, Prune, Pruned, State,
    TerraformAccess, Trace, TransferPreview, TransferProgress, Upstream,
};

/// Returns a state without records, for commands that do not access a store.
///
/// # Errors
/// Fails if the system has no source of randomness.
pub fn empty() -> Result<Box<dyn StateView>, StateError> {
    Ok(Box::new(view::empty(Path::new(""), crypto::random()?)?))
}

/// An unencrypted state in a local file.
#[derive(Debug)]
pub struct RedbStore {
    path: PathBuf,
    /// The path with symbolic links resolved. The lock file is next to it, so all links to one
    /// state share one lock.
    target: PathBuf,
    /// The fingerprint key that the file gets if this store creates it. A view of the empty state
    /// returns the same key.
    new_key: crypto::NewKey,
    /// Identifies the holder of the lock.
    environment: Environment,
}

impl RedbStore {
    /// Prepares access to a state file. The file is not opened or created yet.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness, or symbolic links form a loop.
    pub fn new(path: impl Into<PathBuf>, environment: &Environment) -> Result<Self, StateError> {
        let path = path.into();
        let target = pravo_files::follow_links(&path)
            .map_err(|error| error::system_error("find", &path, &error))?;
        Ok(Self {
            path,
            target,
            new_key: crypto::NewKey::random()?,
            environment: environment.clone(),
        })
    }

    /// With a context, results that cannot be written are saved in its root directory.
    fn lock_in(
        &self,
        context: Option<log::StateContext>,
        command: &str,
    ) -> Result<Box<dyn StateLock>, StateError> {
        Ok(Box::new(file::HeldFileLock {
            lock: lock::FileLock::take(&self.target, command, &self.environment)?,
            path: self.target.clone(),
            new_key: self.new_key.get(),
            context,
        }))
    }

    /// The path of the state file.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl StateStore for RedbStore {
    fn view(&self) -> Result<Box<dyn StateView>, StateError> {
        Ok(Box::new(view::open(&self.target, self.new_key.get())?))
    }

    fn lock(&self, command: &str) -> Result<Box<dyn StateLock>, StateError> {
        self.lock_in(None, command)
    }
}
