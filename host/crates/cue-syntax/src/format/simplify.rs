//! Removes redundant quotes from labels.
//!
//! Kept true here: a label is unquoted only if no reference in its scope has the same name, because
//! the unquoted label would capture that reference.

use std::collections::HashMap;

use crate::ast::*;
use crate::literal::{is_plain_label, label};

/// For each enclosing struct, its labels and whether each may be unquoted.
type Scopes = Vec<HashMap<String, bool>>;

/// Unquotes labels in `declarations`, recursively.
pub(super) fn simplify(declarations: &mut [Declaration]) {
    struct_(declarations, &mut Vec::new());
}

/// Unquotes the labels among `declarations` that no reference inside them would be captured by, and
/// does the same in nested structs.
///
/// `scopes` has a map for each enclosing struct, in which a label is true until a reference with
/// its name is seen. All references must therefore be visited before any label is changed.
fn struct_(declarations: &mut [Declaration], scopes: &mut Scopes) {
    let mut scope = HashMap::new();
    for declaration in &*declarations {
        if let Declaration::Field(field) = declaration {
            declare_label(&field.label, &mut scope);
        }
    }
    scopes.push(scope);
    for declaration in &mut *declarations {
        declaration_references(declaration, scopes);
    }
    let scope = scopes.pop().unwrap_or_default();
    for declaration in declarations {
        if let Declaration::Field(field) = declaration
            && let Label::Literal(literal) = &field.label
            && literal.kind == LiteralKind::String
            && let Some(name) = unquoted_name(literal).filter(|name| scope.get(name) == Some(&true))
        {
            let span = literal.span;
            let comments = literal.comments.clone();
            field.label = Label::Identifier(Identifier {
                span,
                space: Space::Unset,
                name,
                comments,
            });
        }
    }
}

/// The value of a single-line, non-raw string, if it is also valid as an unquoted label.
fn unquoted_name(literal: &Literal) -> Option<String> {
    let simple = literal.text.starts_with(['"', '\''])
        && !literal.text.starts_with("\"\"\"")
        && !literal.text.starts_with("'''");
    Some(label(&literal.text)).filter(|name| simple && is_plain_label(name))
}

/// Adds the names that `label` declares, or would declare without quotes, to `scope`.
fn declare_label(label: &Label, scope: &mut HashMap<String, bool>) {
    match label {
        Label::Identifier(name) => {
            scope.insert(name.name.clone(), true);
        }
        Label::Literal(literal) => scope.extend(unquoted_name(literal).map(|name| (name, true))),
        Label::Alias(alias) => {
            scope.insert(alias.name.name.clone(), true);
            declare_label(&alias.label, scope);
        }
        Label::Parenthesised(_) | Label::Interpolation(_) | Label::Pattern(_) => {}
    }
}

/// Forbids unquoting `name` in the innermost scope that has a label of that name.
fn mark_referenced(name: &Identifier, scopes: &mut Scopes) {
    for scope in scopes.iter_mut().rev() {
        if let Some(free) = scope.get_mut(&name.name) {
            *free = false;
            return;
        }
    }
}

fn declaration_references(declaration: &mut Declaration, scopes: &mut Scopes) {
    match declaration {
        Declaration::Field(field) => {
            label_references(&mut field.label, scopes);
            references(&mut field.value, scopes);
        }
        Declaration::Let(node) => {
            mark_referenced(&node.name, scopes);
            references(&mut node.value, scopes);
        }
        Declaration::Embedding(node) => references(&mut node.value, scopes),
        Declaration::Comprehension(node) => comprehension(node, scopes),
        Declaration::Ellipsis(node) => node
            .value
            .iter_mut()
            .for_each(|value| references(value, scopes)),
        Declaration::Package(_)
        | Declaration::Import(_)
        | Declaration::Attribute(_)
        | Declaration::Comments(_)
        | Declaration::Bad(_) => {}
    }
}

/// Marks the references in a dynamic label or pattern.
fn label_references(label: &mut Label, scopes: &mut Scopes) {
    match label {
        Label::Identifier(_) | Label::Literal(_) => {}
        Label::Interpolation(node) => node
            .expressions
            .iter_mut()
            .for_each(|value| references(value, scopes)),
        Label::Parenthesised(node) => references(&mut node.inner, scopes),
        Label::Pattern(node) => node
            .elements
            .iter_mut()
            .for_each(|value| references(value, scopes)),
        Label::Alias(node) => label_references(&mut node.label, scopes),
    }
}

fn comprehension(node: &mut Comprehension, scopes: &mut Scopes) {
    for clause in &mut node.clauses {
        match clause {
            Clause::For(node) => {
                node.key.iter().for_each(|key| mark_referenced(key, scopes));
                mark_referenced(&node.value, scopes);
                references(&mut node.source, scopes);
            }
            Clause::If(node) => references(&mut node.condition, scopes),
            Clause::Let(node) => {
                mark_referenced(&node.name, scopes);
                references(&mut node.value, scopes);
            }
            Clause::Try(node) => {
                if let Some(binding) = &mut node.binding {
                    mark_referenced(&binding.name, scopes);
                    references(&mut binding.value, scopes);
                }
            }
        }
    }
    references(&mut node.value, scopes);
    if let Some(fallback) = &mut node.fallback {
        struct_(&mut fallback.body.declarations, scopes);
    }
}

/// Marks the references in `expression`, and simplifies the structs inside it.
fn references(expression: &mut Expression, scopes: &mut Scopes) {
    // Left operands can nest deeply, so iterate instead of recursing.
    let mut current = expression;
    loop {
        current = match current {
            Expression::Struct(node) => return struct_(&mut node.declarations, scopes),
            Expression::Identifier(name) => return mark_referenced(name, scopes),
            Expression::Interpolation(node) => {
                return node
                    .expressions
                    .iter_mut()
                    .for_each(|value| references(value, scopes));
            }
            Expression::List(node) => {
                return node
                    .elements
                    .iter_mut()
                    .for_each(|value| references(value, scopes));
            }
            Expression::Ellipsis(node) => {
                return node
                    .value
                    .iter_mut()
                    .for_each(|value| references(value, scopes));
            }
            Expression::Comprehension(node) => return comprehension(node, scopes),
            Expression::Alias(node) => {
                mark_referenced(&node.name, scopes);
                &mut node.value
            }
            Expression::Parenthesised(node) => &mut node.inner,
            Expression::Selector(node) => &mut node.operand,
            Expression::Index(node) => {
                references(&mut node.index, scopes);
                &mut node.operand
            }
            Expression::Slice(node) => {
                node.low.iter_mut().for_each(|low| references(low, scopes));
                node.high
                    .iter_mut()
                    .for_each(|high| references(high, scopes));
                &mut node.operand
            }
            Expression::Call(node) => {
                node.arguments
                    .iter_mut()
                    .for_each(|argument| references(argument, scopes));
                &mut node.function
            }
            Expression::Unary(node) => &mut node.operand,
            Expression::Binary(node) => {
                references(&mut node.right, scopes);
                &mut node.left
            }
            Expression::Postfix(node) => &mut node.operand,
            Expression::Bottom(_) | Expression::Literal(_) | Expression::Bad(_) => return,
        };
    }
}
