//! Compares the trees of a file before and after formatting.
//!
//! They must be equal except for their spans, for `"${…}"` and parentheses around the whole value
//! of an attribute, and for the spelling of a variable's type.

use super::rewrite::{BodyPosition, implied_element};
use crate::limits::with_stack;
use crate::syntax::{Attribute, Block, Body, Expression, ExpressionKind, For, Step, StepKind};

/// Whether a file means the same after formatting as before.
pub(super) fn is_same(old: &Body, new: &Body) -> bool {
    same_body(old, new, BodyPosition::File)
}

fn pairwise<T>(old: &[T], new: &[T], same: impl Fn(&T, &T) -> bool) -> bool {
    old.len() == new.len() && old.iter().zip(new).all(|(old, new)| same(old, new))
}

fn same_body(old: &Body, new: &Body, place: BodyPosition) -> bool {
    let (Ok(old), Ok(new)) = (old.content(|_| None), new.content(|_| None)) else {
        return false;
    };
    pairwise(&old.attributes, &new.attributes, |old, new| {
        same_attribute(old, new, place)
    }) && pairwise(&old.blocks, &new.blocks, |old, new| {
        same_block(old, new, place)
    })
}

fn same_block(old: &Block, new: &Block, place: BodyPosition) -> bool {
    old.kind.text == new.kind.text
        && pairwise(&old.labels, &new.labels, |old, new| old.text == new.text)
        && with_stack(|| same_body(&old.body, &new.body, place.inside(old)))
}

fn same_attribute(old: &Attribute, new: &Attribute, place: BodyPosition) -> bool {
    old.name.text == new.name.text
        && if place.has_type_in(old) {
            same(&old.value, &new.value) || is_current_type(&old.value, &new.value)
        } else {
            same(without_wrappers(&old.value), without_wrappers(&new.value))
        }
}

/// Removes any parentheses and `"${…}"` around a whole expression.
fn without_wrappers(mut expression: &Expression) -> &Expression {
    while let ExpressionKind::Interpolation(inner) | ExpressionKind::Parentheses(inner) =
        &expression.kind
    {
        expression = inner;
    }
    expression
}

/// Whether `new` is the current spelling of the outdated type `old`.
fn is_current_type(old: &Expression, new: &Expression) -> bool {
    let (name, is_quoted) = match &old.kind {
        ExpressionKind::Variable(name) => (&**name, false),
        ExpressionKind::Literal(text) => (text.as_str().unwrap_or_default(), true),
        _ => return false,
    };
    let is_keyword = |expression: &Expression, keyword: &str| matches!(&expression.kind, ExpressionKind::Variable(name) if &**name == keyword);
    match (&new.kind, implied_element(name, is_quoted)) {
        (ExpressionKind::Call(call), Some(element)) => {
            &*call.name == name
                && matches!(call.arguments.as_slice(), [only] if is_keyword(only, element))
        }
        _ => name == "string" && is_keyword(new, name),
    }
}

/// Whether two expressions are equal except for their spans.
fn same(old: &Expression, new: &Expression) -> bool {
    use ExpressionKind::*;

    with_stack(|| match (&old.kind, &new.kind) {
        (Literal(old), Literal(new)) => old.equals(new) == Some(true),
        (Variable(old), Variable(new)) => old == new,
        (Tuple(old), Tuple(new)) | (Template(old), Template(new)) => pairwise(old, new, same),
        (Object(old), Object(new)) => pairwise(old, new, |old, new| {
            same(&old.key, &new.key) && same(&old.value, &new.value)
        }),
        (Interpolation(old), Interpolation(new))
        | (Negate(old), Negate(new))
        | (Not(old), Not(new))
        | (Parentheses(old), Parentheses(new)) => same(old, new),
        (Repetition(old), Repetition(new)) | (For(old), For(new)) => same_loop(old, new),
        (Traversal(old, old_steps), Traversal(new, new_steps)) => {
            same(old, new) && pairwise(old_steps, new_steps, same_step)
        }
        (Call(old), Call(new)) => {
            old.name == new.name
                && old.expands == new.expands
                && pairwise(&old.arguments, &new.arguments, same)
        }
        (Operation(old, old_rest), Operation(new, new_rest)) => {
            same(old, new)
                && pairwise(old_rest, new_rest, |old, new| {
                    old.0 == new.0 && same(&old.1, &new.1)
                })
        }
        (Conditional(old), Conditional(new)) => {
            same(&old.condition, &new.condition)
                && same(&old.then, &new.then)
                && same(&old.otherwise, &new.otherwise)
        }
        _ => false,
    })
}

fn same_loop(old: &For, new: &For) -> bool {
    old.key_name == new.key_name
        && old.value_name == new.value_name
        && old.groups == new.groups
        && same(&old.collection, &new.collection)
        && same(&old.value, &new.value)
        && pairwise(old.key.as_slice(), new.key.as_slice(), same)
        && pairwise(old.condition.as_slice(), new.condition.as_slice(), same)
}

fn same_step(old: &Step, new: &Step) -> bool {
    match (&old.kind, &new.kind) {
        (StepKind::Attribute(old), StepKind::Attribute(new)) => old == new,
        (StepKind::Index(old), StepKind::Index(new)) => same(old, new),
        (StepKind::Splat(old), StepKind::Splat(new)) => {
            with_stack(|| pairwise(old, new, same_step))
        }
        _ => false,
    }
}
