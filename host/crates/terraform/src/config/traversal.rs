//! References and addresses that are read and not evaluated, as in `depends_on` or `moved`.

use pravo_diag::Span;
use pravo_hcl::number::Number;
use pravo_hcl::syntax::{self, Expression, ExpressionKind, StepKind};
use pravo_hcl::value::{Name, Value};
use pravo_model::specification::Kind;

use super::blocks::{Decoded, invalid};
use super::{AddressPart, MoveEndpoint};
use crate::address::{Key, ResourceName};

pub(super) enum TraversalStep {
    Name(Name),
    Key(Key),
    /// An index that has to be evaluated.
    Computed,
}

pub(super) struct Traversal {
    /// The first step is always a name.
    pub(super) steps: Vec<TraversalStep>,
    pub(super) span: Span,
}

impl Traversal {
    /// A traversal whose indexes may be expressions.
    pub(super) fn of(expression: &Expression) -> Option<Self> {
        let (reference, rest) = expression.as_traversal()?;
        let steps = reference
            .steps
            .iter()
            .chain(rest)
            .map(|step| match (&step.kind, step.key()) {
                (StepKind::Attribute(name), _) => Some(TraversalStep::Name(name.clone())),
                (_, Some(literal)) => key(literal).map(TraversalStep::Key),
                (StepKind::Index(_), None) => Some(TraversalStep::Computed),
                (StepKind::Splat(_), None) => None,
            });
        Some(Self {
            steps: [Some(TraversalStep::Name(reference.root.into()))]
                .into_iter()
                .chain(steps)
                .collect::<Option<_>>()?,
            span: expression.span,
        })
    }

    pub(super) fn constant(expression: &Expression) -> Option<Self> {
        Self::of(expression).filter(|traversal| {
            !traversal
                .steps
                .iter()
                .any(|step| matches!(step, TraversalStep::Computed))
        })
    }

    /// A constant traversal, which may be in quotes as before Terraform 0.12.
    pub(super) fn legacy(expression: &Expression) -> Option<Self> {
        let ExpressionKind::Literal(quoted) = &expression.kind else {
            return Self::constant(expression);
        };
        let Some(text) = quoted.as_str() else {
            return Self::constant(expression);
        };
        let inside = syntax::parse_expression(expression.span.file, text).ok()?;
        Some(Self {
            span: expression.span,
            ..Self::constant(&inside)?
        })
    }

    /// The expression for a constant traversal.
    pub(super) fn expression(&self) -> Option<Expression> {
        let span = self.span;
        let [TraversalStep::Name(root), rest @ ..] = &self.steps[..] else {
            return None;
        };
        let index = |value| StepKind::Index(Expression::new(ExpressionKind::Literal(value), span));
        let steps = rest.iter().map(|step| {
            let kind = match step {
                TraversalStep::Name(name) => StepKind::Attribute(name.clone()),
                TraversalStep::Key(Key::Name(name)) => index(Value::string(name)),
                TraversalStep::Key(Key::Index(position)) => {
                    index(Number::from(i64::try_from(*position).ok()?).into())
                }
                TraversalStep::Computed => return None,
            };
            Some(syntax::Step { kind, span })
        });
        let root = Expression::new(ExpressionKind::Variable(root.clone()), span);
        Some(Expression::new(
            ExpressionKind::Traversal(root.into(), steps.collect::<Option<_>>()?),
            span,
        ))
    }

    /// The module or resource that the traversal starts with, and the steps after that. Computed
    /// keys are left out.
    pub(super) fn address(&self) -> Option<(MoveEndpoint, &[TraversalStep])> {
        let mut address = MoveEndpoint::new();
        let mut rest = &self.steps[..];
        while !rest.is_empty() && !matches!(address.last(), Some((AddressPart::Resource(_), _))) {
            let (part, after) = part(rest)?;
            let (key, after) = match after {
                [TraversalStep::Key(key), after @ ..] => (Some(key.clone()), after),
                [TraversalStep::Computed, after @ ..] => (None, after),
                _ => (None, after),
            };
            address.push((part, key));
            rest = after;
        }
        Some((address, rest))
    }
}

fn key(literal: &Value) -> Option<Key> {
    literal
        .as_str()
        .map(|name| Key::Name(name.into()))
        .or_else(|| Some(Key::Index(literal.as_number()?.to_i64()?.try_into().ok()?)))
}

/// Splits the module call or the resource off the start of `steps`.
fn part(steps: &[TraversalStep]) -> Option<(AddressPart, &[TraversalStep])> {
    let [TraversalStep::Name(first), after @ ..] = steps else {
        return None;
    };
    let (kind, steps) = match (&**first, after) {
        ("module", [TraversalStep::Name(name), rest @ ..]) => {
            return Some((AddressPart::Call(name.clone()), rest));
        }
        ("module" | "var" | "local" | "path" | "terraform" | "count" | "each" | "self", _) => {
            return None;
        }
        ("data", _) => (Kind::Data, after),
        ("ephemeral", _) => (Kind::Ephemeral, after),
        ("resource", _) => (Kind::Resource, after),
        _ => (Kind::Resource, steps),
    };
    let [
        TraversalStep::Name(type_name),
        TraversalStep::Name(name),
        rest @ ..,
    ] = steps
    else {
        return None;
    };
    Some((
        AddressPart::Resource(ResourceName {
            kind,
            type_name: type_name.clone(),
            name: name.clone(),
        }),
        rest,
    ))
}

/// The elements of a list that has to be written out.
pub(super) fn list<'e>(expression: &'e Expression, name: &str) -> Decoded<&'e [Expression]> {
    expression.as_list().ok_or_else(|| {
        invalid(
            expression.span,
            format!("`{name}` must be a list that is written out in brackets"),
        )
    })
}
