//! Purges the earlier values of attributes that have become write-only.
//!
//! No schema says which write-only attribute takes the place of which stored one. So when a
//! resource starts to set a write-only attribute, the apply purges the sensitive attributes that
//! the resource once had and no longer has. The state remembers which write-only attributes have
//! been dealt with. That way, a change that Terraform, an earlier release or a killed run has
//! applied is noticed too, and no history is read twice.

use std::collections::BTreeSet;

use pravo_engine::{Plan, WriteOnlyUses};
use pravo_model::schema::ResourceSchema;
use pravo_model::state::{Annotation, AnnotationKey, Record};
use pravo_model::{Path, PathStep};
use pravo_state::RecordHistory;

use crate::base::blocking::blocking;
use crate::providers::records::{attributes_of_type, marked};
use crate::root::state::purge::{
    AttributePurge, all_versions, failure_warning, has_value, with_values,
};
use crate::{Error, Workspace};

/// What an apply has to purge once it has released the lock.
#[derive(Default)]
pub(super) struct WriteOnlyPurge {
    purge: AttributePurge,
    /// Remembers the write-only attributes as dealt with.
    annotation: Option<Annotation>,
}

impl WriteOnlyPurge {
    /// Finds out what to purge after the steps of `plan`. `is_complete` says that all of them have
    /// succeeded.
    pub(super) fn after(
        workspace: &Workspace,
        plan: &Plan,
        is_complete: bool,
    ) -> Result<Self, Error> {
        let mut found = Self::default();
        let Some(uses) = plan.write_only_uses().filter(|_| !plan.is_destroy()) else {
            return Ok(found);
        };
        let view = workspace.view()?;
        let key = AnnotationKey::WriteOnlyAttributes;
        let known: WriteOnlyUses = key.read_json(&*view)?.unwrap_or_default();

        // After any other apply, a record may still have the value that is about to leave it.
        if is_complete && !plan.is_partial() && *uses != known {
            found.annotation = Some(key.set_json(uses));
        }

        let added = uses.added_since(&known);
        if added.is_empty() {
            return Ok(found);
        }
        for (address, history) in blocking(|| workspace.store.record_histories(&added))? {
            let Some(current) = view.record(&address)? else {
                continue;
            };
            let provider = workspace.providers().schema(&current.binding.package)?;
            if let Some(schema) = provider.get(current.head.kind, &current.type_name) {
                let paths = former_secrets(schema, &current, &history);
                found.purge.add(address, &history, paths);
            }
        }
        Ok(found)
    }

    /// The annotation for the apply's own transaction. If there is something to purge, the purge
    /// stores the annotation instead, so that the next apply repeats a purge that did not happen.
    pub(super) fn take_annotation(&mut self) -> Option<Annotation> {
        self.annotation.take_if(|_| self.purge.is_empty())
    }

    pub(super) fn run(self, workspace: &Workspace) -> Result<(), Error> {
        let annotations = self.annotation.into_iter().collect();
        self.purge
            .run(&workspace.loader, &workspace.store, annotations)
    }
}

/// Reports that a purge has failed. The apply has succeeded nevertheless.
pub(super) fn warn(workspace: &Workspace, error: &Error) {
    let help = "an attribute has become write-only; the next apply tries again to purge its values";
    workspace.loader.warn(&[failure_warning(error, help)]);
}

/// The sensitive attributes that have a value in the history of a record, but none in the `current`
/// record. The result is empty unless the code can have set one of them.
fn former_secrets(
    schema: &ResourceSchema,
    current: &Record,
    history: &RecordHistory,
) -> BTreeSet<Path> {
    let ty = schema.block.value_type();
    let Some(now) = &current.object else {
        return BTreeSet::new();
    };
    let now = attributes_of_type(now, &ty);

    let mut paths = BTreeSet::new();
    let versions = all_versions(history);
    let of_same_type = versions
        .iter()
        .filter(|version| version.type_name == current.type_name);
    for object in of_same_type.flat_map(Record::objects) {
        let then = attributes_of_type(object, &ty);
        let sensitive = [
            marked(&schema.block, &then),
            schema.sensitive_by_rule(&then),
            object.sensitive.clone(),
        ];
        paths.extend(with_values(&then, sensitive.concat()));
    }
    paths.retain(|path| !has_value(&now, path));

    // A computed attribute goes only together with the configured secret that it repeats.
    let is_computed = |path: &Path| match path.steps().first() {
        Some(PathStep::Attribute(name)) => {
            let attribute = schema.block.attributes.get(name);
            attribute.is_some_and(|attribute| !attribute.optional && !attribute.required)
        }
        _ => false,
    };
    if paths.iter().all(is_computed) {
        paths.clear();
    }
    paths
}
