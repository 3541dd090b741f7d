//! The groups around addresses, which graphs draw as nested boxes.

use pravo_model::Address;
use serde::Serialize;

/// What a graph can have as a node: an address, or the name of a root.
pub(crate) trait GraphNode: Clone + Ord + Serialize {
    fn label(&self) -> &str;

    /// The groups that contain the node, from the outermost to the innermost.
    fn enclosing(&self) -> Vec<Self> {
        Vec::new()
    }
}

impl GraphNode for Address {
    fn label(&self) -> &str {
        self.as_str()
    }

    fn enclosing(&self) -> Vec<Self> {
        let segments = self.segments();
        (1..segments.len())
            .filter_map(|length| Self::from_segments(&segments[..length]).ok())
            .collect()
    }
}

impl GraphNode for String {
    fn label(&self) -> &str {
        self
    }
}

/// A line in a nested list of addresses.
pub(crate) enum NestedLine<'a, N> {
    Open(N),
    Node(&'a N),
    Close,
}

/// Nests sorted addresses in their groups. `spell` provides each line, which is then indented.
pub(crate) fn nested<'a, N: GraphNode + 'a>(
    addresses: impl IntoIterator<Item = &'a N>,
    mut spell: impl FnMut(NestedLine<'a, N>) -> String,
) -> String {
    let mut out = String::new();
    let mut open = Vec::new();
    let mut write = |depth: usize, line| out.extend([&"  ".repeat(depth + 1), &spell(line), "\n"]);
    // The final `None` closes the groups that are still open.
    for address in addresses.into_iter().map(Some).chain([None]) {
        let groups = address.map(N::enclosing).unwrap_or_default();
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
