//! Which fields an unevaluated expression may declare, judged by its syntax.

use crate::graph::Scalar;
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, Expr, ExprId, Program, StructId};

/// How deep the bodies of comprehensions are looked into.
pub(crate) const SEARCH_DEPTH: u32 = 32;

/// Whether a computed declaration of a literal may allow a field of this label.
pub(super) fn deferred_allows(
    program: &Program,
    literal: StructId,
    label: Label,
    depth_left: u32,
) -> bool {
    let declarations = program.code.declarations(literal);
    declarations.iter().any(|declared| match declared {
        Declared::Comprehension(id) => {
            program
                .code
                .comprehension(ComprehensionId(*id))
                .is_none_or(|comprehension| {
                    let bodies = [Some(comprehension.value), comprehension.fallback];
                    bodies
                        .into_iter()
                        .flatten()
                        .any(|body| value_allows(program, body, label, depth_left))
                })
        }
        Declared::Dynamic { .. } => true,
        Declared::Pattern { pattern, .. } => !matches!(
            program.code.expr(*pattern),
            Expr::Kind(_) | Expr::Text(_) | Expr::Bound { .. }
        ),
        Declared::Field(_) | Declared::Embedding(_) => false,
    })
}

/// Whether a value may allow a field of this label.
fn value_allows(program: &Program, value: ExprId, label: Label, depth_left: u32) -> bool {
    let Expr::Struct(literal) = program.code.expr(value) else {
        return !is_scalar(program.code.expr(value));
    };
    let Some(structure) = program
        .code
        .struct_literal(StructId(literal))
        .filter(|_| depth_left > 0)
    else {
        return true;
    };
    let own = |declared: &Declared| match declared {
        Declared::Field(field) => field.label == label,
        Declared::Embedding(value) => value_allows(program, *value, label, depth_left - 1),
        Declared::Pattern { .. } => true,
        Declared::Dynamic { .. } | Declared::Comprehension(_) => false,
    };
    structure.open
        || structure.declarations.iter().any(own)
        || deferred_allows(program, StructId(literal), label, depth_left - 1)
}

/// Whether a comprehension declares the field at a path by its name, not by a computed label or a
/// reference.
pub(crate) fn comprehension_names(
    program: &Program,
    id: ComprehensionId,
    path: &[Label],
    depth_left: u32,
) -> bool {
    let Some(comprehension) = program.code.comprehension(id) else {
        return false;
    };
    [Some(comprehension.value), comprehension.fallback]
        .into_iter()
        .flatten()
        .any(|body| value_names(program, body, path, depth_left))
}

/// Whether an expression declares the field at `path` and spells out its last label. The answer is
/// also true once `depth_left` is used up.
fn value_names(program: &Program, value: ExprId, path: &[Label], depth_left: u32) -> bool {
    let (Some((first, rest)), Some(depth_left)) = (path.split_first(), depth_left.checked_sub(1))
    else {
        return true;
    };
    let names = |declared: &Declared| match declared {
        Declared::Field(field) => {
            field.label == *first && value_names(program, field.slot.value, rest, depth_left)
        }
        Declared::Pattern { slot, .. } | Declared::Dynamic { slot, .. } => {
            !rest.is_empty() && value_names(program, slot.value, rest, depth_left)
        }
        Declared::Embedding(value) => value_names(program, *value, path, depth_left),
        Declared::Comprehension(id) => {
            comprehension_names(program, ComprehensionId(*id), path, depth_left)
        }
    };
    match program.code.expr(value) {
        Expr::Struct(literal) => program
            .code
            .struct_literal(StructId(literal))
            .is_some_and(|literal| literal.declarations.iter().any(names)),
        Expr::Disjunction(operands) | Expr::Unify(operands) => program
            .code
            .operand_ids(operands)
            .any(|operand| value_names(program, operand, path, depth_left)),
        _ => false,
    }
}

/// Whether an expression is certain to have no fields.
pub(super) fn is_scalar(expr: Expr) -> bool {
    Scalar::literal(expr).is_some()
        || matches!(
            expr,
            Expr::Interpolation { .. }
                | Expr::Binary { .. }
                | Expr::Not(_)
                | Expr::Negate(_)
                | Expr::Plus(_)
        )
}
