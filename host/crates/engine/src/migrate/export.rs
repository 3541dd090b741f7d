//! Prepares the records for another program.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::specification::Body;
use pravo_model::state::{Record, StateView};
use pravo_model::{Address, Path};

use super::placement::Placement;
use crate::bodies::ignore_changes::ignored_differences;
use crate::engine::Engine;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::unfinished::UnfinishedWork;
use crate::records::{self, DecodedRecord as _, LoadRecords};
use crate::run::failure::Failure;
use crate::secrets::marks;

/// A record as it leaves pravo.
pub struct Exported {
    /// Its objects have no location and no unfinished work.
    pub record: Record,
    /// Its resource in the specification. That has another address if a move has not been applied
    /// yet.
    pub body: Option<Body>,
}

impl Exported {
    /// The records without their resources, for which nothing has to be evaluated.
    pub fn without_bodies(state: &dyn StateView) -> Result<Vec<Self>, Failure> {
        let records = state.load_all()?.into_iter();
        Ok(records.map(|record| Self::new(record, None)).collect())
    }

    fn new(mut record: records::Record, body: Option<Body>) -> Self {
        // The other program must get nothing but the provider's own private bytes.
        record.relocate(None);
        let deposed = record.deposed.iter_mut().map(|old| &mut old.object);
        for object in record.object.iter_mut().chain(deposed) {
            object.handle.set_unfinished(UnfinishedWork::default());
        }
        Self {
            body,
            record: record.into(),
        }
    }
}

impl Engine<'_> {
    /// Evaluates the specification against the records, and pairs them with their resources. Writes
    /// nothing.
    ///
    /// # Errors
    /// If the specification is invalid, or the state cannot be read.
    pub async fn export(&self, state: &dyn StateView) -> Result<Vec<Exported>, Failure> {
        let pool = ProviderPool::new(Arc::clone(&self.providers));
        let records = state.load_all()?;
        let (Placement { mut bodies, .. }, outcome) =
            Placement::survey(self.front_end, &pool, state, &HashMap::new()).await?;
        outcome?;
        // The survey names the address that a record has yet to move from.
        let recorded: HashSet<&Address> = records.iter().map(|record| &record.address).collect();
        let waiting = bodies
            .values()
            .filter(|body| !recorded.contains(&body.address));
        let moves: HashMap<Address, Address> = waiting
            .filter_map(|body| Some((body.meta.from.as_ref()?.from.clone(), body.address.clone())))
            .collect();

        let export = |record: records::Record| {
            let mut body = bodies
                .remove(&record.address)
                .or_else(|| bodies.remove(moves.get(&record.address)?));
            if let Some(body) = &mut body {
                body.sensitive =
                    marks::union([&body.sensitive, &ignored_marks(&pool, body, &record)]);
            }
            Exported::new(record, body)
        };
        Ok(records.into_iter().map(export).collect())
    }
}

/// The sensitive paths of the recorded values that `ignore_changes` puts in place of the body's
/// values.
fn ignored_marks(pool: &ProviderPool, body: &Body, record: &records::Record) -> Vec<Path> {
    let mut kept = records::recorded_marks(Some(record)).to_vec();
    if !kept.is_empty()
        && let Ok(subject) = Subject::of_stored_type(pool, record)
    {
        let ignore = &body.meta.ignore_changes;
        let recorded = subject.restore_current(Some(record));
        let ignored = ignored_differences(subject.shape(), ignore, &body.config, &recorded);
        kept.retain(|mark| marks::touch(&ignored, mark));
    }
    kept
}
