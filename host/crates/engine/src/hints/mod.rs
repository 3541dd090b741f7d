//! What the engine guesses from the names of attributes, for providers that declare nothing.
//!
//! A guess may order steps, suggest a move, or make a plan read more objects. It
//! never refuses a plan, moves a record, or says that an object will be deleted. No other part of
//! the engine names an attribute of a particular service, which `tests/tests/layers` checks.

pub(crate) mod names;
pub(crate) mod origin;
pub(crate) mod renewal;
