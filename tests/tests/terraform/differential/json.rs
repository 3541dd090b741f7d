//! Compares what `show -json` and `output -json` print, field by field.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::RegexSet;
use serde_json::Value;

/// The time, the version, and the fields that differ as the manual or `DIFFERENCES.md` says.
static IGNORED: LazyLock<RegexSet> = LazyLock::new(|| {
    let paths = [
        "^/(timestamp|relevant_attributes|checks)",
        "^(/prior_state)?/terraform_version$",
        "^/configuration/provider_config/[^/]+/version_constraint",
        r"^/(values|prior_state|planned_values|resource_changes)/.*data\.terraform_remote_state\.",
    ];
    RegexSet::new(paths).unwrap()
});

/// The scalars and the empty collections in a document, by their paths.
#[derive(Default)]
pub struct Fields(BTreeMap<String, Value>);

impl Fields {
    pub fn parse(text: &str) -> Self {
        let mut fields = Self::default();
        fields.add(String::new(), serde_json::from_str(text).unwrap());
        fields.without(&IGNORED)
    }

    pub fn without(mut self, paths: &RegexSet) -> Self {
        self.0.retain(|path, _| !paths.is_match(path));
        self
    }

    /// An entry in a list is named by its address, if it has one.
    fn add(&mut self, path: String, value: Value) {
        match value {
            Value::Object(members) if !members.is_empty() => {
                for (name, member) in members {
                    self.add(format!("{path}/{name}"), member);
                }
            }
            Value::Array(elements) if !elements.is_empty() => {
                for (index, element) in elements.into_iter().enumerate() {
                    let names =
                        ["address", "deposed", "deposed_key"].map(|name| element[name].as_str());
                    let name = match names {
                        [None, ..] => index.to_string(),
                        _ => names.into_iter().flatten().collect(),
                    };
                    self.add(format!("{path}/{name}"), element);
                }
            }
            leaf => assert_eq!(self.0.insert(path, leaf), None, "an address is repeated"),
        }
    }

    /// Whether a path is in a mask of sensitive values that has `true` at or above it.
    fn hides(&self, path: &str) -> bool {
        let mut above = path
            .match_indices('/')
            .map(|(end, _)| &path[..end])
            .chain([path]);
        is_in_mask(path) && above.any(|path| self.0.get(path) == Some(&Value::Bool(true)))
    }

    #[track_caller]
    pub fn assert_agrees_with(&self, peer: &Self, command: &str) {
        let paths = BTreeSet::from_iter(self.0.keys().chain(peer.0.keys()));
        let differences = Vec::from_iter(paths.into_iter().filter_map(|path| {
            let (ours, theirs) = (self.0.get(path), peer.0.get(path));
            let is_allowed = match (ours, theirs) {
                (None, Some(Value::Object(_) | Value::Array(_))) => is_in_mask(path),
                (None, Some(reason)) if path.ends_with("/action_reason") => {
                    let action = peer
                        .0
                        .get(&path.replace("/action_reason", "/change/actions/0"));
                    let is_deletion = action.is_some_and(|action| action == "delete")
                        && reason.as_str().unwrap().starts_with("delete_because_");
                    reason != "replace_because_cannot_update" && !is_deletion
                }
                _ => ours == theirs || self.hides(path),
            };
            (!is_allowed).then(|| format!("{path}\n  pravo: {ours:?}\n  peer: {theirs:?}"))
        }));
        assert!(
            differences.is_empty(),
            "{command} differs:\n{}",
            differences.join("\n")
        );
    }
}

fn is_in_mask(path: &str) -> bool {
    path.split('/')
        .any(|name| ["sensitive_values", "before_sensitive", "after_sensitive"].contains(&name))
}
