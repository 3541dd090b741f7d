//! Unknown values, and what is known about them nevertheless. That lets
//! `count = "a-${x}" != "" ? 1 : 0` be planned.

use unicode_segmentation::UnicodeSegmentation;

use super::{Data, Value, normalized};
use crate::number::Number;
use crate::types::Type;

/// The most bytes that are kept of a prefix.
const LONGEST_PREFIX: usize = 128;

/// Characters that cannot combine with what follows them.
const DELIMITERS: &str = "-_:;/\\,.(){}[]|?!~ \t@#$%^&*+\"'";

/// What is known about an unknown value, if it turns out not to be null. Bounds are inclusive.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Refinement {
    pub not_null: bool,
    pub prefix: String,
    pub min: Option<Number>,
    pub max: Option<Number>,
    pub min_length: usize,
    pub max_length: Option<usize>,
}

impl Refinement {
    pub(crate) fn not_null() -> Self {
        Self {
            not_null: true,
            ..Self::default()
        }
    }

    /// What is true of both.
    pub(crate) fn either(self, other: Self) -> Self {
        Self {
            not_null: self.not_null && other.not_null,
            prefix: String::new(),
            min: self
                .min
                .zip(other.min)
                .map(|(a, b)| std::cmp::min_by(a, b, Number::compare)),
            max: self
                .max
                .zip(other.max)
                .map(|(a, b)| std::cmp::max_by(a, b, Number::compare)),
            min_length: self.min_length.min(other.min_length),
            max_length: self.max_length.zip(other.max_length).map(|(a, b)| a.max(b)),
        }
    }

    /// Whether every number that this allows is less than every one that `other` allows.
    pub(crate) fn is_below(&self, other: &Self) -> bool {
        self.max
            .as_ref()
            .zip(other.min.as_ref())
            .is_some_and(|(max, min)| max.compare(min).is_lt())
    }

    /// Whether the unknown value cannot turn out to be `known`.
    pub(super) fn excludes(&self, known: &Value) -> bool {
        let other = known.bounds();
        let is_shorter = |a: &Self, b: &Self| a.max_length.is_some_and(|max| max < b.min_length);
        match known.data() {
            Data::Null => self.not_null,
            Data::String(text) => !text.starts_with(&self.prefix),
            _ => {
                self.is_below(&other)
                    || other.is_below(self)
                    || is_shorter(self, &other)
                    || is_shorter(&other, self)
            }
        }
    }
}

impl Value {
    pub fn unknown(ty: Type) -> Self {
        Self::new(ty, Data::Unknown(Default::default()))
    }

    /// An unknown value of an unknown type.
    pub fn untyped() -> Self {
        Self::unknown(Type::Dynamic)
    }

    pub fn unknown_not_null(ty: Type) -> Self {
        Self::refined(ty, Refinement::not_null())
    }

    /// An unknown value, or a known one if the refinement leaves no choice.
    ///
    /// A refinement is what is known about an unknown value. One that is not null becomes a number
    /// if its bounds meet, or a list of unknown elements if its length is fixed. A set does so only
    /// up to one element, since unknown elements may be equal, and a map only if it is empty.
    pub(crate) fn refined(ty: Type, refinement: Refinement) -> Self {
        let length = refinement
            .max_length
            .filter(|max| refinement.not_null && *max == refinement.min_length);
        match (&ty, length, &refinement) {
            (Type::Dynamic, ..) => Self::untyped(),
            (
                Type::Number,
                _,
                Refinement {
                    not_null: true,
                    min: Some(min),
                    max: Some(max),
                    ..
                },
            ) if min == max => min.clone().into(),
            (Type::List(element), Some(length), _)
            | (Type::Set(element), Some(length @ 0..=1), _) => {
                Self::sequence(&ty, vec![Self::unknown(Type::clone(element)); length])
            }
            (Type::Map(element), Some(0), _) => Self::map(Type::clone(element), Default::default()),
            _ => Self::new(ty, Data::Unknown(refinement.into())),
        }
    }

    /// An unknown string that starts with `start`, except for a last character that could still
    /// combine with the next.
    pub(crate) fn starting_with(start: &str) -> Self {
        let start = normalized(
            start
                .get(..start.floor_char_boundary(LONGEST_PREFIX))
                .unwrap_or_default(),
        );
        let open = start
            .graphemes(true)
            .next_back()
            .filter(|last| last.len() > 1 || !DELIMITERS.contains(last))
            .unwrap_or_default();
        Self::refined(
            Type::String,
            Refinement {
                prefix: start.strip_suffix(open).unwrap_or_default().to_owned(),
                ..Refinement::not_null()
            },
        )
    }

    /// What is known about an unknown value, or the same facts about a known number or collection.
    pub fn bounds(&self) -> Refinement {
        let lengths = |min_length, max| Refinement {
            min_length,
            max_length: Some(max),
            ..Refinement::not_null()
        };
        match &self.data {
            Data::Null => Refinement::default(),
            Data::Unknown(refinement) => Refinement::clone(refinement),
            Data::Number(number) => Refinement {
                min: Some(Number::clone(number)),
                max: Some(Number::clone(number)),
                ..Refinement::not_null()
            },
            Data::Sequence(elements) if !self.has_known_length() => lengths(1, elements.len()),
            Data::Sequence(elements) if self.ty.element().is_some() => {
                lengths(elements.len(), elements.len())
            }
            Data::Mapping(entries) if self.ty.element().is_some() => {
                lengths(entries.len(), entries.len())
            }
            _ => Refinement::not_null(),
        }
    }

    /// Unknown elements of a set may turn out to be equal to others.
    pub(crate) fn has_known_length(&self) -> bool {
        match (&self.ty, &self.data) {
            (Type::Set(_), Data::Sequence(elements)) => {
                elements.len() == 1 || self.is_wholly_known()
            }
            _ => self.is_known(),
        }
    }
}
