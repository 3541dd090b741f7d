//! Tells from the syntax alone whether a struct may have a field.
//!
//! The answer is no only if no evaluation can produce the field. References are not followed, so
//! they may supply anything.

use pravo_cue::syntax::ast::{Comprehension, Declaration, Expression, Field, Label};
use pravo_cue::syntax::literal::{self, Pieces};

use crate::literals;

/// The functions of the standard packages that turn a string into fields.
pub(crate) const DECODERS: [&str; 2] = ["Unmarshal", "UnmarshalStream"];

/// Whether these declarations may produce a field at `path`.
pub(crate) fn may_declare(declarations: &[Declaration], path: &[&str]) -> bool {
    let Some((name, below)) = path.split_first() else {
        return true;
    };
    declarations.iter().any(|declaration| match declaration {
        Declaration::Field(field) => {
            may_name(&field.label, name) && (embeds_file(field) || may_have(&field.value, below))
        }
        Declaration::Embedding(embedding) => may_have(&embedding.value, path),
        Declaration::Comprehension(comprehension) => may_yield(comprehension, path),
        Declaration::Ellipsis(rest) => rest.value.is_some(),
        Declaration::Bad(_) => true,
        Declaration::Package(_)
        | Declaration::Import(_)
        | Declaration::Attribute(_)
        | Declaration::Let(_)
        | Declaration::Comments(_) => false,
    })
}

/// Whether a value may have a field at `path`.
pub(crate) fn may_have(value: &Expression, path: &[&str]) -> bool {
    let mut open = vec![value];
    while let Some(value) = open.pop() {
        match value.without_closedness() {
            Expression::Binary(binary) => open.extend([&binary.left, &binary.right]),
            Expression::Parenthesised(group) => open.push(&group.inner),
            Expression::Struct(inner) if !may_declare(&inner.declarations, path) => {}
            Expression::Literal(_) | Expression::Interpolation(_) | Expression::List(_)
                if !path.is_empty() => {}
            _ => return true,
        }
    }
    false
}

fn may_yield(comprehension: &Comprehension, path: &[&str]) -> bool {
    let fallback = comprehension.fallback.as_ref();
    may_have(&comprehension.value, path)
        || fallback.is_some_and(|fallback| may_declare(&fallback.body.declarations, path))
}

/// Whether a label may evaluate to `name`. Of an interpolation, only the fixed start and end are
/// compared.
fn may_name(label: &Label, name: &str) -> bool {
    match label.without_alias() {
        Label::Interpolation(label) => match literal::interpolation(label) {
            Ok(Pieces::Strings(pieces)) => {
                pieces.first().is_none_or(|start| name.starts_with(start))
                    && pieces.last().is_none_or(|end| name.ends_with(end))
            }
            _ => true,
        },
        label => literals::name(label).is_none_or(|written| written == name),
    }
}

fn embeds_file(field: &Field) -> bool {
    field
        .attributes
        .iter()
        .any(|attribute| attribute.name() == "embed")
}
