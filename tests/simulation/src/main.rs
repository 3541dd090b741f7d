//! A seeded simulation: the real engine and the real state store against a cloud in memory, under
//! random edits, failures and kills. `README.md` is its manual.
//!
//! A seed becomes a `history` of a `project`, which is played (`replay`) against a `provider`, its
//! `cloud` and a `store`. It fails if it violates one of the `invariants` in any way that is not
//! among the `known_failures`. A failing history is shrunk, and its `log` is printed.

mod branches;
mod cloud;
mod history;
mod invariants;
mod log;
mod project;
mod provider;
mod replay;
mod store;
mod tests;
mod world;
