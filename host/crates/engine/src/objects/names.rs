//! The attributes that name objects: by convention, or because a type says so.

use pravo_model::schema::{Attribute, ResourceFeatures};
use pravo_model::{Name, Value};

use super::KubernetesObject;
use crate::shape::Shape;

#[derive(Clone, Copy, PartialEq)]
enum Use {
    /// The user chooses it, and it tells the object from others of its type.
    Distinguishes,
    /// Other objects refer to the object by it.
    Refers,
    /// No other object anywhere has it, and all providers of a service agree on it.
    Global,
}

/// The conventional attributes, the most reliable first. Any of them may name another object.
const WORDS: [(&str, &[Use]); 11] = [
    ("name", &[Use::Distinguishes, Use::Refers]),
    ("key", &[Use::Distinguishes]),
    ("bucket", &[Use::Distinguishes]),
    ("path", &[Use::Distinguishes]),
    ("filename", &[Use::Distinguishes]),
    ("id", &[Use::Refers]),
    ("arn", &[Use::Refers, Use::Global]),
    ("uid", &[Use::Global]),
    ("prefix", &[]),
    ("namespace", &[]),
    ("manager", &[]),
];

fn words(wanted: Use) -> impl Iterator<Item = &'static str> {
    WORDS
        .into_iter()
        .filter_map(move |(word, uses)| uses.contains(&wanted).then_some(word))
}

/// The attributes that tell an object from others of its type.
pub(crate) fn distinguishing() -> impl Iterator<Item = &'static str> {
    words(Use::Distinguishes)
}

/// The attributes by which other objects refer to an object.
pub(crate) fn referable() -> impl Iterator<Item = &'static str> {
    words(Use::Refers)
}

/// Whether an attribute ends in a word that suggests the name of some object, as `vpc_id` does.
pub(super) fn may_hold_name(attribute: &str) -> bool {
    let last = attribute.rsplit(['.', '_']).next();
    WORDS.iter().any(|(word, _)| Some(*word) == last)
}

/// The name of an object by convention. `None` if it has none, or if that is not known yet.
pub(super) fn conventional(object: &Value) -> Option<String> {
    let first = distinguishing()
        .map(|name| object.attribute(name))
        .chain([metadata(object).attribute("name")])
        .find(|value| value.is_unknown() || !value.is_zero())?;
    let name = first.as_str()?.trim_matches('/').to_lowercase();
    // Another type may call the same object by its whole path.
    Some(match object.attribute("mount").as_str() {
        Some(mount) => format!("{}/{name}", mount.to_lowercase()),
        None => name,
    })
}

/// The attributes that may say which object this is and where it is: those that are called like
/// names, and the required ones that hold a single word.
pub(crate) fn coordinates(shape: Shape<'_>, object: &Value) -> Vec<(Name, String)> {
    let coordinates = shape.attributes().filter_map(|(name, attribute)| {
        let text = object
            .attribute(name)
            .as_str()
            .filter(|text| !text.is_empty() && !attribute.sensitive)?;
        (may_hold_name(name) || attribute.required && is_word(text))
            .then(|| (name.clone(), text.to_owned()))
    });
    coordinates.collect()
}

/// What two existing objects of one type and location have in common if they are the same. `None`
/// without a name, because some types have one constant ID.
pub(crate) fn signature(shape: Shape<'_>, object: &Value) -> Option<Vec<(Name, String)>> {
    conventional(object)
        .and(object.attribute("id").as_str())
        .map(|_| coordinates(shape, object))
}

/// Whether a planned object would get the ID of an existing one of its type: that ID is its name,
/// and no other word in its configuration could put it somewhere else.
pub(crate) fn would_share_id(shape: Shape<'_>, planned: &Value, existing: &Value) -> bool {
    let id = existing.attribute("id");
    let agrees = |(name, attribute): (&Name, &Attribute)| {
        let (new, old) = (planned.attribute(name), existing.attribute(name));
        new == old
            || new.is_unknown() && attribute.computed
            || [new, old]
                .iter()
                .all(|value| !value.as_str().is_some_and(is_word))
    };
    !id.is_null() && id == planned.attribute("name") && shape.attributes().all(agrees)
}

pub(super) fn is_word(text: &str) -> bool {
    !text.is_empty()
        && text
            .chars()
            .all(|c| c.is_alphanumeric() || "-_./".contains(c))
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

/// The [`noun`] that an attribute is named after, such as `key` for `kms_key_id`.
pub(super) fn referred_noun(attribute: &str) -> Option<&str> {
    attribute
        .rsplit(['.', '_'])
        .find(|word| referable().all(|suffix| suffix != *word))
}

/// The paths that a resource holds in a tree of keys, which several types can write to.
pub(crate) fn paths(type_name: &str, object: &Value) -> Vec<String> {
    KubernetesObject::of(type_name, object).map_or_else(|| keys(object), |found| vec![found.path()])
}

/// Those [`paths`] at which a create overwrites what is there. The object may be a planned one.
pub(crate) fn keys(object: &Value) -> Vec<String> {
    let text = |name| object.attribute(name).as_str();
    let mounted = text("mount")
        .zip(text("name"))
        .map(|(mount, name)| format!("{mount}/{name}"));
    let own = text("path").filter(|path| match object.attribute("id") {
        id if id.is_unknown() => path.trim_matches('/').contains('/'),
        id => path.contains('/') && id.as_str() == Some(path),
    });
    let in_bucket = text("bucket")
        .zip(text("key"))
        .map(|(bucket, key)| format!("{bucket}/{key}"));
    let listed = object
        .attribute("key")
        .as_list()
        .into_iter()
        .flatten()
        .filter_map(|key| key.attribute("path").as_str());
    let below = object
        .attribute("subkeys")
        .as_map()
        .into_iter()
        .flatten()
        .filter_map(|(key, _)| Some(format!("{}{key}", text("path_prefix")?)));
    let paths = own
        .into_iter()
        .chain(listed)
        .map(str::to_owned)
        .chain(mounted)
        .chain(in_bucket)
        .chain(below);
    let tree = ["datacenter", "namespace"]
        .map(|name| text(name).unwrap_or_default())
        .join(" ");
    paths.map(|path| format!("{tree} {path}")).collect()
}

/// The values of [`ResourceFeatures::named_by`]. A part is `None` if it is not known.
pub(crate) fn configured(features: &ResourceFeatures, object: &Value) -> Vec<Option<String>> {
    features
        .named_by
        .iter()
        .map(|path| string_at(object, path).map(str::to_owned))
        .collect()
}

/// The strings next to those values, such as a namespace, with their paths. They may tell apart
/// objects of the same name.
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

/// Whether a configuration has a `namespace` next to one of the values that name its object.
pub(crate) fn has_namespace(features: &ResourceFeatures, object: &Value) -> bool {
    features.named_by.iter().any(|path| {
        let mut steps = path.split('.');
        steps.next_back();
        let namespace = steps.fold(object, Value::attribute).attribute("namespace");
        namespace.is_unknown() || !namespace.is_zero()
    })
}

/// The string at a path with dots.
pub(crate) fn string_at<'v>(object: &'v Value, path: &str) -> Option<&'v str> {
    path.split('.').fold(object, Value::attribute).as_str()
}

/// Whether an identity starts with the segments of a pattern, in which `*` stands for any one.
pub(crate) fn matches(pattern: &str, identity: &str) -> bool {
    let mut segments = identity.split('/');
    pattern.split('/').all(|wanted| {
        segments
            .next()
            .is_some_and(|segment| wanted == "*" || wanted == segment)
    })
}

/// Whether a path with dots leads to this field of the object's own Kubernetes metadata.
pub(super) fn is_in_metadata(path: &str, field: &str) -> bool {
    let mut steps = path.rsplit('.');
    steps.next() == Some(field) && steps.next() == Some("metadata") && steps.count() <= 1
}

/// An ID of the object that is the same in all types and providers.
pub(super) fn global(shape: Shape<'_>, object: &Value) -> Option<String> {
    // One that has to be configured is another object's, as in a topic's policy.
    let is_own = |word: &&str| {
        shape
            .attribute(word)
            .is_none_or(|attribute| attribute.computed)
    };
    let places = [
        object,
        metadata(object),
        metadata(object.attribute("object")),
    ];
    let mut ids = places.into_iter().flat_map(|place| {
        words(Use::Global)
            .filter(is_own)
            .filter_map(|word| place.attribute(word).as_str())
    });
    ids.find(|id| !id.is_empty()).map(str::to_owned)
}

pub(super) fn metadata(object: &Value) -> &Value {
    let metadata = object.attribute("metadata");
    metadata
        .as_list()
        .and_then(<[Value]>::first)
        .unwrap_or(metadata)
}
