//! Recognises a Kubernetes object in the types of all providers that can manage one.

use pravo_model::Value;

use super::names::{metadata, string_at};

pub(crate) struct KubernetesObject<'v> {
    /// See [`qualified`].
    kind: String,
    metadata: &'v Value,
    spec: &'v Value,
}

impl<'v> KubernetesObject<'v> {
    /// The annotation with which the bundled provider marks an object as a project's.
    pub(crate) const MARK: &'static str = "pravo.dev/owner";

    /// `None` for any other object, and for a type that manages only some fields of one.
    pub(crate) fn of(type_name: &str, value: &'v Value) -> Option<Self> {
        if type_name == "kubectl_manifest" {
            return Self::named(kind_of(value, "api_version")?, value, &Value::Null);
        }
        Self::of_manifest(value).or_else(|| {
            string_at(metadata(value), "uid")?;
            let words = type_name.strip_prefix("kubernetes_")?.split('_');
            let kind = words.filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
            Self::named(kind.collect(), metadata(value), &Value::Null)
        })
    }

    /// For the types that take a manifest of any kind.
    pub(super) fn of_manifest(value: &'v Value) -> Option<Self> {
        ["object", "manifest"].into_iter().find_map(|name| {
            // If it was decoded without a schema, it is still paired with its type.
            let stored = value.attribute(name);
            let manifest = if stored.attribute("kind").is_null() {
                stored.attribute("value")
            } else {
                stored
            };
            Self::named(
                kind_of(manifest, "apiVersion")?,
                metadata(manifest),
                manifest.attribute("spec"),
            )
        })
    }

    fn named(kind: String, metadata: &'v Value, spec: &'v Value) -> Option<Self> {
        string_at(metadata, "name").map(|_| Self {
            kind,
            metadata,
            spec,
        })
    }

    pub(super) fn namespace(&self) -> Option<&str> {
        string_at(self.metadata, "namespace").filter(|name| !name.is_empty())
    }

    fn text(&self, field: &str) -> &str {
        string_at(self.metadata, field).unwrap_or_default()
    }

    /// Unique within a cluster.
    pub(super) fn path(&self) -> String {
        format!(
            "kubernetes {}/{}/{}",
            self.kind,
            self.text("namespace"),
            self.text("name")
        )
    }

    /// The groups of objects that it belongs to: those of its namespace, and those of its kind.
    pub(super) fn groups(&self) -> [String; 2] {
        [
            format!("namespace {}", self.text("namespace")),
            format!("kind {}", self.kind),
        ]
    }

    /// The group that is deleted with it.
    pub(crate) fn contents(&self) -> Option<String> {
        match self.kind.as_str() {
            "namespace" => Some(format!("namespace {}", self.text("name"))),
            "customresourcedefinition" => {
                let kind = qualified(
                    string_at(self.spec, "names.kind")?,
                    string_at(self.spec, "group")?,
                );
                Some(format!("kind {kind}"))
            }
            _ => None,
        }
    }

    /// The value of [`Self::MARK`]. It is unknown if all annotations are.
    pub(crate) fn mark(&self) -> &'v Value {
        match self.metadata.attribute("annotations") {
            Value::Unknown => &Value::Unknown,
            annotations => annotations.attribute(Self::MARK),
        }
    }

    /// Whether its mark names another project than this one.
    pub(crate) fn is_foreign(&self, project: &str) -> bool {
        self.mark()
            .as_str()
            .is_some_and(|mark| project_of(mark) != Some(project))
    }
}

/// The ID in a mark, which is `pravo-ID` or `MANAGER of project ID`, and may end in
/// ` adopted at VERSION`.
fn project_of(mark: &str) -> Option<&str> {
    let owner = mark
        .split_once(" adopted at ")
        .map_or(mark, |(owner, _)| owner);
    owner
        .rsplit_once(" of project ")
        .map(|(_, id)| id)
        .or_else(|| owner.strip_prefix("pravo-"))
}

fn kind_of(object: &Value, version: &str) -> Option<String> {
    let group = string_at(object, version)?
        .rsplit_once('/')
        .map_or("", |(group, _)| group);
    Some(qualified(string_at(object, "kind")?, group))
}

/// A kind in lower case. The group is left out if it is one of Kubernetes' own, because a type such
/// as `kubernetes_ingress_v1` does not name it.
fn qualified(kind: &str, group: &str) -> String {
    if group.contains('.') && !group.ends_with(".k8s.io") {
        format!("{kind}.{group}").to_lowercase()
    } else {
        kind.to_lowercase()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_that_uses_the_field_manager_of_another_is_not_taken_for_it() {
        assert_eq!(project_of("pravo-a adopted at 7"), Some("a"));
        assert_eq!(project_of("pravo-a of project b"), Some("b"));
        assert_eq!(project_of("pravo"), None);
    }
}
