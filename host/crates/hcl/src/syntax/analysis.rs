//! What an expression says without being evaluated.

use pravo_diag::{Diagnostic, Span};

use super::{Body, Call, Expression, ExpressionKind, For, Item, Step, StepKind};
use crate::limits::with_stack;
use crate::value::Value;

/// A variable with the steps after it that are constant: `a.b[0].c` in `a.b[0].c[i].d`.
#[derive(Clone, Copy, Debug)]
pub struct Reference<'e> {
    pub root: &'e str,
    /// Attributes, and indexes that are literals.
    pub steps: &'e [Step],
    /// The steps after those.
    pub rest: &'e [Step],
    pub span: Span,
}

impl<'e> Reference<'e> {
    pub(crate) fn new(root: &'e str, span: Span, steps: &'e [Step]) -> Self {
        let constant = steps
            .iter()
            .take_while(|step| step.name().is_some() || step.key().is_some())
            .count();
        let (steps, rest) = steps.split_at_checked(constant).unwrap_or_default();
        Self {
            root,
            steps,
            rest,
            span: steps.last().map_or(span, |last| span.to(last.span)),
        }
    }

    /// The name in the step at `index`, if that is an attribute.
    pub fn name(&self, index: usize) -> Option<&'e str> {
        self.steps.get(index)?.name()
    }
}

impl Step {
    pub fn name(&self) -> Option<&str> {
        if let StepKind::Attribute(name) = &self.kind {
            Some(name)
        } else {
            None
        }
    }

    /// The index, if it is a literal.
    pub fn key(&self) -> Option<&Value> {
        if let StepKind::Index(Expression {
            kind: ExpressionKind::Literal(key),
            ..
        }) = &self.kind
        {
            Some(key)
        } else {
            None
        }
    }
}

impl Expression {
    /// The references to the scope, in the order of the source. That includes those in branches
    /// that will not be taken.
    pub fn references(&self) -> Vec<Reference<'_>> {
        ExpressionUses::of(self).references
    }

    /// The calls of functions, at any depth.
    pub fn calls(&self) -> Vec<&Call> {
        ExpressionUses::of(self).calls
    }

    /// Whether it calls one of these built-in functions.
    pub fn may_call(&self, functions: &[&str]) -> bool {
        self.calls()
            .iter()
            .any(|call| functions.contains(&call.name.strip_prefix("core::").unwrap_or(&call.name)))
    }

    /// The expression for an argument that is read and not evaluated. In JSON, it is what the
    /// string says in the native syntax.
    pub(crate) fn as_written(&self) -> Result<&Self, Diagnostic> {
        if let ExpressionKind::JsonString(string) = &self.kind {
            string.expression()
        } else {
            Ok(self)
        }
    }

    /// A bare name, as in `ignore_changes = all`.
    pub fn as_keyword(&self) -> Option<&str> {
        self.as_reference()
            .filter(|reference| reference.steps.is_empty())
            .map(|reference| reference.root)
    }

    /// A reference and nothing more, as in `depends_on` or `moved`.
    pub fn as_reference(&self) -> Option<Reference<'_>> {
        self.as_traversal()
            .filter(|(_, rest)| rest.is_empty())
            .map(|(reference, _)| reference)
    }

    /// A reference and the steps after it, whose indexes may be expressions, as in
    /// `replace_triggered_by` or `import`.
    pub fn as_traversal(&self) -> Option<(Reference<'_>, &[Step])> {
        let written = self.as_written().ok()?;
        let (root, steps) = if let ExpressionKind::Traversal(root, steps) = &written.kind {
            (&**root, steps.as_slice())
        } else {
            (written, &[][..])
        };
        let name = match &root.kind {
            ExpressionKind::Variable(name) => &**name,
            // A provider has this name: `provider = null.other`.
            ExpressionKind::Literal(value) if value.is_null() => "null",
            _ => return None,
        };
        let reference = Reference::new(name, root.span, steps);
        Some((reference, reference.rest))
    }

    /// The elements of a tuple that is written out.
    pub fn as_list(&self) -> Option<&[Self]> {
        if let ExpressionKind::Tuple(elements) = &self.kind {
            Some(elements)
        } else {
            None
        }
    }

    /// The items of an object that is written out, as in `providers`.
    pub fn as_map(&self) -> Option<&[Item]> {
        if let ExpressionKind::Object(items) | ExpressionKind::JsonObject(items) = &self.kind {
            Some(items)
        } else {
            None
        }
    }
}

impl Body {
    /// Whether one of these functions may be called at any depth.
    pub fn may_call(&self, functions: &[&str]) -> bool {
        self.may_have_argument(&mut |value| value.may_call(functions))
    }

    /// Whether `is_wanted` holds for an argument at any depth. That cannot be ruled out for JSON
    /// that is valid only if some of its properties are blocks.
    pub fn may_have_argument(&self, is_wanted: &mut dyn FnMut(&Expression) -> bool) -> bool {
        let Ok(content) = self.content(|_| None) else {
            return true;
        };
        content
            .attributes
            .iter()
            .any(|attribute| is_wanted(&attribute.value))
            || content
                .blocks
                .iter()
                .any(|block| with_stack(|| block.body.may_have_argument(is_wanted)))
    }
}

/// What an expression uses.
#[derive(Default)]
pub(crate) struct ExpressionUses<'e> {
    pub(crate) references: Vec<Reference<'e>>,
    calls: Vec<&'e Call>,
    /// How many expressions were looked at.
    pub(crate) size: usize,
    /// The variables of the `for`s around the current place.
    bound: Vec<&'e str>,
}

impl<'e> ExpressionUses<'e> {
    pub(crate) fn of(expression: &'e Expression) -> Self {
        let mut uses = Self::default();
        uses.visit(expression);
        uses
    }

    /// Records the references and calls in `expression`, at any depth.
    fn visit(&mut self, expression: &'e Expression) {
        self.size += 1;
        with_stack(|| match &expression.kind {
            ExpressionKind::Literal(_) => {}
            ExpressionKind::Variable(name) => self.visit_variable(name, expression.span, &[]),
            ExpressionKind::Traversal(root, steps) => {
                match &root.kind {
                    ExpressionKind::Variable(name) => self.visit_variable(name, root.span, steps),
                    _ => self.visit(root),
                }
                self.visit_steps(steps);
            }
            ExpressionKind::Tuple(parts) | ExpressionKind::Template(parts) => self.visit_all(parts),
            ExpressionKind::Object(items) | ExpressionKind::JsonObject(items) => {
                for Item { key, value } in items {
                    // A key that is a bare name stands for itself, and not for a variable.
                    if !matches!(key.kind, ExpressionKind::Variable(_)) {
                        self.visit(key);
                    }
                    self.visit(value);
                }
            }
            ExpressionKind::Interpolation(inner)
            | ExpressionKind::Parentheses(inner)
            | ExpressionKind::Negate(inner)
            | ExpressionKind::Not(inner) => {
                self.visit(inner);
            }
            ExpressionKind::Call(call) => self.visit_call(call),
            ExpressionKind::Operation(first, rest) => {
                self.visit(first);
                self.visit_all(rest.iter().map(|(_, operand)| operand));
            }
            ExpressionKind::Conditional(choice) => {
                self.visit_all([&choice.condition, &choice.then, &choice.otherwise])
            }
            ExpressionKind::For(each) | ExpressionKind::Repetition(each) => self.visit_for(each),
            ExpressionKind::JsonString(string) => self.visit_all(string.template().ok()),
        });
    }

    fn visit_all(&mut self, expressions: impl IntoIterator<Item = &'e Expression>) {
        expressions
            .into_iter()
            .for_each(|expression| self.visit(expression));
    }

    /// Records a call and visits its arguments. In the type argument of `convert`, names such as
    /// `string` are not references.
    fn visit_call(&mut self, call: &'e Call) {
        self.calls.push(call);
        let ("convert" | "core::convert", [value, ty]) = (&*call.name, call.arguments.as_slice())
        else {
            return self.visit_all(&call.arguments);
        };
        self.visit(value);
        let outer = self.bound.len();
        self.bound.extend(["any", "bool", "number", "string"]);
        self.visit(ty);
        self.bound.truncate(outer);
    }

    fn visit_variable(&mut self, name: &'e str, span: Span, steps: &'e [Step]) {
        if !self.bound.contains(&name) {
            self.references.push(Reference::new(name, span, steps));
        }
    }

    fn visit_steps(&mut self, steps: &'e [Step]) {
        for step in steps {
            match &step.kind {
                StepKind::Attribute(_) => {}
                StepKind::Index(index) => self.visit(index),
                StepKind::Splat(steps) => self.visit_steps(steps),
            }
        }
    }

    /// Visits a `for`, whose variables hide those of the scope everywhere but in its collection.
    fn visit_for(&mut self, each: &'e For) {
        self.visit(&each.collection);
        let outer = self.bound.len();
        self.bound.extend(
            each.key_name
                .as_deref()
                .into_iter()
                .chain([&*each.value_name]),
        );
        self.visit_all(each.key.iter().chain([&each.value]).chain(&each.condition));
        self.bound.truncate(outer);
    }
}
