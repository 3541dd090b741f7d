//! The conversions of Terraform's language, as a CUE author writes them.

use serde_json::Value as Json;

use pravo_model::Type;
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::Kind;

use super::case::Case;

/// The types of a case's arguments.
#[derive(Clone, Debug, Default)]
pub struct Kinds {
    object: Option<Type>,
    parameters: Vec<(String, Type)>,
}

impl Kinds {
    /// Looks them up for the type or function of a case.
    pub fn of(case: &Case, schema: &ProviderSchema) -> Self {
        let kind = match case.kind.as_str() {
            "data" => Kind::Data,
            "ephemeral" => Kind::Ephemeral,
            _ => Kind::Resource,
        };
        let function = schema.functions.get(&case.type_name);
        let parameters = function.map(|function| {
            function
                .parameters
                .iter()
                .map(|one| (one.name.clone(), one.kind.clone()))
                .collect()
        });
        Self {
            object: schema
                .get(kind, &case.type_name)
                .map(|found| found.block.value_type()),
            parameters: parameters.unwrap_or_default(),
        }
    }

    /// The type of an attribute.
    pub fn attribute(&self, name: &str) -> Option<&Type> {
        element(self.object.as_ref(), name)
    }

    /// The name and type of a parameter. A surplus argument gets a generated name.
    pub fn parameter(&self, index: usize) -> (String, Option<&Type>) {
        match self.parameters.get(index) {
            Some((name, kind)) => (name.clone(), Some(kind)),
            None => (format!("argument_{index}"), None),
        }
    }
}

/// The type of an element or entry.
pub fn element<'t>(kind: Option<&'t Type>, name: &str) -> Option<&'t Type> {
    match kind? {
        Type::List(element) | Type::Set(element) | Type::Map(element) => Some(element),
        Type::Object(attributes) => attributes.get(name),
        _ => None,
    }
}

/// A scalar as CUE, converted to the required type if Terraform would convert it, and whether that
/// needs `encoding/json`.
pub fn scalar(json: &Json, kind: Option<&Type>) -> (String, bool) {
    match (json, kind) {
        (Json::Number(_) | Json::Bool(_), Some(Type::String)) => (format!("\"\\({json})\""), false),
        (Json::String(_), Some(Type::Number | Type::Bool)) => {
            (format!("json.Unmarshal({json})"), true)
        }
        _ => (json.to_string(), false),
    }
}
