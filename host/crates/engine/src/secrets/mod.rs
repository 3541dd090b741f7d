//! Which parts of a value are hidden, besides those that its schema declares. `pravo_secrets` finds
//! and masks them in text.

pub(crate) mod marks;
