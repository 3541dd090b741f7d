//! Objects that run once: Jobs that delete themselves, and Helm's hooks.
//!
//! The cluster deletes a Job with `ttlSecondsAfterFinished` whether it has succeeded or failed. Its
//! record stays, so that it does not run twice, unless pravo knows that it did not succeed, or that
//! its namespace was rebuilt.

pub mod history;
pub mod home;
mod hooks;

use std::time::{Duration, SystemTime};

use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Path, Plan};
use serde_json::Value as Json;

use super::{Context, Object};
use crate::api::{Api, found};
use crate::error::{Error, Result};
use crate::manifest::is_terminating;
use crate::ready::{NotReady, is_true};
pub use hooks::check_hook;

/// How far the clocks of this machine and the server may differ.
const CLOCK_SKEW: Duration = Duration::from_mins(1);

pub fn is_job(live: &Json) -> bool {
    live["apiVersion"] == "batch/v1" && live["kind"] == "Job"
}

pub fn has_finished(live: &Json) -> bool {
    is_job(live) && (is_true(live, "Complete") || is_true(live, "Failed"))
}

fn time_to_live(live: &Json) -> Option<Duration> {
    live["spec"]["ttlSecondsAfterFinished"]
        .as_u64()
        .filter(|_| is_job(live))
        .map(Duration::from_secs)
}

/// Whether this is a successful Job that only waits for its Pods to be deleted.
pub fn is_removing_itself(live: &Json) -> bool {
    is_terminating(live) && time_to_live(live).is_some() && is_true(live, "Complete")
}

/// Whether an object that is gone was a Job that the cluster removed after it finished.
pub fn has_removed_itself(object: &Object) -> bool {
    expiring_job(object).is_some_and(|job| {
        is_true(&job, "Complete")
            || !is_true(&job, "Failed") && !is_terminating(&job) && may_have_expired(&job)
    })
}

/// The recorded object, if it is a Job with a time to live.
fn expiring_job(object: &Object) -> Option<Json> {
    (object.field(&["kind"]) == "Job")
        .then(|| object.object.to_json().ok())
        .flatten()
        .filter(|job| time_to_live(job).is_some())
}

/// A Job that is gone before its time to live could have passed was deleted by somebody.
fn may_have_expired(job: &Json) -> bool {
    let created = job["metadata"]["creationTimestamp"]
        .as_str()
        .and_then(|text| humantime::parse_rfc3339(text).ok());
    let earliest = created
        .zip(time_to_live(job))
        .and_then(|(created, time_to_live)| created.checked_add(time_to_live));
    earliest.is_some_and(|earliest| earliest <= SystemTime::now() + CLOCK_SKEW)
}

/// Replaces a Job that is awaited and has failed, since waiting for it again cannot succeed. The
/// record may be outdated, so only the live object decides.
pub fn replace_if_failed(plan: &mut Plan<Object>, context: &Context) {
    let api = context.configuration;
    let Some((prior, wait)) = plan.prior.as_ref().zip(plan.planned.wait.known()) else {
        return;
    };
    if prior.field(&["kind"]) != "Job" || !plan.replace.is_empty() || plan.diagnostics.has_errors()
    {
        return;
    }
    let job = match read(prior, api) {
        Ok(live) => live.unwrap_or_default(),
        Err(error) => return plan.diagnostics.push(prior.failure("read", &error, api)),
    };
    if is_job(&job)
        && job["metadata"]["uid"].as_str() == prior.uid()
        && is_true(&job, "Failed")
        && let Err(NotReady::Failed(state)) = wait.check(&job)
    {
        let cause = if prior.wait == plan.planned.wait {
            "object"
        } else {
            "wait"
        };
        plan.replace.push(Path::attribute(cause));
        plan.diagnostics.push(Diagnostic::warning(
            format!(
                "{} has failed, so it is replaced and runs again",
                prior.title()
            ),
            prior.redact(&format!(
                "{state}\nIts Pods are deleted with it, so read their logs first."
            )),
        ));
    }
}

fn read(recorded: &Object, api: &Api) -> Result<Option<Json>> {
    found(recorded.location(api))?.map_or(Ok(None), |target| api.get(&target))
}

/// The result of an update that changes only pravo's own settings, such as `timeout`, of a Job that
/// has removed itself. An apply would run it again.
pub fn update_record(
    prior: &Object,
    planned: &Object,
    context: &Context,
) -> pravo_sdk::Result<Option<Object>> {
    let api = context.configuration;
    let failed = |error| planned.failure("apply", &error, api);
    let Some(job) = expiring_job(prior)
        .filter(|_| prior.manifest == planned.manifest && has_removed_itself(prior))
    else {
        return Ok(None);
    };
    if read(prior, api)
        .map_err(failed)?
        .is_some_and(|live| !is_removing_itself(&live))
    {
        return Ok(None);
    }
    if planned.wait != prior.wait
        && planned
            .wait
            .known()
            .is_some_and(|wait| wait.check(&job).is_err())
    {
        let reason = "The Job is gone, and pravo did not see whether it succeeded.\nTo run it \
                      again, use --replace. If it did succeed, remove wait.";
        return Err(failed(Error::Other(reason.to_owned())).into());
    }
    let mut updated = Object {
        id: prior.id.clone(),
        object: prior.object.clone(),
        ..planned.clone()
    };
    (updated.unchecked, updated.prerequisite, updated.conflicts) = Default::default();
    updated.preexisting = prior.preexisting.clone();
    Ok(Some(updated))
}
