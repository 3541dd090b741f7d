//! The result of comparing two values: a tree that says what happens to each part.
//!
//! A sensitive value never enters the tree, and all text in the tree is already escaped.

use std::collections::BTreeMap;

/// What happens to a value, or to a line of a string.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Edit {
    Keep,
    Add,
    Remove,
    Change,
}

impl Edit {
    /// The edit of a collection, given the edits of its parts. `self` is what happens to the
    /// collection regardless of its parts.
    pub(super) fn with_parts<'a>(self, parts: impl IntoIterator<Item = &'a Difference>) -> Self {
        let mut edits = parts.into_iter().map(|part| part.edit);
        if edits.all(|edit| edit == Self::Keep || edit == self) {
            self
        } else {
            Self::Change
        }
    }
}

#[derive(Debug)]
pub(super) struct Difference {
    pub(super) edit: Edit,
    pub(super) forces_replacement: bool,
    pub(super) content: DifferenceContent,
}

impl Difference {
    pub(super) fn new(edit: Edit, content: DifferenceContent) -> Self {
        Self {
            edit,
            forces_replacement: false,
            content,
        }
    }

    /// Marks the difference as a cause of the replacement if `forces` is true.
    pub(super) fn forcing(mut self, forces: bool) -> Self {
        self.forces_replacement |= forces;
        self
    }
}

/// The differences of the members of an object or a map, by their unquoted names.
pub(super) type MemberDifferences = BTreeMap<String, Difference>;

#[derive(Debug)]
pub(super) enum DifferenceContent {
    /// A value that fits on one line. A null side is `None`.
    Literal {
        before: Option<String>,
        after: Option<String>,
    },
    /// The lines of a string that has several.
    Heredoc(Vec<(Edit, String)>),
    /// The document in a string that holds JSON.
    Json(Box<Difference>),
    /// Two values that cannot be compared part by part, so each is shown in full.
    OtherType {
        removed: Box<Difference>,
        added: Box<Difference>,
    },
    /// A value that is known after the apply, with the value that it replaces.
    Unknown(Option<Box<Difference>>),
    Sensitive,
    SensitiveBlock,
    WriteOnly {
        is_sensitive: bool,
    },
    Object {
        members: MemberDifferences,
        /// Whether the schema describes each member as an attribute.
        has_schema: bool,
    },
    Map {
        entries: MemberDifferences,
        /// Whether the schema describes the members of each entry as attributes.
        has_schema: bool,
    },
    Sequence {
        elements: Vec<Difference>,
        /// Whether the unchanged neighbours of a changed element are shown.
        shows_neighbours: bool,
    },
    Block {
        attributes: MemberDifferences,
        groups: Vec<BlockGroup>,
    },
}

/// The nested blocks that have the same name.
#[derive(Debug)]
pub(super) struct BlockGroup {
    pub(super) name: String,
    pub(super) blocks: Vec<LabelledBlock>,
}

#[derive(Debug)]
pub(super) struct LabelledBlock {
    /// The key, if the blocks form a map.
    pub(super) label: Option<String>,
    pub(super) body: Difference,
}
