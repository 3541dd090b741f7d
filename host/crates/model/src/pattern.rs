//! Patterns for the addresses of all instances of a block.

use crate::specification::Kind;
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

/// Whether `prefix` only seems to contain the address of a Terraform block. Addresses have no
/// `module.`, so `module.data` is `data`, which is also how those of the data sources next to it
/// start. The same goes for `module.ephemeral`.
#[doc(hidden)]
pub fn is_beside_module(prefix: &Address, address: &Address, kind: Kind, type_name: &str) -> bool {
    let keyword = match kind {
        Kind::Resource => return false,
        Kind::Data => "data",
        Kind::Ephemeral => "ephemeral",
    };
    matches!(
        address.segments().split_at_checked(prefix.segments().len()),
        Some(([.., Segment::Field(last)], [Segment::Field(next), _] | [Segment::Field(next), _, _]))
            if last == keyword && next == type_name
    )
}
