//! The current records while an apply is running.
//!
//! No view of the state is kept open for long, because an open read transaction keeps the store
//! from reusing freed pages.

use std::collections::{HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::state::{StateError, StateStore, StateView};

use super::schedule::StepId;
use crate::records::{LoadRecords, Record};
use crate::run::failure::state_diagnostic;

/// The number of records that may be written before the view of the state is closed.
const MOST_WRITES_PER_VIEW: usize = 64;

/// The state with the changes of this run.
pub(super) struct StateOverlay<'a> {
    store: &'a dyn StateStore,
    view: Option<Box<dyn StateView>>,
    /// The records that were written since the view was opened. `None` stands for a removal.
    written: HashMap<Address, Option<Record>>,
    /// The records that may not be durable yet, each with the step that it comes from.
    queued: HashMap<Address, (StepId, Option<Record>)>,
}

impl<'a> StateOverlay<'a> {
    pub(super) fn new(store: &'a dyn StateStore) -> Self {
        Self {
            store,
            view: None,
            written: HashMap::new(),
            queued: HashMap::new(),
        }
    }

    /// Returns the open view of the state, or opens a new view.
    fn view(&mut self) -> Result<&dyn StateView, StateError> {
        let view = match self.view.take() {
            Some(view) => view,
            None => self.store.view()?,
        };
        Ok(&**self.view.insert(view))
    }

    /// Notes the result of a step, which is about to be written.
    pub(super) fn queue(&mut self, address: &Address, step: StepId, record: Option<Record>) {
        self.queued.insert(address.clone(), (step, record));
    }

    /// Notes that the commit of a result that was passed to [`Self::queue`] has ended. Does nothing
    /// if a later step has queued another result for the address.
    pub(super) fn settle(&mut self, address: &Address, step: StepId, is_written: bool) {
        if self
            .queued
            .get(address)
            .is_some_and(|(own, _)| *own == step)
            && let Some((_, record)) = self.queued.remove(address)
            && is_written
        {
            self.write(address, record);
        }
    }

    /// Notes that a record was durably written or removed.
    ///
    /// `None` stands for a removal. Without an open view there is nothing to remember, because the
    /// next view will include this write.
    pub(super) fn write(&mut self, address: &Address, record: Option<Record>) {
        self.queued.remove(address);
        if self.view.is_none() {
            return;
        }
        self.written.insert(address.clone(), record);
        if self.written.len() >= MOST_WRITES_PER_VIEW {
            self.reopen();
        }
    }

    /// Closes the view, so that the next read sees the current state.
    pub(super) fn reopen(&mut self) {
        self.view = None;
        self.written.clear();
    }

    /// The current record of an address.
    pub(super) fn get(&mut self, address: &Address) -> Result<Option<Record>, Diagnostic> {
        let queued = self.queued.get(address).map(|(_, record)| record);
        if let Some(written) = queued.or_else(|| self.written.get(address)) {
            return Ok(written.clone());
        }
        self.view()
            .and_then(|view| view.load(address))
            .map_err(|error| state_diagnostic(&error))
    }

    /// Every provider instance that a record belongs to.
    pub(super) fn instances(&mut self) -> Result<HashSet<Address>, Diagnostic> {
        let records = self
            .view()
            .and_then(LoadRecords::load_all)
            .map_err(|error| state_diagnostic(&error))?;
        let kept = records
            .into_iter()
            .filter(|record| !self.written.contains_key(&record.address));
        Ok(kept
            .chain(self.written.values().flatten().cloned())
            .map(|record| record.instance)
            .collect())
    }
}
