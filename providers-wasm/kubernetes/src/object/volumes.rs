//! The claims of a StatefulSet, which its `volumeClaimTemplates` only affect when they are created.

use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Value};

use super::scaling::ordinals;
use crate::api::Api;
use crate::id::ObjectId;
use crate::manifest::{text_at, value_at};
use crate::quantity;

const CLAIMS_SHOWN: usize = 10;

const SIZE: [&str; 4] = ["spec", "resources", "requests", "storage"];

/// Warns about the claims that stay smaller than the templates of a replaced StatefulSet.
///
/// Existing claims are reused, and a template only applies to new ones. There is nothing to say if
/// the claims are deleted with the old StatefulSet. `orphans` means that its deletion policy is
/// `Orphan`, which keeps them.
pub fn smaller_claims(
    id: &ObjectId,
    before: &Value,
    manifest: &Value,
    orphans: bool,
    api: &Api,
) -> Option<Diagnostic> {
    let policy = [
        "spec",
        "persistentVolumeClaimRetentionPolicy",
        "whenDeleted",
    ];
    if (&*id.group, &*id.kind) != ("apps", "StatefulSet")
        || !orphans && text_at(before, &policy) == Some("Delete")
    {
        return None;
    }

    // The claims are listed at most once, and only if a template has grown.
    let mut listed = None;
    let mut names = Vec::new();
    for (template, new) in templates(manifest) {
        let old = templates(before).find(|(name, _)| *name == template);
        if old.is_none_or(|(_, old)| old >= new) {
            continue;
        }
        let prefix = format!("{template}-{}-", id.name);
        match listed.get_or_insert_with(|| claims(id, api)) {
            Some(claims) => {
                let is_own = |name: &str| {
                    name.strip_prefix(&prefix)
                        .is_some_and(|ordinal| ordinal.parse::<u32>().is_ok())
                };
                let smaller = claims
                    .iter()
                    .filter(|(name, size)| is_own(name) && *size < new);
                names.extend(smaller.map(|(name, _)| name.clone()));
            }
            // Without a list, assume that each of the old Pods has a claim.
            None => {
                let ordinals = ordinals(before)?.take(CLAIMS_SHOWN + 1);
                names.extend(ordinals.map(|ordinal| format!("{prefix}{ordinal}")));
            }
        }
    }

    names.truncate(CLAIMS_SHOWN + 1);
    if let Some(last) = names.get_mut(CLAIMS_SHOWN) {
        "more".clone_into(last);
    }
    let detail = format!(
        "The larger size in volumeClaimTemplates applies only to new claims, and not to {}.\n\
         If their storage class allows it, raise spec.resources.requests.storage in each, for \
         example with kubectl edit pvc.",
        names.join(", ")
    );
    let summary = format!("The PersistentVolumeClaims of {id} keep their size");
    (!names.is_empty()).then(|| Diagnostic::warning(summary, detail))
}

fn name_and_size(claim: &Value) -> Option<(&str, i128)> {
    Some((
        text_at(claim, &["metadata", "name"])?,
        quantity::parse(value_at(claim, &SIZE))?,
    ))
}

fn templates(set: &Value) -> impl Iterator<Item = (&str, i128)> {
    let templates = value_at(set, &["spec", "volumeClaimTemplates"]).as_list();
    templates.into_iter().flatten().filter_map(name_and_size)
}

/// The claims in the namespace, if the user may list them.
fn claims(id: &ObjectId, api: &Api) -> Option<Vec<(String, i128)>> {
    let kind = api.kind("v1", "PersistentVolumeClaim").ok()?;
    let claims = api.list(&kind, id.namespace.as_deref(), "", "").ok()?;
    let sizes = claims.iter().filter_map(|claim| {
        let claim = Value::from_json(claim).ok()?;
        name_and_size(&claim).map(|(name, size)| (name.to_owned(), size))
    });
    Some(sizes.collect())
}
