//! The parts of an address that say which element of a list, or which instance of a block, it is.

use pravo_model::{Address, Segment};

/// Whether an address is in a list, so that it changes when other elements come or go.
pub(crate) fn is_positional(address: &Address) -> bool {
    !positions(address).is_empty()
}

/// The indexes in an address, the outermost first.
pub(super) fn positions(address: &Address) -> Vec<Segment> {
    let mut segments = address.segments();
    segments.retain(|segment| matches!(segment, Segment::Index(_)));
    segments
}

/// What an address has in common with those of the other elements of its lists.
pub(super) fn without_positions(address: &Address) -> Vec<Segment> {
    let erase = |segment: Segment| match segment {
        Segment::Index(_) => Segment::Index(0),
        named => named,
    };
    address.segments().into_iter().map(erase).collect()
}

/// Whether the address of an instance in Terraform's language ends with a key, as `TYPE.NAME[0]`
/// and `TYPE.NAME.KEY` do.
pub(super) fn ends_with_key(segments: &[Segment], type_name: &str) -> bool {
    let is_type = |segment: &Segment| matches!(segment, Segment::Field(name) if name == type_name);
    match segments {
        [.., Segment::Index(_)] => true,
        [.., first, second, _] => is_type(first) && !is_type(second),
        _ => false,
    }
}
