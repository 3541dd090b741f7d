//! Bounds with a known operand: simplification, contradiction, and the check of a scalar.

use std::cmp::Ordering;
use std::sync::Arc;

use pravo_cue_library::packages::Pattern as Regex;
use smallvec::SmallVec;

use super::errors;
use crate::graph::{Bound, ErrorCode, Graph, Reason, Scalar, spans};
use crate::hosting::Tracer;
use crate::intern::Text;
use crate::limits::Budget;
use crate::program::Operator;
use crate::{Kinds, Node};

/// Call this after adding a bound to a node. Drops the older bounds that the new bound implies, or
/// the new bound if an older one implies it.
pub(crate) fn simplify(graph: &mut Graph, budget: &mut Budget, node: Node) {
    let bounds = of_node(graph, node);
    let Some((last, others)) = bounds.split_last().filter(|(_, others)| !others.is_empty()) else {
        return;
    };

    let mut keep = SmallVec::<Bound, 4>::new();
    let mut wanted = true;
    for other in others {
        if wanted && implies(graph, budget, *other, *last) {
            wanted = false;
        }
        if !wanted || !implies(graph, budget, *last, *other) {
            keep.push(*other);
        }
    }
    if wanted {
        keep.push(*last);
    }

    if keep.len() < bounds.len() {
        graph.state_mut(node).bounds = keep.into_iter().collect();
    }
}

/// Whether every value that satisfies `a` satisfies `b`.
fn implies(graph: &mut Graph, budget: &mut Budget, a: Bound, b: Bound) -> bool {
    use Operator::{Equal, Greater, GreaterOrEqual, Less, LessOrEqual, Match, NotEqual, NotMatch};
    if matches!((a.operator, b.operator), (Match | NotMatch, NotEqual)) {
        return !satisfies(graph, budget, b.value, a);
    }

    let Some(ordering) = graph.scalars.compare(a.value, b.value) else {
        return false;
    };
    match (a.operator, b.operator) {
        (Greater, Greater | GreaterOrEqual) | (GreaterOrEqual, GreaterOrEqual) => {
            ordering != Ordering::Less
        }
        (GreaterOrEqual, Greater) => ordering == Ordering::Greater,
        (Less, Less | LessOrEqual) | (LessOrEqual, LessOrEqual) => ordering != Ordering::Greater,
        (LessOrEqual, Less) => ordering == Ordering::Less,
        (NotEqual, NotEqual) | (Equal, Equal) | (Match, Match) | (NotMatch, NotMatch) => {
            ordering == Ordering::Equal
        }
        (Equal, NotEqual) => ordering != Ordering::Equal,
        (Greater, NotEqual) => ordering != Ordering::Less,
        (GreaterOrEqual, NotEqual) => ordering == Ordering::Greater,
        (Less, NotEqual) => ordering != Ordering::Greater,
        (LessOrEqual, NotEqual) => ordering == Ordering::Less,
        _ => false,
    }
}

/// Whether a scalar satisfies a bound.
pub(crate) fn satisfies(
    graph: &mut Graph,
    budget: &mut Budget,
    scalar: Scalar,
    bound: Bound,
) -> bool {
    budget.charge_scalar(graph, scalar);
    match bound.operator {
        Operator::Match | Operator::NotMatch => {
            let Scalar::Text(pattern) = bound.value else {
                return true;
            };
            let Some(pattern) = regex(graph, budget, pattern) else {
                return true;
            };
            budget.charge(pattern.effort(graph.scalars.size(scalar)));
            let found = match scalar {
                Scalar::Text(text) => pattern.regex.is_match(graph.scalars.texts.get(text)),
                Scalar::Bytes(bytes) => pattern
                    .regex
                    .is_match(&String::from_utf8_lossy(graph.scalars.bytes_of(bytes))),
                _ => return false,
            };
            found == (bound.operator == Operator::Match)
        }
        Operator::Equal => graph.scalars.compare(scalar, bound.value) == Some(Ordering::Equal),
        Operator::NotEqual => graph.scalars.compare(scalar, bound.value) != Some(Ordering::Equal),
        operator => graph
            .scalars
            .compare(scalar, bound.value)
            .is_some_and(|ordering| ordered(operator, ordering)),
    }
}

/// Fails a node whose scalar violates a bound, or whose bounds contradict each other.
pub(crate) fn check(graph: &mut Graph, tracer: &Tracer, budget: &mut Budget, node: Node) {
    let bounds = of_node(graph, node);
    if bounds.is_empty() {
        return;
    }
    if let Some(scalar) = graph.node(node).scalar {
        for bound in bounds {
            if !satisfies(graph, budget, scalar, bound) {
                let reason = Reason::OutOfBound(scalar, bound.operator, bound.value);
                let spans = spans::of_conflict(graph, node, bound.expr);
                let bottom = errors::create(graph, tracer, ErrorCode::Eval, node, reason, spans);
                graph.fail(node, bottom);
                return;
            }
        }
        return;
    }

    if let Some((low, high)) = contradiction(graph, node, &bounds) {
        let text = |bound: Bound| {
            format!(
                "{}{}",
                bound.operator.text(),
                graph.scalars.display(bound.value)
            )
        };
        let reason = Reason::Text(format!(
            "incompatible bounds {} and {}",
            text(low),
            text(high)
        ));
        let spans = vec![
            spans::of_expr(graph, low.expr),
            spans::of_expr(graph, high.expr),
        ];
        let bottom = errors::create(graph, tracer, ErrorCode::Eval, node, reason, spans);
        graph.fail(node, bottom);
    }
}

/// A compiled regular expression, or `None` if it is invalid.
pub(crate) fn regex(graph: &mut Graph, budget: &mut Budget, pattern: Text) -> Option<Arc<Regex>> {
    graph.scalars.compiled(pattern, |cost| budget.charge(cost))
}

/// A copy of the bounds of a node.
fn of_node(graph: &Graph, node: Node) -> SmallVec<Bound, 4> {
    graph.state(node).map_or_else(SmallVec::new, |state| {
        SmallVec::from(state.bounds.as_slice())
    })
}

/// A lower and an upper bound with no value between them.
fn contradiction(graph: &Graph, node: Node, bounds: &[Bound]) -> Option<(Bound, Bound)> {
    let integer = graph.node(node).kinds & Kinds::NUMBER == Kinds::INT;
    for low in bounds
        .iter()
        .filter(|bound| matches!(bound.operator, Operator::Greater | Operator::GreaterOrEqual))
    {
        for high in bounds
            .iter()
            .filter(|bound| matches!(bound.operator, Operator::Less | Operator::LessOrEqual))
        {
            let Some(ordering) = graph.scalars.compare(low.value, high.value) else {
                continue;
            };
            let strict = low.operator == Operator::Greater || high.operator == Operator::Less;
            if ordering == Ordering::Greater || (ordering == Ordering::Equal && strict) {
                return Some((*low, *high));
            }
            if integer && no_integer_between(graph, *low, *high) {
                return Some((*low, *high));
            }
        }
    }
    None
}

/// Whether no integer satisfies both a lower and an upper bound. In case of doubt, returns false.
fn no_integer_between(graph: &Graph, low: Bound, high: Bound) -> bool {
    let lowest = nearest_integer(graph, low, true);
    let highest = nearest_integer(graph, high, false);
    match (lowest, highest) {
        (Some(lowest), Some(highest)) => lowest > highest,
        _ => false,
    }
}

/// The integer nearest to a bound that satisfies it. Returns `None` if the operand is not a finite
/// number, or if its exponent is too large to expand.
fn nearest_integer(graph: &Graph, bound: Bound, is_lower: bool) -> Option<num_bigint::BigInt> {
    let number = graph.scalars.number_of(bound.value)?;
    let strict = matches!(bound.operator, Operator::Greater | Operator::Less);
    if let Some(integer) = number.to_integer() {
        return Some(if !strict {
            integer
        } else if is_lower {
            integer + 1
        } else {
            integer - 1
        });
    }

    let decimal = number.to_decimal()?;
    let mode = if is_lower {
        bigdecimal::RoundingMode::Ceiling
    } else {
        bigdecimal::RoundingMode::Floor
    };
    if decimal.as_bigint_and_exponent().1 < -400 {
        return None;
    }

    let whole = decimal.with_scale_round(0, mode);
    let exact = whole == decimal;
    let (integer, _) = whole.as_bigint_and_exponent();
    Some(if strict && exact {
        if is_lower { integer + 1 } else { integer - 1 }
    } else {
        integer
    })
}

/// Whether a comparison is true, given the ordering of its left operand relative to its right
/// operand.
pub(super) fn ordered(operator: Operator, ordering: Ordering) -> bool {
    match operator {
        Operator::Less => ordering == Ordering::Less,
        Operator::LessOrEqual => ordering != Ordering::Greater,
        Operator::Greater => ordering == Ordering::Greater,
        Operator::GreaterOrEqual => ordering != Ordering::Less,
        Operator::Equal => ordering == Ordering::Equal,
        Operator::NotEqual => ordering != Ordering::Equal,
        _ => false,
    }
}

/// The error for a scalar that cannot be the operand of a bound with this operator, or `None` if it
/// can.
pub(crate) fn invalid_operand(
    graph: &mut Graph,
    budget: &mut Budget,
    operator: Operator,
    value: Scalar,
) -> Option<Reason> {
    if matches!(operator, Operator::Match | Operator::NotMatch) {
        let valid =
            matches!(value, Scalar::Text(pattern) if regex(graph, budget, pattern).is_some());
        return (!valid).then(|| Reason::Uncomputable(graph.scalars.invalid_pattern(value)));
    }

    let refused = match value {
        Scalar::Bool(_) => operator != Operator::NotEqual,
        Scalar::Null => !matches!(operator, Operator::Equal | Operator::NotEqual),
        _ => false,
    };
    refused.then(|| {
        Reason::Text(format!(
            "invalid operand {} for bound {}",
            graph.scalars.display(value),
            operator.text()
        ))
    })
}

/// Whether the scalar or the bounds of a node exclude a scalar.
pub(crate) fn excludes(graph: &mut Graph, budget: &mut Budget, node: Node, scalar: Scalar) -> bool {
    if let Some(own) = graph.node(node).scalar {
        return !graph.scalars.same(own, scalar);
    }
    let Some(state) = graph.state(node) else {
        return false;
    };
    let bounds = state.bounds.clone();
    bounds
        .into_iter()
        .any(|bound| !satisfies(graph, budget, scalar, bound))
}
