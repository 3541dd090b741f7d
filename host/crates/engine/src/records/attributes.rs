//! The attributes that the types had at the last apply.
//!
//! Providers add attributes without a new schema version, and a record leaves out what is
//! null. Without this list, an attribute that an upgrade added would look like one that somebody
//! set outside of pravo.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use pravo_model::provider::Providers;
use pravo_model::schema::AttributeKind;
use pravo_model::specification::Kind;
use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use pravo_model::{Type, Value};
use serde::{Deserialize, Serialize};

use crate::shape::Shape;

/// How many levels of attributes are listed. Some schemas repeat their blocks to a depth at which
/// they have hundreds of thousands.
const DEPTH: usize = 3;

/// An attribute or block of a schema.
pub(crate) struct DeclaredAttribute {
    /// Names joined by dots.
    pub(crate) path: String,
    pub(crate) is_computed: bool,
    pub(crate) is_read_only: bool,
}

/// Lists the attributes and blocks of a type, down to [`DEPTH`] levels.
pub(crate) fn of(shape: Shape<'_>) -> Vec<DeclaredAttribute> {
    let mut found = Vec::new();
    add_shape(shape, "", DEPTH, &mut found);
    found
}

/// Adds the attributes and blocks of `shape` to `found`, down to `depth` levels. Each path starts
/// with `prefix`.
fn add_shape(shape: Shape<'_>, prefix: &str, depth: usize, found: &mut Vec<DeclaredAttribute>) {
    let Some(depth) = depth.checked_sub(1) else {
        return;
    };
    for (name, attribute) in shape.attributes() {
        let declared = |path| DeclaredAttribute {
            path,
            is_computed: attribute.computed,
            is_read_only: attribute.computed && !attribute.optional,
        };
        found.push(declared(format!("{prefix}{name}")));
        match &attribute.kind {
            AttributeKind::Nested(_, inner) => {
                add_shape(inner.into(), &format!("{prefix}{name}."), depth, found)
            }
            AttributeKind::Type(kind) => found.extend(
                paths_in(kind, &format!("{prefix}{name}"), depth)
                    .into_iter()
                    .map(declared),
            ),
        }
    }

    for (name, nested) in shape.blocks() {
        found.push(DeclaredAttribute {
            path: format!("{prefix}{name}"),
            is_computed: false,
            is_read_only: false,
        });
        add_shape(
            (&nested.block).into(),
            &format!("{prefix}{name}."),
            depth,
            found,
        );
    }
}

/// The paths of the object attributes within a value of the type `kind` at `path`, down to `depth`
/// levels. Collections add nothing to a path.
fn paths_in(kind: &Type, path: &str, depth: usize) -> Vec<String> {
    match kind {
        Type::List(element) | Type::Set(element) | Type::Map(element) => {
            paths_in(element, path, depth)
        }
        Type::Object(kinds) if depth > 0 => {
            let paths = kinds
                .iter()
                .map(|(name, kind)| (format!("{path}.{name}"), kind));
            paths
                .flat_map(|(path, kind)| paths_in(kind, &path, depth - 1).into_iter().chain([path]))
                .collect()
        }
        _ => Vec::new(),
    }
}

/// Whether every value at the dotted `path` passes `test`, in all elements of the collections on
/// the way. A path that the type does not have passes.
pub(crate) fn all_at(kind: &Type, value: &Value, path: &str, test: fn(&Value) -> bool) -> bool {
    let (name, rest) = path.split_once('.').unwrap_or((path, ""));
    match (kind, value) {
        _ if path.is_empty() => test(value),
        (Type::Object(kinds), _) => kinds
            .get(name)
            .is_none_or(|kind| all_at(kind, value.attribute(name), rest, test)),
        (Type::List(kind) | Type::Set(kind), Value::List(elements)) => elements
            .iter()
            .all(|element| all_at(kind, element, path, test)),
        (Type::Map(kind), Value::Map(entries)) => entries
            .values()
            .all(|element| all_at(kind, element, path, test)),
        _ => true,
    }
}

/// The paths of attributes by type name, for one provider package.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Types {
    resources: BTreeMap<String, BTreeSet<String>>,
    data_sources: BTreeMap<String, BTreeSet<String>>,
}

/// The value of [`AnnotationKey::KnownAttributes`]. It is parsed on first use, since most plans
/// compare no objects.
#[derive(Default)]
pub(crate) struct KnownAttributes {
    stored: Option<Vec<u8>>,
    packages: OnceLock<BTreeMap<String, Types>>,
}

impl KnownAttributes {
    pub(crate) fn read(state: &dyn StateView) -> Result<Self, StateError> {
        Ok(Self {
            stored: AnnotationKey::KnownAttributes.read(state)?,
            packages: OnceLock::new(),
        })
    }

    fn packages(&self) -> &BTreeMap<String, Types> {
        self.packages.get_or_init(|| {
            self.stored
                .as_ref()
                .and_then(|stored| serde_json::from_slice(stored).ok())
                .unwrap_or_default()
        })
    }

    /// The paths of the attributes that a type had at the last apply. `None` if the type is not
    /// listed.
    pub(crate) fn of(
        &self,
        package: &str,
        kind: Kind,
        type_name: &str,
    ) -> Option<&BTreeSet<String>> {
        let types = self.packages().get(package)?;
        if kind == Kind::Data {
            types.data_sources.get(type_name)
        } else {
            types.resources.get(type_name)
        }
    }

    /// The annotation with the current attributes of the types that are already listed, and of the
    /// types in `written`, each given as package, kind and type name. `None` if the annotation
    /// would stay the same.
    pub(crate) fn updated<'a>(
        &self,
        providers: &dyn Providers,
        written: impl Iterator<Item = (&'a str, Kind, &'a str)>,
    ) -> Option<Annotation> {
        let mut used: BTreeSet<(&str, Kind, &str)> = written.collect();
        for (package, types) in self.packages() {
            used.extend(
                types
                    .resources
                    .keys()
                    .map(|name| (package.as_str(), Kind::Resource, name.as_str())),
            );
            used.extend(
                types
                    .data_sources
                    .keys()
                    .map(|name| (package.as_str(), Kind::Data, name.as_str())),
            );
        }

        let mut packages: BTreeMap<&str, Types> = BTreeMap::new();
        for (package, kind, type_name) in used {
            let Ok(schema) = providers.schema(package) else {
                continue;
            };
            let Some(resource) = schema.get(kind, type_name) else {
                continue;
            };
            let types = packages.entry(package).or_default();
            let listed = if kind == Kind::Data {
                &mut types.data_sources
            } else {
                &mut types.resources
            };
            listed.insert(
                type_name.to_owned(),
                of((&resource.block).into())
                    .into_iter()
                    .map(|declared| declared.path)
                    .collect(),
            );
        }

        let stored = if packages.is_empty() {
            None
        } else {
            serde_json::to_vec(&packages).ok()
        };
        (stored != self.stored).then(|| AnnotationKey::KnownAttributes.set(stored))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read() {
        let stored = br#"{"example/a":{"resources":{"a_b":["id","rule.port"]},"data_sources":{"a_b":["name"]}}}"#;
        let known = KnownAttributes {
            stored: Some(stored.to_vec()),
            ..KnownAttributes::default()
        };
        let of = |kind| Vec::from_iter(known.of("example/a", kind, "a_b").into_iter().flatten());
        assert_eq!(of(Kind::Resource), ["id", "rule.port"]);
        assert_eq!(of(Kind::Data), ["name"]);
    }
}
