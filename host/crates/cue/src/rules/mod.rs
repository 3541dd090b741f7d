//! The rules of the language that need no evaluation.
//!
//! These are functions over the graph as it is. They never wait for a node, and their parameters
//! say what they may change.

mod arithmetic;
pub(crate) mod bounds;
pub(crate) mod branches;
pub(crate) mod closedness;
pub(crate) mod completion;
pub(crate) mod conditionals;
pub(crate) mod conflicting_defaults;
pub(crate) mod cycles;
pub(crate) mod defaults;
pub(crate) mod demands;
pub(crate) mod effects;
pub(crate) mod embedding;
pub(crate) mod equality;
pub(crate) mod errors;
pub(crate) mod fallbacks;
pub(crate) mod forks;
pub(crate) mod opening;
pub(crate) mod references;
pub(crate) mod requirements;
pub(crate) mod structs;
pub(crate) mod turns;
pub(crate) mod undecided;
pub(crate) mod unfinished;
pub(crate) mod unknowns;
pub(crate) mod variants;

pub(crate) use arithmetic::ScalarOperation;
pub(crate) use branches::{Branch, Branches, FEW};
pub(crate) use closedness::OccurrenceList;
pub(crate) use cycles::{ALIASES, CycleVerdict};
