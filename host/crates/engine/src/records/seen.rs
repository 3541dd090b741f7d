//! Tells whether a state has gone back in time, for checkouts and saved plans alike.

use pravo_model::state::{StateError, StateView, TransactionRecord};

/// The last transaction of a state at some earlier time.
#[derive(Clone, Copy, Debug)]
pub struct SeenTransaction {
    /// Its number, which may belong to another transaction after a restore.
    pub id: u64,
    /// When it began, if that is known.
    pub begun: Option<u64>,
    /// Whether it is known to have ended.
    pub has_ended: bool,
}

impl SeenTransaction {
    /// Whether the state's history still has this transaction, and has its end if that was seen. A
    /// transaction that was pruned counts as present. No request is sent to the store.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn is_in(self, state: &dyn StateView) -> Result<bool, StateError> {
        let matches = |now: &TransactionRecord| {
            self.begun.is_none_or(|begun| begun == now.begun)
                && (now.ended.is_some() || !self.has_ended)
        };
        Ok(match state.last_transaction()? {
            Some(last) if last.id == self.id => matches(&last),
            Some(last) if last.id > self.id => state
                .transactions()?
                .iter()
                .find(|now| now.id == self.id)
                .is_none_or(matches),
            _ => false,
        })
    }
}
