//! Attaches comments to nodes during parsing.
//!
//! Kept true here: a comment attaches to the innermost open node, and its position is the number of
//! that node's tokens and children before it. In a list (of declarations, elements or operands) it
//! attaches to the preceding item, and a doc comment to the next. Because a finished node can still
//! receive comments, they are collected by node id and moved into the tree at the end.

use std::collections::HashMap;

use super::super::ast::{CommentGroup, Comments, insert_by_position};

/// A node or list being parsed.
#[derive(Debug, Default)]
struct OpenNode {
    /// The number of tokens and children so far.
    position: i8,
    groups: Vec<CommentGroup>,
    /// The number of directly nested lists that share this frame; 0 for a node.
    lists: u32,
    last_child: Option<u32>,
    last_position: i8,
}

/// The stack of open nodes, and the comments of finished nodes by id.
#[derive(Debug)]
pub(super) struct CommentState {
    stack: Vec<OpenNode>,
    /// A doc comment that will attach to the next node opened.
    lead: Option<CommentGroup>,
    closed: HashMap<u32, Vec<CommentGroup>>,
    count: u32,
    /// Whether the text may have comments. If not, as in most generated data, open nodes are not
    /// tracked.
    is_needed: bool,
}

impl CommentState {
    pub(super) fn new(text: &str) -> Self {
        let root = OpenNode {
            position: -1,
            ..OpenNode::default()
        };
        Self {
            stack: vec![root],
            lead: None,
            closed: HashMap::new(),
            count: 0,
            is_needed: text.contains("//"),
        }
    }

    /// Allocates a node id and returns a placeholder for that node's comments.
    pub(super) fn reserve(&mut self) -> Comments {
        self.count += 1;
        Comments::pending(self.count)
    }

    fn top(&mut self) -> &mut OpenNode {
        if self.stack.is_empty() {
            self.stack.push(OpenNode::default());
        }
        let last = self.stack.len() - 1;
        &mut self.stack[last]
    }

    /// Advances the position by one token.
    pub(super) fn token(&mut self) {
        let top = self.top();
        top.position = top.position.saturating_add(1);
    }

    /// Sets the position within the innermost open node.
    pub(super) fn set_position(&mut self, position: i8) {
        self.top().position = position;
    }

    /// Adds a comment group at the current position.
    pub(super) fn add(&mut self, mut group: CommentGroup) {
        let top = self.top();
        group.position = top.position;
        top.groups.push(group);
    }

    /// Holds a doc comment for the next node.
    pub(super) fn set_lead(&mut self, group: CommentGroup) {
        self.lead = Some(group);
    }

    /// Adds an unclaimed doc comment at the current position.
    pub(super) fn flush_lead(&mut self) {
        if let Some(group) = self.lead.take() {
            self.add(group);
        }
    }

    /// Starts a node.
    #[inline]
    pub(super) fn open(&mut self) {
        if self.is_needed {
            self.push_node();
        }
    }

    /// Opens a node. In a list, the comments since the previous item go to that item, or to the new
    /// node if it is the first.
    fn push_node(&mut self) {
        let mut child = OpenNode::default();
        let top = self.top();
        if top.lists > 0 && !top.groups.is_empty() {
            let groups = std::mem::take(&mut top.groups);
            let last = top.last_child;
            let position = top.last_position;
            match last {
                Some(last) => self.attach_trailing(last, position, groups),
                None => child
                    .groups
                    .extend(groups.into_iter().map(|group| CommentGroup {
                        position: 0,
                        ..group
                    })),
            }
        }
        if let Some(lead) = self.lead.take() {
            child.groups.push(lead);
        }
        self.stack.push(child);
    }

    /// Adds `groups` to the finished node `child`. Those at position 0 go before its comments, and
    /// the others after them, at `position`.
    fn attach_trailing(&mut self, child: u32, position: i8, groups: Vec<CommentGroup>) {
        let existing = self.closed.remove(&child).unwrap_or_default();
        let (before, behind): (Vec<_>, Vec<_>) =
            groups.into_iter().partition(|group| group.position == 0);
        let behind = behind
            .into_iter()
            .map(|group| CommentGroup { position, ..group });
        self.closed.insert(
            child,
            before.into_iter().chain(existing).chain(behind).collect(),
        );
    }

    fn attach(&mut self, node: u32, group: CommentGroup) {
        insert_by_position(self.closed.entry(node).or_default(), group);
    }

    /// Ends a node and records its comments under the id in the placeholder `comments`.
    #[inline]
    pub(super) fn close(&mut self, comments: &Comments) {
        if self.is_needed {
            self.pop_node(comments);
        }
    }

    /// Closes the innermost node, and counts it as one position of its parent.
    ///
    /// The node's comments are stored under the id in `comments`, and are lost if that is not a
    /// placeholder from `reserve`. The bottom of the stack stands for the file, and is never
    /// popped.
    fn pop_node(&mut self, comments: &Comments) {
        if self.stack.len() < 2 {
            return;
        }
        let Some(open) = self.stack.pop() else {
            return;
        };
        let number = comments.pending_number();
        let parent = self.top();
        parent.last_child = number;
        parent.last_position = open.position;
        parent.position = parent.position.saturating_add(1);
        if let Some(number) = number
            && !open.groups.is_empty()
        {
            for group in open.groups {
                self.attach(number, group);
            }
        }
    }

    /// Ends a node and returns a new placeholder for its comments.
    pub(super) fn close_new(&mut self) -> Comments {
        let comments = self.reserve();
        self.close(&comments);
        comments
    }

    /// Starts a list of sibling nodes.
    #[inline]
    pub(super) fn open_list(&mut self) {
        if self.is_needed {
            self.push_list();
        }
    }

    fn push_list(&mut self) {
        let top = self.top();
        if top.lists > 0 {
            top.lists += 1;
        } else {
            self.stack.push(OpenNode {
                lists: 1,
                ..OpenNode::default()
            });
        }
    }

    /// Ends a list. Remaining comments attach to its last item, or to the parent if it is empty.
    #[inline]
    pub(super) fn close_list(&mut self) {
        if self.is_needed {
            self.pop_list();
        }
    }

    /// Ends a list of siblings, such as declarations. Comments after the last item go behind all of
    /// that item's own, which is what the position `i8::MAX` means. Directly nested lists share one
    /// frame, so only the outermost pops it and counts as one position of its parent.
    fn pop_list(&mut self) {
        let top = self.top();
        if let Some(child) = top.last_child
            && !top.groups.is_empty()
        {
            for group in std::mem::take(&mut top.groups) {
                self.attach(
                    child,
                    CommentGroup {
                        position: i8::MAX,
                        ..group
                    },
                );
            }
        }
        let top = self.top();
        top.lists = top.lists.saturating_sub(1);
        if top.lists > 0 || self.stack.len() < 2 {
            return;
        }
        if let Some(list) = self.stack.pop() {
            let parent = self.top();
            if !list.groups.is_empty() {
                parent.groups.extend(list.groups);
            }
            parent.position = parent.position.saturating_add(1);
        }
    }

    /// Returns the unattached comments, and the attached ones by node id.
    pub(super) fn finish(mut self) -> (Vec<CommentGroup>, HashMap<u32, Vec<CommentGroup>>) {
        let mut rest = Vec::new();
        for open in self.stack.drain(..) {
            for group in open.groups {
                insert_by_position(&mut rest, group);
            }
        }
        rest.extend(self.lead);
        (rest, self.closed)
    }
}
