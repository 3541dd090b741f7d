//! When nodes are evaluated: queues, parking and waking, sealing, and deadlocks. Nothing here
//! evaluates.

pub(crate) mod deadlocks;
pub(crate) mod declarations;
mod parked;
pub(crate) mod pending;
pub(crate) mod queue;
pub(crate) mod reach;
mod sealing;
mod state;
mod wait_graph;

pub(crate) use declarations::SEARCH_DEPTH;
pub(crate) use state::Schedule;
pub(crate) use wait_graph::{Extent, WaitGraph};
