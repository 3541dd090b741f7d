//! The paths of fields and references, as strings of labels.

use std::sync::Arc;

use crate::export::tree::Class;
use crate::syntax::ast::*;
use crate::syntax::literal;

/// The prefix of each label in a path.
pub(crate) const STEP: char = '\0';

/// The name that a reference starts with; `None` for anything else.
pub(crate) fn first_name(expression: &Expression) -> Option<&Identifier> {
    let mut expression = expression;
    loop {
        expression = match expression {
            Expression::Identifier(name) => return Some(name),
            Expression::Parenthesised(node) => &node.inner,
            Expression::Selector(node) => &node.operand,
            Expression::Index(node) => &node.operand,
            _ => return None,
        };
    }
}

/// The path that a reference selects after its first name, such as `b` and `c` of `a.b.c`. `None`
/// if a step is computed.
pub(super) fn members(expression: &Expression) -> Option<String> {
    let quoted = |text: &str| literal::plain_string(text).map(|text| literal::quote_label(&text));
    let mut expression = expression;
    let mut labels = Vec::new();
    loop {
        expression = match expression {
            Expression::Identifier(_) => {
                return Some(
                    labels
                        .iter()
                        .rev()
                        .map(|label| format!("{STEP}{label}"))
                        .collect(),
                );
            }
            Expression::Parenthesised(node) => &node.inner,
            Expression::Selector(node) => {
                labels.push(match &node.name {
                    SelectorName::Identifier(name) => name.name.clone(),
                    SelectorName::String(text) => quoted(&text.text)?,
                });
                &node.operand
            }
            Expression::Index(node) => {
                let Expression::Literal(text) = &node.index else {
                    return None;
                };
                labels.push(quoted(&text.text)?);
                &node.operand
            }
            _ => return None,
        };
    }
}

/// The path of the field that a standalone expression names.
pub(crate) fn named_path(expression: &Expression) -> Option<Arc<str>> {
    let first = &first_name(expression)?.name;
    let rest = members(expression)?;
    Some(format!("{STEP}{}{}", first, rest).into())
}

/// Whether a path leads to a definition, or into one.
pub(crate) fn is_in_definition(path: &str) -> bool {
    path.split(STEP).any(|label| {
        matches!(
            Class::of(label),
            Class::Definition | Class::HiddenDefinition
        )
    })
}

/// The path of a field in a struct.
pub(super) fn below(path: &str, label: &str) -> Arc<str> {
    format!("{path}{STEP}{label}").into()
}

/// The text of a label as it appears in a path. `None` for a computed label or a pattern.
pub(crate) fn written_label(label: &Label) -> Option<String> {
    match label.without_alias() {
        Label::Identifier(name) => Some(name.name.clone()),
        Label::Literal(text) => Some(literal::quote_label(&literal::label(&text.text))),
        _ => None,
    }
}

/// The name that an import path gives to its package.
pub(crate) fn default_package_name(path: &str) -> &str {
    let last = path.rsplit(['/', ':']).next().unwrap_or(path);
    last.split('@').next().unwrap_or(last)
}
