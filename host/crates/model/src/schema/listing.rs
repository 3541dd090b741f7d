//! How a component lists the objects of a resource type.
//!
//! The exports of the provider world are frozen, so a list is read like a data source. Its name and
//! its type follow from the schema, and both sides of the call take them from here.

use super::Block;
use crate::{Name, Type, Value};

/// The name that `read-data` receives.
pub fn name(type_name: &str) -> String {
    format!("list.{type_name}")
}

/// The type of the request and of the result.
pub fn value_type(filter: &Block, resource: &Block) -> Type {
    let object = |attributes: [(&'static str, Type); 3]| {
        Type::Object(
            attributes
                .map(|(name, kind)| (Name::new_static(name), kind))
                .into(),
        )
    };
    let result = object([
        ("id", Type::String),
        ("name", Type::String),
        ("object", resource.value_type()),
    ]);
    object([
        ("filter", filter.value_type()),
        ("limit", Type::Number),
        ("results", Type::List(result.into())),
    ])
}

/// A request for the objects that match a complete filter.
pub fn request(filter: Value, limit: u32) -> Value {
    Value::object([
        ("filter", filter),
        ("limit", Value::integer(limit.into())),
        ("results", Value::Null),
    ])
}
