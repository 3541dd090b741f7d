//! Junctions. A set of dependencies that many records share is stored only once.
//!
//! While any record depends on a junction, the junction is a vertex in `DEPENDENTS` just like a
//! record: it has edges from its members and to its dependents. The contents of a junction are
//! never deleted, because the history refers to them.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use pravo_model::dependencies::Parts;
use pravo_model::{Address, Dependencies, JunctionId};
use redb::ReadableTable;

use crate::encode::{self, DecodeContext};
use crate::error::StorageFailure;
use crate::tables::{Tables, has_dependents};

/// A limit on nesting that no valid junction reaches.
const MAX_DEPTH: u32 = 100;

/// A cache of the junctions that have been read or written.
#[derive(Default)]
pub(crate) struct JunctionCache(Mutex<HashMap<JunctionId, Dependencies>>);

impl JunctionCache {
    fn cached(&self, id: JunctionId) -> Option<Dependencies> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&id)
            .cloned()
    }

    fn insert(&self, id: JunctionId, dependencies: &Dependencies) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(id, dependencies.clone());
    }

    /// Returns the dependencies in a junction, or `None` if they cannot be read.
    pub(crate) fn find(
        &self,
        table: &impl ReadableTable<[u8; 16], &'static [u8]>,
        id: JunctionId,
    ) -> Option<Dependencies> {
        self.find_at(table, id, 0)
    }

    fn find_at(
        &self,
        table: &impl ReadableTable<[u8; 16], &'static [u8]>,
        id: JunctionId,
        depth: u32,
    ) -> Option<Dependencies> {
        if let Some(known) = self.cached(id) {
            return Some(known);
        }
        if depth > MAX_DEPTH {
            return None;
        }
        let bytes = table.get(id.0).ok()??;
        let found = Dependencies::joined(
            encode::decode_halves(
                bytes.value(),
                &DecodeContext::new(&|id| self.find_at(table, id, depth + 1)),
            )
            .ok()?,
        );

        // The ID is derived from the contents, so this detects a damaged row.
        if !matches!(found.parts(), Parts::Junction(junction) if junction.id() == id) {
            return None;
        }
        self.insert(id, &found);
        Some(found)
    }
}

/// Whether a key in `DEPENDENTS` is a junction rather than an address.
pub(crate) fn is_junction(text: &str) -> bool {
    text.starts_with('=')
}

impl Tables<'_> {
    /// Returns the dependencies in a junction.
    pub(crate) fn resolve_junction(&self, id: JunctionId) -> Option<Dependencies> {
        self.junction_cache.find(&self.junctions, id)
    }

    /// Stores the junctions that these dependencies refer to.
    ///
    /// A junction is a shared set of dependencies with two halves, which may be junctions too. One
    /// that is in the cache is taken to be stored already, so the cache must be reset whenever a
    /// transaction is rolled back or the tables are replaced.
    pub(crate) fn store_junctions(
        &mut self,
        dependencies: &Dependencies,
    ) -> Result<(), StorageFailure> {
        let Parts::Junction(junction) = dependencies.parts() else {
            return Ok(());
        };
        if self.junction_cache.cached(junction.id()).is_some() {
            return Ok(());
        }
        if self.junctions.get(junction.id().0)?.is_none() {
            junction
                .halves()
                .iter()
                .try_for_each(|half| self.store_junctions(half))?;
            self.junctions.insert(
                junction.id().0,
                encode::halves_bytes(junction.halves()).as_slice(),
            )?;
        }
        self.junction_cache.insert(junction.id(), dependencies);
        Ok(())
    }

    /// Writes the edges of a record whose dependencies changed.
    ///
    /// The new edges are added before the old ones are removed. A junction that both sets contain
    /// thus never loses its last dependent, and keeps the edges from its members.
    pub(crate) fn link(
        &mut self,
        dependent: &Address,
        before: &Dependencies,
        now: &Dependencies,
    ) -> Result<(), StorageFailure> {
        if before == now {
            return Ok(());
        }
        self.store_junctions(now)?;
        self.add_edges(now, dependent.as_str())?;
        match (before.parts(), now.parts()) {
            (Parts::Addresses(before), Parts::Addresses(now)) => {
                for gone in before.iter().filter(|dependency| !now.contains(dependency)) {
                    self.dependents
                        .remove((gone.as_str(), dependent.as_str()))?;
                }
                Ok(())
            }

            // A junction is involved, so the two sets have no edge in common.
            _ => self.remove_edges(before, dependent.as_str()),
        }
    }

    /// Adds the edges from `dependencies` to `dependent`. A junction gets the edges from its own
    /// members when it gets its first dependent.
    fn add_edges(
        &mut self,
        dependencies: &Dependencies,
        dependent: &str,
    ) -> Result<(), StorageFailure> {
        match dependencies.parts() {
            Parts::Addresses(addresses) => {
                for address in addresses {
                    self.dependents.insert((address.as_str(), dependent), ())?;
                }
            }
            Parts::Junction(junction) => {
                let text = junction.id().to_string();
                let is_used = has_dependents(&self.dependents, &text)?;
                self.dependents.insert((text.as_str(), dependent), ())?;
                if !is_used {
                    junction
                        .halves()
                        .iter()
                        .try_for_each(|half| self.add_edges(half, &text))?;
                }
            }
        }
        Ok(())
    }

    /// Reverses [`Self::add_edges`]. A junction loses the edges from its members with its last
    /// dependent.
    fn remove_edges(
        &mut self,
        dependencies: &Dependencies,
        dependent: &str,
    ) -> Result<(), StorageFailure> {
        match dependencies.parts() {
            Parts::Addresses(addresses) => {
                for address in addresses {
                    self.dependents.remove((address.as_str(), dependent))?;
                }
            }
            Parts::Junction(junction) => {
                let text = junction.id().to_string();
                self.dependents.remove((text.as_str(), dependent))?;
                if !has_dependents(&self.dependents, &text)? {
                    junction
                        .halves()
                        .iter()
                        .try_for_each(|half| self.remove_edges(half, &text))?;
                }
            }
        }
        Ok(())
    }
}
