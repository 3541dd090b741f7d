//! Values in Terraform's JSON, and the masks of the same shape that mark their parts.

use pravo_model::{Path, Type, Value};
use pravo_terraform::dynamic::model_type;
use pravo_terraform::hcl;
use pravo_terraform::values::{MarkedPaths, from_model, hcl_type, to_model};
use pravo_workspace::values::to_json;
use serde_json::{Value as Json, json};

use crate::exit::Failure;
use crate::render::marks::Marks;

pub(super) fn member_type<'t>(ty: &'t Type, name: &str) -> &'t Type {
    match ty {
        Type::Map(member) => member,
        Type::Object(members) => members.get(name).unwrap_or(&Type::Dynamic),
        _ => &Type::Dynamic,
    }
}

pub(super) fn element_type(ty: &Type, index: usize) -> &Type {
    match ty {
        Type::List(element) | Type::Set(element) => element,
        Type::Tuple(elements) => elements.get(index).unwrap_or(&Type::Dynamic),
        _ => &Type::Dynamic,
    }
}

/// Adds the attributes that were left out because they are null, and puts sets in Terraform's
/// order. That matters, because a tool may pass a set on as a list.
pub(super) fn normalize(value: &mut Value, ty: &Type) {
    if let Type::Set(_) = ty
        && let Some(ordered) = from_model(value, &hcl_type(ty), &[]).as_sequence()
        && let Ok(elements) = ordered.iter().map(plain).collect()
    {
        *value = Value::List(elements);
    }
    match value {
        Value::List(elements) => {
            for (index, element) in elements.iter_mut().enumerate() {
                normalize(element, element_type(ty, index));
            }
        }
        Value::Map(entries) => {
            for (name, entry) in entries.iter_mut() {
                normalize(entry, member_type(ty, name));
            }
            if let Type::Object(members) = ty {
                for name in members.keys() {
                    if !entries.contains_key(name) {
                        entries.insert(name.clone(), Value::Null);
                    }
                }
            }
        }
        _ => {}
    }
}

/// A mask in the shape of `value` that is `true` for its unknown parts. Known members are left out.
pub(super) fn unknown_mask(value: &Value) -> Json {
    match value {
        Value::List(elements) => elements.iter().map(unknown_mask).collect(),
        Value::Map(entries) => entries
            .iter()
            .map(|(name, entry)| (name.as_str(), unknown_mask(entry)))
            .filter(|(_, mask)| *mask != false)
            .collect(),
        _ => value.is_unknown().into(),
    }
}

/// Whether a value is sensitive as a whole. That includes a scalar with a mark inside it, such as a
/// string with JSON, and a set with any marked element, which Terraform marks as a whole.
pub(super) fn is_sensitive(value: &Value, ty: &Type, marks: &Marks) -> bool {
    match (value, ty) {
        (Value::List(_), Type::Set(_))
        | (Value::Bool(_) | Value::Number(_) | Value::String(_), _) => !marks.is_empty(),
        _ => marks.here(),
    }
}

/// A mask in the shape of `value` that is `true` for its sensitive parts. Members whose mask would
/// be `false` are left out.
pub(super) fn sensitive_mask(value: &Value, ty: &Type, marks: &Marks) -> Json {
    match (value, ty) {
        _ if is_sensitive(value, ty, marks) => true.into(),
        (Value::List(elements), _) => {
            let mask = |(index, one)| {
                sensitive_mask(one, element_type(ty, index), marks.element(index, one))
            };
            elements.iter().enumerate().map(mask).collect()
        }
        (Value::Map(entries), _) => entries
            .iter()
            .map(|(name, entry)| {
                let mask = sensitive_mask(entry, member_type(ty, name), marks.member(name));
                (name.as_str(), mask)
            })
            .filter(|(_, mask)| *mask != false)
            .collect(),
        (Value::Unknown, Type::List(_) | Type::Set(_) | Type::Tuple(_)) => json!([]),
        (Value::Unknown, Type::Map(_) | Type::Object(_)) => json!({}),
        _ => false.into(),
    }
}

pub(super) fn normalized(value: &Value, ty: &Type) -> Value {
    let mut value = value.clone();
    normalize(&mut value, ty);
    value
}

/// Converts a constant in the code, or the value of a variable, to JSON.
pub(super) fn constant(value: &hcl::value::Value) -> Result<Json, Failure> {
    Ok(to_json(&normalized(
        &plain(value)?,
        &model_type(value.ty()),
    )))
}

/// Converts a value of HCL to one of the model, without its marks.
pub(super) fn plain(value: &hcl::value::Value) -> Result<Value, Failure> {
    to_model(value, &mut Path::root(), &mut MarkedPaths::default()).map_err(|_| {
        Failure::message(
            "specification.number",
            "the code or a variable has a number that is out of range for JSON",
        )
    })
}

/// Removes the optional fields that are not set: those that are null, false or empty.
pub(super) fn without_unset(mut object: Json) -> Json {
    if let Json::Object(fields) = &mut object {
        let unset = [Json::Null, json!(false), json!(""), json!([]), json!({})];
        fields.retain(|_, value| !unset.contains(value));
    }
    object
}

/// Adds those of the `optional` fields that are set.
pub(super) fn with_optional(mut object: Json, optional: Json) -> Json {
    if let (Json::Object(fields), Json::Object(more)) = (&mut object, without_unset(optional)) {
        fields.extend(more);
    }
    object
}
