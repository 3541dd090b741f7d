//! The groups around addresses, which graphs draw as nested boxes.

use pravo_model::Address;

/// The groups that contain an address, from the outermost to the innermost.
pub(super) fn enclosing(address: &Address) -> Vec<Address> {
    let segments = address.segments();
    (1..segments.len())
        .filter_map(|length| Address::from_segments(&segments[..length]).ok())
        .collect()
}

/// A line in a nested list of addresses.
pub(crate) enum NestedLine<'a> {
    Open(Address),
    Node(&'a Address),
    Close,
}

/// Nests sorted addresses in their groups. `spell` provides each line, which is then indented.
pub(crate) fn nested<'a>(
    addresses: impl IntoIterator<Item = &'a Address>,
    mut spell: impl FnMut(NestedLine<'a>) -> String,
) -> String {
    let mut out = String::new();
    let mut open = Vec::new();
    let mut write = |depth: usize, line| out.extend([&"  ".repeat(depth + 1), &spell(line), "\n"]);
    // The final `None` closes the groups that are still open.
    for address in addresses.into_iter().map(Some).chain([None]) {
        let groups = address.map(enclosing).unwrap_or_default();
        while !groups.starts_with(&open) {
            open.pop();
            write(open.len(), NestedLine::Close);
        }
        for (depth, group) in groups.iter().enumerate().skip(open.len()) {
            write(depth, NestedLine::Open(group.clone()));
        }
        open = groups;
        if let Some(address) = address {
            write(open.len(), NestedLine::Node(address));
        }
    }
    out
}
