//! Makes the fields of a rule required where the rule could otherwise supply them to the plan's
//! data, and so pass although they are missing.

use std::sync::Arc;

use pravo_cue::syntax::ast::{Constraint, Expression, Field, UnaryOperator};
use pravo_diag::Span;

use crate::advice::syntax::Node;
use crate::literals;
use crate::load::Package;

/// Turns `team: …` into `team!: …` in the `structs` of a package.
pub(super) fn require_fields(package: &mut Package, structs: &[Span]) {
    let mut labels = Vec::new();
    for file in package.files.iter() {
        for node in Node::File(file).descendants() {
            if let Some(expression) = node.expression()
                && structs.contains(&expression.span())
            {
                collect_labels(expression, &mut labels);
            }
        }
    }
    if labels.is_empty() {
        return;
    }

    for file in Arc::make_mut(&mut package.files) {
        file.visit_fields(&mut |field, _| {
            if labels.contains(&field.label.span()) {
                field.constraint = Some(Constraint::Required);
            }
        });
    }
}

/// Adds the labels of the rules in a struct, and in the structs that those rules have as values.
fn collect_labels(value: &Expression, labels: &mut Vec<Span>) {
    for field in Node::Expression(value)
        .fields()
        .filter(|field| is_rule(field))
    {
        labels.push(field.label.span());
        collect_labels(&field.value, labels);
    }
}

/// Whether a field states what the data must have. A hidden field is a helper, and a field with a
/// default supplies a missing value on purpose.
fn is_rule(field: &Field) -> bool {
    let name = literals::name(field.label.without_alias());
    let is_regular = name.is_some_and(|name| !name.starts_with(['_', '#']));
    let is_default = |operand: &Expression| matches!(operand, Expression::Unary(unary) if unary.operator == UnaryOperator::Default);
    let has_default = match &field.value {
        Expression::Binary(choice) => choice.operands().into_iter().any(is_default),
        _ => false,
    };
    is_regular && field.constraint.is_none() && !has_default
}
