//! References and addresses that are read and not evaluated, as in `depends_on` or `moved`.

use pravo_diag::Span;
use pravo_hcl::number::Number;
use pravo_hcl::syntax::{self, Expression, ExpressionKind, StepKind};
use pravo_hcl::value::{Name, Value};
use pravo_model::specification::Kind;

use super::blocks::{Decoded, invalid};
use super::{Endpoint, Part};
use crate::address::{Key, ResourceName};

pub(super) enum Step {
    Name(Name),
    Key(Key),
    /// An index that has to be evaluated.
    Computed,
}

pub(super) struct Traversal {
    /// The first step is always a name.
    pub(super) steps: Vec<Step>,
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
                (StepKind::Attribute(name), _) => Some(Step::Name(name.clone())),
                (_, Some(literal)) => key(literal).map(Step::Key),
                (StepKind::Index(_), None) => Some(Step::Computed),
                (StepKind::Splat(_), None) => None,
            });
        Some(Self {
            steps: [Some(Step::Name(reference.root.into()))]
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
                .any(|step| matches!(step, Step::Computed))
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
        let [Step::Name(root), rest @ ..] = &self.steps[..] else {
            return None;
        };
        let index = |value| StepKind::Index(Expression::new(ExpressionKind::Literal(value), span));
        let steps = rest.iter().map(|step| {
            let kind = match step {
                Step::Name(name) => StepKind::Attribute(name.clone()),
                Step::Key(Key::Name(name)) => index(Value::string(name)),
                Step::Key(Key::Index(position)) => {
                    index(Number::from(i64::try_from(*position).ok()?).into())
                }
                Step::Computed => return None,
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
    pub(super) fn address(&self) -> Option<(Endpoint, &[Step])> {
        let mut address = Endpoint::new();
        let mut rest = &self.steps[..];
        while !rest.is_empty() && !matches!(address.last(), Some((Part::Resource(_), _))) {
            let (part, after) = part(rest)?;
            let (key, after) = match after {
                [Step::Key(key), after @ ..] => (Some(key.clone()), after),
                [Step::Computed, after @ ..] => (None, after),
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
fn part(steps: &[Step]) -> Option<(Part, &[Step])> {
    let [Step::Name(first), after @ ..] = steps else {
        return None;
    };
    let (kind, steps) = match (&**first, after) {
        ("module", [Step::Name(name), rest @ ..]) => return Some((Part::Call(name.clone()), rest)),
        ("module" | "var" | "local" | "path" | "terraform" | "count" | "each" | "self", _) => {
            return None;
        }
        ("data", _) => (Kind::Data, after),
        ("ephemeral", _) => (Kind::Ephemeral, after),
        ("resource", _) => (Kind::Resource, after),
        _ => (Kind::Resource, steps),
    };
    let [Step::Name(type_name), Step::Name(name), rest @ ..] = steps else {
        return None;
    };
    Some((
        Part::Resource(ResourceName {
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
