//! Picks the parts of an expression that decide its value, from the values of its references.

use std::cmp::Ordering;

use pravo_hcl::syntax::{Expression, ExpressionKind, For, Operator, Reference};
use pravo_hcl::value::Value;

/// Below this many levels, an expression is not taken apart any further.
const MAXIMUM_NESTING: u8 = 16;

/// Gives the value of a reference, if that is known.
pub(super) type ReferenceLookup<'l> = &'l dyn Fn(&Reference<'_>) -> Option<Value>;

/// The references of an expression. If some operands of `&&` or `||` are known to decide it alone,
/// the references of the other operands are left out.
pub(super) fn deciding_references<'e>(
    expression: &'e Expression,
    lookup: ReferenceLookup<'_>,
    nesting: u8,
) -> Vec<Reference<'e>> {
    let parts: Vec<&Expression> = match &expression.kind {
        _ if nesting >= MAXIMUM_NESTING => return expression.references(),
        ExpressionKind::Parentheses(inner) | ExpressionKind::Not(inner) => vec![&**inner],
        ExpressionKind::Conditional(choice) => {
            vec![&choice.condition, &choice.then, &choice.otherwise]
        }
        ExpressionKind::Operation(first, rest) => {
            let mut operands = operands_of(first, rest);
            if let Some(deciding) = deciding_truth(rest) {
                let decides =
                    |operand: &&Expression| truth_of(operand, lookup, nesting) == Some(deciding);
                if operands.iter().any(decides) {
                    operands.retain(decides);
                }
            }
            operands
        }
        _ => return expression.references(),
    };
    parts
        .into_iter()
        .flat_map(|part| deciding_references(part, lookup, nesting + 1))
        .collect()
}

/// The `for` that gives an expression its elements, as in `toset([for …])`.
pub(super) fn loop_of(mut expression: &Expression) -> Option<&For> {
    loop {
        expression = match &expression.kind {
            ExpressionKind::For(found) => return Some(&**found),
            ExpressionKind::Parentheses(inner) => &**inner,
            ExpressionKind::Call(call) => call.arguments.first()?,
            _ => return None,
        };
    }
}

fn operands_of<'e>(
    first: &'e Expression,
    rest: &'e [(Operator, Expression)],
) -> Vec<&'e Expression> {
    let later = rest.iter().map(|(_, operand)| operand);
    std::iter::once(first).chain(later).collect()
}

/// The value with which one operand decides a chain of `&&` or of `||`.
fn deciding_truth(rest: &[(Operator, Expression)]) -> Option<bool> {
    match rest.first()? {
        (Operator::And, _) => Some(false),
        (Operator::Or, _) => Some(true),
        _ => None,
    }
}

fn truth_of(expression: &Expression, lookup: ReferenceLookup<'_>, nesting: u8) -> Option<bool> {
    value_of(expression, lookup, nesting + 1)?.as_bool()
}

/// The value of a literal, a reference, or a comparison or a logical operation of those.
fn value_of(expression: &Expression, lookup: ReferenceLookup<'_>, nesting: u8) -> Option<Value> {
    match &expression.kind {
        _ if nesting >= MAXIMUM_NESTING => None,
        ExpressionKind::Literal(value) => Some(value.clone()),
        ExpressionKind::Parentheses(inner) => value_of(inner, lookup, nesting + 1),
        ExpressionKind::Not(inner) => Some(Value::from(!truth_of(inner, lookup, nesting)?)),
        ExpressionKind::Operation(first, rest) => {
            outcome_of(first, rest, lookup, nesting).map(Value::from)
        }
        _ => lookup(&expression.as_reference()?),
    }
}

/// The truth of a chain of `&&` or `||`, or of one comparison of strings or numbers. Returns `None`
/// if it cannot be told. One operand that decides a chain is enough, even if others are not known.
fn outcome_of(
    first: &Expression,
    rest: &[(Operator, Expression)],
    lookup: ReferenceLookup<'_>,
    nesting: u8,
) -> Option<bool> {
    if let Some(deciding) = deciding_truth(rest) {
        let mut outcome = Some(!deciding);
        for operand in operands_of(first, rest) {
            match truth_of(operand, lookup, nesting) {
                Some(truth) if truth == deciding => return Some(deciding),
                Some(_) => {}
                None => outcome = None,
            }
        }
        return outcome;
    }

    let [(operator, second)] = rest else {
        return None;
    };
    let left = value_of(first, lookup, nesting + 1)?;
    let right = value_of(second, lookup, nesting + 1)?;
    let number_order = || Some(left.as_number()?.compare(right.as_number()?));
    let is_equal = || match left.as_str().zip(right.as_str()) {
        Some((left, right)) => Some(left == right),
        None => number_order().map(Ordering::is_eq),
    };
    match operator {
        Operator::Equal => is_equal(),
        Operator::NotEqual => Some(!is_equal()?),
        Operator::Less => number_order().map(Ordering::is_lt),
        Operator::LessOrEqual => number_order().map(Ordering::is_le),
        Operator::Greater => number_order().map(Ordering::is_gt),
        Operator::GreaterOrEqual => number_order().map(Ordering::is_ge),
        _ => None,
    }
}
