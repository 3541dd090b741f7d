//! The configured values that a type declares as the name of its objects, and patterns of
//! identities.

use pravo_model::Value;
use pravo_model::schema::ResourceFeatures;

/// The values of [`ResourceFeatures::named_by`]. A part is `None` if it is not known.
pub(crate) fn configured(features: &ResourceFeatures, object: &Value) -> Vec<Option<String>> {
    features
        .named_by
        .iter()
        .map(|path| string_at(object, path).map(str::to_owned))
        .collect()
}

/// The string attributes next to the [`ResourceFeatures::named_by`] attributes, such as a
/// namespace, as pairs of path and value. They may tell apart objects of the same name.
pub(crate) fn qualifiers(features: &ResourceFeatures, object: &Value) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for path in &features.named_by {
        let parent = path.trim_end_matches(|c| c != '.');
        let siblings = parent
            .split_terminator('.')
            .fold(object, Value::attribute)
            .as_map();
        found.extend(siblings.into_iter().flatten().filter_map(|(name, value)| {
            Some((format!("{parent}{name}"), value.as_str()?.to_owned()))
        }));
    }
    found
}

/// The string at a path with dots.
pub(crate) fn string_at<'v>(object: &'v Value, path: &str) -> Option<&'v str> {
    path.split('.').fold(object, Value::attribute).as_str()
}

/// Whether `identity` starts with the segments of `pattern`. Segments are separated by `/`, and `*`
/// stands for any single segment.
pub(crate) fn matches(pattern: &str, identity: &str) -> bool {
    let mut segments = identity.split('/');
    pattern.split('/').all(|wanted| {
        segments
            .next()
            .is_some_and(|segment| wanted == "*" || wanted == segment)
    })
}
