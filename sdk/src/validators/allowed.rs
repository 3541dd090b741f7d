//! Tells the schema which values the SDK's own checks allow.
//!
//! A check is a plain closure, so that authors can call it, return it and combine it with others. A
//! closure cannot be asked for its bounds. So each of the SDK's checks leaves a note when it is
//! made, with the type of its closure, and the field that gets the check takes the note. If the
//! author has wrapped the check, for example to allow one of two ranges, the types differ and the
//! note is ignored.

use std::any::TypeId;
use std::cell::Cell;
use std::fmt::{Debug, Display};

use pravo_model::json::plain;
use pravo_model::{Number, Value};

thread_local! {
    /// The type of the check that was made last, and what it allows.
    static LATEST_CHECK: Cell<Option<(TypeId, Allowed)>> = const { Cell::new(None) };
}

/// The values that a check or a type allows. By default, it allows all.
#[derive(Clone, Debug, Default)]
pub(crate) struct Allowed {
    /// Empty if there is no list of choices.
    pub(crate) choices: Vec<Value>,
    pub(crate) minimum: Option<Number>,
    pub(crate) maximum: Option<Number>,
}

impl Allowed {
    /// A range, without the bounds that are not numbers.
    pub(super) fn range(minimum: Option<&dyn Display>, maximum: Option<&dyn Display>) -> Self {
        let parse = |bound: &dyn Display| bound.to_string().parse().ok();
        Self {
            choices: Vec::new(),
            minimum: minimum.and_then(parse),
            maximum: maximum.and_then(parse),
        }
    }

    pub(crate) fn strings(choices: &[&str]) -> Self {
        Self {
            choices: choices.iter().map(|choice| Value::from(*choice)).collect(),
            ..Self::default()
        }
    }

    /// Choices that are only known to implement `Debug`, which writes numbers and most strings as
    /// JSON does. If one of them is written in another way, there is no list.
    pub(super) fn debugged(choices: &[impl Debug]) -> Self {
        let parsed: Option<Vec<Value>> = choices
            .iter()
            .map(|choice| plain::parse(&format!("{choice:?}")).ok())
            .collect();
        Self {
            choices: parsed.unwrap_or_default(),
            ..Self::default()
        }
    }

    /// Notes that `check` allows these values, and returns the check.
    pub(super) fn describes<C>(self, check: C) -> C {
        LATEST_CHECK.set(Some((typeid::of::<C>(), self)));
        check
    }

    /// What a check allows that has just been made.
    pub(crate) fn by<C>(_check: &C) -> Self {
        match LATEST_CHECK.take() {
            Some((closure, allowed)) if closure == typeid::of::<C>() => allowed,
            _ => Self::default(),
        }
    }

    /// Keeps only the values that `other` allows too.
    pub(crate) fn restrict(&mut self, other: Self) {
        if self.choices.is_empty() {
            self.choices = other.choices;
        } else if !other.choices.is_empty() {
            self.choices.retain(|choice| other.choices.contains(choice));
        }
        self.minimum = self.minimum.take().into_iter().chain(other.minimum).max();
        self.maximum = self.maximum.take().into_iter().chain(other.maximum).min();
    }
}
