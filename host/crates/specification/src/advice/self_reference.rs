//! Refuses `size: size`, which is meant to pass on an outer value, but refers to the field
//! itself.

use pravo_cue::syntax::ast::{BinaryOperator, Declaration, Expression, Field, File};
use pravo_diag::{Diagnostic, Severity, codes};

use super::hides_outer_field;
use super::site::{NameBinding, SourceSite};
use super::syntax::{Node, identifier, label};
use super::warnings::MOST;
use crate::load::Package;

/// The most fields of a package whose scopes are searched.
const MOST_EXAMINED: usize = 200;

/// Finds the fields that refer only to themselves. `packages` are the root and its imports, and
/// `module` is the path of the root's module.
///
/// The user cannot edit another module, so a value that is lost there is only a warning. A provider
/// instance that is lost is an error everywhere.
pub(crate) fn self_references(packages: &[Package], module: Option<&str>) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    for (index, package) in packages.iter().enumerate() {
        let is_own = index == 0 || package.is_in_module(module);
        found.extend(in_package(package, is_own));
    }
    found.sort_by_key(|one| !one.is_error());
    found.truncate(MOST);
    found
}

fn in_package(package: &Package, is_own: bool) -> Vec<Diagnostic> {
    let fields = package
        .files
        .iter()
        .flat_map(|file| Node::File(file).descendants())
        .filter_map(Node::field);
    let suspects =
        fields.filter_map(|field| Some((field, operand_named(&field.value, label(field)?)?)));
    suspects
        .take(MOST_EXAMINED)
        .filter_map(|(field, reference)| {
            let mut found = error(&package.files, field, reference)?;
            if !is_own && !is_named_like_instance(field) {
                found.severity = Severity::Warning;
            }
            Some(found)
        })
        .collect()
}

fn is_named_like_instance(field: &Field) -> bool {
    label(field).is_some_and(|name| name.starts_with('$'))
}

/// Finds a reference to `name` that is the whole `value`, or one of its conjuncts, alternatives or
/// embeddings. CUE ignores such a reference if it leads back to the same value.
fn operand_named<'a>(value: &'a Expression, name: &str) -> Option<&'a Expression> {
    let value = value.without_closedness();
    match value {
        Expression::Parenthesised(node) => operand_named(&node.inner, name),
        Expression::Binary(node)
            if matches!(
                node.operator,
                BinaryOperator::Unification | BinaryOperator::Disjunction
            ) =>
        {
            node.operands()
                .into_iter()
                .find_map(|operand| match operand {
                    Expression::Unary(default) if node.operator == BinaryOperator::Disjunction => {
                        operand_named(&default.operand, name)
                    }
                    other => operand_named(other, name),
                })
        }
        Expression::Struct(node) => {
            node.declarations
                .iter()
                .find_map(|declaration| match declaration {
                    Declaration::Embedding(embedding) => operand_named(&embedding.value, name),
                    _ => None,
                })
        }
        _ => (identifier(value) == Some(name)).then_some(value),
    }
}

/// Whether the struct of `field` is merged into a struct that also declares `name`. For example,
/// `{size: 3, #App & {size: size}}` declares one field twice, so nothing is lost.
fn is_embedded_next_to(site: &SourceSite<'_>, field: &Field, name: &str) -> bool {
    let is_same_struct =
        |node: &&Node<'_>| match node.expression().map(Expression::without_closedness) {
            Some(Expression::Binary(binary)) => binary.operator == BinaryOperator::Unification,
            Some(other) => matches!(other, Expression::Struct(_) | Expression::Parenthesised(_)),
            None => node.field().is_none(),
        };
    let around = site
        .nodes
        .iter()
        .skip_while(|node| node.span() != field.span || node.field().is_none())
        .skip(1);
    for node in around.take_while(is_same_struct) {
        let is_in_let = |one: &Declaration| matches!(one, Declaration::Let(one) if one.span.start <= field.span.start && field.span.end <= one.span.end);
        if node.declarations().iter().any(is_in_let) {
            break;
        }
        if node
            .fields()
            .any(|other| label(other) == Some(name) && other.span != field.span)
        {
            return true;
        }
    }
    false
}

/// The error for `field`, if its `reference` resolves to the field itself although an outer scope
/// declares the same name. `$aws: $aws` is an error even if there is no outer `$aws`.
fn error(files: &[File], field: &Field, reference: &Expression) -> Option<Diagnostic> {
    let name = label(field)?;
    let site = SourceSite::new(files, reference.span())?;
    let bindings = site.bindings(name);
    let [NameBinding::Fields(inner), outer @ ..] = bindings.as_slice() else {
        return None;
    };
    inner.iter().find(|other| other.span == field.span)?;

    let Some(outer) = outer.first() else {
        let is_alone = inner.len() == 1 && identifier(&field.value).is_some();
        return (is_alone && is_named_like_instance(field)).then(|| without_outer(field, name));
    };
    if matches!(outer, NameBinding::Fields(_)) && is_embedded_next_to(&site, field, name) {
        return None;
    }

    let help = if name.starts_with(['_', '#']) {
        format!("declare `let outer = {name}` outside these braces, and write {name}: outer")
    } else {
        hides_outer_field(
            name,
            if identifier(&field.value).is_some() {
                name
            } else {
                "…"
            },
        )
    };
    let summary =
        format!("{name} refers to itself, so it does not get the value of the outer {name}");
    Some(
        Diagnostic::error(codes::SPECIFICATION_SELF_REFERENCE, summary)
            .at(field.label.span(), "")
            .with_help(help),
    )
}

fn without_outer(field: &Field, name: &str) -> Diagnostic {
    Diagnostic::error(
        codes::SPECIFICATION_SELF_REFERENCE,
        format!("{name} refers to itself, and there is no outer {name}"),
    )
    .at(field.label.span(), "")
    .with_help(format!(
        "pass a provider instance that you have declared: \"{name}\": INSTANCE"
    ))
}
