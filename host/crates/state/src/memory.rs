//! A state that exists only in memory, for tests of specifications.

use std::path::Path;
use std::sync::Arc;

use pravo_files::Environment;
use pravo_model::state::{StateError, StateLock, StateView as _, StateWriter};
use redb::Database;

use crate::calls::Calls;
use crate::commit::Commit;
use crate::holder::Holder;
use crate::junctions::Junctions;
use crate::open::{self, Readable, transact};
use crate::panics::catch_panics;
use crate::view::{Source, View};
use crate::writer::{Sink, Start, Writer};

/// Stands for the state in messages.
pub(crate) const NAME: &str = "(in memory)";

/// The tables of a state in memory. Clones share them. There is no lock, so the owner must not
/// start two writers at once.
#[doc(hidden)]
#[derive(Clone)]
pub struct MemoryStore(Arc<Database>);

impl MemoryStore {
    /// Creates an empty state with a new key.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness.
    pub fn new() -> Result<Self, StateError> {
        let database = open::in_memory(crate::crypto::random()?)
            .map_err(|failure| failure.about(Path::new(NAME)))?;
        Ok(Self(Arc::new(database)))
    }

    pub(crate) fn view(&self) -> Result<View, StateError> {
        View::new(
            Readable::Memory(self.0.clone()),
            Path::new(NAME),
            Source::Memory,
        )
    }

    pub(crate) fn lock(
        &self,
        command: &str,
        environment: &Environment,
    ) -> Result<Box<dyn StateLock>, StateError> {
        Ok(Box::new(Held {
            store: self.clone(),
            holder: Holder::new(command, environment)?,
        }))
    }
}

struct Held {
    store: MemoryStore,
    holder: Holder,
}

impl StateLock for Held {
    fn write(self: Box<Self>) -> Result<Box<dyn StateWriter>, StateError> {
        let transaction = self
            .store
            .view()?
            .last_transaction()?
            .map_or(0, |last| last.id)
            .saturating_add(1);
        let start = Start {
            transaction,
            holder: self.holder,
            calls: Calls::none(),
            lease: None,
            name: NAME.into(),
        };
        Ok(Box::new(Writer::start(
            Box::new(Tables {
                database: self.store.0,
                junctions: Junctions::default(),
            }),
            start,
        )?))
    }
}

struct Tables {
    database: Arc<Database>,
    junctions: Junctions,
}

impl Sink for Tables {
    fn commit(&mut self, commit: Commit) -> Result<(), StateError> {
        catch_panics(|| transact(&self.database, |to| commit.apply(to, &mut self.junctions)))
            .map_err(|failure| failure.about(Path::new(NAME)))
    }
}
