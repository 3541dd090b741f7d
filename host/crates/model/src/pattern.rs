//! Patterns for the addresses of all instances of a block.

use crate::{Address, Segment};

/// One step of an [`AddressPattern`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum PatternStep {
    /// Exactly this segment.
    Exact(Segment),
    /// Any one segment, or none: the key of an instance, if the block has or had several.
    OptionalKey,
}

/// Matches addresses that start with its steps.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddressPattern(pub Vec<PatternStep>);

impl AddressPattern {
    /// Whether the address is, or is below, one that the steps describe.
    pub fn matches(&self, address: &Address) -> bool {
        let segments = address.segments();
        // How many segments the steps so far may have consumed, in ascending order.
        let mut consumed = vec![0];
        for step in &self.0 {
            consumed = match step {
                PatternStep::Exact(segment) => consumed
                    .into_iter()
                    .filter(|at| segments.get(*at) == Some(segment))
                    .map(|at| at + 1)
                    .collect(),
                PatternStep::OptionalKey => consumed
                    .into_iter()
                    .flat_map(|at| [at, at + 1])
                    .filter(|at| *at <= segments.len())
                    .collect(),
            };
            consumed.dedup();
        }
        !consumed.is_empty()
    }
}
