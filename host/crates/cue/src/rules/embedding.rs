//! Places conjuncts in the tree of occurrences, from which closedness is computed.

use super::closedness::OccurrenceList;
use crate::graph::{
    Closing, Conjunct, ConjunctInfo, Flags, Graph, InfoId, OccurrenceId, StructInfo,
};
use crate::program::{Declared, Expr, ExprId, StructId, StructLiteral};
use crate::{Map, Node};

/// The info of a literal that embeds something: an occurrence of its own.
fn embedding_literal(graph: &mut Graph, structure: &StructLiteral, info: InfoId) -> InfoId {
    let data = graph.info(info);
    let is_scope = !structure.grouped && !structure.explicit_open;
    let occurrence = if is_scope {
        graph.occurrences.push_scope(data.occurrence)
    } else {
        graph.occurrences.push(data.occurrence, false, Closing::No)
    };
    graph.push_info(ConjunctInfo { occurrence, ..data })
}

/// The occurrence of a reference to a definition: one per parent, target and level. In
/// `#A & {a: #A}`, the inner `#A` is no evidence for the outer.
pub(crate) fn definition_occurrence(
    graph: &mut Graph,
    parent: OccurrenceId,
    target: Node,
    node: Node,
) -> OccurrenceId {
    let level = graph.node(node).level;
    graph.occurrences.definition(parent, target, level)
}

/// The info of an embedded value. If `open`, the enclosing literal may add fields to it.
pub(crate) fn embedded_info(graph: &mut Graph, info: InfoId, open: bool) -> InfoId {
    let data = graph.info(info);
    let occurrence = graph.occurrences.push(data.occurrence, open, Closing::No);
    graph.push_info(ConjunctInfo { occurrence, ..data })
}

/// The info of a value in braces. They make it an embedding only in a scope, where that admits
/// more. A reference that a literal of the node has embedded already, as in `{if c {x}}`, stays
/// that embedding.
///
/// A scope is the occurrence of a struct literal with embeddings, inside which an embedded
/// definition also allows the literal's other fields. Returning `info` unchanged means that the
/// braces have no effect on closedness.
pub(crate) fn braced_info(
    graph: &mut Graph,
    node: Node,
    braces: &StructLiteral,
    value: ExprId,
    info: InfoId,
) -> InfoId {
    let occurrence = graph.info(info).occurrence;
    if braces.explicit_open || !graph.occurrences.is_in_scope(occurrence) {
        return info;
    }

    let around = graph.occurrences.get(occurrence);
    let embedder = || {
        graph
            .node(node)
            .structs
            .iter()
            .find(|one| graph.info(one.info).occurrence == around.parent)
    };
    // An operand of `&` is only a part of what was embedded.
    let is_whole = |literal: &StructLiteral| {
        graph.info(info).conditional || !encloses_embedding(graph, literal)
    };

    // Each of many iterations is embedded in its comprehension.
    let is_iteration =
        graph.info(info).conditional && graph.occurrences.get(around.parent).embedded;
    let is_embedded = around.embedded
        && graph.code().is_reference(value)
        && (is_iteration
            || embedder()
                .and_then(|one| graph.code().struct_literal(one.literal))
                .is_some_and(is_whole));
    if is_embedded {
        info
    } else {
        embedded_info(graph, info, true)
    }
}

/// The occurrence of an embedded reference. A literal that embeds one target twice has one
/// occurrence for it.
pub(crate) fn of_reference(
    graph: &mut Graph,
    node: Node,
    target: Node,
    conjunct: Conjunct,
    occurrence: OccurrenceId,
) -> OccurrenceId {
    let data = graph.occurrences.get(occurrence);
    if !data.embedded || data.closing != Closing::No {
        return occurrence;
    }

    // Literals are in the order of their frames, unless one was repeated.
    let structs = &graph.node(node).structs;
    let around = match structs.binary_search_by_key(&conjunct.env, |one| one.frame) {
        Ok(at) => structs.get(at),
        Err(_) => structs.iter().find(|one| one.frame == conjunct.env),
    };

    let literal =
        around.and_then(|StructInfo { literal, .. }| graph.code().struct_literal(*literal));
    let embeds = |declared: &Declared| matches!(declared, Declared::Embedding(value) if *value == conjunct.expr);
    if literal.is_none_or(|literal| {
        !literal.declarations.iter().any(embeds) || has_one_embedding(literal)
    }) {
        return occurrence;
    }
    graph.occurrences.embedding(occurrence, target)
}

/// Whether a literal has an occurrence to itself, and embeds a single value in it.
fn has_one_embedding(literal: &StructLiteral) -> bool {
    let mut embeddings = literal
        .declarations
        .iter()
        .filter(|declared| matches!(declared, Declared::Embedding(_)));
    !literal.braces && !literal.grouped && !literal.deferred && embeddings.nth(1).is_none()
}

/// For each conjunct of a node, a copy of its occurrence below `base`. The copies relate to each
/// other as the originals do, so a field that only refers to the node allows and refuses the same.
/// Empty where all conjuncts share one occurrence.
pub(crate) fn copy_occurrences(
    graph: &mut Graph,
    node: Node,
    base: OccurrenceId,
) -> Vec<OccurrenceId> {
    let originals: OccurrenceList = graph
        .node(node)
        .conjuncts
        .iter()
        .map(|conjunct| graph.info(conjunct.info).occurrence)
        .collect();

    // Only the part of the tree from the common ancestor down needs to be copied.
    let top = originals
        .iter()
        .copied()
        .reduce(|one, other| graph.occurrences.common_ancestor(one, other));
    let Some(top) = top.filter(|top| originals.iter().any(|original| original != top)) else {
        return Vec::new();
    };

    // Occurrences that share an ancestor must share its copy.
    let mut copies = Map::from_iter([(top, base)]);
    let copy = |mut at: OccurrenceId| {
        let mut missing = OccurrenceList::new();
        while !copies.contains_key(&at) {
            missing.push(at);
            at = graph.occurrences.get(at).parent;
        }
        missing.into_iter().rfold(copies[&at], |parent, original| {
            *copies
                .entry(original)
                .or_insert(graph.occurrences.push_copy(parent, original))
        })
    };
    originals.into_iter().map(copy).collect()
}

/// The info of a literal with embeddings: a new occurrence, unless it is only braces with nothing
/// to be the scope of. The files of a package share one, since they are one struct.
pub(crate) fn literal_info(
    graph: &mut Graph,
    node: Node,
    structure: &StructLiteral,
    info: InfoId,
) -> InfoId {
    if structure.braces && !encloses_embedding(graph, structure) {
        return info;
    }
    if !structure.grouped {
        return embedding_literal(graph, structure, info);
    }

    // The literal is a file. Reuse the occurrence of another file of the package, if there is one.
    let grouped = |literal: StructId| {
        graph
            .code()
            .struct_literal(literal)
            .is_some_and(|literal| literal.grouped)
    };
    let around = graph.info(info).occurrence;
    let structs = graph
        .node(node)
        .structs
        .iter()
        .filter(|StructInfo { literal, .. }| grouped(*literal));
    let other = structs
        .map(|StructInfo { info: other, .. }| *other)
        .find(|other| {
            graph
                .occurrences
                .is_literal_of(graph.info(*other).occurrence, around)
        });

    match other {
        Some(other) => {
            let occurrence = graph.info(other).occurrence;
            let data = graph.info(info);
            graph.push_info(ConjunctInfo { occurrence, ..data })
        }
        None => embedding_literal(graph, structure, info),
    }
}

/// Whether a literal embeds a conjunction with an operand that embeds something itself, as
/// `{{#A} & B}` does.
fn encloses_embedding(graph: &Graph, literal: &StructLiteral) -> bool {
    let code = graph.code();
    let embeds = |operand: ExprId| {
        matches!(code.expr(operand), Expr::Struct(_)) && !code.is_one_struct(operand)
    };
    let encloses = |value: ExprId| matches!(code.expr(value), Expr::Unify(operands) if code.operand_ids(operands).any(embeds));
    !literal.explicit_open
        && literal
            .declarations
            .iter()
            .any(|declared| matches!(declared, Declared::Embedding(value) if encloses(*value)))
}

/// Whether a definition closes a node at one level only. As in `cue`, it does if it is declared
/// with `close` and is not embedded.
pub(crate) fn is_closed_once(graph: &Graph, definition: Node, node: Node) -> bool {
    let is_named = graph.node(definition).label.is_definition();
    is_named
        && !graph.has(node, Flags::EMBEDS)
        && graph
            .node(definition)
            .conjuncts
            .iter()
            .any(|conjunct| graph.code().calls_close(conjunct.expr))
}

/// Whether a conjunct has the form `x...`.
pub(crate) fn is_opened(graph: &Graph, conjunct: Conjunct) -> bool {
    matches!(graph.code().expr(conjunct.expr), Expr::Open(_))
}
