//! Attribute values.

use std::cmp::Ordering;

use crate::{Number, Path, PathStep};

/// The name of an attribute or the key of a map. All objects of a type have the same names, so
/// short ones are inlined and long ones shared.
pub type Name = smol_str::SmolStr;

/// The entries of a map or an object, sorted by name. This is a flat list, because wide objects are
/// built, copied and iterated far more often than they are searched.
pub type Entries = litemap::LiteMap<Name, Value>;

/// The value of an attribute, or an object of attributes. Its [`crate::Type`] comes from the schema
/// and is not part of the value.
///
/// Values are serialised only by the codecs ([`crate::msgpack`], [`crate::json`]) and never by a
/// derive, since most formats cannot represent an unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Value {
    /// Not set.
    #[default]
    Null,
    /// Not known before the apply.
    Unknown,
    /// A boolean.
    Bool(bool),
    /// A number.
    Number(Number),
    /// A string.
    String(String),
    /// A list, a tuple, or a set in canonical order ([`Value`]'s own order, without duplicates).
    List(Vec<Value>),
    /// A map or an object.
    Map(Entries),
}

impl Value {
    /// A string.
    pub fn string(text: impl Into<String>) -> Self {
        Self::String(text.into())
    }

    /// An integer.
    pub fn integer(integer: i64) -> Self {
        Self::Number(integer.into())
    }

    /// An object from attributes.
    pub fn object<K: Into<Name>>(attributes: impl IntoIterator<Item = (K, Value)>) -> Self {
        Self::Map(
            attributes
                .into_iter()
                .map(|(name, value)| (name.into(), value))
                .collect(),
        )
    }

    /// Whether the value is null.
    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    /// Whether the value is null, empty, false or zero: what Terraform's old SDK stores for "not
    /// set".
    pub fn is_zero(&self) -> bool {
        match self {
            Value::Null => true,
            Value::Unknown => false,
            Value::Bool(truth) => !truth,
            Value::Number(number) => number.as_i64() == Some(0),
            Value::String(text) => text.is_empty(),
            Value::List(elements) => elements.is_empty(),
            Value::Map(entries) => entries.is_empty(),
        }
    }

    /// Whether the value is unknown as a whole.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Value::Unknown)
    }

    /// Whether no part of the value is unknown.
    pub fn is_wholly_known(&self) -> bool {
        match self {
            Value::Unknown => false,
            Value::List(elements) => elements.iter().all(Value::is_wholly_known),
            Value::Map(entries) => entries.values().all(Value::is_wholly_known),
            _ => true,
        }
    }

    /// The string, if it is one.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::String(text) => Some(text),
            _ => None,
        }
    }

    /// The boolean, if it is one.
    pub fn as_bool(&self) -> Option<bool> {
        match self {
            Value::Bool(truth) => Some(*truth),
            _ => None,
        }
    }

    /// The entries, if it is a map or an object.
    pub fn as_map(&self) -> Option<&Entries> {
        match self {
            Value::Map(entries) => Some(entries),
            _ => None,
        }
    }

    /// The elements, if it is a list, a tuple or a set.
    pub fn as_list(&self) -> Option<&[Value]> {
        match self {
            Value::List(elements) => Some(elements),
            _ => None,
        }
    }

    /// An attribute of an object. It is null if it is not set or `self` is not an object.
    pub fn attribute(&self, name: &str) -> &Value {
        const NULL: &Value = &Value::Null;
        self.as_map()
            .and_then(|entries| entries.get(name))
            .unwrap_or(NULL)
    }

    /// A cursor over the object's attributes, for a caller that visits all attributes of a type in
    /// order. They are null if `self` is not an object.
    pub fn members(&self) -> Members<'_> {
        let rest = self.as_map().map_or(&[][..], |entries| entries.as_slice());
        Members {
            rest,
            absent: &Value::Null,
        }
    }

    /// Like [`Value::members`], but every attribute of an unknown is unknown.
    pub fn parts(&self) -> Members<'_> {
        let absent = if self.is_unknown() {
            &Value::Unknown
        } else {
            &Value::Null
        };
        Members {
            absent,
            ..self.members()
        }
    }

    /// The value at a path, or `None` if the path does not exist. Everything inside an unknown is
    /// unknown.
    pub fn get(&self, path: &Path) -> Option<&Value> {
        let mut value = self;
        for step in path.steps() {
            value = match (value, step) {
                (Value::Unknown, _) => return Some(value),
                (Value::Map(entries), PathStep::Attribute(key) | PathStep::Key(key)) => {
                    entries.get(key)?
                }
                (Value::List(elements), PathStep::Index(index)) => {
                    elements.get(usize::try_from(*index).ok()?)?
                }
                _ => return None,
            };
        }
        Some(value)
    }

    /// Builds a set by sorting the elements into canonical order and removing duplicates.
    ///
    /// Elements with an unknown part are never merged, because they may turn out to differ.
    pub fn set(mut elements: Vec<Value>) -> Self {
        elements.sort();
        elements.dedup_by(|a, b| a == b && a.is_wholly_known());
        Self::List(elements)
    }
}

/// Looks up the attributes of an object in name order. Each takes a step or two instead of a
/// search.
#[derive(Clone, Debug)]
pub struct Members<'v> {
    rest: &'v [(Name, Value)],
    absent: &'v Value,
}

impl<'v> Members<'v> {
    /// The attribute with this name, or null if it is not set. The name must sort after all names
    /// that were looked up before.
    pub fn next(&mut self, name: &str) -> &'v Value {
        while let [(own, value), rest @ ..] = self.rest {
            match own.as_str().cmp(name) {
                Ordering::Less => self.rest = rest,
                Ordering::Equal => {
                    self.rest = rest;
                    return value;
                }
                Ordering::Greater => break,
            }
        }
        self.absent
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::String(text.to_owned())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::String(text)
    }
}

impl From<bool> for Value {
    fn from(truth: bool) -> Self {
        Self::Bool(truth)
    }
}

impl From<i64> for Value {
    fn from(integer: i64) -> Self {
        Self::integer(integer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_come_in_order() {
        let object = Value::object([("a", 1.into()), ("c", 3.into()), ("d", 4.into())]);
        let asked =
            |mut members: Members<'_>| ["a", "b", "d", "e"].map(|name| members.next(name).clone());
        assert_eq!(
            asked(object.members()),
            [1.into(), Value::Null, 4.into(), Value::Null]
        );
        assert_eq!(asked(Value::Unknown.members()), [const { Value::Null }; 4]);
        assert_eq!(asked(Value::Unknown.parts()), [const { Value::Unknown }; 4]);
    }
}
