//! Rust types that attributes can have.

mod integers;
mod json_text;
mod options;
mod parsed;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, Hash};

use pravo_model::schema::{AttributeKind, Nesting};
use pravo_model::{Number, Path, PathStep, Type, Value};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use crate::mismatch::Mismatch;
use crate::object::Field;
#[doc(hidden)]
pub use crate::spelling::Spelling;
#[doc(hidden)]
pub use integers::IntegerRange;
pub use json_text::JsonText;
#[doc(hidden)]
pub use options::{AnyFieldType, FieldType, IsNewtype};

/// An attribute value that may also be unset, or unknown until the apply.
///
/// The whole value is unknown if it has an unknown part that `T` cannot represent. An
/// `Attr<Vec<String>>` with one unknown element is `Unknown`, whereas an `Attr<Vec<Attr<String>>>`
/// still exposes the other elements.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Attr<T> {
    /// Not set.
    #[default]
    Null,
    /// Not known until the apply.
    Unknown,
    /// Known.
    Known(T),
}

impl<T> Attr<T> {
    /// The value, if it is known.
    pub fn known(&self) -> Option<&T> {
        match self {
            Attr::Known(value) => Some(value),
            _ => None,
        }
    }

    /// Whether the attribute is unset.
    pub fn is_null(&self) -> bool {
        matches!(self, Attr::Null)
    }

    /// Whether the value is null or unknown, for serde's `skip_serializing_if`.
    pub fn is_missing(&self) -> bool {
        self.known().is_none()
    }

    /// Whether the value is unknown.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Attr::Unknown)
    }
}

impl<T> From<T> for Attr<T> {
    fn from(value: T) -> Self {
        Attr::Known(value)
    }
}

impl From<&str> for Attr<String> {
    fn from(text: &str) -> Self {
        Attr::Known(text.to_owned())
    }
}

impl<T> From<Option<T>> for Attr<T> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Attr::Null, Attr::Known)
    }
}

/// Like an [`Option`]. An unknown value is an error.
impl<T: Serialize> Serialize for Attr<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_unknown() {
            return Err(serde::ser::Error::custom("the value is not known yet"));
        }
        self.known().serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Attr<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Option::<T>::deserialize(deserializer).map(Self::from)
    }
}

/// Describes where nested structs occur in an attribute's type, for compile-time checks.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct Form {
    is_object: bool,
    /// Whether a nested struct has an option that needs its fields to be reachable, such as a
    /// default.
    has_rules: bool,
    /// Whether the innermost type has several spellings for one value, as a URL has. The SDK has to
    /// reach such a field to keep its spelling.
    has_spellings: bool,
    /// How many collections are wrapped around the innermost type.
    collections: usize,
}

impl Form {
    const SCALAR: Self = Self {
        is_object: false,
        has_rules: false,
        has_spellings: false,
        collections: 0,
    };

    pub const fn object(has_rules: bool) -> Self {
        Self {
            is_object: true,
            has_rules,
            ..Self::SCALAR
        }
    }

    pub const fn has_rules(self) -> bool {
        self.has_rules || self.has_spellings
    }

    pub const fn assert(self, is_block: bool) {
        let is_nested = self.is_object && self.collections <= 1;
        assert!(
            is_nested || !self.has_rules,
            "#[pravo(…)] options do not work in a collection of collections: wrap the inner \
             collection in a #[derive(Nested)] struct. The same goes for a struct that has a \
             timestamp, a URL or a UUID"
        );
        assert!(
            is_nested || !is_block,
            "a block must be a #[derive(Nested)] struct, or a collection of them"
        );
    }

    const fn collected(self) -> Self {
        Self {
            collections: self.collections + 1,
            ..self
        }
    }
}

/// A Rust type that an attribute can have.
///
/// Only [`Attr`] can represent an unknown value. If an attribute of another type is configured with
/// an unknown value, the provider's own checks are deferred until the apply. Only [`Attr`] and
/// [`Option`] can represent null. Other types are empty, zero or false if they have no value.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be the type of an attribute",
    note = "use bool, an integer, f64, Number, String, JsonText, Value, a #[derive(Enum)] enum, a \
            #[derive(Nested)] or #[derive(Newtype)] struct, or an Attr, Option, Vec, set or map of \
            these",
    note = "for timestamps, URLs and UUIDs, enable the feature chrono, time, jiff, url or uuid of \
            pravo-sdk in Cargo.toml"
)]
pub trait AttributeValue: Sized {
    #[doc(hidden)]
    const FORM: Form = Form::SCALAR;
    /// How to compare the strings of the parsed type, such as a URL, that this type is or contains.
    #[doc(hidden)]
    const SPELLING: Option<Spelling> = None;
    /// The values of the enum that this type is or contains.
    #[doc(hidden)]
    const CHOICES: &'static [&'static str] = &[];
    /// The value that `Default::default` gives, if this type is an enum.
    #[doc(hidden)]
    const DEFAULT_CHOICE: Option<&'static str> = None;
    /// The bounds of the integer type that this type is or contains.
    #[doc(hidden)]
    const RANGE: IntegerRange = IntegerRange::UNBOUNDED;
    /// The fields of the nested struct that this type is or contains.
    fn nested_fields() -> Vec<Field> {
        Vec::new()
    }
    /// The type in the schema.
    fn kind() -> AttributeKind;
    /// Converts from a [`Value`].
    ///
    /// # Errors
    /// Fails if the value does not match the type.
    fn from_value(value: &Value) -> Result<Self, Mismatch>;
    /// Converts to a [`Value`].
    fn to_value(&self) -> Value;
}

/// The error for a value that cannot be converted. `wanted` describes the type, such as "a list".
fn mismatch_error<T>(value: &Value, wanted: &str) -> Result<T, Mismatch> {
    let unknown = value.is_unknown();
    let problem = match value {
        Value::Unknown => format!("{wanted} is required, but the value is not known yet"),
        Value::Null => format!("{wanted} is required, but the value is not set"),
        Value::Number(number)
            if number.to_f64().is_infinite()
                || (number.as_i64().is_some() && float(number).is_none()) =>
        {
            "the number is too large".to_owned()
        }
        Value::Number(number) if number.is_integer() => {
            format!("the value {number} cannot be represented as a 64-bit integer")
        }
        Value::Number(number) => format!("the value {number} is not an integer"),
        _ => format!("{wanted} is required"),
    };
    Err(Mismatch {
        path: Path::root(),
        unknown,
        problem,
    })
}

macro_rules! scalar {
    ($type:ty, $kind:expr, $wanted:literal, $value:ident => $from:expr, $this:ident => $to:expr) => {
        impl AttributeValue for $type {
            fn kind() -> AttributeKind {
                AttributeKind::Type($kind)
            }
            fn from_value($value: &Value) -> Result<Self, Mismatch> {
                match $from {
                    Some(value) => Ok(value),
                    None => mismatch_error($value, $wanted),
                }
            }
            fn to_value(&self) -> Value {
                let $this = self;
                $to
            }
        }
    };
}

scalar!(bool, Type::Bool, "a boolean", value => value.as_bool(), this => Value::Bool(*this));
scalar!(String, Type::String, "a string", value => value.as_str().map(str::to_owned), this => Value::string(this.as_str()));
scalar!(Number, Type::Number, "a number", value => number(value).cloned(), this => Value::Number(this.clone()));
scalar!(i64, Type::Number, "a 64-bit integer", value => number(value).and_then(Number::as_i64), this => Value::integer(*this));
// The shortest decimal keeps a configured 0.1 as it is. No `Value` stands for NaN or infinity, so
// those become unknown, which fails the operation that returns them.
scalar!(f64, Type::Number, "a number", value => number(value).and_then(float), this => this.to_string().parse().map_or(Value::Unknown, Value::Number));
scalar!(Value, Type::Dynamic, "a value", value => Some(value.clone()), this => this.clone());

/// Converts a number to `f64`. A fraction is rounded, but a 64-bit integer that would have to be
/// rounded gives `None`, because it may be an ID.
fn float(number: &Number) -> Option<f64> {
    let float = number.to_f64();
    let is_kept = |integer: i64| float.to_string() == integer.to_string();
    (float.is_finite() && number.as_i64().is_none_or(is_kept)).then_some(float)
}

fn number(value: &Value) -> Option<&Number> {
    match value {
        Value::Number(number) => Some(number),
        _ => None,
    }
}

/// The kind of a collection, given the kind of its elements.
fn collection(
    element: AttributeKind,
    nesting: Nesting,
    wrap: fn(Box<Type>) -> Type,
) -> AttributeKind {
    match element {
        AttributeKind::Nested(Nesting::Single, attributes) => {
            AttributeKind::Nested(nesting, attributes)
        }
        kind => AttributeKind::Type(wrap(Box::new(value_type(kind)))),
    }
}

fn value_type(kind: AttributeKind) -> Type {
    crate::schema::Attribute::new(kind).value_type()
}

fn elements<T: AttributeValue>(value: &Value, wanted: &str) -> Result<Vec<T>, Mismatch> {
    let Some(elements) = value.as_list() else {
        return mismatch_error(value, wanted);
    };

    let mut converted = Vec::with_capacity(elements.len());
    let mut first_unknown = None;
    for (element, index) in elements.iter().zip(0..) {
        match T::from_value(element) {
            Ok(element) => converted.push(element),
            Err(mismatch) => {
                defer_if_unknown(mismatch, PathStep::Index(index), &mut first_unknown)?
            }
        }
    }
    first_unknown.map_or(Ok(converted), Err)
}

/// Converts the entries of a map into any collection of keys and values.
fn entries<T: AttributeValue, M: Default + Extend<(String, T)>>(
    value: &Value,
) -> Result<M, Mismatch> {
    let Some(entries) = value.as_map() else {
        return mismatch_error(value, "a map");
    };

    let mut converted = M::default();
    let mut first_unknown = None;
    for (key, entry) in entries.iter() {
        match T::from_value(entry) {
            Ok(entry) => converted.extend([(key.to_string(), entry)]),
            Err(mismatch) => {
                defer_if_unknown(mismatch, PathStep::Key(key.clone()), &mut first_unknown)?;
            }
        }
    }
    first_unknown.map_or(Ok(converted), Err)
}

/// Handles an element of a collection that could not be converted. A wrong element fails at once.
/// An unknown element is only remembered, so that it does not hide a wrong element that follows.
fn defer_if_unknown(
    mismatch: Mismatch,
    step: PathStep,
    first_unknown: &mut Option<Mismatch>,
) -> Result<(), Mismatch> {
    let mismatch = mismatch.below(step);
    if !mismatch.unknown {
        return Err(mismatch);
    }
    first_unknown.get_or_insert(mismatch);
    Ok(())
}

impl<T: AttributeValue> AttributeValue for Vec<T> {
    const FORM: Form = T::FORM.collected();
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        collection(T::kind(), Nesting::List, Type::List)
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        elements(value, "a list")
    }
    fn to_value(&self) -> Value {
        Value::List(self.iter().map(T::to_value).collect())
    }
}

impl<T: AttributeValue + Ord> AttributeValue for BTreeSet<T> {
    const FORM: Form = T::FORM.collected();
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        collection(T::kind(), Nesting::Set, Type::Set)
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        Ok(elements(value, "a set")?.into_iter().collect())
    }
    fn to_value(&self) -> Value {
        Value::set(self.iter().map(T::to_value).collect())
    }
}

impl<T: AttributeValue> AttributeValue for BTreeMap<String, T> {
    const FORM: Form = T::FORM.collected();
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        collection(T::kind(), Nesting::Map, Type::Map)
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        entries(value)
    }
    fn to_value(&self) -> Value {
        Value::Map(
            self.iter()
                .map(|(key, value)| (key.into(), value.to_value()))
                .collect(),
        )
    }
}

/// Converts to a [`Value`] with sorted elements, so the iteration order of the set does not matter.
impl<T, S> AttributeValue for HashSet<T, S>
where
    T: AttributeValue + Eq + Hash,
    S: BuildHasher + Default,
{
    const FORM: Form = T::FORM.collected();
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        collection(T::kind(), Nesting::Set, Type::Set)
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        Ok(elements(value, "a set")?.into_iter().collect())
    }
    fn to_value(&self) -> Value {
        Value::set(self.iter().map(T::to_value).collect())
    }
}

/// Converts to a [`Value`] with sorted keys, so the iteration order of the map does not matter.
impl<T: AttributeValue, S: BuildHasher + Default> AttributeValue for HashMap<String, T, S> {
    const FORM: Form = T::FORM.collected();
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        collection(T::kind(), Nesting::Map, Type::Map)
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        entries(value)
    }
    fn to_value(&self) -> Value {
        let entries = self
            .iter()
            .map(|(key, value)| (key.into(), value.to_value()));
        Value::Map(entries.collect())
    }
}

impl<T: AttributeValue> AttributeValue for Option<T> {
    const FORM: Form = T::FORM;
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        T::kind()
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        if value.is_null() {
            Ok(None)
        } else {
            T::from_value(value).map(Some)
        }
    }
    fn to_value(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::to_value)
    }
}

impl<T: AttributeValue> AttributeValue for Attr<T> {
    const FORM: Form = T::FORM;
    const CHOICES: &'static [&'static str] = T::CHOICES;
    const RANGE: IntegerRange = T::RANGE;
    const SPELLING: Option<Spelling> = T::SPELLING;
    fn nested_fields() -> Vec<Field> {
        T::nested_fields()
    }
    fn kind() -> AttributeKind {
        T::kind()
    }
    fn from_value(value: &Value) -> Result<Self, Mismatch> {
        match value {
            Value::Null => Ok(Attr::Null),
            Value::Unknown => Ok(Attr::Unknown),
            value => match T::from_value(value) {
                Ok(known) => Ok(Attr::Known(known)),
                Err(mismatch) if mismatch.unknown => Ok(Attr::Unknown),
                Err(mismatch) => Err(mismatch),
            },
        }
    }
    fn to_value(&self) -> Value {
        match self {
            Attr::Null => Value::Null,
            Attr::Unknown => Value::Unknown,
            Attr::Known(value) => value.to_value(),
        }
    }
}
