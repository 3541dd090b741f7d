//! What a later import of the other program's state needs from the engine: the records for the
//! entries that it takes, and what pravo has done since the last import. `pravo-workspace` merges.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use futures::{StreamExt as _, stream};
use pravo_model::state::{self, StateError, StateView, TransactionId};
use pravo_model::{Address, Dependencies};

use super::edges::ForeignEdges;
use super::placement::Placement;
use super::{Fate, ForeignProviders, ForeignRecord, Migration, PARALLELISM, convert};
use crate::engine::Engine;
use crate::providers::pool::ProviderPool;
use crate::records::ledger::Ledger;
use crate::run::failure::Failure;

/// The result of [`Engine::convert_some`].
pub struct Conversions<'f> {
    /// By name, the record for each foreign record that was wanted, or why there is none.
    pub records: HashMap<&'f str, Result<state::Record, Fate>>,
    /// By name, what each foreign record depends on according to the other program.
    pub dependencies: HashMap<&'f str, Dependencies>,
    /// The addresses whose records the next plan keeps, there or after a move.
    pub declared: HashSet<Address>,
    /// The providers' configurations, locations and warnings, without any record.
    pub migration: Migration,
}

impl Engine<'_> {
    /// Converts those foreign records that are `wanted`, each for its own address. Writes nothing.
    ///
    /// # Errors
    /// If the specification is invalid or the state cannot be read.
    pub async fn convert_some<'f>(
        &self,
        state: &dyn StateView,
        foreign: &'f [ForeignRecord],
        providers: &'f ForeignProviders,
        wanted: impl Fn(&ForeignRecord) -> bool,
    ) -> Result<Conversions<'f>, Failure> {
        let pool = ProviderPool::new(Arc::clone(&self.providers));
        let placement =
            Placement::find(self.front_end, &pool, state, foreign, Some(providers)).await?;
        let mut edges = ForeignEdges::new(&placement);

        let wanted: Vec<_> = foreign.iter().filter(|one| wanted(one)).collect();
        let conversions: Vec<_> = wanted
            .iter()
            .map(|one| convert(&pool, &placement, one))
            .collect();
        let converted: Vec<_> = stream::iter(conversions)
            .buffered(PARALLELISM)
            .collect()
            .await;

        let mut migration = Migration::default();
        let mut records = HashMap::new();
        for (one, converted) in wanted.into_iter().zip(converted) {
            let record = converted.map(|(_, mut record, warnings)| {
                migration.diagnostics.extend(warnings);
                edges.add(one, &mut record.head.dependencies);
                record.into()
            });
            records.insert(one.name.as_str(), record);
        }

        let mut dependencies = HashMap::new();
        for one in foreign {
            edges.add(one, dependencies.entry(one.name.as_str()).or_default());
        }

        let bodies = placement.bodies.values();
        let declared =
            bodies.flat_map(|body| placement.earlier_addresses(body).chain([&body.address]));
        migration.changes.extend(placement.changed_instances(&pool));
        migration.locations = placement.locations(&pool, state)?;
        migration.sources = placement.sources.clone();
        Ok(Conversions {
            records,
            dependencies,
            declared: declared.cloned().collect(),
            migration,
        })
    }
}

/// What pravo has done to its records after one transaction.
pub struct ChangesSince {
    /// From the address at that time to the present one.
    pub moves: HashMap<Address, Address>,
    /// The present addresses of the objects that were changed, and not only refreshed or moved.
    pub changed: HashSet<Address>,
}

impl ChangesSince {
    /// `None` if the history no longer goes back to the transaction `start`.
    ///
    /// For a run without a ledger of its changes, every written record counts as changed if the run
    /// has counted changes or has not ended.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn read(state: &dyn StateView, start: TransactionId) -> Result<Option<Self>, StateError> {
        let runs = state.transactions()?;
        if runs.first().is_none_or(|oldest| oldest.id > start.0) {
            return Ok(None);
        }

        let now = TransactionId(runs.last().map_or(0, |last| last.id));
        let moves_after = |id| state.moves(id, now).map(HashMap::<_, _>::from_iter);
        let mut changed = HashSet::new();
        for run in runs.iter().filter(|run| run.id > start.0) {
            let id = TransactionId(run.id);
            if let Some(listed) = Ledger::read(state, id)?.and_then(Ledger::into_changed_objects) {
                let mut moves = moves_after(id)?;
                changed.extend(listed.map(|then| moves.remove(&then).unwrap_or(then)));
            } else if run.ended.is_none() || [run.added, run.changed, run.destroyed] != [0; 3] {
                let written = state.history(TransactionId(run.id - 1), id)?;
                changed.extend(written.into_iter().map(|entry| entry.address));
            }
        }
        Ok(Some(Self {
            moves: moves_after(start)?,
            changed,
        }))
    }
}
