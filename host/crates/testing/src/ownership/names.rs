//! Guesses from the names of attributes and types which object a value describes.

use pravo_model::Value;

/// The attributes that tell an object from others of its type, the most reliable first.
pub(super) const DISTINGUISHING: [&str; 5] = ["name", "key", "bucket", "path", "filename"];

/// Whether an attribute ends in a word that suggests the name of some object, as `vpc_id` does.
pub(super) fn may_hold_name(attribute: &str) -> bool {
    let others = ["id", "arn", "uid", "prefix", "namespace", "manager"];
    let last = attribute.rsplit(['.', '_']).next().unwrap_or_default();
    DISTINGUISHING.contains(&last) || others.contains(&last)
}

/// What a type calls its objects, such as `secret` for `vault_kv_secret_v2`.
pub(super) fn noun(type_name: &str) -> &str {
    let is_version = |word: &str| {
        word.strip_prefix('v')
            .is_some_and(|number| number.parse::<u8>().is_ok())
    };
    type_name
        .rsplit('_')
        .find(|word| !is_version(word))
        .unwrap_or(type_name)
}

/// The kind, namespace and name of a Kubernetes object, for the types that take a manifest.
pub(super) fn of_manifest(value: &Value) -> Option<String> {
    ["object", "manifest"].into_iter().find_map(|name| {
        // If it was decoded without a schema, it is still paired with its type.
        let stored = value.attribute(name);
        let manifest = if stored.attribute("kind").is_null() {
            stored.attribute("value")
        } else {
            stored
        };
        let version = manifest.attribute("apiVersion").as_str()?;
        let group = version.rsplit_once('/').map_or("", |(group, _)| group);
        let kind = manifest.attribute("kind").as_str()?;
        let metadata = manifest.attribute("metadata");
        let namespace = metadata.attribute("namespace").as_str().unwrap_or_default();
        let name = metadata.attribute("name").as_str()?;
        Some(format!("{group}/{kind}/{namespace}/{name}"))
    })
}
