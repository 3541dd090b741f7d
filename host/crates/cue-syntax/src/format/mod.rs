//! The CUE formatter.
//!
//! The output parses and has the same meaning, all comments are preserved, and formatting is
//! idempotent. Blank lines and line breaks between elements and operands follow the source; other
//! whitespace is normalised. The output matches `cue fmt` wherever that is correct; see `verbatim`
//! for comments that cannot be placed safely.

mod braces;
mod columns;
mod declarations;
mod expressions;
mod imports;
mod labels;
mod operators;
mod printer;
mod simplify;
#[cfg(test)]
mod tests;
mod verbatim;

use crate::ast::{CommentGroup, Comments, Declaration, Expression, File, Space, Struct};
pub use operators::{binary_text, unary_text};
use printer::{LastToken, Printer, Whitespace};
use verbatim::Verbatim;

/// Formatting options.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Format {
    /// Whether to remove redundant quotes and braces, like `cue fmt -s`.
    pub simplify: bool,
}

/// Formats a file. `text` is its source, or empty for a generated tree.
pub fn format_file(file: &File, text: &str, format: Format) -> String {
    let mut simplified;
    let mut file = file;
    if format.simplify {
        simplified = file.clone();
        simplify::simplify(&mut simplified.declarations);
        file = &simplified;
    }
    verbatim::format_source(file, text, format)
}

/// Formats a generated file. Nodes copied from parsed source keep their leading whitespace, so a
/// comprehension that started mid-line still does.
pub fn format_made(file: &File, format: Format) -> String {
    Formatter::new("", format).finish(file).0
}

/// Formats an expression, without a trailing newline.
pub fn format_expression(expression: &Expression, text: &str, format: Format) -> String {
    let mut formatter = Formatter::new(text, format);
    formatter.expression(expression);
    let out = formatter.printer.finish();
    out.trim_end_matches('\n').to_owned()
}

/// The traversal state of one node: its unprinted comments, the current comment position and its
/// separators.
#[derive(Clone, Copy)]
struct NodeFrame<'a> {
    comments: &'a [CommentGroup],
    position: i8,
    /// The separator between this node's children: a newline, or a space if the node is on one
    /// line.
    separator: Whitespace,
    /// Between this node and its siblings.
    outer_separator: Whitespace,
}

/// Traverses a syntax tree in source order and sends its tokens to the printer.
struct Formatter<'a> {
    text: &'a str,
    format: Format,
    printer: Printer,
    stack: Vec<NodeFrame<'a>>,
    current: NodeFrame<'a>,
    verbatim: Verbatim,
}

impl<'a> Formatter<'a> {
    fn new(text: &'a str, format: Format) -> Self {
        let current = NodeFrame {
            comments: &[],
            position: 0,
            separator: Whitespace::NEWLINE,
            outer_separator: Whitespace::NEWLINE,
        };
        Self {
            text,
            format,
            printer: Printer::new(),
            stack: Vec::new(),
            current,
            verbatim: Verbatim::default(),
        }
    }

    /// Whether a source range lies on one line. False for generated nodes.
    fn on_one_line(&self, start: u32, end: u32) -> bool {
        let text = self.text.get(start as usize..end as usize);
        text.is_some_and(|text| !text.is_empty() && !text.contains('\n'))
    }

    fn request(&mut self, whitespace: Whitespace) {
        self.printer.request(whitespace);
    }

    /// Prints an operator and advances the comment position.
    fn operator(&mut self, text: &'static str) {
        self.printer.operator(text);
        self.step();
    }

    fn keyword(&mut self, text: &str) {
        self.printer.keyword(text);
        self.step();
    }

    fn word(&mut self, text: &str) {
        self.printer.word(text);
        self.step();
    }

    /// Advances the comment position by one token, without printing comments.
    fn step(&mut self) {
        self.current.position = self.current.position.saturating_add(1);
    }

    /// Pushes a frame without comments.
    fn push_frame(&mut self) {
        self.stack.push(self.current);
        self.current = NodeFrame {
            comments: &[],
            position: 0,
            separator: self.current.separator,
            outer_separator: self.current.separator,
        };
    }

    /// Pushes a node's frame and prints its leading comments.
    fn enter(&mut self, comments: &'a Comments) {
        self.push_frame();
        self.current.comments = comments.groups();
        self.visit_comments(0);
    }

    /// Like [`Self::enter`], for a struct. One that has at most one declaration and is on one line
    /// in the source stays on one line.
    fn enter_struct(&mut self, node: &'a Struct) {
        self.push_frame();
        let short = node.declarations.len() <= 1 && self.current.separator != Whitespace::BLANK;
        if short && self.on_one_line(node.span.start, node.span.end) {
            self.current.separator = Whitespace::BLANK;
        }
        self.current.comments = node.comments.groups();
        self.visit_comments(0);
    }

    /// Prints the current node's remaining comments and pops its frame.
    fn leave(&mut self) {
        self.visit_comments(i8::MAX);
        if let Some(frame) = self.stack.pop() {
            self.current = frame;
        }
        self.next_position();
    }

    /// Advances the comment position and prints the comments up to it.
    fn next_position(&mut self) {
        self.step();
        self.visit_comments(self.current.position);
    }

    /// Prints the current node's remaining comments up to and including position `until`, with a
    /// blank line between groups.
    fn visit_comments(&mut self, until: i8) {
        let mut first = true;
        while let Some((group, rest)) = self.current.comments.split_first() {
            if group.position > until {
                return;
            }
            self.current.comments = rest;
            if !first {
                self.request(Whitespace::SECTION);
            }
            first = false;
            self.comments(group);
        }
    }

    fn comments(&mut self, group: &CommentGroup) {
        self.verbatim.note(group);
        self.printer.comments(group);
    }

    /// A line break that ends column alignment, or a space if the node is on one line.
    fn form_feed(&self) -> Whitespace {
        if self.current.separator == Whitespace::BLANK {
            Whitespace::BLANK
        } else {
            Whitespace::FORM_FEED
        }
    }

    /// Formats a file. Also returns which declarations have interior comments.
    fn finish(mut self, file: &'a File) -> (String, Verbatim) {
        self.enter(&file.comments);
        self.declarations(&file.declarations);
        self.leave();
        (self.printer.finish(), self.verbatim)
    }
}

/// Whether a node starts a source line. True for generated nodes.
fn begins_line(space: Space) -> bool {
    space == Space::Unset || space >= Space::Newline
}

fn declaration_comments(declaration: &Declaration) -> &[CommentGroup] {
    match declaration {
        Declaration::Package(node) => node.comments.groups(),
        Declaration::Import(node) => node.comments.groups(),
        Declaration::Attribute(node) => node.comments.groups(),
        Declaration::Field(node) => node.comments.groups(),
        Declaration::Let(node) => node.comments.groups(),
        Declaration::Embedding(node) => node.comments.groups(),
        Declaration::Comprehension(node) => node.comments.groups(),
        Declaration::Ellipsis(node) => node.comments.groups(),
        Declaration::Bad(node) => node.comments.groups(),
        Declaration::Comments(_) => &[],
    }
}
