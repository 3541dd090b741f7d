//! Moves records from one state to another.
//!
//! A transfer holds both locks and takes four commits. The target records an ID that it expects.
//! The source is frozen with that ID. The target adds the records and marks the ID as taken. The
//! source removes the records and is unfrozen. After a crash, the two marks show where to resume.

use std::collections::BTreeSet;

use pravo_diag::{Subcommand, message};
use pravo_model::Address;
use pravo_model::state::{
    AnnotationKey, Change, Record, StateCommand, StateError, StateStore as _, StateView,
};

use super::frozen::{Frozen, conclude};
use super::{State, refused};
use crate::crypto::random_id;

const COMMAND: &str = StateCommand::Move.name();
const EXPECTED: &[u8] = b"expected";
const TAKEN: &[u8] = b"taken";

/// The name of the annotation in which the target notes how far the transfer `id` has got.
fn receipt(id: &str) -> String {
    AnnotationKey::Transfer(id.to_owned()).name()
}

/// How far a transfer has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferProgress {
    /// Both states are usable, and the source has the records.
    NotBegun,
    /// It was interrupted, and has left the source frozen.
    Interrupted,
}

/// What a transfer would do.
#[derive(Debug)]
pub struct TransferPreview {
    /// Whether it would start or resume.
    pub progress: TransferProgress,
    /// The old and the new address of each record.
    pub moves: Vec<(Address, Address)>,
    /// The changes that it would make in the source.
    pub in_source: Vec<Change>,
    /// The changes that it would make in the target.
    pub in_target: Vec<Change>,
}

impl State {
    /// What [`State::transfer`] would do, without a lock. `None` if there is no record to move.
    /// Both states have to [assume](State::assuming) the transfers that come before this one, so
    /// that they can be viewed after an interruption.
    ///
    /// # Errors
    /// Fails if the transfer would, or if a state cannot be read.
    pub fn preview_transfer(
        &self,
        from: &Address,
        target: &State,
        to: &Address,
        is_selected: impl Fn(&Record) -> bool,
    ) -> Result<Option<TransferPreview>, StateError> {
        let source_view = self.view()?;
        let target_view = target.view()?;
        let records = leaving(&*source_view, from, is_selected)?;
        if records.is_empty() {
            return Ok(None);
        }

        let resumed_id = match Frozen::of(self, &*source_view)? {
            Some(frozen) => frozen.transfer_id(from, to, &*target_view)?,
            None => None,
        };
        let moves = moves_of(&records, from, to);
        let in_target = match &resumed_id {
            Some(id) if has_taken(&*target_view, id)? => Vec::new(),
            _ => {
                refuse_occupied(target, &*target_view, &moves)?;
                arrivals(records, &*source_view, &*target_view, from, to)?
            }
        };
        Ok(Some(TransferPreview {
            progress: match resumed_id {
                Some(_) => TransferProgress::Interrupted,
                None => TransferProgress::NotBegun,
            },
            in_source: departures(&moves),
            in_target,
            moves,
        }))
    }

    /// Moves the records at and under `from` that `is_selected` accepts to `to` in another state.
    /// Returns their old and new addresses.
    ///
    /// There are four commits, whose order must not change. The target notes that it expects the
    /// transfer's ID, the source is frozen with that ID, the target adds the records and marks the
    /// ID as taken, and the source removes them and is unfrozen. So two usable states never have
    /// the same record, and a repeated call resumes from those marks.
    ///
    /// # Errors
    /// Fails if there are no such records, an address is already in use, or either state cannot be
    /// written.
    pub async fn transfer(
        &self,
        from: &Address,
        target: &State,
        to: &Address,
        is_selected: impl Fn(&Record) -> bool,
    ) -> Result<Vec<(Address, Address)>, StateError> {
        let source_lock = match Frozen::of(self, &self.view_even_if_frozen()?)? {
            None if self.upstream().is_some() => self.lock(COMMAND)?,
            _ => self.lock_even_if_frozen(COMMAND)?,
        };
        let target_lock = target.lock(COMMAND)?;
        let source_view = self.view_even_if_frozen()?;
        let target_view = target.view_even_if_frozen()?;

        // A frozen source is accepted only in order to finish the same transfer.
        let resumed_id = match Frozen::of(self, &source_view)? {
            None => None,
            Some(frozen) => {
                let id = frozen.transfer_id(from, to, &target_view)?;
                Some(id.ok_or_else(|| frozen.refusal(self))?)
            }
        };
        let id = resumed_id.clone().map_or_else(random_id, Ok)?;
        let note = |value: &[u8]| vec![(receipt(&id), Some(value.to_vec()))];

        let records = leaving(&source_view, from, is_selected)?;
        if records.is_empty() {
            return Err(refused(
                format!("there is no record at or under {from}"),
                message!("Run {} to see the addresses.", Subcommand::StateList),
            ));
        }
        let moves = moves_of(&records, from, to);
        let is_taken = has_taken(&target_view, &id)?;
        if !is_taken && let Err(refusal) = refuse_occupied(target, &target_view, &moves) {
            if resumed_id.is_some() {
                conclude(source_lock.write()?, Vec::new(), Frozen::annotation(None)).await?;
            }
            return Err(refusal);
        }

        let arrivals = arrivals(records, &source_view, &target_view, from, to)?;
        drop((source_view, target_view));

        let source_writer = source_lock.write()?;
        if !is_taken {
            let target_writer = target_lock.write()?;
            target_writer.commit(Vec::new(), note(EXPECTED)).await?;
            let frozen = Frozen::Giving {
                id: id.clone(),
                from: from.clone(),
                to: to.clone(),
                state: target.name.clone(),
            };
            source_writer
                .commit(Vec::new(), Frozen::annotation(Some(&frozen)))
                .await?;
            conclude(target_writer, arrivals, note(TAKEN)).await?;
        }
        conclude(source_writer, departures(&moves), Frozen::annotation(None)).await?;
        Ok(moves)
    }
}

impl Frozen {
    /// The ID of the interrupted transfer, if that has these addresses and this target.
    fn transfer_id(
        &self,
        from: &Address,
        to: &Address,
        target: &dyn StateView,
    ) -> Result<Option<String>, StateError> {
        match self {
            Self::Giving {
                id,
                from: frozen_from,
                to: frozen_to,
                ..
            } if frozen_from == from && frozen_to == to => {
                Ok(target.annotation(&receipt(id))?.map(|_| id.clone()))
            }
            _ => Ok(None),
        }
    }
}

fn has_taken(target: &dyn StateView, id: &str) -> Result<bool, StateError> {
    Ok(target.annotation(&receipt(id))?.as_deref() == Some(TAKEN))
}

/// The selected records at and under `from`. Fails if an interrupted run has left an intent there.
fn leaving(
    view: &dyn StateView,
    from: &Address,
    is_selected: impl Fn(&Record) -> bool,
) -> Result<Vec<Record>, StateError> {
    if let Some(intent) = view
        .abandoned()?
        .into_iter()
        .find(|intent| from.contains(&intent.address))
    {
        return Err(refused(
            format!(
                "a run was interrupted while it was changing {}",
                intent.address
            ),
            message!(
                "Run {} to resolve that, and then move it.",
                Subcommand::Apply
            ),
        ));
    }
    let heads = view
        .heads()?
        .into_iter()
        .filter(|(address, _)| from.contains(address));
    let mut records: Vec<Record> = heads
        .filter_map(|(address, head)| view.record_of(&address, &head).transpose())
        .collect::<Result<_, _>>()?;
    records.retain(is_selected);
    Ok(records)
}

/// The old and the new address of each record.
fn moves_of(records: &[Record], from: &Address, to: &Address) -> Vec<(Address, Address)> {
    records
        .iter()
        .filter_map(|record| Some((record.address.clone(), record.address.rebase(from, to)?)))
        .collect()
}

/// Fails if the new address of a move already has a record or an open intent in the target.
fn refuse_occupied(
    target: &State,
    view: &dyn StateView,
    moves: &[(Address, Address)],
) -> Result<(), StateError> {
    let recorded = view.heads()?.into_iter().map(|(address, _)| address);
    let taken: BTreeSet<Address> = recorded
        .chain(view.intents()?.into_iter().map(|intent| intent.address))
        .collect();
    match moves.iter().find(|(_, new)| taken.contains(new)) {
        Some((old, new)) => Err(refused(
            format!("{old} cannot move to {new}: the state {target} already has a record there"),
            "Nothing was moved.",
        )),
        None => Ok(()),
    }
}

/// The changes that remove the records from the source.
fn departures(moves: &[(Address, Address)]) -> Vec<Change> {
    moves
        .iter()
        .map(|(old, _)| Change::Remove(old.clone()))
        .collect()
}

/// The changes that add the records to the target, along with any provider instances that it lacks.
/// Dependencies on records that stay behind are dropped. So are fingerprints, because each state
/// has its own fingerprint key.
fn arrivals(
    records: Vec<Record>,
    source_view: &dyn StateView,
    target_view: &dyn StateView,
    from: &Address,
    to: &Address,
) -> Result<Vec<Change>, StateError> {
    let leaving: BTreeSet<Address> = records
        .iter()
        .map(|record| record.address.clone())
        .collect();
    let moved = |address: &Address| {
        if leaving.contains(address) {
            address.rebase(from, to)
        } else {
            None
        }
    };
    let renamed = |address: &Address| address.rebase(from, to).unwrap_or_else(|| address.clone());

    let known: BTreeSet<Address> = target_view
        .instances()?
        .into_iter()
        .map(|(address, _)| address)
        .collect();
    let used: BTreeSet<Address> = records
        .iter()
        .map(|record| record.instance.clone())
        .collect();
    let mut changes = Vec::new();
    for (address, mut instance) in source_view
        .instances()?
        .into_iter()
        .filter(|(address, _)| used.contains(address) && !known.contains(&renamed(address)))
    {
        instance.dependencies = instance.dependencies.iter().filter_map(moved).collect();
        changes.push(Change::PutInstance(renamed(&address), Box::new(instance)));
    }

    for mut record in records {
        record.address = renamed(&record.address);
        record.instance = renamed(&record.instance);
        record.head.dependencies = record.head.dependencies.iter().filter_map(moved).collect();
        record.head.fingerprint = None;
        changes.push(Change::Put(Box::new(record)));
    }
    Ok(changes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receipts_keep_their_stored_form() {
        assert_eq!(
            (receipt("1a").as_str(), EXPECTED, TAKEN),
            ("transfer 1a", &b"expected"[..], &b"taken"[..])
        );
    }
}
