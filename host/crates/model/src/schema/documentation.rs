//! What a schema says about the defaults, allowed values and replacements of attributes.
//!
//! Plans come from the provider, so the host mostly shows this. It also takes a default for the
//! value that an older record lacks, and writes the allowed values into the provider's CUE package.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Kind, ProviderSchema};
use crate::json::plain;
use crate::{Number, Type, Value};

/// How an attribute behaves, beyond its type and flags.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AttributeDocs {
    /// The value that is used if none is configured, as JSON.
    pub default: Option<String>,
    /// Whether every change replaces the object.
    pub forces_replacement: bool,
    /// The only values that the user may set, each as JSON. Like the bounds, they apply to the
    /// innermost elements if the attribute is a collection.
    pub choices: Vec<String>,
    /// The smallest number that the user may set.
    pub minimum: Option<String>,
    /// The largest number that the user may set.
    pub maximum: Option<String>,
    /// A typical value, as JSON.
    pub example: Option<String>,
}

impl AttributeDocs {
    /// The allowed values for the type `kind`. The provider is not trusted, so its texts are parsed.
    pub fn allowed(&self, kind: &Type) -> AllowedValues {
        let element = innermost(kind);
        let parse_choice = |text: &String| {
            let choice = plain::parse(text).ok()?;
            let fits = matches!(
                (&choice, element),
                (Value::String(_), Type::String) | (Value::Number(_), Type::Number)
            );
            fits.then_some(choice)
        };
        // An incomplete list would reject valid values, so one unsuitable choice discards all.
        let choices: Option<Vec<Value>> = self.choices.iter().map(parse_choice).collect();

        let parse_bound = |text: &Option<String>| match element {
            Type::Number => text.as_ref()?.parse().ok(),
            _ => None,
        };
        AllowedValues {
            choices: choices.unwrap_or_default(),
            minimum: parse_bound(&self.minimum),
            maximum: parse_bound(&self.maximum),
        }
    }
}

/// The strings or numbers that the user may set an attribute, or its elements, to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AllowedValues {
    /// The only values that are allowed. Empty if there is no such list.
    pub choices: Vec<Value>,
    /// The smallest number.
    pub minimum: Option<Number>,
    /// The largest number.
    pub maximum: Option<Number>,
}

impl AllowedValues {
    /// Describes the values in words, such as `from 1 to 9`. `None` if all values are allowed.
    pub fn describe(&self) -> Option<String> {
        if !self.choices.is_empty() {
            let choices: Vec<String> = self.choices.iter().map(plain::to_text).collect();
            return Some(choices.join(" or "));
        }
        match (&self.minimum, &self.maximum) {
            (Some(minimum), Some(maximum)) => Some(format!("from {minimum} to {maximum}")),
            (Some(minimum), None) => Some(format!("at least {minimum}")),
            (None, Some(maximum)) => Some(format!("at most {maximum}")),
            (None, None) => None,
        }
    }
}

/// The type of the innermost elements of a collection, or any other type itself.
fn innermost(kind: &Type) -> &Type {
    match kind {
        Type::List(element) | Type::Set(element) | Type::Map(element) => innermost(element),
        kind => kind,
    }
}

/// The documented attributes of one block, by their paths with dots. A path has no indexes or keys.
pub type BlockDocs = BTreeMap<String, AttributeDocs>;

/// A block that can be documented.
#[derive(Clone, Copy, Debug)]
pub enum Documented<'a> {
    /// The provider's configuration.
    Configuration,
    /// A type with its name.
    Type(Kind, &'a str),
}

impl Documented<'_> {
    /// The key among the schema's features, which no type's name can equal.
    fn key(self) -> String {
        match self {
            Self::Configuration => "docs.provider".to_owned(),
            Self::Type(Kind::Resource, name) => format!("docs.resource.{name}"),
            Self::Type(Kind::Data, name) => format!("docs.data.{name}"),
            Self::Type(Kind::Ephemeral, name) => format!("docs.ephemeral.{name}"),
        }
    }
}

impl ProviderSchema {
    /// The documentation of a block's attributes, if there is any.
    pub fn docs(&self, block: Documented<'_>) -> Option<&BlockDocs> {
        self.features(&block.key())
            .map(|features| &features.attributes)
    }

    /// Documents a block's attributes.
    pub fn set_docs(&mut self, block: Documented<'_>, attributes: BlockDocs) {
        self.set_features(
            &block.key(),
            super::ResourceFeatures {
                attributes,
                ..Default::default()
            },
        );
    }

    /// Removes the choices and ranges of all attributes.
    pub fn remove_allowed_values(&mut self) {
        for features in self.features.values_mut() {
            features.attributes.retain(|_, docs| {
                docs.choices.clear();
                docs.minimum = None;
                docs.maximum = None;
                *docs != AttributeDocs::default()
            });
        }
    }

    /// The form of the string that imports an object of a resource type, such as `{index}/{name}`.
    pub fn import_id(&self, type_name: &str) -> Option<&str> {
        let key = Documented::Type(Kind::Resource, type_name).key();
        self.features(&key)?.import_id.as_deref()
    }

    /// Documents the form of an import ID. Call it after [`Self::set_docs`], which would remove it.
    pub fn set_import_id(&mut self, type_name: &str, form: &str) {
        let key = Documented::Type(Kind::Resource, type_name).key();
        self.features.entry(key).or_default().import_id = Some(form.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allowed_values_that_do_not_fit_the_type_are_ignored() {
        let docs = |choices: &[&str], minimum: &str| AttributeDocs {
            choices: choices.iter().map(ToString::to_string).collect(),
            minimum: Some(minimum.to_owned()),
            ..AttributeDocs::default()
        };
        let numbers = Type::List(Box::new(Type::Number));
        for (docs, kind, expected) in [
            (docs(&["1", "2"], "1"), &numbers, Some("1 or 2")),
            (
                docs(&["1", "\"2\""], "1.50"),
                &numbers,
                Some("at least 1.5"),
            ),
            (docs(&["1 | _"], "1} | {"), &numbers, None),
            (docs(&["1"], "1"), &Type::String, None),
        ] {
            assert_eq!(docs.allowed(kind).describe().as_deref(), expected);
        }
    }

    /// Released components contain this form.
    #[test]
    fn documentation_does_not_give_a_type_features() {
        let features = r#"{"docs.resource.a": {"attributes": {"disk.size": {"default": "10", "forces_replacement": true}}}}"#;
        let schema = ProviderSchema {
            features: serde_json::from_str(features).unwrap(),
            ..ProviderSchema::default()
        };
        let size = AttributeDocs {
            default: Some("10".to_owned()),
            forces_replacement: true,
            ..AttributeDocs::default()
        };
        assert_eq!(
            schema.docs(Documented::Type(Kind::Resource, "a")),
            Some(&BlockDocs::from([("disk.size".to_owned(), size)]))
        );
        assert_eq!(
            (
                schema.docs(Documented::Type(Kind::Data, "a")),
                schema.features("a")
            ),
            (None, None)
        );
    }
}
