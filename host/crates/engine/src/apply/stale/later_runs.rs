//! The transactions that have written to the state since a plan was made.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{StateCommand, StateError, StateView, TransactionId, TransactionRecord};

use super::facts::{LaterRun, RunSource};
use crate::plan::Content;
use crate::records::ledger::Ledger;
use crate::records::{LoadRecords, Record};

/// The runs that came after a plan, and the records as those runs have left them.
pub(super) struct LaterRuns {
    /// The last transaction that the plan has seen all of.
    planned: TransactionId,
    pub(super) runs: Vec<LaterRun>,
    /// Whether the history lacks some of what the runs have done.
    pub(super) is_pruned: bool,
    /// All records in the current state.
    pub(super) records: Vec<Record>,
}

/// The last transaction that a plan has seen all of. `None` for a further round of an apply, which
/// is planned under the lock, and for an unsaved plan that does not name its last transaction.
pub(super) fn last_seen_whole(
    content: &Content,
    state: &dyn StateView,
) -> Result<Option<u64>, StateError> {
    let basis = &content.basis;
    let planned = basis.transaction.map(|transaction| transaction.0);
    let planned = match planned.or(content.saved().map(|saved| saved.transaction())) {
        Some(planned) if !content.follows => planned,
        _ => return Ok(None),
    };

    // A transaction that has ended since was still writing when the plan was made.
    let has_ended = |run: &TransactionRecord| run.id == planned && run.ended.is_some();
    if basis.was_open && state.transactions()?.iter().any(has_ended) {
        return Ok(Some(planned.saturating_sub(1)));
    }
    Ok(Some(planned))
}

impl LaterRuns {
    /// Reads the transactions that came after the plan. Returns `None` if there are none.
    ///
    /// It also returns `None` if [`last_seen_whole`] does. `is_pruned` is set if the history has a
    /// gap after the plan, which makes the plan stale.
    pub(super) fn read(
        content: &Content,
        state: &dyn StateView,
    ) -> Result<Option<Self>, StateError> {
        let Some(planned) = last_seen_whole(content, state)? else {
            return Ok(None);
        };
        if state
            .last_transaction()?
            .is_none_or(|last| last.id <= planned)
        {
            return Ok(None);
        }

        let mut runs = state.transactions()?;
        runs.retain(|run| run.id > planned);
        let Some(first) = runs.first() else {
            return Ok(None);
        };

        let mut later = Self {
            planned: TransactionId(planned),
            runs: Vec::new(),
            is_pruned: first.id - 1 > planned,
            records: state.load_all()?,
        };
        let code = content.code_digest(&state.key());
        for run in &runs {
            later.add(run, &code, state)?;
        }
        Ok(Some(later))
    }

    /// Adds what one transaction has done to `self.runs`. `code` is the digest of the plan's code.
    ///
    /// The ledger is the note in which an apply lists what it changes and which code it applies.
    /// Commands such as `state rm`, Terraform and earlier releases leave none or only a part, so
    /// the rest is derived from the records. A run counts as other code unless it is shown to be
    /// this code or a command.
    fn add(
        &mut self,
        transaction: &TransactionRecord,
        code: &str,
        state: &dyn StateView,
    ) -> Result<(), StateError> {
        let mut ledger = Ledger::read(state, TransactionId(transaction.id))?.unwrap_or_default();
        let applied = ledger.code.take();
        let mut run = match ledger.into_changed_objects() {
            Some(changed) => LaterRun {
                changed: changed.collect(),
                ..LaterRun::default()
            },
            None => self.without_ledger(transaction, state)?,
        };
        run.id = transaction.id;

        if let Some(applied) = applied {
            let protected = applied.protected.resolve(state)?;
            self.is_pruned |= protected.is_none();
            run.protected = protected.unwrap_or_default();
            run.changed.extend(applied.moved);
            run.used = applied.used;
            run.is_empty = applied.is_empty;
            if applied.digest == code {
                run.source = RunSource::SameCode;
            }
        } else {
            run.is_empty = run.changed.is_empty();
            if run.source == RunSource::OtherCode && !run.is_empty {
                run.used = self.stored_dependencies(&run.changed);
            }
        }
        self.runs.push(run);
        Ok(())
    }

    /// Finds out what a transaction has changed if it has no ledger. Every resource whose record it
    /// has written counts as changed.
    ///
    /// A ledger is the list of changes that an apply stores about itself. The run counts as
    /// [`RunSource::Command`], which only edits the state, if it reports no steps and is neither an
    /// apply nor an import of Terraform's state. That import stands for a `terraform apply`, so it
    /// keeps the default, `OtherCode`, for which the rules about stale plans are stricter. The
    /// caller fills in the rest of the [`LaterRun`].
    fn without_ledger(
        &self,
        transaction: &TransactionRecord,
        state: &dyn StateView,
    ) -> Result<LaterRun, StateError> {
        let TransactionRecord {
            id,
            added,
            changed,
            destroyed,
            imported,
            ..
        } = *transaction;
        let command = StateCommand::of(transaction);
        let has_steps = [added, changed, destroyed, imported] != [0; 4];
        let mut run = LaterRun::default();
        if !has_steps
            && transaction.command != "apply"
            && command != Some(StateCommand::ImportTfstate)
        {
            run.source = RunSource::Command;
        }

        let mut written = self
            .records
            .iter()
            .filter(|record| record.transaction.0 == id)
            .peekable();
        // Only the history has the records that are gone. A remote store has to fetch that, which
        // an empty apply is not worth.
        let may_have_written = has_steps
            || command.is_some()
            || transaction.ended.is_none()
            || written.peek().is_some();
        let resources = written.filter(|record| record.head.kind == Kind::Resource);
        run.changed
            .extend(resources.map(|record| record.address.clone()));
        if may_have_written {
            for entry in state.load_written(TransactionId(id - 1), TransactionId(id))? {
                if entry
                    .record
                    .is_none_or(|record| record.head.kind == Kind::Resource)
                {
                    run.changed.insert(entry.address);
                }
            }
        }
        Ok(run)
    }

    /// Returns what the records at `addresses` depend on, directly or through data sources. Each
    /// dependency comes with one of the addresses that depend on it.
    fn stored_dependencies(&self, addresses: &BTreeSet<Address>) -> BTreeMap<Address, Address> {
        let heads: HashMap<_, _> = self
            .records
            .iter()
            .map(|one| (&one.address, &one.head))
            .collect();
        let mut used = BTreeMap::new();
        let mut junctions = HashSet::new();
        for address in addresses {
            let mut open: Vec<_> = heads.get(address).into_iter().collect();
            while let Some(head) = open.pop() {
                for dependency in head.dependencies.unseen(&mut junctions) {
                    if used.insert(dependency.clone(), address.clone()).is_none() {
                        open.extend(heads.get(dependency).filter(|head| head.kind == Kind::Data));
                    }
                }
            }
        }
        used
    }

    /// Whether a later apply has changed the object at `address`. Commands such as `state rm` do
    /// not count.
    pub(super) fn have_applied(&self, address: &Address) -> bool {
        let mut applies = self
            .runs
            .iter()
            .filter(|run| run.source != RunSource::Command);
        applies.any(|run| run.changed.contains(address))
    }

    pub(super) fn have_written(&self, record: &Record) -> bool {
        record.transaction > self.planned
    }

    /// Whether the later runs have written a record, but have left its object alone.
    pub(super) fn have_only_refreshed(&self, record: &Record) -> bool {
        self.have_written(record)
            && self
                .runs
                .iter()
                .all(|run| !run.changed.contains(&record.address))
    }
}
