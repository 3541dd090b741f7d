//! Visits the names in a file, in the order of the text.

use crate::syntax::ast::*;

/// Callbacks of a traversal.
pub(crate) trait Visitor {
    /// A struct or file begins.
    fn enter(&mut self, _: &[Declaration]) {}
    /// The struct or file that was entered last ends.
    fn leave(&mut self) {}
    /// The name of a `let` of a struct.
    fn binding(&mut self, _: &mut Identifier) {}
    /// A name that stands for a value.
    fn identifier(&mut self, identifier: &mut Identifier);
}

/// Visits a struct or file.
pub(crate) fn declarations(all: &mut [Declaration], visit: &mut dyn Visitor) {
    visit.enter(all);
    all.iter_mut()
        .for_each(|declaration| visit_declaration(declaration, visit));
    visit.leave();
}

fn visit_declaration(declaration: &mut Declaration, visit: &mut dyn Visitor) {
    match declaration {
        Declaration::Field(field) => {
            match &mut field.label {
                Label::Interpolation(node) => expressions(&mut node.expressions, visit),
                Label::Parenthesised(node) => expression(&mut node.inner, visit),
                Label::Pattern(node) => expressions(&mut node.elements, visit),
                _ => {}
            }
            expression(&mut field.value, visit);
        }
        Declaration::Let(node) => {
            visit.binding(&mut node.name);
            expression(&mut node.value, visit);
        }
        Declaration::Embedding(node) => expression(&mut node.value, visit),
        Declaration::Comprehension(node) => comprehension(node, visit),
        Declaration::Ellipsis(node) => expressions(node.value.as_mut_slice(), visit),
        _ => {}
    }
}

fn comprehension(node: &mut Comprehension, visit: &mut dyn Visitor) {
    for clause in &mut node.clauses {
        match clause {
            Clause::For(clause) => expression(&mut clause.source, visit),
            Clause::If(clause) => expression(&mut clause.condition, visit),
            Clause::Let(clause) => expression(&mut clause.value, visit),
            Clause::Try(clause) => {
                if let Some(binding) = &mut clause.binding {
                    expression(&mut binding.value, visit);
                }
            }
        }
    }
    expression(&mut node.value, visit);
    if let Some(fallback) = &mut node.fallback {
        declarations(&mut fallback.body.declarations, visit);
    }
}

fn expressions(all: &mut [Expression], visit: &mut dyn Visitor) {
    all.iter_mut().for_each(|inner| expression(inner, visit));
}

fn expression(node: &mut Expression, visit: &mut dyn Visitor) {
    stacker::maybe_grow(64 * 1024, 1024 * 1024, || parts(node, visit));
}

fn parts(node: &mut Expression, visit: &mut dyn Visitor) {
    match node {
        Expression::Identifier(name) => visit.identifier(name),
        Expression::Interpolation(node) => expressions(&mut node.expressions, visit),
        Expression::Struct(node) => declarations(&mut node.declarations, visit),
        Expression::List(node) => expressions(&mut node.elements, visit),
        Expression::Ellipsis(node) => expressions(node.value.as_mut_slice(), visit),
        Expression::Comprehension(node) => comprehension(node, visit),
        Expression::Alias(node) => expression(&mut node.value, visit),
        Expression::Parenthesised(node) => expression(&mut node.inner, visit),
        Expression::Selector(node) => expression(&mut node.operand, visit),
        Expression::Index(node) => {
            expression(&mut node.operand, visit);
            expression(&mut node.index, visit);
        }
        Expression::Slice(node) => {
            expression(&mut node.operand, visit);
            expressions(node.low.as_mut_slice(), visit);
            expressions(node.high.as_mut_slice(), visit);
        }
        Expression::Call(node) => {
            expression(&mut node.function, visit);
            expressions(&mut node.arguments, visit);
        }
        Expression::Unary(node) => expression(&mut node.operand, visit),
        Expression::Binary(node) => {
            expression(&mut node.left, visit);
            expression(&mut node.right, visit);
        }
        Expression::Postfix(node) => expression(&mut node.operand, visit),
        Expression::Bottom(_) | Expression::Literal(_) | Expression::Bad(_) => {}
    }
}
