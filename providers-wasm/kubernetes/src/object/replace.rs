//! Decides when a change requires a replacement.

use pravo_sdk::schema::pattern_steps;
use pravo_sdk::{Diagnostic, DiagnosticExt, Diagnostics, Path, Value};
use serde_json::Value as Json;

use super::apply::create_request;
use super::claim::{Migration, OwnershipClaim};
use super::{Object, immutable};
use crate::api::{self, Api, ObjectTarget};
use crate::error::{Error, Result};
use crate::forecast::ALLOCATED_FIELDS;
use crate::id::{ObjectId, group_of};
use crate::kind::is_built_in;
use crate::manifest::{self, NAMING_FIELDS, text_at, value_at};
use crate::refusal::Status;
use crate::stand_ins::StandIns;

const HOLDS_DATA: &str = "A replacement would delete what the object holds.";
const REPLACE_ANYWAY: &str = "To delete and recreate it anyway, use --replace.";

/// Whether deleting the object also deletes data or other objects that no manifest can restore.
fn holds_data(object: &Object) -> bool {
    match (
        group_of(object.field(&["apiVersion"])),
        object.field(&["kind"]),
    ) {
        ("", "Namespace" | "PersistentVolume" | "PersistentVolumeClaim")
        | ("apiextensions.k8s.io", "CustomResourceDefinition") => true,
        ("apps", "StatefulSet") => {
            text_at(
                &object.object,
                &[
                    "spec",
                    "persistentVolumeClaimRetentionPolicy",
                    "whenDeleted",
                ],
            ) == Some("Delete")
        }
        _ => false,
    }
}

fn is_custom(object: &Object) -> bool {
    !is_built_in(object.field(&["apiVersion"]))
}

/// The fields in which a manifest names, or may name, a different object.
///
/// These are assumed to name the same object: a manifest that is entirely unknown, an unknown
/// namespace, and any unknown name of an object that may hold data. If the assumption turns out to
/// be wrong, the apply stops.
///
/// `before` is the recorded ID. The array `old` must keep the order of `NAMING_FIELDS`, with the
/// group in the place of `apiVersion`, because another version is still the same object.
pub fn for_name(prior: &Object, before: &ObjectId, manifest: &Value) -> Vec<Path> {
    let old = [
        Some(&before.group),
        Some(&before.kind),
        Some(&before.name),
        before.namespace.as_ref(),
    ];
    let differs = |fields: &[&str], old: &str| match fields
        .iter()
        .fold(manifest, |value, field| value.attribute(field))
    {
        Value::String(new) if fields == ["apiVersion"] => group_of(new) != old,
        Value::String(new) => !new.is_empty() && new != old,
        other => {
            other.is_unknown()
                && fields != ["metadata", "namespace"]
                && !holds_data(prior)
                && !is_custom(prior)
        }
    };
    let changed = NAMING_FIELDS
        .into_iter()
        .zip(old)
        .filter(|(fields, old)| old.is_some_and(|old| differs(fields, old)));
    changed.map(|(fields, _)| manifest::path(fields)).collect()
}

/// The fields that force a replacement, after the server refused an update.
///
/// A replacement deletes the old object first, so the manifest is dry-run under another name to see
/// whether it could be created. Refusals that are due to that name, a missing prerequisite, or
/// something that the old object holds do not count. A custom resource is never replaced this way.
///
/// # Errors
/// If the refusal has another cause, the object may hold data, or the server would refuse the new
/// object too.
pub fn for_refusal(
    prior: &Object,
    planned: &Object,
    refusal: &Status,
    stand_ins: &StandIns,
    api: &Api,
    diagnostics: &mut Diagnostics,
) -> Result<Vec<Path>> {
    let fields = match refusal.immutable_fields() {
        Some(fields) if prior.manifest != planned.manifest => fields,
        _ => return Err(Error::Status(refusal.clone())),
    };

    let declined = |reason: &str| Error::Other(format!("{refusal}\n{reason}\n{REPLACE_ANYWAY}"));
    if holds_data(prior) {
        return Err(declined(HOLDS_DATA));
    }

    match try_copy(planned, api)
        .or_else(|error| stand_ins.without_blamed(error).map_or(Ok(()), Err))
    {
        Err(Error::Status(status))
            if status.is_about_being_a_copy() || status.missing().is_some() => {}
        Err(Error::Status(status)) if status.is_about_allocation() => {
            diagnostics.push(allocation_warning(planned, &status))
        }
        Err(Error::Status(status)) => {
            return Err(declined(&format!(
                "The server refuses a new object too: {status}"
            )));
        }
        outcome => outcome?,
    }

    if is_custom(prior) {
        return Err(declined(
            "pravo cannot tell what the operator of a custom resource deletes along with it.",
        ));
    }
    Ok(fields
        .iter()
        .map(|field| changed_path(field, &prior.manifest, &planned.manifest))
        .collect())
}

/// The fields that force a replacement, as far as that is known without the server.
///
/// # Errors
/// If the object may hold data.
pub fn without_server(
    prior: &Object,
    manifest: &Value,
    claim: &OwnershipClaim,
) -> Result<Vec<Path>> {
    let mut paths = immutable::changes(prior, manifest, claim.migration == Migration::Pending);
    if let Some(path) = paths.first()
        && holds_data(prior)
    {
        return Err(Error::Other(format!(
            "{path} cannot be changed.\n{HOLDS_DATA}\n{REPLACE_ANYWAY}"
        )));
    }
    paths.extend(for_unknown(prior, manifest));
    Ok(paths)
}

/// The template of a Job, if it is not wholly known. The Job has to run with the new values.
pub fn for_unknown(prior: &Object, manifest: &Value) -> Option<Path> {
    let template = ["spec", "template"];
    let is_job = (prior.field(&["apiVersion"]), prior.field(&["kind"])) == ("batch/v1", "Job");
    (is_job && !manifest.is_unknown() && !value_at(manifest, &template).is_wholly_known())
        .then(|| manifest::path(&template))
}

/// Adds the way out to the error of an update that no dry run has checked.
pub fn with_advice(error: Error) -> Error {
    match error.status().and_then(Status::immutable_fields) {
        Some(_) => Error::Other(format!("{error}\n{REPLACE_ANYWAY}")),
        None => error,
    }
}

/// Warns that the new object lacks quota, a port or an address while the old object exists.
pub fn allocation_warning(planned: &Object, refusal: &Status) -> Diagnostic {
    let detail = planned.redact(&format!(
        "{refusal}\nUnless deleting the old object frees that, the apply will leave you with \
         neither object."
    ));
    Diagnostic::warning(
        "The server refuses the new object while the old one exists",
        detail,
    )
}

/// Checks whether the server would accept the manifest as a new object.
fn try_copy(planned: &Object, api: &Api) -> Result<()> {
    let target = copy_target(planned, api)?;
    dry_run(planned, &target, api)
        .map(drop)
        .map_err(|error| behind_allocation(error, planned, &target, api))
}

/// What the server would make of the manifest if the object were new.
pub fn dry_run_as_new(planned: &Object, api: &Api) -> Result<Json> {
    let target = copy_target(planned, api)?;
    match dry_run(planned, &target, api) {
        Err(error) if is_about_service_allocation(&error, planned) => {
            dry_run(&unallocated(planned), &target, api)
        }
        outcome => outcome,
    }
}

/// The target for dry-running `planned` as a new object. The object's own name is still taken, so
/// the copy gets another name that is valid under the same rules.
fn copy_target(planned: &Object, api: &Api) -> Result<ObjectTarget> {
    let mut target = planned.destination(api, planned.parsed_id())?;
    let stem: String = target.id.name.chars().take(40).collect();
    target.id.name = format!("{}-dry-run", stem.trim_end_matches('.'));
    Ok(target)
}

fn dry_run(planned: &Object, target: &ObjectTarget, api: &Api) -> Result<Json> {
    api::object(
        create_request(planned, target, api)?
            .query("dryRun", "All")
            .send(),
    )
}

/// The server allocates a Service's ports and addresses before validating it. Returns the
/// validation error that a failed allocation hides, if any.
pub fn behind_allocation(
    error: Error,
    planned: &Object,
    target: &ObjectTarget,
    api: &Api,
) -> Error {
    if !is_about_service_allocation(&error, planned) {
        return error;
    }
    dry_run(&unallocated(planned), target, api)
        .err()
        .filter(|hidden| hidden.code() != Some(409))
        .unwrap_or(error)
}

pub fn is_about_service_allocation(error: &Error, planned: &Object) -> bool {
    error.status().is_some_and(Status::is_about_allocation)
        && manifest::is_core(&planned.manifest, "Service")
}

/// A copy of a Service whose manifest asks for no particular port or address.
fn unallocated(planned: &Object) -> Object {
    Object {
        manifest: without_allocated(&planned.manifest),
        ..planned.clone()
    }
}

fn without_allocated(value: &Value) -> Value {
    match value {
        Value::Map(entries) => {
            let kept = entries
                .iter()
                .filter(|(name, _)| !ALLOCATED_FIELDS.contains(&name.as_str()));
            Value::Map(
                kept.map(|(name, value)| (name.clone(), without_allocated(value)))
                    .collect(),
            )
        }
        Value::List(elements) => Value::List(elements.iter().map(without_allocated).collect()),
        other => other.clone(),
    }
}

/// The longest prefix of a field's path at which two manifests differ. The server may name a field
/// that neither of them sets.
fn changed_path(field: &str, old: &Value, new: &Value) -> Path {
    let mut fields = pattern_steps(field).unwrap_or_default();
    while !fields.is_empty() && value_at(old, &fields) == value_at(new, &fields) {
        fields.pop();
    }
    manifest::path(&fields)
}
