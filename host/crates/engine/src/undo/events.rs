//! Why records appeared and disappeared.

use std::collections::{HashMap, HashSet};

use pravo_model::Address;
use pravo_model::state::{StateCommand, StateError, StateView, TransactionId, TransactionRecord};

use super::{moves, with_managed_object};
use crate::records::LoadRecords;
use crate::records::ledger::Ledger;

/// How an address gained or lost its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ObjectEvent {
    Created,
    Imported,
    /// The object was destroyed, or found to be gone.
    Destroyed,
    Forgotten,
    /// The record came from another root, or went to one.
    Transferred,
    /// The history does not say whether the object was created or imported.
    Appeared,
    /// The history does not say whether the object was destroyed or forgotten.
    Disappeared,
}

/// The addresses that gained and lost an object in one transaction.
#[derive(Default)]
struct Turnover {
    gained: Vec<Address>,
    lost: Vec<Address>,
    /// Addresses whose object was replaced or changed.
    changed: Vec<Address>,
    /// The number of deposed objects that the transaction may have destroyed.
    deposed: u64,
}

impl Turnover {
    /// Compares the records that a transaction has written with those before it.
    fn read(state: &dyn StateView, transaction: TransactionId) -> Result<Self, StateError> {
        let before = TransactionId(transaction.0.saturating_sub(1));
        let mut turnover = Self::default();
        for entry in state.load_written(before, transaction)? {
            let old = state.load_at(&entry.address, before)?;
            turnover.deposed += old.as_ref().map_or(0, |old| old.deposed.len() as u64);
            match (with_managed_object(old), with_managed_object(entry.record)) {
                (None, Some(_)) => turnover.gained.push(entry.address),
                (Some(_), None) => turnover.lost.push(entry.address),
                (Some(_), Some(_)) => turnover.changed.push(entry.address),
                (None, None) => {}
            }
        }
        Ok(turnover)
    }

    /// For a transaction without a ledger, the reason for all its gains and the reason for all its
    /// losses, if its command or its counts allow only one.
    ///
    /// `Appeared` and `Disappeared` mean that the reason is not known. An undo destroys what was
    /// created and creates what was destroyed, so `Created` and `Destroyed` are returned only if
    /// the command or the counts leave no doubt.
    fn reasons(&self, run: &TransactionRecord) -> (ObjectEvent, ObjectEvent) {
        match StateCommand::of(run) {
            Some(StateCommand::Remove) => return (ObjectEvent::Appeared, ObjectEvent::Forgotten),
            Some(StateCommand::Move) => {
                return (ObjectEvent::Transferred, ObjectEvent::Transferred);
            }
            Some(StateCommand::ImportTfstate) => {
                return (ObjectEvent::Imported, ObjectEvent::Forgotten);
            }
            Some(StateCommand::AcceptDrift | StateCommand::Recover) => {
                return (ObjectEvent::Appeared, ObjectEvent::Destroyed);
            }
            Some(StateCommand::MoveState) | None => {}
        }

        let [gained, lost, changed] =
            [&self.gained, &self.lost, &self.changed].map(|addresses| addresses.len() as u64);
        // A replacement counts as one addition and one destruction, and a failed create may leave
        // an object.
        let most_gained = run
            .added
            .saturating_add(run.imported)
            .saturating_add(run.failed);
        let most_replaced =
            most_gained.saturating_sub(gained).min(changed) + run.imported.min(run.added);

        let gain = match (run.imported, run.added.saturating_add(run.failed)) {
            (0, _) if gained <= most_gained && run.destroyed <= lost + changed + self.deposed => {
                ObjectEvent::Created
            }
            (imported, 0) if gained <= imported => ObjectEvent::Imported,
            _ => ObjectEvent::Appeared,
        };
        let are_all_destroyed =
            (lost + self.deposed).saturating_add(most_replaced) <= run.destroyed;
        let loss = if are_all_destroyed {
            ObjectEvent::Destroyed
        } else {
            ObjectEvent::Disappeared
        };
        (gain, loss)
    }
}

/// Returns how each address has gained and lost objects in the transactions `after` the given one.
/// The events are in order, and are listed under the current address of each record.
///
/// The ledger is the list in which an apply notes what it creates, imports and forgets. Callers
/// rely on gains and losses alternating at an address, so an import in place of another object adds
/// both a loss and a gain. An ordinary replacement adds no event.
pub(super) fn since(
    state: &dyn StateView,
    after: TransactionId,
) -> Result<HashMap<Address, Vec<ObjectEvent>>, StateError> {
    let mut events: HashMap<Address, Vec<ObjectEvent>> = HashMap::new();
    // Creates that have no result in their own transaction. If that transaction was interrupted, a
    // later one records the object.
    let mut unfinished: HashSet<Address> = HashSet::new();

    for run in state
        .transactions()?
        .into_iter()
        .filter(|run| run.id > after.0)
    {
        let id = TransactionId(run.id);
        let turnover = Turnover::read(state, id)?;
        let ledger = Ledger::read(state, id)?;
        let is_undo = run.command.split(' ').next() == Some("undo");
        let mut add = |address: Address, event| {
            let earlier = events.entry(address).or_default();
            // An undo imports nothing but the very record that was forgotten.
            if is_undo
                && event == ObjectEvent::Imported
                && earlier.last() == Some(&ObjectEvent::Forgotten)
            {
                earlier.pop();
            } else {
                earlier.push(event);
            }
        };

        // Without a ledger, only the command and the counts of the transaction give the reasons.
        let Some(ledger) = ledger else {
            let (gain, loss) = turnover.reasons(&run);
            let only_records_results =
                run.ended.is_some() && gain == ObjectEvent::Appeared && run.imported == 0;
            for address in turnover.gained {
                let was_begun = unfinished.remove(&address) && only_records_results;
                add(
                    address,
                    if was_begun {
                        ObjectEvent::Created
                    } else {
                        gain
                    },
                );
            }
            for address in turnover.lost {
                add(address, loss);
            }
            continue;
        };

        let moved = moves::since(state, id, &ledger)?;
        let [created, imported, forgotten] = [ledger.created, ledger.imported, ledger.forgotten]
            .map(|addresses| {
                addresses
                    .into_iter()
                    .map(|then| moved.get(&then).cloned().unwrap_or(then))
                    .collect::<HashSet<_>>()
            });
        unfinished.extend(created);

        for address in turnover.changed {
            unfinished.remove(&address);
            if imported.contains(&address) {
                add(address.clone(), ObjectEvent::Destroyed);
                add(address, ObjectEvent::Imported);
            }
        }
        for address in turnover.gained {
            let event = match (unfinished.remove(&address), imported.contains(&address)) {
                (_, true) => ObjectEvent::Imported,
                (true, false) => ObjectEvent::Created,
                (false, false) => ObjectEvent::Appeared,
            };
            add(address, event);
        }
        for address in turnover.lost {
            let event = if forgotten.contains(&address) {
                ObjectEvent::Forgotten
            } else {
                ObjectEvent::Destroyed
            };
            add(address, event);
        }
    }
    Ok(events)
}

#[cfg(test)]
mod tests {
    use super::ObjectEvent::{Appeared, Created, Destroyed, Disappeared, Imported};
    use super::*;

    /// `seen` is gained, lost, changed and deposed; `counted` is added, destroyed, imported and
    /// failed.
    fn reasons(seen: [usize; 4], counted: [u64; 4]) -> (ObjectEvent, ObjectEvent) {
        let ([gained, lost, changed, deposed], [added, destroyed, imported, failed]) =
            (seen, counted);
        let some = |count| vec!["a".parse().unwrap(); count];
        let turnover = Turnover {
            gained: some(gained),
            lost: some(lost),
            changed: some(changed),
            deposed: deposed as u64,
        };
        turnover.reasons(&TransactionRecord {
            command: "apply".to_owned(),
            added,
            destroyed,
            imported,
            failed,
            ..TransactionRecord::default()
        })
    }

    #[test]
    fn counts_decide_only_if_they_leave_one_reason() {
        assert_eq!(reasons([1, 1, 0, 0], [1, 1, 0, 0]), (Created, Destroyed));
        assert_eq!(
            reasons([1, 1, 1, 0], [2, 2, 0, 0]),
            (Created, Destroyed),
            "with a replacement"
        );
        assert_eq!(reasons([2, 0, 0, 0], [0, 0, 2, 0]).0, Imported);
        assert_eq!(
            reasons([2, 0, 0, 0], [1, 0, 1, 0]).0,
            Appeared,
            "one of the two was imported"
        );
        assert_eq!(
            reasons([0, 2, 0, 0], [0, 1, 0, 0]).1,
            Disappeared,
            "one of the two was forgotten"
        );
        assert_eq!(
            reasons([0, 1, 1, 0], [1, 1, 0, 0]).1,
            Disappeared,
            "the replacement explains the destruction"
        );
        assert_eq!(
            reasons([0, 1, 1, 1], [0, 1, 0, 0]).1,
            Disappeared,
            "the deposed object explains it"
        );
        assert_eq!(
            reasons([1, 1, 0, 0], [0, 0, 0, 0]),
            (Appeared, Disappeared),
            "a run that was cut off has no counts"
        );
    }
}
