//! Types, conversions between them, and type constraints.

mod constraint;
mod convert;
mod unify;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::limits::UNIT_BYTES;
use crate::value::Name;
pub use constraint::{Constraint, Field};
pub(crate) use convert::{convert, converted_type};
pub(crate) use unify::unify;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    /// `any`. Only `null` and unknown values have this type. As the target of a conversion, it
    /// accepts every type.
    Dynamic,
    Bool,
    Number,
    String,
    List(Arc<Type>),
    Set(Arc<Type>),
    Map(Arc<Type>),
    Tuple(Arc<[Type]>),
    Object(Arc<BTreeMap<Name, Type>>),
}

impl Type {
    pub fn list(element: Self) -> Self {
        Self::List(element.into())
    }

    pub fn set(element: Self) -> Self {
        Self::Set(element.into())
    }

    pub fn map(element: Self) -> Self {
        Self::Map(element.into())
    }

    pub fn object(attributes: impl IntoIterator<Item = (Name, Self)>) -> Self {
        Self::Object(Arc::new(attributes.into_iter().collect()))
    }

    /// The type of the elements of a list, set or map.
    pub fn element(&self) -> Option<&Self> {
        if let Self::List(element) | Self::Set(element) | Self::Map(element) = self {
            Some(element)
        } else {
            None
        }
    }

    /// The same kind of collection, with other elements.
    pub(crate) fn with_element(&self, element: Self) -> Self {
        match self {
            Self::Set(_) => Self::set(element),
            Self::Map(_) => Self::map(element),
            _ => Self::list(element),
        }
    }

    /// The types that are directly inside this one.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &Self> {
        let elements = if let Self::Tuple(elements) = self {
            Some(elements.iter())
        } else {
            None
        };
        let attributes = if let Self::Object(attributes) = self {
            Some(attributes.values())
        } else {
            None
        };
        self.element()
            .into_iter()
            .chain(elements.into_iter().flatten())
            .chain(attributes.into_iter().flatten())
    }

    pub fn is_primitive(&self) -> bool {
        matches!(self, Self::Bool | Self::Number | Self::String)
    }

    pub fn is_sequence(&self) -> bool {
        matches!(self, Self::List(_) | Self::Set(_) | Self::Tuple(_))
    }

    pub fn is_mapping(&self) -> bool {
        matches!(self, Self::Map(_) | Self::Object(_))
    }

    pub fn has_dynamic(&self) -> bool {
        *self == Self::Dynamic || self.parts().any(Self::has_dynamic)
    }

    /// The size of the type in the units of [`crate::limits`], and how deeply it is nested.
    pub(crate) fn size_and_depth(&self) -> (usize, usize) {
        let names = if let Self::Object(attributes) = self {
            attributes.keys().map(|name| name.len() / UNIT_BYTES).sum()
        } else {
            0
        };
        self.parts()
            .map(Self::size_and_depth)
            .fold((1 + names, 0), |(size, depth), part| {
                (size + part.0, depth.max(part.1 + 1))
            })
    }

    /// The kind of type, for a message. It names no attributes, because they can come from secrets.
    pub(crate) fn describe(&self) -> &'static str {
        match self {
            Self::Dynamic => "a value of any type",
            Self::Bool => "a bool",
            Self::Number => "a number",
            Self::String => "a string",
            Self::List(_) => "a list",
            Self::Set(_) => "a set",
            Self::Map(_) => "a map",
            Self::Tuple(_) => "a tuple",
            Self::Object(_) => "an object",
        }
    }
}

/// As in a type constraint.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dynamic => f.write_str("any"),
            Self::Bool => f.write_str("bool"),
            Self::Number => f.write_str("number"),
            Self::String => f.write_str("string"),
            Self::List(element) => write!(f, "list({element})"),
            Self::Set(element) => write!(f, "set({element})"),
            Self::Map(element) => write!(f, "map({element})"),
            Self::Tuple(elements) => write!(
                f,
                "tuple([{}])",
                elements
                    .iter()
                    .map(Self::to_string)
                    .collect::<Vec<_>>()
                    .join(", ")
            ),
            Self::Object(attributes) => {
                write!(
                    f,
                    "object({{{}}})",
                    attributes
                        .iter()
                        .map(|(name, ty)| format!("{name} = {ty}"))
                        .collect::<Vec<_>>()
                        .join(", ")
                )
            }
        }
    }
}
