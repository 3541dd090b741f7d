//! Applies changes to the tables. The cost depends on the change and its neighbours in the graph,
//! never on the number of records. A move also scans the open intents and provider instances, which
//! are few.

use std::collections::HashMap;

use pravo_model::dependencies::{FEW, Parts};
use pravo_model::state::{Change, Head, InstanceRecord, Intent, Record, TransactionId};
use pravo_model::{Address, Dependencies, JunctionId};
use redb::ReadableTable;

use crate::encode::{self, DecodeContext};
use crate::error::StorageFailure;
use crate::tables::{Tables, dependents};

impl Tables<'_> {
    /// Applies changes of a transaction, one after the other.
    ///
    /// Consecutive moves are collected, so that a record that depends on several moved ones is
    /// rewritten once. That has to happen before any other kind of change, which may already use
    /// the new addresses.
    pub(crate) fn apply(
        &mut self,
        changes: Vec<Change>,
        transaction: TransactionId,
    ) -> Result<(), StorageFailure> {
        let mut moved = Vec::new();
        for change in changes {
            if !matches!(change, Change::Move { .. }) {
                self.update_dependents(&std::mem::take(&mut moved))?;
            }
            moved.extend(self.apply_one(change, transaction)?);
        }
        self.update_dependents(&moved)
    }

    /// Applies one change. If a record has moved, returns its old and new address, so that the
    /// caller can update the dependents.
    fn apply_one(
        &mut self,
        change: Change,
        transaction: TransactionId,
    ) -> Result<Option<(Address, Address)>, StorageFailure> {
        match change {
            Change::Put(record) => self.put(*record, transaction)?,
            Change::Remove(address) => self.remove(&address, transaction)?,
            Change::Move { from, to } => {
                let has_moved = self.relocate(&from, &to, transaction)?;
                return Ok(has_moved.then_some((from, to)));
            }
            Change::Head(address, head) => self.replace_head(&address, *head)?,
            Change::Open(intent) => self.open_intent(*intent, transaction)?,
            Change::Close(address, deposed) => {
                _ = self
                    .intents
                    .remove((address.as_str(), deposed.as_deref().unwrap_or_default()))?
            }
            Change::PutInstance(address, instance) => {
                self.store_junctions(&instance.dependencies)?;
                self.instances.insert(
                    address.as_str(),
                    encode::instance_bytes(&instance).as_slice(),
                )?;
            }
            Change::RemoveInstance(address) => _ = self.instances.remove(address.as_str())?,
        }
        Ok(None)
    }

    fn stored_head(&self, address: &Address) -> Result<Option<Head>, StorageFailure> {
        let Some(bytes) = self.heads.get(address.as_str())? else {
            return Ok(None);
        };
        encode::decode_head(
            address.as_str(),
            bytes.value(),
            &DecodeContext::new(&|id| self.resolve_junction(id)),
        )
        .map(Some)
        .map_err(StorageFailure::broken("the head", address.as_str()))
    }

    /// The addresses of all records.
    pub(crate) fn addresses(&self) -> Result<Vec<Address>, StorageFailure> {
        let address = |text: &str| {
            encode::decode_address(text).map_err(StorageFailure::broken("the head", text))
        };
        self.heads
            .iter()?
            .map(|row| address(row?.0.value()))
            .collect()
    }

    pub(crate) fn record(&self, address: &Address) -> Result<Option<Record>, StorageFailure> {
        let Some((head, body)) = self
            .stored_head(address)?
            .zip(self.records.get(address.as_str())?)
        else {
            return Ok(None);
        };
        encode::decode_body(address.clone(), head, body.value())
            .map(Some)
            .map_err(StorageFailure::broken("the record", address.as_str()))
    }

    /// Writes the head `new`, and replaces the edges of `old` with those of `new`.
    fn write_head(
        &mut self,
        address: &Address,
        old: Option<&Head>,
        new: &Head,
    ) -> Result<(), StorageFailure> {
        self.link(
            address,
            old.map_or(&Dependencies::default(), |head| &head.dependencies),
            &new.dependencies,
        )?;
        self.heads.insert(
            address.as_str(),
            encode::head_bytes(address, new).as_slice(),
        )?;
        Ok(())
    }

    /// The newest history entry of an address shares its body with the current record. This copies
    /// the body into the entry before the record changes.
    ///
    /// It must be called while `records` still has the old body. Nothing is copied if the entry is
    /// a removal or has its body already, or if `transaction` has written it and is about to
    /// overwrite it.
    fn copy_body_into_history(
        &mut self,
        address: &Address,
        transaction: TransactionId,
    ) -> Result<(), StorageFailure> {
        let last = self
            .history
            .range((address.as_str(), 0)..=(address.as_str(), u64::MAX))?
            .next_back()
            .transpose()?;
        let Some((written_in, whole)) = last.and_then(|(key, entry)| {
            let written_in = key.value().1;
            let body = self.records.get(address.as_str()).ok()??;
            Some((
                written_in,
                encode::whole_entry(entry.value(), body.value())?,
            ))
        }) else {
            return Ok(());
        };
        // Only the last write within a transaction is kept.
        if written_in != transaction.0 {
            self.history
                .insert((address.as_str(), written_in), whole.as_slice())?;
        }
        Ok(())
    }

    /// Adds to the history that `transaction` has written `record`, or has removed it if that is
    /// `None`.
    fn add_history_entry(
        &mut self,
        address: &Address,
        transaction: TransactionId,
        record: Option<&Record>,
    ) -> Result<(), StorageFailure> {
        self.history.insert(
            (address.as_str(), transaction.0),
            encode::entry_bytes(record).as_slice(),
        )?;
        self.written.insert((transaction.0, address.as_str()), ())?;
        Ok(())
    }

    /// Writes a record with its edges and a history entry. The record's `transaction` and
    /// `has_deposed` are set here, whatever the caller has passed. The old body goes into the
    /// history before it is overwritten.
    fn put(
        &mut self,
        mut record: Record,
        transaction: TransactionId,
    ) -> Result<(), StorageFailure> {
        record.transaction = transaction;
        record.head.has_deposed = !record.deposed.is_empty();
        let old = self.stored_head(&record.address)?;
        self.copy_body_into_history(&record.address, transaction)?;
        self.write_head(&record.address, old.as_ref(), &record.head)?;
        self.records.insert(
            record.address.as_str(),
            encode::body_bytes(&record).as_slice(),
        )?;
        self.add_history_entry(&record.address, transaction, Some(&record))
    }

    fn remove(
        &mut self,
        address: &Address,
        transaction: TransactionId,
    ) -> Result<(), StorageFailure> {
        let Some(head) = self.stored_head(address)? else {
            return Ok(());
        };
        self.copy_body_into_history(address, transaction)?;
        self.remove_current(address, &head)?;
        self.add_history_entry(address, transaction, None)
    }

    /// Deletes a record and its edges, and leaves its history as it is.
    fn remove_current(&mut self, address: &Address, head: &Head) -> Result<(), StorageFailure> {
        self.link(address, &head.dependencies, &Dependencies::default())?;
        self.heads.remove(address.as_str())?;
        self.records.remove(address.as_str())?;
        Ok(())
    }

    /// Replaces the head of a record, if the record exists. This adds no history entry.
    fn replace_head(&mut self, address: &Address, mut head: Head) -> Result<(), StorageFailure> {
        let Some(old) = self.stored_head(address)? else {
            return Ok(());
        };
        head.has_deposed = old.has_deposed;
        self.write_head(address, Some(&old), &head)
    }

    fn open_intent(
        &mut self,
        mut intent: Intent,
        transaction: TransactionId,
    ) -> Result<(), StorageFailure> {
        intent.transaction = transaction;
        self.store_junctions(
            &intent
                .record
                .as_ref()
                .map(|record| record.head.dependencies.clone())
                .unwrap_or_default(),
        )?;
        let key = intent.deposed.clone().unwrap_or_default();
        self.intents.insert(
            (intent.address.as_str(), key.as_str()),
            encode::intent_bytes(&intent).as_slice(),
        )?;
        Ok(())
    }

    /// Moves a record with its history and its intents. Returns `false` if there was nothing to
    /// move. [`Self::update_dependents`] must be called afterwards.
    fn relocate(
        &mut self,
        from: &Address,
        to: &Address,
        transaction: TransactionId,
    ) -> Result<bool, StorageFailure> {
        let Some(head) = self.stored_head(from)? else {
            return Ok(false);
        };
        if from == to {
            return Ok(false);
        }

        let body = self
            .records
            .get(from.as_str())?
            .map(|bytes| bytes.value().to_vec())
            .unwrap_or_default();
        let entries = self.history_of(from)?;
        self.remove_current(from, &head)?;

        // A record that is already at the new address is replaced.
        if let Some(replaced) = self.stored_head(to)? {
            // No transaction has the ID 0, so the body is always copied.
            self.copy_body_into_history(to, TransactionId(0))?;
            self.remove_current(to, &replaced)?;
        }

        self.write_head(to, None, &head)?;
        self.records.insert(to.as_str(), body.as_slice())?;
        self.relocate_history(from, to, entries)?;
        self.note_move(from, to, transaction)?;
        self.relocate_intents(from, to)?;
        Ok(true)
    }

    /// Updates everything that depends on the moved records. Records often move together and share
    /// dependents, so each dependent is written only once.
    fn update_dependents(&mut self, moves: &[(Address, Address)]) -> Result<(), StorageFailure> {
        if moves.is_empty() {
            return Ok(());
        }
        let mut renamer = DependencyRenamer::new(moves);
        let moved: Vec<&str> = moves.iter().map(|(from, _)| from.as_str()).collect();

        for dependent in dependents(&self.dependents, &moved)? {
            let dependent = encode::decode_address(&dependent)
                .map_err(StorageFailure::broken("an edge", dependent.as_str()))?;
            let Some(old) = self.stored_head(&dependent)? else {
                continue;
            };
            let head = Head {
                dependencies: renamer.rename_set(&old.dependencies),
                ..old.clone()
            };
            self.write_head(&dependent, Some(&old), &head)?;
        }
        self.relocate_instances(&mut renamer)
    }

    /// All versions of a record with their transactions, oldest first. `None` is a removal.
    pub(crate) fn history_of(
        &self,
        address: &Address,
    ) -> Result<Vec<(u64, Option<Record>)>, StorageFailure> {
        let mut entries = Vec::new();
        for entry in self
            .history
            .range((address.as_str(), 0)..=(address.as_str(), u64::MAX))?
        {
            let (key, bytes) = entry?;
            let body = || Some(self.records.get(address.as_str()).ok()??.value().to_vec());
            let entry = encode::decode_entry(
                address.clone(),
                bytes.value(),
                &DecodeContext::new(&|id| self.resolve_junction(id)),
            );
            let record = entry.and_then(|entry| entry.record(address.clone(), body));
            entries.push((
                key.value().1,
                record.map_err(StorageFailure::broken("the history", address.as_str()))?,
            ));
        }
        Ok(entries)
    }

    /// Files the versions in `entries`, which were read at `from`, under `to`, and adds them to any
    /// history that `to` has. Each is stored with its own body, so none depends on the current
    /// record.
    fn relocate_history(
        &mut self,
        from: &Address,
        to: &Address,
        entries: Vec<(u64, Option<Record>)>,
    ) -> Result<(), StorageFailure> {
        for (transaction, record) in entries {
            self.history.remove((from.as_str(), transaction))?;
            self.written.remove((transaction, from.as_str()))?;
            let moved = record.map(|record| Record {
                address: to.clone(),
                ..record
            });
            self.history.insert(
                (to.as_str(), transaction),
                encode::self_contained_entry_bytes(moved.as_ref()).as_slice(),
            )?;
            self.written.insert((transaction, to.as_str()), ())?;
        }
        Ok(())
    }

    /// Records the address that a record had before a transaction. The record's earlier moves are
    /// filed under the new address, like its history.
    ///
    /// If a record moves twice in one transaction, the earlier entry is written last and wins, so
    /// the table keeps the address from before the transaction.
    fn note_move(
        &mut self,
        from: &Address,
        to: &Address,
        transaction: TransactionId,
    ) -> Result<(), StorageFailure> {
        let mut moves = vec![(transaction.0, from.to_string())];
        for entry in self
            .moves
            .range((from.as_str(), 0)..=(from.as_str(), u64::MAX))?
        {
            let (key, before) = entry?;
            moves.push((key.value().1, before.value().to_owned()));
        }
        for (transaction, before) in moves {
            self.moves.remove((from.as_str(), transaction))?;
            self.moves
                .insert((to.as_str(), transaction), before.as_str())?;
        }
        Ok(())
    }

    /// All open intents, each with the key of its deposed object.
    pub(crate) fn open_intents(&self) -> Result<Vec<(String, Intent)>, StorageFailure> {
        let mut intents = Vec::new();
        for entry in self.intents.iter()? {
            let (key, bytes) = entry?;
            let (address, deposed) = key.value();
            let address = encode::decode_address(address)
                .map_err(StorageFailure::broken("an intent", address))?;
            let intent = encode::decode_intent(
                address.clone(),
                bytes.value(),
                &DecodeContext::new(&|id| self.resolve_junction(id)),
            )
            .map_err(StorageFailure::broken("the intent", address.as_str()))?;
            intents.push((deposed.to_owned(), intent));
        }
        Ok(intents)
    }

    /// Removes the open intents for which `keep` returns `false`.
    pub(crate) fn retain_intents(
        &mut self,
        keep: impl Fn(&Intent) -> bool,
    ) -> Result<(), StorageFailure> {
        for (deposed, intent) in self
            .open_intents()?
            .into_iter()
            .filter(|(_, intent)| !keep(intent))
        {
            self.intents
                .remove((intent.address.as_str(), deposed.as_str()))?;
        }
        Ok(())
    }

    /// Replaces `from` with `to` in all open intents, both as their address and as a dependency.
    fn relocate_intents(&mut self, from: &Address, to: &Address) -> Result<(), StorageFailure> {
        let mut intents = self.open_intents()?;
        // The moved intents come last, because they replace any that were open at the new address.
        intents.sort_by_key(|(_, intent)| intent.address == *from);
        for (deposed, old) in intents {
            let mut new = old.clone();
            if new.address == *from {
                new.address = to.clone();
            }
            if let Some(record) = &mut new.record {
                record.head.dependencies = record.head.dependencies.renamed(from, to);
                if record.address == *from {
                    record.address = to.clone();
                }
            }

            if new != old {
                self.store_junctions(
                    &new.record
                        .as_ref()
                        .map(|record| record.head.dependencies.clone())
                        .unwrap_or_default(),
                )?;
                self.intents
                    .remove((old.address.as_str(), deposed.as_str()))?;
                self.intents.insert(
                    (new.address.as_str(), deposed.as_str()),
                    encode::intent_bytes(&new).as_slice(),
                )?;
            }
        }
        Ok(())
    }

    /// Updates the dependencies of provider instances after records have moved.
    fn relocate_instances(
        &mut self,
        renamer: &mut DependencyRenamer<'_>,
    ) -> Result<(), StorageFailure> {
        let mut changed: Vec<(String, InstanceRecord)> = Vec::new();
        for entry in self.instances.iter()? {
            let (key, bytes) = entry?;
            let instance = encode::decode_instance(
                bytes.value(),
                &DecodeContext::new(&|id| self.resolve_junction(id)),
            );
            let instance =
                instance.map_err(StorageFailure::broken("the provider instance", key.value()))?;
            let dependencies = renamer.rename_set(&instance.dependencies);
            if dependencies != instance.dependencies {
                changed.push((
                    key.value().to_owned(),
                    InstanceRecord {
                        dependencies,
                        ..instance
                    },
                ));
            }
        }

        for (address, instance) in changed {
            self.store_junctions(&instance.dependencies)?;
            self.instances.insert(
                address.as_str(),
                encode::instance_bytes(&instance).as_slice(),
            )?;
        }
        Ok(())
    }
}

/// Applies a list of moves to sets of addresses.
struct DependencyRenamer<'m> {
    moves: &'m [(Address, Address)],
    /// For each address, the indexes of the moves that start there, in ascending order.
    moves_from: HashMap<&'m Address, Vec<usize>>,
    /// Many records share a junction, so each junction is processed only once.
    renamed_junctions: HashMap<JunctionId, Dependencies>,
    /// The last large set that was renamed address by address.
    base_before: Dependencies,
    /// The result of renaming `base_before`.
    base_after: Dependencies,
}

impl<'m> DependencyRenamer<'m> {
    fn new(moves: &'m [(Address, Address)]) -> Self {
        let mut moves_from: HashMap<&Address, Vec<usize>> = HashMap::new();
        for (index, (old, _)) in moves.iter().enumerate() {
            moves_from.entry(old).or_default().push(index);
        }
        Self {
            moves,
            moves_from,
            renamed_junctions: HashMap::new(),
            base_before: Dependencies::default(),
            base_after: Dependencies::default(),
        }
    }

    /// Returns the set with the addresses that its records have after all moves. A junction is a
    /// large set that many records share. Junctions often differ in few addresses, so the last one
    /// that was renamed in full serves as the base for the next.
    fn rename_set(&mut self, dependencies: &Dependencies) -> Dependencies {
        let Parts::Junction(junction) = dependencies.parts() else {
            return self.rename_each(dependencies.iter());
        };
        if let Some(known) = self.renamed_junctions.get(&junction.id()) {
            return known.clone();
        }

        let new = self.rename_from_base(dependencies).unwrap_or_else(|| {
            self.base_before = dependencies.clone();
            self.base_after = self.rename_each(dependencies.iter());
            self.base_after.clone()
        });
        self.renamed_junctions.insert(junction.id(), new.clone());
        new
    }

    /// Renames a set that differs from the base in few addresses, by renaming only the differences.
    /// Returns `None` for any other set.
    fn rename_from_base(&self, dependencies: &Dependencies) -> Option<Dependencies> {
        let before = &self.base_before;
        let after = &self.base_after;
        // If two addresses of the base have become one, leaving out either must not remove it.
        if before.len() != after.len() || before.len().abs_diff(dependencies.len()) > FEW {
            return None;
        }

        let added = dependencies.difference(before);
        let removed = before.difference(dependencies);
        if removed.len() > FEW {
            return None;
        }

        let mut renamed = after.clone();
        for old in removed.iter() {
            renamed = renamed.without(self.final_address(old));
        }
        Some(renamed.union(&self.rename_each(&added)))
    }

    fn rename_each<'a>(&self, addresses: impl IntoIterator<Item = &'a Address>) -> Dependencies {
        addresses
            .into_iter()
            .map(|address| self.final_address(address).clone())
            .collect()
    }

    /// The address of a record after all moves.
    fn final_address<'a>(&'a self, address: &'a Address) -> &'a Address {
        let mut current = address;
        // Moves happen in order, so a record is affected only by those after its previous move.
        let mut next_move = 0;
        while let Some(indexes) = self.moves_from.get(current)
            && let Some(&index) = indexes.iter().find(|index| **index >= next_move)
            && let Some((_, to)) = self.moves.get(index)
        {
            current = to;
            next_move = index + 1;
        }
        current
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_sets_are_renamed_like_their_addresses() {
        let address =
            |name: &str, index: usize| format!("{name}{index}").parse::<Address>().unwrap();
        let set = |indexes: std::ops::Range<usize>| {
            Dependencies::from_iter(indexes.map(|index| address("a", index)))
        };
        let to_new =
            Vec::from_iter((0..45).map(|index| (address("a", index), address("b", index))));
        let onto_another = vec![(address("a", 0), address("a", 10))];
        let swap = [(0, 99), (41, 0), (99, 41)]
            .map(|(from, to)| (address("a", from), address("a", to)))
            .to_vec();
        for moves in [to_new, onto_another, swap] {
            let mut renamed = DependencyRenamer::new(&moves);
            for before in [
                set(0..40),
                set(1..40),
                set(2..43),
                set(0..50),
                set(30..70),
                set(0..40),
            ] {
                let expected = moves
                    .iter()
                    .fold(before.clone(), |all, (from, to)| all.renamed(from, to));
                assert_eq!(renamed.rename_set(&before), expected);
            }
        }
    }
}
