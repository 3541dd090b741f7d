//! The types of the values in attributes of dynamic type. The model does not tell lists from sets
//! and tuples, or maps from objects.

use std::collections::BTreeMap;

use pravo_hcl::types::Type;
use pravo_hcl::value::Name;
use pravo_model as model;
use pravo_model::specification::IgnoreChanges;

pub use crate::config::DATA;
use crate::config::Resource;
use crate::memory::Memory;

/// The dynamic arguments of [`DATA`].
pub const DATA_ARGUMENTS: [&str; 2] = ["input", "triggers_replace"];

/// The actual types in an object's dynamic attributes, by the name of the attribute.
pub type DynamicTypes = BTreeMap<Name, Type>;

/// Whether a value can have a type without being converted.
pub fn fits(value: &model::Value, ty: &Type) -> bool {
    use model::Value::{Bool, List, Map, Null, Number, String, Unknown};
    match (value, ty) {
        (Null | Unknown, _)
        | (_, Type::Dynamic)
        | (Bool(_), Type::Bool)
        | (Number(_), Type::Number)
        | (String(_), Type::String) => true,
        (List(elements), Type::List(ty)) => elements.iter().all(|element| fits(element, ty)),
        (List(elements), Type::Set(ty)) => {
            elements.iter().all(|element| fits(element, ty))
                && model::Value::set(elements.clone()) == *value
        }
        (List(elements), Type::Tuple(types)) => {
            elements.len() == types.len()
                && elements
                    .iter()
                    .zip(types.iter())
                    .all(|(one, ty)| fits(one, ty))
        }
        (Map(entries), Type::Map(ty)) => entries.values().all(|entry| fits(entry, ty)),
        (Map(entries), Type::Object(types)) => {
            entries.len() == types.len()
                && entries
                    .iter()
                    .all(|(name, entry)| types.get(name.as_str()).is_some_and(|ty| fits(entry, ty)))
        }
        _ => false,
    }
}

/// Adds the types of the computed attributes that are copies of an argument.
pub(crate) fn with_copies(mut types: DynamicTypes, type_name: &str) -> DynamicTypes {
    if type_name == DATA
        && let Some(input) = types.get("input").cloned()
    {
        types.insert("output".into(), input);
    }
    types
}

/// The types in the dynamic attributes of `object`. They start from the `configured` types, but
/// with `ignore_changes` the values need not be the configured ones. For `terraform_data`, this
/// also notes the types in `memory`.
pub(crate) fn of_object(
    resource: &Resource,
    object: &model::Value,
    configured: &DynamicTypes,
    memory: &Memory,
) -> DynamicTypes {
    let mut types: DynamicTypes = configured
        .iter()
        .map(|(name, ty)| (name.clone(), adapted(ty, object.attribute(name))))
        .collect();
    if let Some(id) = object.attribute("id").as_str()
        && *resource.name.type_name == *DATA
    {
        for name in DATA_ARGUMENTS {
            if let Some(stored) = memory.stored_type(id, name)
                && ignores(resource, name)
                && fits(object.attribute(name), &stored)
            {
                types.insert(name.into(), stored);
            }
            memory.note_type(id, name, types.get(name).unwrap_or(&Type::Dynamic));
        }
    }
    with_copies(types, &resource.name.type_name)
}

fn ignores(resource: &Resource, attribute: &str) -> bool {
    match &resource.lifecycle.ignore_changes {
        Some((IgnoreChanges::All, _)) => true,
        Some((IgnoreChanges::Names(paths), _)) => paths
            .iter()
            .any(|path| path.split(['.', '[']).next() == Some(attribute)),
        _ => false,
    }
}

/// Adapts `ty` to a `value` that has other keys or another length. A part that the type lacks is
/// taken to be like its first part. What does not fit becomes dynamic.
fn adapted(ty: &Type, value: &model::Value) -> Type {
    let part = |ty: Option<&Type>, value| ty.map_or(Type::Dynamic, |ty| adapted(ty, value));
    match (ty, value) {
        (Type::Object(types), model::Value::Map(entries)) => {
            Type::object(entries.iter().map(|(name, entry)| {
                (
                    name.as_str().into(),
                    part(types.get(name.as_str()).or(types.values().next()), entry),
                )
            }))
        }
        (Type::Tuple(types), model::Value::List(elements)) => Type::Tuple(
            elements
                .iter()
                .enumerate()
                .map(|(index, element)| part(types.get(index).or(types.first()), element))
                .collect(),
        ),
        _ if fits(value, ty) => ty.clone(),
        _ => Type::Dynamic,
    }
}

/// An object type whose dynamic attributes have the given types, as far as they fit the value.
pub(crate) fn refined(object: &Type, value: &model::Value, types: &DynamicTypes) -> Type {
    let Type::Object(attributes) = object else {
        return object.clone();
    };
    if types.is_empty() {
        return object.clone();
    }
    let exact = |name: &Name, ty: &Type| {
        types
            .get(name)
            .filter(|exact| *ty == Type::Dynamic && fits(value.attribute(name), exact))
            .cloned()
    };
    Type::object(
        attributes
            .iter()
            .map(|(name, ty)| (name.clone(), exact(name, ty).unwrap_or_else(|| ty.clone()))),
    )
}

pub fn model_type(ty: &Type) -> model::Type {
    match ty {
        Type::Bool => model::Type::Bool,
        Type::Number => model::Type::Number,
        Type::String => model::Type::String,
        Type::Dynamic => model::Type::Dynamic,
        Type::List(element) => model::Type::List(model_type(element).into()),
        Type::Set(element) => model::Type::Set(model_type(element).into()),
        Type::Map(element) => model::Type::Map(model_type(element).into()),
        Type::Tuple(elements) => model::Type::Tuple(elements.iter().map(model_type).collect()),
        Type::Object(attributes) => model::Type::Object(
            attributes
                .iter()
                .map(|(name, ty)| (model::Name::new(name), model_type(ty)))
                .collect(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_fits_only_if_nothing_would_be_lost() {
        let strings =
            |texts: &[&str]| model::Value::List(texts.iter().map(|text| (*text).into()).collect());
        let (set, object) = (
            Type::set(Type::String),
            Type::object([("a".into(), Type::Number)]),
        );
        assert!(fits(&strings(&["a", "b"]), &set) && fits(&model::Value::Null, &set));
        assert!(
            !fits(&strings(&["a", "a"]), &set)
                && !fits(&strings(&["a"]), &Type::list(Type::Number))
        );
        assert!(fits(&model::Value::object([("a", 1.into())]), &object));
        assert!(!fits(
            &model::Value::object([("a", 1.into()), ("b", 2.into())]),
            &object
        ));
    }
}
