//! Calendar arithmetic, and times in Go's layouts.

pub(crate) mod calendar;
pub(crate) mod format;
mod layout;
pub(crate) mod parse;
