//! Checks of configured attributes, for `#[pravo(validate = …)]`.

pub(crate) mod allowed;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::{Debug, Display};
use std::ops::{Bound, RangeBounds};

use pravo_model::{Number, Value};
use regex_lite::Regex;

use self::allowed::Allowed;
use crate::attribute::{Attr, AttributeValue};
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics};
use crate::object::Object;

const COMBINATION: &str = "Invalid Attribute Combination";

/// Why a configured value was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// What is wrong, on one line.
    pub summary: String,
    /// Why and what to do.
    pub detail: String,
}

impl Problem {
    /// Creates a problem with a custom summary.
    pub fn new(summary: impl Into<String>, detail: impl Into<String>) -> Self {
        Self {
            summary: summary.into(),
            detail: detail.into(),
        }
    }
}

impl From<String> for Problem {
    fn from(detail: String) -> Self {
        Self::new("Invalid Attribute Value", detail)
    }
}

/// A check for an attribute of type `T`. It is implemented for functions of the bare value, or of
/// the value inside an [`Attr`] or [`Option`].
pub trait Check<T> {
    /// Checks a value.
    ///
    /// # Errors
    /// Fails if the value is rejected.
    fn check(&self, value: &T) -> Result<(), Problem>;
}

impl<T, F: Fn(&T) -> Result<(), Problem>> Check<Attr<T>> for F {
    fn check(&self, value: &Attr<T>) -> Result<(), Problem> {
        value.known().map_or(Ok(()), self)
    }
}

impl<T, F: Fn(&T) -> Result<(), Problem>> Check<Option<T>> for F {
    fn check(&self, value: &Option<T>) -> Result<(), Problem> {
        value.as_ref().map_or(Ok(()), self)
    }
}

macro_rules! bare {
    ($([$($generics:tt)*] $type:ty),*) => {$(
        impl<F: Fn(&$type) -> Result<(), Problem>, $($generics)*> Check<$type> for F {
            fn check(&self, value: &$type) -> Result<(), Problem> {
                self(value)
            }
        }
    )*};
}

bare!([] bool, [] f64, [] Number, [] String, [] Value, [T: Object] T);
bare!([] i8, [] i16, [] i32, [] i64, [] i128, [] isize);
bare!([] u8, [] u16, [] u32, [] u64, [] u128, [] usize);
bare!([T] Vec<T>, [T] BTreeSet<T>, [T] BTreeMap<String, T>);
bare!([T, S] HashSet<T, S>, [T, S] HashMap<String, T, S>);

/// Requires a value of at most `largest`.
pub fn at_most<T: PartialOrd + Display>(largest: T) -> impl Fn(&T) -> Result<(), Problem> {
    let allowed = Allowed::range(None, Some(&largest));
    allowed.describes(move |value: &T| {
        if *value > largest {
            Err(format!("The value must be at most {largest}, got: {value}.").into())
        } else {
            Ok(())
        }
    })
}

/// Requires a value of at least `least`.
pub fn at_least<T: PartialOrd + Display>(least: T) -> impl Fn(&T) -> Result<(), Problem> {
    let allowed = Allowed::range(Some(&least), None);
    allowed.describes(move |value: &T| {
        if *value < least {
            Err(format!("The value must be at least {least}, got: {value}.").into())
        } else {
            Ok(())
        }
    })
}

/// Requires a value between `least` and `largest`, inclusive.
pub fn between<T: PartialOrd + Display>(
    least: T,
    largest: T,
) -> impl Fn(&T) -> Result<(), Problem> {
    let allowed = Allowed::range(Some(&least), Some(&largest));
    allowed.describes(move |value: &T| {
        if *value < least || *value > largest {
            return Err(
                format!("The value must be between {least} and {largest}, got: {value}.").into(),
            );
        }
        Ok(())
    })
}

/// Requires one of the given strings.
pub fn one_of(choices: &'static [&'static str]) -> impl Fn(&String) -> Result<(), Problem> {
    let allowed = Allowed::strings(choices);
    allowed.describes(move |value: &String| {
        if choices.contains(&value.as_str()) {
            Ok(())
        } else {
            Err(format!("The value must be one of {choices:?}, got: {value:?}.").into())
        }
    })
}

/// Requires one of the given values of any type, such as `among([2048, 4096])`.
pub fn among<T: PartialEq<C> + Debug, C: Debug, const N: usize>(
    choices: [C; N],
) -> impl Fn(&T) -> Result<(), Problem> {
    let allowed = Allowed::debugged(&choices);
    allowed.describes(move |value: &T| {
        if choices.iter().any(|choice| value == choice) {
            Ok(())
        } else {
            Err(format!("The value must be one of {choices:?}, got: {value:?}.").into())
        }
    })
}

/// Requires a string that contains a match for a regular expression. Use `^` and `$` to anchor it.
/// The error does not quote the value.
pub fn matches(pattern: &'static str) -> impl Fn(&String) -> Result<(), Problem> {
    let regex = LazyCell::new(move || Regex::new(pattern));
    move |value| match &*regex {
        Ok(regex) if regex.is_match(value) => Ok(()),
        Ok(_) => Err(format!("The value must match {pattern}.").into()),
        Err(error) => Err(Problem::new(
            "Invalid pattern",
            format!("{pattern}: {error}. This is a bug in the provider."),
        )),
    }
}

/// Limits the number of characters in a string, or of elements in a collection: `length(1..=63)`.
pub fn length<T: Measured>(range: impl RangeBounds<usize>) -> impl Fn(&T) -> Result<(), Problem> {
    move |value| {
        let Some(length) = value.length().filter(|length| !range.contains(length)) else {
            return Ok(());
        };
        let wanted = match (range.start_bound(), range.end_bound()) {
            (Bound::Included(least), _) if length < *least => format!("at least {least}"),
            (_, Bound::Included(most)) if length > *most => format!("at most {most}"),
            (_, Bound::Excluded(end)) if length >= *end => format!("less than {end}"),
            _ => "larger".to_owned(),
        };
        Err(format!("The length must be {wanted}, got: {length}.").into())
    }
}

/// A type that [`length`] can check.
pub trait Measured {
    /// The length, if it is known.
    fn length(&self) -> Option<usize>;
}

impl Measured for String {
    fn length(&self) -> Option<usize> {
        Some(self.chars().count())
    }
}

impl<T> Measured for Vec<T> {
    fn length(&self) -> Option<usize> {
        Some(self.len())
    }
}

impl<T: AttributeValue> Measured for BTreeSet<T> {
    fn length(&self) -> Option<usize> {
        // Unknown elements may turn out equal or different.
        self.iter()
            .all(|element| element.to_value().is_wholly_known())
            .then_some(self.len())
    }
}

impl<T> Measured for BTreeMap<String, T> {
    fn length(&self) -> Option<usize> {
        Some(self.len())
    }
}

impl<T: AttributeValue, S> Measured for HashSet<T, S> {
    fn length(&self) -> Option<usize> {
        // Unknown elements may turn out equal or different.
        self.iter()
            .all(|element| element.to_value().is_wholly_known())
            .then_some(self.len())
    }
}

impl<T, S> Measured for HashMap<String, T, S> {
    fn length(&self) -> Option<usize> {
        Some(self.len())
    }
}

/// Applies a check to every element of a list or set: `each(one_of(&["tcp", "udp"]))`.
pub fn each<L, T>(check: impl Check<T>) -> impl Fn(&L) -> Result<(), Problem>
where
    for<'l> &'l L: IntoIterator<Item = &'l T>,
{
    let allowed = Allowed::by(&check);
    allowed.describes(move |elements: &L| {
        elements
            .into_iter()
            .try_for_each(|element| check.check(element))
    })
}

/// For a type's `validate`: requires exactly one of the attributes to be set. The error is reported
/// on each of them. The check is skipped while any of them is unknown.
pub fn exactly_one_of<T>(attributes: &[(&str, &Attr<T>)], diagnostics: &mut Diagnostics) {
    let set = attributes
        .iter()
        .filter(|(_, value)| !value.is_null())
        .count();
    if set == 1 || attributes.iter().any(|(_, value)| value.is_unknown()) {
        return;
    }
    let names = attributes
        .iter()
        .map(|(name, _)| *name)
        .collect::<Vec<_>>()
        .join(",");
    let count = if set == 0 {
        "No attribute".to_owned()
    } else {
        format!("{set} attributes")
    };
    for (name, _) in attributes {
        let detail = format!("{count} specified when one (and only one) of [{names}] is required");
        diagnostics.push(Diagnostic::error(COMBINATION, detail).at_attribute(name));
    }
}

/// Replaces the summary of a check's error.
pub fn titled<T>(
    summary: &'static str,
    check: impl Fn(&T) -> Result<(), Problem>,
) -> impl Fn(&T) -> Result<(), Problem> {
    let allowed = Allowed::by(&check);
    allowed.describes(move |value: &T| {
        check(value).map_err(|problem| Problem::new(summary, problem.detail))
    })
}

/// For a type's `validate`: forbids setting both attributes.
pub fn conflicts_with<A, B>(
    (name, value): (&str, &Attr<A>),
    (other_name, other): (&str, &Attr<B>),
    diagnostics: &mut Diagnostics,
) {
    if value.known().is_some() && other.known().is_some() {
        diagnostics.push(
            Diagnostic::error(
                COMBINATION,
                format!("{name} and {other_name} are mutually exclusive: remove one."),
            )
            .at_attribute(name),
        );
    }
}

/// For a type's `validate`: if the first attribute is set, requires the second.
pub fn requires<A, B>(
    (name, value): (&str, &Attr<A>),
    (other_name, other): (&str, &Attr<B>),
    diagnostics: &mut Diagnostics,
) {
    if value.known().is_some() && other.is_null() {
        diagnostics.push(
            Diagnostic::error(
                COMBINATION,
                format!("{other_name} must be set if {name} is set."),
            )
            .at_attribute(name),
        );
    }
}
