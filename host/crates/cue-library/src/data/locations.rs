//! The source positions of decoded values.

use std::ops::Range;

/// The byte range of a value and of its entries, in order. Empty for formats without positions.
#[derive(Clone, Debug, Default)]
pub(super) struct Locations {
    pub at: Range<usize>,
    pub parts: Vec<EntryLocation>,
}

/// The position of an element or field.
#[derive(Clone, Debug)]
pub(super) struct EntryLocation {
    /// The range of the field's key; empty for a list element.
    pub label: Range<usize>,
    pub locations: Locations,
}
