//! The order in which fields are output.
//!
//! The struct literals of a node are sorted by [`positions`]. Each field precedes the next of its
//! literal, and the fields of a literal precede those of the next, unless the two are operands of
//! `&` or in different files ([`precedence`]). That graph is sorted topologically; names break ties
//! and cycles ([`toposort`]).
//!
//! Computed labels, data and loops ([`iteration`]) also depend on the order in which a node got its
//! parts. That varies with the timing of the host, so read them only through a [`view::OrderView`],
//! in which [`arrival`] has sorted them.

mod arrival;
mod field_order;
mod insertion;
pub(crate) mod iteration;
mod keys;
mod positions;
mod precedence;
mod provenance;
pub(crate) mod sharing;
mod sources;
mod toposort;
mod view;

pub(crate) use arrival::{is_read_in_one_order, sort_disjunctions};
pub(crate) use field_order::FieldOrder;
