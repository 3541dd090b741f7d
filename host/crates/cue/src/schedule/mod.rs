//! When nodes are evaluated: queues, parking and waking, sealing, and deadlocks. Nothing here
//! evaluates.

pub(crate) mod deadlocks;
pub(crate) mod declarations;
mod parked;
pub(crate) mod pending;
pub(crate) mod queue;
mod sealing;
mod state;

pub(crate) use declarations::SEARCH_DEPTH;
pub(crate) use state::Schedule;
