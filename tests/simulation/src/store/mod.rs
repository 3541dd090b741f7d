//! Where the state is kept, and how a process dies around its commits.

pub mod inventory;
mod memory;

use std::fs;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};

use async_trait::async_trait;
use pravo_model::Address;
use pravo_model::state::{
    Annotation, Change, StateError, StateLock, StateStore, StateView, StateWriter, TransactionId,
    TransactionRecord,
};
use pravo_state::RedbStore;
use tempfile::TempDir;

use crate::store::memory::Memory;
use crate::world::Shared;

/// Which store a history runs on.
#[derive(Clone, Copy, Debug)]
pub enum Storage {
    Real,
    Model,
}

impl Storage {
    pub fn new_disk(self) -> Box<dyn Disk> {
        match self {
            Self::Real => Box::new(StateFile::new()),
            Self::Model => Box::new(Memory::default()),
        }
    }
}

pub trait Disk: StateStore {
    /// Ends a writer as a kill would. A power cut also loses the notes about which calls have
    /// begun, since they are not synced.
    fn crash(&self, writer: Arc<dyn StateWriter>, lost_power: bool);
}

/// The real store in a temporary directory, which is in memory if the system has a file system
/// there.
struct StateFile {
    directory: TempDir,
    store: RedbStore,
}

impl StateFile {
    fn new() -> Self {
        let directory = tempfile::tempdir_in("/dev/shm")
            .or_else(|_| tempfile::tempdir())
            .expect("there is a temporary directory");
        let store =
            RedbStore::new(directory.path().join("pravo.state")).expect("the path is plain");
        Self { directory, store }
    }
}

impl StateStore for StateFile {
    fn view(&self) -> Result<Box<dyn StateView>, StateError> {
        self.store.view()
    }

    fn lock(&self, command: &str) -> Result<Box<dyn StateLock>, StateError> {
        self.store.lock(command)
    }
}

impl Disk for StateFile {
    /// A writer tidies up when it is dropped, so the files are put back as they were while it had
    /// them open.
    fn crash(&self, writer: Arc<dyn StateWriter>, lost_power: bool) {
        let paths = fs::read_dir(self.directory.path())
            .unwrap()
            .map(|entry| entry.unwrap().path());
        let kept = paths.filter(|path| {
            !(lost_power
                && path
                    .extension()
                    .is_some_and(|extension| extension == "calls"))
        });
        let files: Vec<_> = kept.map(|path| (fs::read(&path).unwrap(), path)).collect();
        drop(writer);
        files
            .into_iter()
            .for_each(|(bytes, path)| fs::write(path, bytes).unwrap());
    }
}

/// A writer whose process may be killed before and after each commit.
pub struct MortalWriter {
    pub inner: Box<dyn StateWriter>,
    pub world: Shared,
}

impl MortalWriter {
    async fn mortal(
        &self,
        commit: impl Future<Output = Result<(), StateError>>,
    ) -> Result<(), StateError> {
        self.world.delay().await;
        self.world.may_die("kills before a commit").await;
        let result = block_on(commit);
        self.world.may_die("kills after a commit").await;
        result
    }
}

#[async_trait]
impl StateWriter for MortalWriter {
    fn transaction(&self) -> TransactionId {
        self.inner.transaction()
    }

    async fn commit(&self, changes: Vec<Change>) -> Result<(), StateError> {
        self.mortal(self.inner.commit(changes)).await
    }

    async fn commit_annotated(
        &self,
        changes: Vec<Change>,
        annotations: Vec<Annotation>,
    ) -> Result<(), StateError> {
        self.mortal(self.inner.commit_annotated(changes, annotations))
            .await
    }

    fn calling(&self, address: &Address) -> Result<(), StateError> {
        if self.world.lock().process.killed {
            Ok(())
        } else {
            self.inner.calling(address)
        }
    }

    fn commits(&self) -> u64 {
        self.inner.commits()
    }

    async fn finish(&self, outcome: TransactionRecord) -> Result<(), StateError> {
        self.mortal(self.inner.finish(outcome)).await
    }
}

/// Waits for the store's thread without letting other tasks run, so that its speed has no influence
/// on the history.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    struct Unpark(Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let mut future = pin!(tokio::task::unconstrained(future));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => return result,
            Poll::Pending => thread::park(),
        }
    }
}
