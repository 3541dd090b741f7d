//! A plan under construction: a node for each address, and what is known about them.
//!
//! | Question | Module |
//! |---|---|
//! | What does a plan hold while it is computed? | `draft`, `report` |
//! | What is known about one address? | `node` |
//! | What waits for what? | `dependencies`, `cycle`, `stored_edges` |
//! | Which state does it start from? | `prior`, `recovery` for the intents of a killed run |
//! | Which objects are in the index? | `objects`, `canonical` |
//! | Which deleted objects may have moved to a resource that is not planned? | `possible_moves` |
//! | How is a decided node taken out again? | `hold` |
//! | Which ephemerals are opened? | `ephemerals` |

pub(super) mod canonical;
pub(super) mod cycle;
pub(super) mod dependencies;
pub(super) mod draft;
pub(super) mod ephemerals;
pub(super) mod hold;
pub(super) mod node;
pub(super) mod objects;
pub(super) mod possible_moves;
pub(super) mod prior;
pub(super) mod recovery;
pub(super) mod report;
pub(super) mod stored_edges;
