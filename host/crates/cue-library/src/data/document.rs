//! Decoded documents with the position of every part, for callers that inspect data before it
//! becomes CUE.

use std::ops::Range;

use pravo_cue_syntax::ast::Expression;
use pravo_diag::FileId;

use super::locations::Locations;
use super::yaml::Dialect;
use super::{DecodeError, go, json, syntax, yaml};
use crate::Value;

/// One document of a stream.
#[derive(Debug)]
pub struct Document {
    value: Value,
    locations: Locations,
}

impl Document {
    /// Decodes a YAML stream as CUE does.
    pub fn cue_yaml(text: &str) -> Result<Vec<Self>, DecodeError> {
        Ok(yaml::decode(text, Dialect::Cue)?
            .into_iter()
            .map(Self::new)
            .collect())
    }

    /// Decodes a YAML stream as `sigs.k8s.io/yaml` does.
    pub fn go_yaml(text: &str) -> Result<Vec<Self>, DecodeError> {
        Ok(yaml::decode(text, Dialect::Go)?
            .into_iter()
            .map(Self::new)
            .collect())
    }

    /// Decodes a sequence of JSON values as Go does.
    pub fn go_json(text: &str) -> Result<Vec<Self>, DecodeError> {
        let mut documents = json::located_stream(text)?;
        documents
            .iter_mut()
            .for_each(|(value, locations)| go::normalise_json(value, locations));
        Ok(documents.into_iter().map(Self::new).collect())
    }

    fn new((value, locations): (Value, Locations)) -> Self {
        Self { value, locations }
    }

    /// The whole document.
    pub fn root(&self) -> Located<'_> {
        Located {
            value: &self.value,
            locations: &self.locations,
            label: &(0..0),
        }
    }
}

/// A value in a [`Document`]. An alias has the position of its anchor's value.
#[derive(Clone, Copy, Debug)]
pub struct Located<'d> {
    value: &'d Value,
    locations: &'d Locations,
    label: &'d Range<usize>,
}

impl<'d> Located<'d> {
    /// The value.
    pub fn value(self) -> &'d Value {
        self.value
    }

    /// The bytes of the value.
    pub fn range(self) -> Range<usize> {
        self.locations.at.clone()
    }

    /// The bytes of its key. Empty unless it is a field.
    pub fn label(self) -> Range<usize> {
        self.label.clone()
    }

    /// The fields of a struct; none for other values.
    pub fn fields(self) -> impl Iterator<Item = (&'d str, Self)> {
        let fields = if let Value::Struct(fields) = self.value {
            fields.as_slice()
        } else {
            &[]
        };
        fields
            .iter()
            .map(|(name, _)| &**name)
            .zip(self.parts(fields.iter().map(|(_, value)| value)))
    }

    /// The elements of a list; none for other values.
    pub fn elements(self) -> impl Iterator<Item = Self> {
        let elements = if let Value::List(elements) = self.value {
            elements.as_slice()
        } else {
            &[]
        };
        self.parts(elements.iter())
    }

    fn parts(self, values: impl Iterator<Item = &'d Value>) -> impl Iterator<Item = Self> {
        values.zip(&self.locations.parts).map(|(value, part)| Self {
            value,
            locations: &part.locations,
            label: &part.label,
        })
    }

    /// The value at a path of fields.
    pub fn get(self, path: &[&str]) -> Option<Self> {
        path.iter().try_fold(self, |parent, wanted| {
            parent
                .fields()
                .find(|(name, _)| name == wanted)
                .map(|(_, field)| field)
        })
    }

    /// The string at a path of fields.
    pub fn text(self, path: &[&str]) -> Option<&'d str> {
        self.get(path)?.value.as_str()
    }

    /// A copy of the value, with its positions.
    pub fn to_document(self) -> Document {
        Document::new((self.value.clone(), self.locations.clone()))
    }

    /// The value as an expression, with spans in `file`.
    pub fn expression(self, file: FileId) -> Expression {
        syntax::expression(self.value, self.locations, file)
    }
}
