//! Declarations.

use super::labels::{label_identifier, label_space};
use super::printer::Whitespace;
use super::{Formatter, begins_line, declaration_comments};
use crate::ast::*;

/// The number of labels in a chain of single-field structs: 3 for `a: b: c: 1`.
fn label_chain_length(field: &Field) -> usize {
    let mut depth = 1;
    let mut field = field;
    while let Expression::Struct(inner) = &field.value {
        match inner.declarations.as_slice() {
            [Declaration::Field(inner)] => field = inner,
            [_] => break,
            // A label whose struct is empty or has several declarations does not count.
            _ => return depth - 1,
        }
        depth += 1;
    }
    depth
}

fn has_comments(declaration: &Declaration) -> bool {
    let of_name = match declaration {
        Declaration::Field(field) => field_has_label_comments(field),
        Declaration::Let(node) => !node.name.comments.is_empty(),
        _ => false,
    };
    of_name || !declaration_comments(declaration).is_empty()
}

fn field_has_label_comments(field: &Field) -> bool {
    let comments = match &field.label {
        Label::Identifier(node) => &node.comments,
        Label::Literal(node) => &node.comments,
        Label::Interpolation(node) => &node.comments,
        Label::Parenthesised(node) => &node.comments,
        Label::Pattern(node) => &node.comments,
        Label::Alias(node) => &node.comments,
    };
    !comments.is_empty()
}

fn is_definition(field: &Field) -> bool {
    label_identifier(&field.label)
        .is_some_and(|name| name.name.starts_with('#') || name.name.starts_with("_#"))
}

fn is_regular(field: &Field) -> bool {
    !label_identifier(&field.label).is_some_and(|name| name.name.starts_with(['#', '_']))
}

pub(super) fn is_top(expression: &Expression) -> bool {
    matches!(expression, Expression::Identifier(name) if name.name == "_")
}

/// Whether a declaration is `...` or an equivalent such as `[string]: _`.
fn is_ellipsis(declaration: &Declaration) -> bool {
    match declaration {
        Declaration::Ellipsis(_) => true,
        Declaration::Field(field) if is_top(&field.value) => match &field.label {
            Label::Pattern(list) => {
                matches!(list.elements.as_slice(), [Expression::Identifier(name)] if name.name == "string" || name.name == "_")
            }
            _ => false,
        },
        _ => false,
    }
}

impl<'a> Formatter<'a> {
    /// Prints the declarations of a file or a struct, with the separators between them. When
    /// simplifying, `...` and its equivalents move to the end.
    pub(super) fn declarations(&mut self, list: &'a [Declaration]) {
        self.push_frame();
        let mut previous_nesting = 0;
        let mut ellipsis = None;
        let mut is_first = true;
        for (at, declaration) in list.iter().enumerate() {
            if let Some(previous) = at.checked_sub(1).and_then(|at| list.get(at)) {
                if !is_first {
                    self.request(Whitespace::DECLARATION_COMMA);
                }
                self.separate_declarations(previous, declaration, previous_nesting);
            }

            if self.format.simplify && is_ellipsis(declaration) {
                ellipsis = Some(declaration);
                continue;
            }
            is_first = false;
            self.declaration(declaration);
            previous_nesting = match declaration {
                Declaration::Field(field) => label_chain_length(field),
                _ => 0,
            };

            // A struct or a list as the next value ends the alignment of the fields above it.
            let next_is_long = match list.get(at + 1) {
                Some(Declaration::Field(field)) => match &field.value {
                    Expression::Struct(node) => node.open.is_some() || node.declarations.len() != 1,
                    Expression::List(_) => true,
                    _ => false,
                },
                _ => false,
            };
            let whitespace = if next_is_long {
                self.form_feed()
            } else {
                self.current.outer_separator
            };
            self.request(whitespace);
        }

        if let Some(declaration) = ellipsis {
            if !is_first {
                self.request(Whitespace::DECLARATION_COMMA);
            }
            self.last_ellipsis(declaration);
        }
        self.leave();
    }

    /// Prints the `...` that simplification moves to the end, with the comments of the declaration
    /// it replaces.
    fn last_ellipsis(&mut self, declaration: &'a Declaration) {
        self.push_frame();
        self.current.comments = declaration_comments(declaration);
        self.visit_comments(0);
        self.operator("...");
        self.leave();
        let whitespace = self.current.outer_separator;
        self.request(whitespace);
    }

    /// Requests the whitespace between two declarations. Alignment continues only between fields
    /// with equally long label chains; `previous_nesting` is that length for `previous`. A
    /// commented declaration gets a blank line, unless it follows a field that is not a definition.
    fn separate_declarations(
        &mut self,
        previous: &Declaration,
        next: &Declaration,
        previous_nesting: usize,
    ) {
        let next_nesting = match next {
            Declaration::Field(field) => label_chain_length(field),
            _ => 0,
        };
        let differs = previous_nesting == 0 || next_nesting != previous_nesting;
        if self.current.outer_separator == Whitespace::NEWLINE && differs {
            let whitespace = self.form_feed();
            self.request(whitespace);
        }
        if has_comments(next) {
            match previous {
                Declaration::Field(field) if !is_definition(field) => {}
                _ => self.request(Whitespace::SECTION),
            }
        }
    }

    /// The nested field, if `field` should be printed in the shorthand `a: b: 1`.
    ///
    /// Braces from the source stay unless the formatter simplifies and the outer field has no
    /// comments. Attributes, or comments on the inner field, rule the shorthand out. When only
    /// tokens are compared, there is never a shorthand, so that both spellings compare equal.
    fn inline_field(&self, field: &'a Field) -> Option<&'a Field> {
        if self.printer.tokens_only {
            return None;
        }
        let Expression::Struct(value) = &field.value else {
            return None;
        };
        let [Declaration::Field(inner)] = value.declarations.as_slice() else {
            return None;
        };
        let braces = value.open.is_some();
        let commented = !field.comments.is_empty() || field_has_label_comments(field);
        let keeps_braces = braces && (!self.format.simplify || commented);
        let inner_commented = !inner.comments.is_empty() || field_has_label_comments(inner);
        let attributes = !field.attributes.is_empty() || !inner.attributes.is_empty();
        let is_generated = label_space(&field.label) == Space::Unset
            && !(self.format.simplify && is_regular(field))
            && braces;
        (!keeps_braces && !inner_commented && !attributes && !is_generated).then_some(&**inner)
    }

    /// Prints a declaration, or copies it from the source if its comments cannot be placed safely.
    pub(super) fn declaration(&mut self, declaration: &'a Declaration) {
        let span = declaration.span();
        if let Some(end) = self.verbatim.end_of(span) {
            return self.copy_verbatim(declaration, span.start, end);
        }
        let around = self.verbatim.enter(span);
        self.format_declaration(declaration);
        self.verbatim.leave(around, self.printer.in_comment);
    }

    /// Prints a declaration with its comments. Every arm pushes one frame, which is left at the
    /// end.
    ///
    /// A frame holds a node's unprinted comments. A form feed is a line break that ends the
    /// alignment of the fields above.
    fn format_declaration(&mut self, declaration: &'a Declaration) {
        match declaration {
            Declaration::Field(node) => {
                self.enter(&node.comments);
                self.field(node);
            }
            Declaration::Package(node) => {
                self.enter(&node.comments);
                self.printer.space(node.space);
                self.word("package");
                self.request(Whitespace::BLANK);
                self.identifier_text(&node.name);
                self.request(Whitespace::SECTION | Whitespace::NO_OVERRIDE);
            }
            Declaration::Import(node) => {
                self.enter(&node.comments);
                self.import(node);
            }
            Declaration::Let(node) => {
                self.enter(&node.comments);
                if begins_line(node.space) {
                    self.request(Whitespace::FORM_FEED);
                }
                self.let_(node);
                self.request(Whitespace::DECLARATION_COMMA);
            }
            Declaration::Embedding(node) => {
                self.enter(&node.comments);
                if begins_line(self.leading_space(&node.value)) {
                    self.request(Whitespace::FORM_FEED);
                }
                self.expression(&node.value);
                self.request(Whitespace::NEWLINE);
            }
            Declaration::Comprehension(node) => {
                self.enter(&node.comments);
                if begins_line(clause_space(node.clauses.first())) {
                    self.request(Whitespace::FORM_FEED);
                }
                self.comprehension(node);
            }
            Declaration::Ellipsis(node) => {
                self.enter(&node.comments);
                self.ellipsis(node);
            }
            Declaration::Attribute(node) => {
                self.enter(&node.comments);
                self.attribute(node);
            }
            Declaration::Comments(group) => {
                self.push_frame();
                self.comments(group);
                self.request(Whitespace::SECTION);
            }
            Declaration::Bad(node) => {
                self.enter(&node.comments);
                self.printer.space(node.space);
                let text = self
                    .text
                    .get(node.span.start as usize..node.span.end as usize)
                    .unwrap_or("_|_");
                self.word(text);
                self.request(Whitespace::DECLARATION_COMMA);
            }
        }
        self.leave();
    }

    fn attribute(&mut self, node: &'a Attribute) {
        self.printer.space(node.space);
        self.printer.word(&node.text);
    }

    /// Prints a field, from its label to its attributes. The caller has entered its frame.
    ///
    /// The value is aligned with its neighbours at a tab stop, unless it is likely to span lines or
    /// a brace was opened on this line. A form feed is a line break that ends the alignment.
    fn field(&mut self, node: &'a Field) {
        self.label(&node.label);
        if let Some(alias) = &node.alias {
            self.postfix_alias(alias);
        }
        match node.constraint {
            Some(Constraint::Optional) => self.operator("?"),
            Some(Constraint::Required) => self.operator("!"),
            None => {}
        }
        self.request(Whitespace::NO_BLANK | Whitespace::NO_OVERRIDE);
        self.printer.place(node.colon);
        self.operator(":");
        self.visit_comments(self.current.position);
        if let Some(inner) = self.inline_field(node) {
            self.chained(inner);
            return;
        }

        let long = needs_form_feed(&node.value);
        let tab = if long || self.printer.brace_on_line {
            Whitespace::BLANK
        } else {
            Whitespace::STOP
        };
        self.request(tab);
        match &node.value {
            Expression::List(_) | Expression::Struct(_) => self.expression(&node.value),
            value => {
                self.request(Whitespace::INDENT);
                self.expression(value);
                self.printer.unindent();
            }
        }
        self.attributes(&node.attributes, tab);
        if long {
            self.request(Whitespace::FORM_FEED);
        }
    }

    /// Prints a field's attributes. Together they occupy one comment position.
    fn attributes(&mut self, attributes: &'a [Attribute], mut space: Whitespace) {
        self.push_frame();
        for attribute in attributes {
            self.enter(&attribute.comments);
            self.request(space);
            self.attribute(attribute);
            self.leave();
            space = Whitespace::BLANK;
        }
        self.leave();
    }

    /// Prints `b: 1` in `a: b: 1`. Unless simplifying, a line break before it is kept.
    fn chained(&mut self, inner: &'a Field) {
        let on_next_line = !self.format.simplify && label_space(&inner.label) >= Space::Newline;
        if on_next_line {
            self.request(Whitespace::INDENT | Whitespace::FORM_FEED);
        } else {
            self.request(Whitespace::BLANK | Whitespace::NO_OVERRIDE);
        }
        self.enter(&inner.comments);
        self.field(inner);
        self.leave();
        if on_next_line {
            self.printer.unindent();
        }
    }

    /// `let name = value`
    pub(super) fn let_(&mut self, node: &'a Let) {
        self.printer.space(node.space);
        self.keyword("let");
        self.request(Whitespace::BLANK | Whitespace::NO_OVERRIDE);
        self.identifier(&node.name);
        self.binding(node.equals, &node.value);
    }

    /// ` = value`
    pub(super) fn binding(&mut self, equals: Place, value: &'a Expression) {
        self.request(Whitespace::BLANK | Whitespace::NO_OVERRIDE);
        self.printer.place(equals);
        self.operator("=");
        self.request(Whitespace::BLANK);
        self.expression(value);
    }
}

/// The whitespace before a clause.
pub(super) fn clause_space(clause: Option<&Clause>) -> Space {
    match clause {
        Some(Clause::For(node)) => node.space,
        Some(Clause::If(node)) => node.space,
        Some(Clause::Let(node)) => node.space,
        Some(Clause::Try(node)) => node.space,
        None => Space::Unset,
    }
}

/// Whether a value typically spans several lines, which excludes it from column alignment.
fn needs_form_feed(value: &Expression) -> bool {
    let mut value = value;
    loop {
        value = match value {
            Expression::Struct(_) | Expression::List(_) => return true,
            Expression::Literal(node) => return node.text.contains('\n'),
            Expression::Parenthesised(node) => &node.inner,
            Expression::Unary(node) => &node.operand,
            Expression::Postfix(node) => &node.operand,
            Expression::Index(node) => &node.operand,
            Expression::Selector(node) => &node.operand,
            Expression::Binary(node) => {
                if needs_form_feed(&node.right) {
                    return true;
                }
                &node.left
            }
            Expression::Call(node) => return node.arguments.iter().any(needs_form_feed),
            _ => return false,
        };
    }
}
