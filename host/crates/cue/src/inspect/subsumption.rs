//! Subsumption: whether every instance of one value is an instance of another.

use super::shapes::{self, Choice};
use super::{expressions, fields};
use crate::eval::Evaluator;
use crate::graph::{BottomId, Disjunct, Run};
use crate::program::{ExprId, Presence};
use crate::rules::branches;
use crate::{Kinds, Node};

/// Whether `wide` subsumes `narrow`, ignoring closedness. False where constraints cannot be
/// compared.
pub(crate) fn subsumes(eval: &mut Evaluator, wide: Node, narrow: Node) -> Run<bool> {
    stacker::maybe_grow(64 * 1024, 4 * 1024 * 1024, || {
        for node in [wide, narrow] {
            eval.step(node, ExprId::NONE)?;
            eval.ensure(node)?;
        }
        let wide = eval.graph.deref(wide);
        let narrow = eval.graph.deref(narrow);
        if wide == narrow {
            return Ok(true);
        }
        let disjuncts = |node: Node| match eval
            .graph
            .state(node)
            .map_or(&[][..], |state| &state.disjuncts)
        {
            [] => vec![branches::as_disjunct(&eval.graph, node)],
            many => many.iter().map(|(disjunct, _)| *disjunct).collect(),
        };
        let all = disjuncts(wide);
        let some = disjuncts(narrow);
        for part in some {
            let mut covered = false;
            for whole in &all {
                covered = covered || subsumes_disjunct(eval, *whole, part)?;
            }
            if !covered {
                return Ok(false);
            }
        }
        Ok(true)
    })
}

/// [`subsumes`] for disjuncts.
pub(crate) fn subsumes_choice(eval: &mut Evaluator, wide: &Choice, narrow: &Choice) -> Run<bool> {
    if let (Choice::Node(wide), Choice::Node(narrow)) = (wide, narrow) {
        return subsumes(eval, *wide, *narrow);
    }
    let mut disjunct = |choice: &Choice| match choice {
        Choice::Scalar(value) => eval.graph.scalars.value_scalar(value).map(Disjunct::Scalar),
        Choice::Kinds(kinds) => Some(Disjunct::Kinds(*kinds)),
        Choice::Node(node) => Some(branches::as_disjunct(&eval.graph, eval.graph.deref(*node))),
    };
    match (disjunct(wide), disjunct(narrow)) {
        (Some(wide), Some(narrow)) => subsumes_disjunct(eval, wide, narrow),
        _ => Ok(false),
    }
}

/// [`subsumes`] for one branch of each value.
fn subsumes_disjunct(eval: &mut Evaluator, wide: Disjunct, narrow: Disjunct) -> Run<bool> {
    Ok(match (wide, narrow) {
        (Disjunct::Scalar(wide), Disjunct::Scalar(narrow)) => eval.graph.scalars.same(wide, narrow),
        (Disjunct::Scalar(_), _) => false,
        (Disjunct::Kinds(kinds), Disjunct::Scalar(scalar)) => {
            kinds.contains(eval.graph.scalars.kind(scalar))
        }
        (Disjunct::Kinds(wide), Disjunct::Kinds(narrow)) => wide.contains(narrow),
        (Disjunct::Kinds(kinds), Disjunct::Node(node)) => {
            kinds.contains(shapes::bounded_kinds(&eval.graph, node))
        }
        (Disjunct::Node(node), Disjunct::Scalar(scalar)) => eval.admits(node, scalar),
        (Disjunct::Node(node), Disjunct::Kinds(kinds)) => {
            !eval.graph.is_constrained(node) && eval.graph.node(node).kinds.contains(kinds)
        }
        (Disjunct::Node(wide), Disjunct::Node(narrow)) => {
            subsumes_node(eval, eval.graph.deref(wide), eval.graph.deref(narrow))?
        }
    })
}

/// [`subsumes`] for two nodes that are not disjunctions.
fn subsumes_node(eval: &mut Evaluator, wide: Node, narrow: Node) -> Run<bool> {
    let kinds = eval.graph.node(wide).kinds;
    if !kinds.contains(eval.graph.node(narrow).kinds)
        || eval.graph.node(narrow).bottom != BottomId::NONE
    {
        return Ok(false);
    }
    if eval.graph.is_composite(wide) && eval.graph.is_composite(narrow) {
        return if kinds == Kinds::LIST {
            subsumes_list(eval, wide, narrow)
        } else {
            subsumes_struct(eval, wide, narrow)
        };
    }
    if !eval.graph.is_constrained(wide) {
        return Ok(true);
    }
    // `wide` subsumes `narrow` if unifying them yields `narrow`.
    let both = expressions::conjunction(eval, &[narrow, wide], narrow)?;
    eval.identical(both, narrow)
}

/// Whether each regular field of `wide` subsumes the same field of `narrow`. Only an optional field
/// may be missing there.
fn subsumes_struct(eval: &mut Evaluator, wide: Node, narrow: Node) -> Run<bool> {
    fields::optional_fields(eval, wide);
    for arc in eval.graph.node(wide).arcs.clone() {
        let label = eval.graph.node(arc).label;
        let presence = eval.graph.node(arc).presence;
        let other = eval
            .graph
            .find_arc(narrow, label)
            .filter(|other| eval.graph.node(*other).presence <= presence);
        let covered = match other {
            Some(other) => subsumes(eval, arc, other)?,
            None => presence == Presence::Optional,
        };
        if label.is_regular() && !covered {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether `wide` allows every length that `narrow` allows, and subsumes each of its elements.
fn subsumes_list(eval: &mut Evaluator, wide: Node, narrow: Node) -> Run<bool> {
    let rest = fields::any_element(eval, wide)?;
    let other_rest = fields::any_element(eval, narrow)?;
    let all = fields::elements(eval, wide)?;
    let some = fields::elements(eval, narrow)?;
    if some.len() < all.len() || rest.is_none() && (some.len() > all.len() || other_rest.is_some())
    {
        return Ok(false);
    }
    for (at, narrow) in some.into_iter().chain(other_rest).enumerate() {
        if let Some(wide) = all.get(at).copied().or(rest)
            && !subsumes(eval, wide, narrow)?
        {
            return Ok(false);
        }
    }
    Ok(true)
}
