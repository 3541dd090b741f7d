//! Typed values, which may be null, unknown or marked at any depth. They are immutable and cheap to
//! clone.

mod equality;
mod identity;
mod marks;
mod set;
mod unknown;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use unicode_normalization::UnicodeNormalization;

use crate::limits::UNIT_BYTES;
use crate::number::Number;
use crate::types::Type;
pub use marks::Marks;
pub use unknown::Refinement;

/// An identifier, or a key of a map or an object.
pub type Name = Arc<str>;
pub type Entries = BTreeMap<Name, Value>;

#[derive(Clone)]
pub struct Value {
    ty: Type,
    data: Data,
    marks: Marks,
    summary: PartsSummary,
}

#[derive(Clone, Debug)]
pub enum Data {
    Null,
    Unknown(Arc<Refinement>),
    Bool(bool),
    Number(Arc<Number>),
    /// In Unicode's normal form C.
    String(Arc<str>),
    /// A list, set or tuple.
    Sequence(Arc<[Value]>),
    /// A map or object.
    Mapping(Arc<Entries>),
}

/// Facts about the parts of a value, kept so that nobody has to walk over it.
#[derive(Clone, Copy, Default)]
struct PartsSummary {
    size: u32,
    depth: u8,
    has_unknown: bool,
    inner_marks: Marks,
}

impl PartsSummary {
    fn of(ty: &Type, data: &Data) -> Self {
        let leaf = |(size, depth): (usize, usize)| Self {
            size: saturate(size),
            depth: depth.try_into().unwrap_or(u8::MAX),
            ..Self::default()
        };
        match data {
            Data::Number(number) => leaf((1 + number.digits() / UNIT_BYTES, 0)),
            Data::String(text) => leaf((1 + text.len() / UNIT_BYTES, 0)),
            Data::Sequence(elements) if !elements.is_empty() => elements
                .iter()
                .fold(leaf((1, 0)), |summary, element| summary.with("", element)),
            Data::Mapping(entries) if !entries.is_empty() => {
                entries.iter().fold(leaf((1, 0)), |summary, (key, value)| {
                    summary.with(key, value)
                })
            }
            Data::Unknown(_) => Self {
                has_unknown: true,
                ..leaf(ty.size_and_depth())
            },
            _ => leaf(ty.size_and_depth()),
        }
    }

    /// Adds an element, or an entry with its `key`, to the summary of a collection.
    fn with(self, key: &str, part: &Value) -> Self {
        Self {
            size: self
                .size
                .saturating_add(part.summary.size)
                .saturating_add(saturate(key.len() / UNIT_BYTES)),
            depth: self.depth.max(part.summary.depth.saturating_add(1)),
            has_unknown: self.has_unknown || part.summary.has_unknown,
            inner_marks: self.inner_marks | part.all_marks(),
        }
    }
}

fn saturate(size: usize) -> u32 {
    size.try_into().unwrap_or(u32::MAX)
}

/// A text in the form that strings and keys have.
pub fn normalized(text: &str) -> Name {
    if text.is_ascii() {
        text.into()
    } else {
        text.nfc().collect::<String>().into()
    }
}

impl Value {
    fn new(ty: Type, data: Data) -> Self {
        Self {
            summary: PartsSummary::of(&ty, &data),
            ty,
            data,
            marks: Marks::NONE,
        }
    }

    pub fn null(ty: Type) -> Self {
        Self::new(ty, Data::Null)
    }

    pub fn string(text: impl AsRef<str>) -> Self {
        Self::new(Type::String, Data::String(normalized(text.as_ref())))
    }

    pub fn tuple(elements: Vec<Self>) -> Self {
        Self::new(
            Type::Tuple(elements.iter().map(|element| element.ty.clone()).collect()),
            Data::Sequence(elements.into()),
        )
    }

    /// The keys must be [`normalized`].
    pub fn object(entries: Entries) -> Self {
        Self::new(
            Type::object(
                entries
                    .iter()
                    .map(|(key, value)| (key.clone(), value.ty.clone())),
            ),
            Data::Mapping(entries.into()),
        )
    }

    /// The elements must have the type `element`.
    pub fn list(element: Type, elements: Vec<Self>) -> Self {
        Self::new(Type::list(element), Data::Sequence(elements.into()))
    }

    /// The keys must be [`normalized`], and the values have the type `element`.
    pub fn map(element: Type, entries: Entries) -> Self {
        Self::new(Type::map(element), Data::Mapping(entries.into()))
    }

    pub(crate) fn strings(texts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        Self::list(Type::String, texts.into_iter().map(Self::string).collect())
    }

    /// A list or a set if `ty` is one, and otherwise a tuple.
    pub(crate) fn sequence(ty: &Type, elements: Vec<Self>) -> Self {
        match ty {
            Type::List(element) => Self::list(Type::clone(element), elements),
            Type::Set(element) => Self::set(Type::clone(element), elements),
            _ => Self::tuple(elements),
        }
    }

    pub fn ty(&self) -> &Type {
        &self.ty
    }

    pub fn data(&self) -> &Data {
        &self.data
    }

    pub fn is_null(&self) -> bool {
        matches!(self.data, Data::Null)
    }

    /// Whether the value itself is known. Its parts may not be.
    pub fn is_known(&self) -> bool {
        !matches!(self.data, Data::Unknown(_))
    }

    pub fn is_wholly_known(&self) -> bool {
        !self.summary.has_unknown
    }

    /// Whether the value is unknown, and so is its type.
    pub(crate) fn is_untyped(&self) -> bool {
        self.ty == Type::Dynamic && !self.is_known()
    }

    pub fn as_bool(&self) -> Option<bool> {
        if let Data::Bool(value) = self.data {
            Some(value)
        } else {
            None
        }
    }

    pub fn as_number(&self) -> Option<&Number> {
        if let Data::Number(number) = &self.data {
            Some(number)
        } else {
            None
        }
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Data::String(text) = &self.data {
            Some(text)
        } else {
            None
        }
    }

    /// The elements of a list, set or tuple. They do not carry its marks.
    pub fn as_sequence(&self) -> Option<&[Self]> {
        if let Data::Sequence(elements) = &self.data {
            Some(elements)
        } else {
            None
        }
    }

    /// The entries of a map or object. They do not carry its marks.
    pub fn as_mapping(&self) -> Option<&Entries> {
        if let Data::Mapping(entries) = &self.data {
            Some(entries)
        } else {
            None
        }
    }

    /// The keys and values that `for` and `for_each` iterate over. The key of a set's element is
    /// the element.
    pub fn items(&self) -> impl Iterator<Item = (Self, &Self)> {
        let is_set = matches!(self.ty, Type::Set(_));
        let elements = self.as_sequence().into_iter().flatten().enumerate();
        let entries = self
            .as_mapping()
            .into_iter()
            .flatten()
            .map(|(key, value)| (Self::new(Type::String, Data::String(key.clone())), value));
        elements
            .map(move |(index, element)| {
                (
                    if is_set {
                        element.clone()
                    } else {
                        index.into()
                    },
                    element,
                )
            })
            .chain(entries)
    }

    /// The marks of the value as a whole.
    pub fn marks(&self) -> Marks {
        self.marks
    }

    /// The marks of the value and of all its parts.
    pub fn all_marks(&self) -> Marks {
        self.marks | self.summary.inner_marks
    }

    /// Adds marks.
    pub fn marked(self, marks: Marks) -> Self {
        Self {
            marks: self.marks | marks,
            ..self
        }
    }

    /// Removes the marks of the value as a whole.
    pub fn unmarked(self) -> Self {
        Self {
            marks: Marks::NONE,
            ..self
        }
    }

    /// Removes the marks of the value and of all its parts.
    pub fn wholly_unmarked(&self) -> Self {
        if self.summary.inner_marks.any() {
            self.map_parts(Self::wholly_unmarked)
        } else {
            self.clone()
        }
        .unmarked()
    }

    /// Replaces each element or entry with one of the same type. A set must stay in order.
    pub(crate) fn map_parts(&self, change: impl Fn(&Self) -> Self) -> Self {
        let data = match &self.data {
            Data::Sequence(elements) => Data::Sequence(elements.iter().map(change).collect()),
            Data::Mapping(entries) => Data::Mapping(Arc::new(
                entries
                    .iter()
                    .map(|(key, value)| (key.clone(), change(value)))
                    .collect(),
            )),
            _ => return self.clone(),
        };
        Self::new(self.ty.clone(), data).marked(self.marks)
    }

    /// In the units of [`crate::limits`].
    pub fn size(&self) -> usize {
        self.summary.size as usize
    }

    pub(crate) fn depth(&self) -> usize {
        self.summary.depth.into()
    }

    /// What the value is, for a message.
    pub(crate) fn describe(&self) -> &'static str {
        if self.is_null() {
            "null"
        } else {
            self.ty.describe()
        }
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::new(Type::Bool, Data::Bool(value))
    }
}

impl From<Number> for Value {
    fn from(number: Number) -> Self {
        Self::new(Type::Number, Data::Number(number.into()))
    }
}

impl From<usize> for Value {
    fn from(count: usize) -> Self {
        Number::from(count).into()
    }
}

/// Hides what is marked.
impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.marks.any() {
            write!(f, "{:?}", self.marks)
        } else {
            write!(f, "{:?} of {}", self.data, self.ty)
        }
    }
}
