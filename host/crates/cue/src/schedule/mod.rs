//! When nodes are evaluated. Nothing here evaluates, and `eval`, policies and plans all use the
//! same rules.
//!
//! # The model
//!
//! Concrete scalars and existing fields can be read at any time, because more conjuncts cannot
//! change them. Defaults, sets of members and absent fields can change, so their readers wait.
//!
//! A **task** is code that must compute something before it can add conjuncts: a reference, a
//! condition, a loop or a computed label. It **blocks** every node that its text can [`reach`]. A
//! node that nothing blocks is **sealed** ([`sealing`]), and only then can it settle. Here, the
//! first condition waits for the second, which may in turn wait for an answer of the host:
//!
//! ```cue
//! size: *1 | int
//! if size > 1 {cluster: true}
//! if flag.content == "on" {size: 3}
//! ```
//!
//! A task that has to wait is abandoned, its node is parked, and it starts again when the wait has
//! ended ([`queue`]).
//!
//! # Cycles
//!
//! A task often blocks its own input:
//!
//! ```cue
//! for name, service in services if service.tier == "gold" {services: (name): replicas: 3}
//! ```
//!
//! The [`wait_graph`] shows such cycles. Nothing is assumed while a cycle still waits for an answer
//! or for other work. After that, [`weakest_links`] cuts the edges with the lowest [`risk`] until
//! some member can go on, and [`assumptions`] stores the result. Above, `services` becomes a
//! **draft**: the loop may read its members, while `replicas` and all other readers keep waiting.
//!
//! Cycles are looked for in three places: when the tasks of a struct wait for its own fields
//! (`eval::stalls`), when the queue is empty ([`deadlocks`]), and when the host can answer nothing
//! (`Session::break_cycles`). A cycle without an edge to cut, such as `a: b + 1, b: a - 1`, ends in
//! [`deadlocks`] too.
//!
//! Tasks that read and change the same draft wait for each other's answers ([`rivals`]).
//!
//! An assumption can be wrong. [`crate::check`] then fails the evaluation.
//!
//! # The order of fields
//!
//! A loop visits fields in the order in which tasks have added them, and addresses can depend on
//! that. So a more exact analysis must not let a task finish sooner than it does today. It belongs
//! in [`risk`], which only applies within cycles. Where the host is involved, [`clocks`] take the
//! place of the real order.

mod assumptions;
mod clocks;
pub(crate) mod deadlocks;
pub(crate) mod declarations;
mod parked;
pub(crate) mod pending;
pub(crate) mod potential;
pub(crate) mod queue;
pub(crate) mod reach;
mod risk;
mod rivals;
pub(crate) mod sealing;
pub(crate) mod sole_answers;
pub(crate) mod sources;
mod state;
mod wait_graph;
pub(crate) mod wakes;
mod weakest_links;

pub(crate) use clocks::Clocks;
pub(crate) use declarations::SEARCH_DEPTH;
pub(crate) use risk::Risk;
pub(crate) use state::Schedule;
pub(crate) use wait_graph::{WaitGraph, WaitGraphExtent};
pub(crate) use weakest_links::Cycle;
