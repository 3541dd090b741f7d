//! Labels and their aliases.

use super::Formatter;
use super::printer::Whitespace;
use crate::ast::*;

/// The identifier that a label consists of, ignoring a prefix alias.
pub(super) fn label_identifier(label: &Label) -> Option<&Identifier> {
    match label {
        Label::Identifier(node) => Some(node),
        Label::Alias(node) => match &node.label {
            Label::Identifier(node) => Some(node),
            _ => None,
        },
        _ => None,
    }
}

impl<'a> Formatter<'a> {
    /// Prints `~(X)` or `~(K,V)`, always with parentheses.
    pub(super) fn postfix_alias(&mut self, alias: &'a PostfixAlias) {
        self.push_frame();
        self.operator("~");
        self.request(Whitespace::NO_BLANK);
        if let Some(place) = alias.open {
            self.printer.place(place);
        }
        self.operator("(");
        self.request(Whitespace::NO_BLANK);
        if let Some(label) = &alias.label {
            self.identifier(label);
            self.operator(",");
            self.request(Whitespace::NO_BLANK);
        }
        self.identifier(&alias.field);
        if let Some(place) = alias.close {
            self.printer.place(place);
        }
        self.operator(")");
        self.leave();
        self.request(Whitespace::NO_BLANK);
    }

    /// Prints an identifier that declares a name: a label, alias, loop variable or import name.
    pub(super) fn label_name(&mut self, name: &'a Identifier) {
        self.enter(&name.comments);
        self.printer.space(name.space);
        self.word(&name.name);
        self.leave();
    }

    /// Prints a label with its comments. A raw or multi-line string becomes an ordinary one.
    pub(super) fn label(&mut self, label: &'a Label) {
        match label {
            Label::Identifier(node) => self.label_name(node),
            Label::Literal(node) => {
                self.enter(&node.comments);
                self.printer.space(node.space);
                let unusual = node.text.starts_with("\"\"\"") || node.text.starts_with('#');
                let value = if unusual {
                    crate::literal::plain_string(&node.text)
                } else {
                    None
                };
                match value {
                    Some(value) => self.word(&crate::literal::Form::STRING.quote(&value)),
                    None => self.word(&node.text),
                }
                self.leave();
            }
            Label::Interpolation(node) => {
                self.push_frame();
                self.enter(&node.comments);
                self.interpolation(node, 1);
                self.leave();
                self.leave();
            }
            Label::Parenthesised(node) => {
                self.push_frame();
                self.enter(&node.comments);
                self.parenthesised(node, 1);
                self.leave();
                self.leave();
            }
            Label::Pattern(node) => {
                self.push_frame();
                self.enter(&node.comments);
                self.list(node);
                self.leave();
                self.leave();
            }
            Label::Alias(node) => {
                self.enter(&node.comments);
                self.label_name(&node.name);
                self.printer.place(node.equals);
                self.operator("=");
                self.label(&node.label);
                self.leave();
            }
        }
    }
}

/// The whitespace before a label.
pub(super) fn label_space(label: &Label) -> Space {
    match label {
        Label::Identifier(node) => node.space,
        Label::Literal(node) => node.space,
        Label::Interpolation(node) => node
            .pieces
            .first()
            .map_or(Space::Unset, |piece| piece.space),
        Label::Parenthesised(node) => node.open.space,
        Label::Pattern(node) => node.open.space,
        Label::Alias(node) => node.name.space,
    }
}
