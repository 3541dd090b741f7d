//! Structs, lists and comprehensions.

use super::declarations::clause_space;
use super::expressions::is_top;
use super::labels::label_space;
use super::printer::Whitespace;
use super::{Formatter, LastToken};
use crate::ast::*;

impl<'a> Formatter<'a> {
    /// Prints a struct with its braces. The caller has entered its frame.
    ///
    /// A frame holds a node's unprinted comments, and position 1 is directly after the `{`.
    /// `Space::Unset` marks a generated node, whose struct is always broken into lines.
    /// `NO_OVERRIDE` makes the printer ignore the source's whitespace.
    pub(super) fn struct_(&mut self, node: &'a Struct) {
        let mut whitespace = Whitespace::NO_BLANK;
        let mut form_feed = self.form_feed();
        let commented = node
            .comments
            .groups()
            .iter()
            .any(|group| group.position == 1);
        match node.declarations.first() {
            None if !commented => form_feed = Whitespace::BLANK | Whitespace::NO_OVERRIDE,
            None => {}
            Some(first) => {
                let is_generated = node.close.is_none_or(|close| close.space == Space::Unset);
                if is_generated || self.declaration_space(first) == Space::Unset {
                    whitespace |= Whitespace::NEWLINE | Whitespace::NO_OVERRIDE;
                }
            }
        }

        if let Some(place) = node.open {
            self.printer.place(place);
        }
        self.operator("{");
        let line = self.printer.line;
        self.request(whitespace | form_feed | Whitespace::INDENT);
        self.printer.brace_on_line = true;
        self.declarations(&node.declarations);
        self.request(Whitespace::UNINDENT);

        // If the contents have taken several lines, the closing brace goes on a new one. After
        // another closing bracket, the source may override that.
        let mut whitespace = Whitespace::NO_BLANK;
        if self.printer.line != line {
            whitespace |= Whitespace::NEWLINE;
            if !matches!(self.printer.last, LastToken::Operator("}" | "]")) {
                whitespace |= Whitespace::NO_OVERRIDE;
            }
        }
        self.request(whitespace);
        if let Some(place) = node.close {
            self.printer.place(place);
        }
        self.operator("}");
    }

    /// The whitespace before the first token of a declaration.
    pub(super) fn declaration_space(&self, declaration: &Declaration) -> Space {
        match declaration {
            Declaration::Package(node) => node.space,
            Declaration::Import(node) => node.space,
            Declaration::Attribute(node) => node.space,
            Declaration::Field(node) => label_space(&node.label),
            Declaration::Let(node) => node.space,
            Declaration::Embedding(node) => self.leading_space(&node.value),
            Declaration::Comprehension(node) => clause_space(node.clauses.first()),
            Declaration::Ellipsis(node) => node.space,
            Declaration::Comments(node) => node.space,
            Declaration::Bad(node) => node.space,
        }
    }

    /// Prints a list with its brackets. The caller has entered its frame.
    ///
    /// A frame holds a node's unprinted comments, and position 1 is directly after the `[`. The
    /// comma that is requested after the last element is written only if a line break follows.
    pub(super) fn list(&mut self, node: &'a List) {
        let mut whitespace = Whitespace::NO_BLANK | Whitespace::INDENT;
        let commented = node
            .comments
            .groups()
            .iter()
            .any(|group| group.position == 1);
        if node.elements.is_empty() && !commented {
            whitespace |= Whitespace::BLANK | Whitespace::NO_OVERRIDE;
        }
        self.printer.place(node.open);
        self.operator("[");
        self.request(whitespace);
        self.elements(node);
        self.request(Whitespace::TRAILING_COMMA | Whitespace::NO_BLANK);
        self.visit_comments(self.current.position);
        self.request(Whitespace::UNINDENT | Whitespace::NO_BLANK);
        self.printer.place(node.close);
        self.operator("]");
    }

    /// Prints the elements of a list, with their commas and comments.
    pub(super) fn elements(&mut self, node: &'a List) {
        self.push_frame();
        for (at, element) in node.elements.iter().enumerate() {
            if at > 0 && node.without_commas {
                self.request(Whitespace::DECLARATION_COMMA);
            }
            match element {
                Expression::Struct(node) => self.enter_struct(node),
                _ => self.enter(element.comments()),
            }
            // Trailing comments are printed after the element's comma; comments between its braces
            // stay there.
            let (_, inside, behind) = split_comments(element);
            self.current.comments = inside;
            let mut behind_value: &[CommentGroup] = &[];
            if let Expression::Ellipsis(ellipsis) = element
                && let Some(value) = ellipsis.value.as_ref().filter(|value| !is_top(value))
            {
                let (above, inside, behind) = split_comments(value);
                above.iter().for_each(|group| self.comments(group));
                self.current.comments = inside;
                behind_value = behind;
            }
            self.element(element);
            if !node.without_commas {
                self.request(Whitespace::COMMA | Whitespace::BLANK);
            }
            for (at, group) in behind.iter().chain(behind_value).enumerate() {
                if at > 0 {
                    self.request(Whitespace::SECTION);
                }
                self.comments(group);
            }
            self.leave();
        }
        self.leave();
    }

    /// Prints one element of a list. The caller handles the element's comments.
    fn element(&mut self, element: &'a Expression) {
        match element {
            Expression::Ellipsis(node) => {
                self.printer.space(node.space);
                self.operator("...");
                if let Some(value) = node.value.as_ref().filter(|value| !is_top(value)) {
                    self.bare_expression(value, 0, 1);
                }
            }
            Expression::Alias(node) => {
                self.identifier(&node.name);
                self.printer.place(node.equals);
                self.operator("=");
                self.expression(&node.value);
            }
            other => self.bare_expression(other, 0, 1),
        }
    }

    pub(super) fn ellipsis(&mut self, node: &'a Ellipsis) {
        self.printer.space(node.space);
        self.operator("...");
        if let Some(value) = node.value.as_ref().filter(|value| !is_top(value)) {
            self.expression(value);
        }
    }

    /// Prints the clauses, the struct and any `else` or `otherwise` of a comprehension.
    pub(super) fn comprehension(&mut self, node: &'a Comprehension) {
        self.push_frame();
        for (at, clause) in node.clauses.iter().enumerate() {
            self.enter(match clause {
                Clause::For(node) => &node.comments,
                Clause::If(node) => &node.comments,
                Clause::Let(node) => &node.comments,
                Clause::Try(node) => &node.comments,
            });
            if at > 0 {
                self.request(Whitespace::BLANK);
            }
            self.clause(clause);
            self.leave();
        }
        self.leave();
        self.request(Whitespace::BLANK | Whitespace::NO_OVERRIDE);
        self.expression(&node.value);
        if let Some(fallback) = &node.fallback {
            let single = matches!(node.clauses.as_slice(), [Clause::If(_) | Clause::Try(_)]);
            self.request(Whitespace::BLANK);
            self.printer.space(fallback.space);
            self.keyword(if single { "else" } else { "otherwise" });
            self.request(Whitespace::BLANK);
            self.enter(&fallback.comments);
            self.enter_struct(&fallback.body);
            self.struct_(&fallback.body);
            self.leave();
            self.leave();
        }
    }

    /// Prints one clause of a comprehension. Its continuation lines are indented.
    ///
    /// Comments are placed by counting a clause's tokens and children, so a `for` without a key
    /// skips a position. Every `INDENT` needs its `unindent`.
    fn clause(&mut self, clause: &'a Clause) {
        match clause {
            Clause::For(node) => {
                self.printer.space(node.space);
                self.word("for");
                self.request(Whitespace::BLANK | Whitespace::INDENT);
                match &node.key {
                    Some(key) => {
                        self.label_name(key);
                        if let Some(place) = node.comma {
                            self.printer.place(place);
                        }
                        self.operator(",");
                        self.request(Whitespace::BLANK);
                    }
                    None => self.next_position(),
                }
                self.label_name(&node.value);
                self.request(Whitespace::BLANK);
                self.printer.place(node.in_);
                self.word("in");
                self.request(Whitespace::BLANK);
                self.expression(&node.source);
                self.printer.unindent();
            }
            Clause::If(node) => {
                self.printer.space(node.space);
                self.word("if");
                self.request(Whitespace::BLANK | Whitespace::INDENT);
                self.expression(&node.condition);
                self.printer.unindent();
            }
            Clause::Let(node) => {
                self.printer.space(node.space);
                self.keyword("let");
                self.request(Whitespace::BLANK | Whitespace::NO_OVERRIDE | Whitespace::INDENT);
                self.identifier(&node.name);
                self.binding(node.equals, &node.value);
                self.printer.unindent();
            }
            Clause::Try(node) => {
                self.printer.space(node.space);
                self.keyword("try");
                if let Some(binding) = &node.binding {
                    self.request(Whitespace::BLANK | Whitespace::NO_OVERRIDE | Whitespace::INDENT);
                    self.identifier(&binding.name);
                    self.binding(binding.equals, &binding.value);
                    self.printer.unindent();
                }
            }
        }
    }
}

/// Splits an expression's comments into leading ones, those inside a struct's braces, and the rest.
fn split_comments(expression: &Expression) -> (&[CommentGroup], &[CommentGroup], &[CommentGroup]) {
    let span = expression.span();
    let groups = expression.comments().groups();
    let before = |offset: u32| {
        groups.partition_point(|group| {
            group
                .comments
                .first()
                .is_none_or(|first| first.span.start < offset)
        })
    };
    let (above, rest) = groups.split_at(before(span.start));
    let inside = if matches!(expression, Expression::Struct(_)) {
        before(span.end).saturating_sub(above.len())
    } else {
        0
    };
    let (inside, behind) = rest.split_at(inside);
    (above, inside, behind)
}
