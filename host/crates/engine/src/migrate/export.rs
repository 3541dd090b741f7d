//! Prepares the records for another program.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::specification::Body;
use pravo_model::state::{Record, StateView, Status};
use pravo_model::{Address, Path};

use super::placement::Placement;
use crate::bodies;
use crate::bodies::ignore_changes::ignored_differences;
use crate::engine::Engine;
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::{self, Load};
use crate::run::failure::Failure;
use crate::secrets::marks;

/// A record as it leaves pravo.
#[doc(hidden)]
pub struct Exported {
    /// Its objects have no location.
    pub record: Record,
    /// Its resource in the specification. That has another address if a move has not been applied
    /// yet.
    pub body: Option<Body>,
}

impl Engine<'_> {
    /// Evaluates the specification against the records, and pairs them with their resources. Writes
    /// nothing.
    ///
    /// # Errors
    /// If the specification is invalid, the state cannot be read, or it is not known what exists.
    #[doc(hidden)]
    pub async fn export(&self, state: &dyn StateView) -> Result<Vec<Exported>, Failure> {
        let (pool, records) = (Pool::new(Arc::clone(&self.providers)), state.load_all()?);
        require_certain(state, &records)?;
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
        let export = |mut record: records::Record| {
            record.relocate(None);
            let mut body = bodies
                .remove(&record.address)
                .or_else(|| bodies.remove(moves.get(&record.address)?));
            if let Some(body) = &mut body {
                body.sensitive =
                    marks::union([&body.sensitive, &ignored_marks(&pool, body, &record)]);
            }
            Exported {
                body: body.map(Body::from),
                record: record.into(),
            }
        };
        Ok(records.into_iter().map(export).collect())
    }
}

/// The marks of recorded values that `ignore_changes` puts in the place of the body's.
fn ignored_marks(pool: &Pool, body: &bodies::Body, record: &records::Record) -> Vec<Path> {
    let mut kept = records::recorded_marks(Some(record)).to_vec();
    if !kept.is_empty()
        && let Ok(subject) = Subject::of_record(pool, record)
    {
        let (ignore, recorded) = (
            &body.meta.ignore_changes,
            subject.restore_current(Some(record)),
        );
        let ignored = ignored_differences(subject.shape(), ignore, &body.config, &recorded);
        kept.retain(|mark| marks::touch(&ignored, mark));
    }
    kept
}

fn require_certain(state: &dyn StateView, records: &[records::Record]) -> Result<(), Failure> {
    let uncertain = records
        .iter()
        .filter(|record| record.head.status == Status::Uncertain)
        .map(|record| record.address.clone());
    let mut doubtful: Vec<Address> = state
        .intents()?
        .into_iter()
        .map(|intent| intent.address)
        .chain(uncertain)
        .collect();
    doubtful.sort();
    doubtful.dedup();
    let error = |address| {
        Diagnostic::error(
            "tfstate.uncertain",
            format!(
                "the state cannot be exported: the outcome of the last change to {address} is not \
                 known"
            ),
        )
        .with_help("wait for the apply that is running, or run pravo plan to see how to settle it")
    };
    if doubtful.is_empty() {
        Ok(())
    } else {
        Err(Failure::new(
            doubtful.iter().map(error).collect(),
            SourceMap::new(),
        ))
    }
}
