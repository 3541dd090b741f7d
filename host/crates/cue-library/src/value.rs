//! Value trees exchanged with the evaluator: external inputs, builtin arguments and results, and
//! exports.
//!
//! Deliberately absent: references, constraints with an environment, anything that needs a session.

use std::sync::Arc;

use crate::{Kinds, Node, Number};

/// A value. Every variant except [`Value::Partial`] and [`Value::Handle`] is concrete.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// `null`
    Null,
    /// `true`, `false`
    Bool(bool),
    /// An integer or decimal number.
    Number(Number),
    /// A string.
    String(Arc<str>),
    /// Bytes.
    Bytes(Arc<[u8]>),
    /// A list.
    List(Vec<Value>),
    /// A struct: its regular fields in order.
    Struct(Vec<(Arc<str>, Value)>),
    /// A non-concrete value.
    Partial {
        /// The kinds that it may have.
        kinds: Kinds,
        /// Whether it depends on something that is not known before the apply.
        unknown: bool,
    },
    /// A constraint or non-concrete value held by the evaluator; builtins query it through
    /// [`crate::builtin::Host`].
    Handle(Node),
}

impl Value {
    /// A string.
    pub fn string(text: impl Into<Arc<str>>) -> Self {
        Self::String(text.into())
    }

    /// An integer.
    pub fn integer(value: i64) -> Self {
        Self::Number(Number::Int(value))
    }

    /// The kinds that it has or may have.
    pub fn kinds(&self) -> Kinds {
        match self {
            Self::Null => Kinds::NULL,
            Self::Bool(_) => Kinds::BOOL,
            Self::Number(number) => {
                if number.is_integer() {
                    Kinds::INT
                } else {
                    Kinds::FLOAT
                }
            }
            Self::String(_) => Kinds::STRING,
            Self::Bytes(_) => Kinds::BYTES,
            Self::List(_) => Kinds::LIST,
            Self::Struct(_) => Kinds::STRUCT,
            Self::Partial { kinds, .. } => *kinds,
            Self::Handle(_) => Kinds::TOP,
        }
    }

    /// The approximate memory use in bytes, including heap data.
    pub fn size(&self) -> usize {
        let inside = match self {
            Self::Null | Self::Bool(_) | Self::Partial { .. } | Self::Handle(_) => 0,
            Self::Number(number) => number.size(),
            Self::String(text) => text.len(),
            Self::Bytes(bytes) => bytes.len(),
            Self::List(elements) => elements.iter().map(Self::size).sum(),
            Self::Struct(fields) => fields
                .iter()
                .map(|(name, value)| size_of::<Arc<str>>() + name.len() + value.size())
                .sum(),
        };
        size_of::<Self>() + inside
    }

    /// Whether the value is recursively concrete.
    pub fn is_concrete(&self) -> bool {
        match self {
            Self::Partial { .. } | Self::Handle(_) => false,
            Self::List(elements) => elements.iter().all(Self::is_concrete),
            Self::Struct(fields) => fields.iter().all(|(_, value)| value.is_concrete()),
            _ => true,
        }
    }

    /// The contents, if this is a string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::String(text) => Some(text),
            _ => None,
        }
    }

    /// The field of a struct.
    pub fn field(&self, name: &str) -> Option<&Value> {
        match self {
            Self::Struct(fields) => fields
                .iter()
                .find(|(label, _)| &**label == name)
                .map(|(_, value)| value),
            _ => None,
        }
    }
}
