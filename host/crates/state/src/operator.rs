//! The person at the command, as a store sees them.

use std::path::PathBuf;

use pravo_model::Address;
use pravo_model::state::{Intent, StateError};

use crate::holder::Holder;

/// Hears what a store has to say beside its results, and decides about waiting.
pub trait Operator: Send + Sync {
    /// Something happened that the user should know.
    fn notice(&self, notice: Notice);
    /// The state is locked. Returns `true`, after a pause, to try again.
    fn wait(&self, refusal: &StateError) -> bool;
    /// Something is wrong with the state, although it can be used. Every run says so once.
    #[doc(hidden)]
    fn warn(&self, _warning: Warning) {}
}

/// A lasting problem of a state.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[doc(hidden)]
pub struct Warning {
    /// The code of its diagnostic.
    pub code: &'static str,
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub help: String,
}

/// What a store tells.
#[derive(Clone, Debug)]
pub enum Notice {
    /// This run took over a lapsed lease.
    TookOver {
        /// Whose it was.
        from: Holder,
        /// What is left open.
        open: Vec<Intent>,
    },
    /// The store did not take results of providers.
    NotRecorded {
        /// Whose results.
        addresses: Vec<Address>,
        /// The file that keeps them.
        kept: Result<PathBuf, StateError>,
    },
    /// Results that an earlier run had kept are recorded now.
    Recovered(Vec<Address>),
    /// Kept results cannot be recorded: another run has written these addresses since.
    Overtaken(Vec<Address>),
}
