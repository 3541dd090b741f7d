//! Equality, which does not convert: `1 == "1"` and `tolist([]) == []` are false.

use super::{Data, Value};
use crate::types::Type;

impl Value {
    /// Evaluates `self == other`, ignoring marks. Returns `None` if the result depends on something
    /// unknown.
    pub fn equals(&self, other: &Self) -> Option<bool> {
        match (&self.data, &other.data) {
            (Data::Unknown(_), Data::Unknown(_)) => None,
            (Data::Unknown(refinement), _) => {
                let differs = refinement.excludes(other)
                    || (!other.is_null() && !conforms(&other.ty, &self.ty));
                differs.then_some(false)
            }
            (_, Data::Unknown(_)) => other.equals(self),
            (Data::Null, _) | (_, Data::Null) => Some(self.is_null() && other.is_null()),
            _ if self.has_untyped_part() || other.has_untyped_part() => {
                (!conforms(&self.ty, &other.ty) && !conforms(&other.ty, &self.ty)).then_some(false)
            }
            _ if self.ty != other.ty => Some(false),
            _ => self.equals_of_same_type(other),
        }
    }

    /// Like [`Value::equals`], for values whose types are already known to be equal.
    fn equals_of_same_type(&self, other: &Self) -> Option<bool> {
        match (&self.data, &other.data) {
            (Data::Bool(a), Data::Bool(b)) => Some(a == b),
            (Data::Number(a), Data::Number(b)) => Some(a == b),
            (Data::String(a), Data::String(b)) => Some(a == b),
            (Data::Sequence(_), Data::Sequence(_))
                if matches!(self.ty, Type::Set(_))
                    && !(self.is_wholly_known() && other.is_wholly_known()) =>
            {
                None
            }
            (Data::Sequence(a), Data::Sequence(b)) if a.len() == b.len() => a
                .iter()
                .zip(b.iter())
                .map(|(a, b)| a.equals_of_same_type(b))
                .find(|equal| *equal != Some(true))
                .unwrap_or(Some(true)),
            (Data::Mapping(a), Data::Mapping(b)) if a.keys().eq(b.keys()) => {
                let results: Vec<_> = a
                    .values()
                    .zip(b.values())
                    .map(|(a, b)| a.equals_of_same_type(b))
                    .collect();
                if results.contains(&Some(false)) {
                    Some(false)
                } else {
                    (!results.contains(&None)).then_some(true)
                }
            }
            (Data::Unknown(_) | Data::Null, _) | (_, Data::Unknown(_) | Data::Null) => {
                self.equals(other)
            }
            _ => Some(false),
        }
    }

    /// Whether the value contains an unknown value whose type is not fully known.
    fn has_untyped_part(&self) -> bool {
        match &self.data {
            _ if self.is_wholly_known() => false,
            Data::Sequence(elements) => elements.iter().any(Self::has_untyped_part),
            Data::Mapping(entries) => entries.values().any(Self::has_untyped_part),
            _ => self.ty.has_dynamic(),
        }
    }
}

/// Whether `ty` is `pattern`, with any type in the places where that is dynamic.
fn conforms(ty: &Type, pattern: &Type) -> bool {
    match (ty, pattern) {
        (_, Type::Dynamic) => true,
        (Type::List(a), Type::List(b))
        | (Type::Set(a), Type::Set(b))
        | (Type::Map(a), Type::Map(b)) => conforms(a, b),
        (Type::Tuple(a), Type::Tuple(b)) => {
            a.len() == b.len() && a.iter().zip(b.iter()).all(|(a, b)| conforms(a, b))
        }
        (Type::Object(a), Type::Object(b)) => {
            a.keys().eq(b.keys()) && a.values().zip(b.values()).all(|(a, b)| conforms(a, b))
        }
        _ => ty == pattern,
    }
}
