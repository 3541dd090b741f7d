//! Fields that are removed from a manifest but stay in the object, because another manager also set
//! them or because the server keeps them.

use pravo_sdk::{Diagnostic, DiagnosticExt, Value};
use serde_json::Value as Json;

use crate::fields::managers::{FieldManager, fields_of};
use crate::fields::set::FieldSet;
use crate::fields::{defaults, step};
use crate::kind::is_built_in;
use crate::manifest::text_at;

const SUMMARY: &str = "Removed fields stay in the object";

/// Where built-in kinds have the spec of a pod.
const POD_SPECS: [&[&str]; 4] = [
    &["spec"],
    &["spec", "template", "spec"],
    &["spec", "jobTemplate", "spec", "template", "spec"],
    &["template", "spec"],
];

/// The server copies each of these fields to the other.
const SERVICE_ACCOUNT: [&str; 2] = ["serviceAccountName", "serviceAccount"];

/// The request bodies before and after a change, and the result of its dry run.
pub struct ManifestChange<'a> {
    pub old: &'a Json,
    pub new: &'a Json,
    pub answer: &'a Json,
    pub managers: &'a [FieldManager],
    pub own: &'a str,
}

impl ManifestChange<'_> {
    /// Returns a warning for each other manager that still owns removed fields.
    pub fn kept_by_managers(&self) -> Vec<Diagnostic> {
        let warning = |other: &FieldManager| {
            let kept = other.fields.within(self.old).outside(self.new);
            if kept.is_empty() {
                return None;
            }
            let detail = format!(
                "{:?} has set them too: {}. To remove them, use kubectl edit.",
                other.name,
                list(&kept)
            );
            Some(Diagnostic::warning(SUMMARY, detail))
        };
        self.managers
            .iter()
            .filter(|other| !other.is(self.own) && other.subresource != "status")
            .filter_map(warning)
            .collect()
    }

    /// The removed fields that have no owner but still have their value, although a new object
    /// would not. `copy` dry-runs such an object.
    pub fn kept_by_server(&self, copy: impl FnOnce() -> Json) -> FieldSet {
        let mut kept = FieldSet::default();
        self.collect(&mut Vec::new(), &fields_of(self.managers), &mut kept);
        let copy = if kept.is_empty() { Json::Null } else { copy() };
        kept.filter(|path, _| step::follow(&copy, path) != step::follow(self.answer, path))
    }

    /// Adds to `kept` the removed fields at or below `path` that still have their old value in the
    /// answer. `owned` has the fields of all managers at `path`.
    ///
    /// A value that is owned as a whole is skipped, because it still has an owner. The elements of
    /// a list are found through `owned`, since only `managedFields` say which keys identify them.
    fn collect(&self, path: &mut Vec<String>, owned: &FieldSet, kept: &mut FieldSet) {
        let [old, new, answer] =
            [self.old, self.new, self.answer].map(|object| step::follow(object, path));
        let steps: Vec<_> = match old {
            _ if old == new || answer.is_null() || owned.is_whole() || *path == ["f:status"] => {
                return;
            }
            Json::Object(fields) => fields.keys().map(|name| step::field(name)).collect(),
            Json::Array(_) if !owned.is_empty() => {
                owned.children().map(|(step, _)| step.to_owned()).collect()
            }
            _ if new.is_null() && old == answer && !defaults::is_default(self.answer, path) => {
                return kept.insert(path);
            }
            _ => return,
        };
        for step in steps {
            let owned = owned.child(&step);
            path.push(step);
            self.collect(path, owned, kept);
            path.pop();
        }
    }
}

/// The warning about the result of [`ManifestChange::kept_by_server`], unless that is empty.
pub fn server_warning(kept: &FieldSet) -> Option<Diagnostic> {
    let detail = format!(
        "The server keeps their values: {}. Set them to the values that you want, or use \
         --replace.",
        list(kept)
    );
    (!kept.is_empty()).then(|| Diagnostic::warning(SUMMARY, detail))
}

fn list(fields: &FieldSet) -> String {
    fields
        .paths()
        .iter()
        .map(|path| step::describe(path))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Empties both fields for a pod's service account if the manifest no longer has either. Otherwise
/// the server restores one from the other.
pub fn clear_service_account(before: &Value, body: &mut Json) {
    if !body["apiVersion"].as_str().is_some_and(is_built_in) {
        return;
    }
    for place in POD_SPECS {
        let had_one = SERVICE_ACCOUNT
            .iter()
            .any(|name| text_at(before, &[place, &[name]].concat()).is_some());
        if let Some(Json::Object(spec)) = body.pointer_mut(&format!("/{}", place.join("/")))
            && had_one
            && SERVICE_ACCOUNT
                .iter()
                .all(|name| spec.get(*name).is_none_or(step::is_blank))
        {
            spec.extend(SERVICE_ACCOUNT.map(|name| (name.to_owned(), "".into())));
        }
    }
}
