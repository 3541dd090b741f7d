//! Comments, token positions and leading whitespace.

use pravo_diag::Span;

/// Whitespace before a token, as the formatter sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Space {
    /// Not decided: the formatter uses its default.
    #[default]
    Unset,
    /// The token is a comma that the lexer inserted at the end of a line.
    Elided,
    /// No whitespace.
    None,
    /// Spaces or tabs on the same line.
    Blank,
    /// A line break.
    Newline,
    /// A blank line or more.
    Section,
}

/// The offset and leading whitespace of a token that is not a node itself, such as a bracket.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// First byte.
    pub offset: u32,
    /// The leading whitespace.
    pub space: Space,
}

/// One comment, `//` included, without the line break.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comment {
    /// The source range.
    pub span: Span,
    /// The text as written.
    pub text: String,
}

/// Comments with no other token and no blank line between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommentGroup {
    /// Whether this is a doc comment, directly above its node.
    pub doc: bool,
    /// Whether this is a trailing comment, on the same line as the preceding token.
    pub line: bool,
    /// The index of the node's token or child that the group precedes; 0 is before the node.
    pub position: i8,
    /// The leading whitespace.
    pub space: Space,
    /// The comments; at least one.
    pub comments: Vec<Comment>,
}

impl CommentGroup {
    /// The text without the markers, lines trimmed, runs of blank lines reduced to one; ends in a
    /// line break unless it is empty.
    pub fn text(&self) -> String {
        let mut out = String::new();
        let mut blank = true;
        for comment in &self.comments {
            let body = comment.text.strip_prefix("//").unwrap_or(&comment.text);
            let body = body.strip_prefix(' ').unwrap_or(body).trim_end();
            if !(blank && body.is_empty()) {
                out.push_str(body);
                out.push('\n');
            }
            blank = body.is_empty();
        }
        if blank && !out.is_empty() {
            out.pop();
        }
        out
    }
}

/// The comments of a node, in the order of their positions.
#[derive(Clone, Debug, Default)]
pub struct Comments(CommentStorage);

#[derive(Clone, Debug, Default)]
enum CommentStorage {
    #[default]
    Empty,
    /// The node id under which the parser collects the comments until the end of the file.
    Pending(u32),
    #[expect(
        clippy::box_collection,
        reason = "most nodes have no comments, and are smaller so"
    )]
    Groups(Box<Vec<CommentGroup>>),
}

impl PartialEq for Comments {
    fn eq(&self, other: &Self) -> bool {
        self.groups() == other.groups()
    }
}

impl Comments {
    /// A placeholder that the parser fills in at the end of the file.
    pub(crate) fn pending(number: u32) -> Self {
        Self(CommentStorage::Pending(number))
    }

    /// The node id, if this is still a placeholder.
    pub(crate) fn pending_number(&self) -> Option<u32> {
        match self.0 {
            CommentStorage::Pending(number) => Some(number),
            _ => None,
        }
    }

    /// All groups.
    pub fn groups(&self) -> &[CommentGroup] {
        match &self.0 {
            CommentStorage::Groups(groups) => groups,
            _ => &[],
        }
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.groups().is_empty()
    }

    /// The groups that document the node: directly above it.
    pub fn doc(&self) -> impl Iterator<Item = &CommentGroup> {
        self.groups()
            .iter()
            .filter(|group| group.doc && group.position == 0)
    }

    /// Adds a group after those of the same position.
    pub fn add(&mut self, group: CommentGroup) {
        let mut groups = self.take();
        insert_by_position(&mut groups, group);
        self.set(groups);
    }

    /// Replaces all groups.
    pub fn set(&mut self, groups: Vec<CommentGroup>) {
        self.0 = if groups.is_empty() {
            CommentStorage::Empty
        } else {
            CommentStorage::Groups(Box::new(groups))
        };
    }

    /// Removes and returns all groups.
    pub fn take(&mut self) -> Vec<CommentGroup> {
        match std::mem::take(&mut self.0) {
            CommentStorage::Groups(groups) => *groups,
            _ => Vec::new(),
        }
    }
}

/// Puts a group after the last one whose position is not greater.
pub(crate) fn insert_by_position(groups: &mut Vec<CommentGroup>, group: CommentGroup) {
    let at = groups
        .iter()
        .rposition(|other| other.position <= group.position)
        .map_or(0, |i| i + 1);
    groups.insert(at, group);
}
