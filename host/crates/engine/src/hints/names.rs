//! What an object seems to be called.

use pravo_model::Value;

use crate::shape::Shape;

/// The attributes that usually tell an object from others of its type, the most reliable first.
const NAMES: [&str; 5] = ["name", "key", "bucket", "path", "filename"];

/// Whether an attribute is one of the [`NAMES`].
pub(crate) fn is_name(attribute: &str) -> bool {
    NAMES.contains(&attribute)
}

/// The name of an object by convention, in lower case. `None` if the object has no name, or if the
/// name is not known yet.
pub fn apparent_name(object: &Value) -> Option<String> {
    let metadata = object.attribute("metadata");
    let metadata = metadata
        .as_list()
        .and_then(<[Value]>::first)
        .unwrap_or(metadata);
    let first = NAMES
        .iter()
        .map(|name| object.attribute(name))
        .chain([metadata.attribute("name")])
        .find(|value| value.is_unknown() || !value.is_zero())?;
    let name = first.as_str()?.trim_matches('/').to_lowercase();
    // Another type may call the same object by its whole path.
    Some(match object.attribute("mount").as_str() {
        Some(mount) => format!("{}/{name}", mount.to_lowercase()),
        None => name,
    })
}

/// Whether an object without an [`apparent_name`] is named in another way: by its ID, by a tag, or
/// by an attribute such as `function_name` in a type that ends in `_function`.
pub(crate) fn has_other_name(type_name: &str, object: &Value) -> bool {
    let noun = type_name.rsplit('_').next().unwrap_or(type_name);
    let own = ["name", "id", "identifier"].map(|suffix| format!("{noun}_{suffix}"));
    own.iter()
        .map(String::as_str)
        .chain(["id", "identifier", "username", "domain_name"])
        .map(|name| object.attribute(name))
        .chain([object.attribute("tags").attribute("Name")])
        .any(|value| value.as_str().is_some_and(|text| !text.is_empty()))
}

/// Whether two objects of one name seem to be in different containers, like the schemas `app` of
/// two databases.
pub(crate) fn are_in_different_places(shape: Shape<'_>, one: &Value, other: &Value) -> bool {
    let is_word =
        |text: &str| !text.is_empty() && !text.contains(char::is_whitespace) && !text.contains('{');
    shape.attributes().any(|(name, attribute)| {
        let words =
            [one, other].map(|object| object.attribute(name).as_str().filter(|text| is_word(text)));
        let says_where = attribute.required && (name.ends_with("_id") || name.ends_with("_name"))
            || ["namespace", "database", "backend", "role", "user"].contains(&name.as_str());
        says_where && matches!(words, [Some(one), Some(other)] if one != other)
    })
}
