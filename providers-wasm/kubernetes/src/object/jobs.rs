//! Objects that run once: Jobs that delete themselves, and Helm's hooks.
//!
//! The cluster deletes a Job with `ttlSecondsAfterFinished` whether it has succeeded or failed. Its
//! record stays, so that it does not run twice, unless pravo knows that it did not succeed, or that
//! its namespace was rebuilt.

pub mod history;
pub mod home;
mod hooks;
pub mod killed;

use std::time::{Duration, SystemTime};

use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Path, Plan};
use serde_json::Value as Json;

use super::claim::{Migration, OwnershipClaim};
use super::{Context, Object, delete, replace, settle};
use crate::error::Result;
use crate::manifest::{is_terminating, value_at};
use crate::ready::{NotReady, WaitConditions, is_true};
use history::JobOutcome;
pub use hooks::check_hook;

/// How far the clocks of this machine and the server may differ.
const CLOCK_SKEW: Duration = Duration::from_mins(1);

pub fn is_job(live: &Json) -> bool {
    live["apiVersion"] == "batch/v1" && live["kind"] == "Job"
}

pub fn has_finished(live: &Json) -> bool {
    is_job(live) && (is_true(live, "Complete") || is_true(live, "Failed"))
}

/// The `ttlSecondsAfterFinished` of a Job. `None` for any other kind.
fn time_to_live(live: &Json) -> Option<Duration> {
    if !is_job(live) {
        return None;
    }
    live["spec"]["ttlSecondsAfterFinished"]
        .as_u64()
        .map(Duration::from_secs)
}

/// Whether a manifest is that of a Job which the cluster deletes once it has finished.
pub fn deletes_itself(object: &Object) -> bool {
    object.field(&["apiVersion"]) == "batch/v1"
        && object.field(&["kind"]) == "Job"
        && !value_at(&object.manifest, &["spec", "ttlSecondsAfterFinished"]).is_null()
}

/// Whether this is a successful Job that only waits for its Pods to be deleted.
pub fn is_removing_itself(live: &Json) -> bool {
    is_terminating(live) && time_to_live(live).is_some() && is_true(live, "Complete")
}

/// Whether an object that is gone was a Job that the cluster removed after it finished.
///
/// This goes by the record alone, so the caller has to check that the Job is gone. A Job that was
/// last seen running counts too, if its time to live may have passed since its creation.
pub fn has_removed_itself(object: &Object) -> bool {
    expiring_job(object).is_some_and(|job| {
        is_true(&job, "Complete")
            || !is_true(&job, "Failed") && !is_terminating(&job) && may_have_expired(&job)
    })
}

/// The recorded object, if it is a Job with a time to live.
fn expiring_job(object: &Object) -> Option<Json> {
    if object.field(&["kind"]) != "Job" {
        return None;
    }
    object
        .object
        .to_json()
        .ok()
        .filter(|job| time_to_live(job).is_some())
}

/// Whether the Job is old enough for its time to live to have passed. If not, and the Job is gone,
/// somebody has deleted it.
fn may_have_expired(job: &Json) -> bool {
    let created = job["metadata"]["creationTimestamp"]
        .as_str()
        .and_then(|text| humantime::parse_rfc3339(text).ok());
    let earliest = created
        .zip(time_to_live(job))
        .and_then(|(created, time_to_live)| created.checked_add(time_to_live));
    earliest.is_some_and(|earliest| earliest <= SystemTime::now() + CLOCK_SKEW)
}

/// Replaces an awaited Job that has to run again. The record may be outdated, so only the cluster
/// decides.
pub fn plan_rerun(plan: &mut Plan<Object>, context: &Context) {
    let is_awaited_job = settle::conditions(&plan.planned).is_some()
        && plan.prior.as_ref().is_some_and(|prior| {
            prior.field(&["apiVersion"]) == "batch/v1" && prior.field(&["kind"]) == "Job"
        });
    if !is_awaited_job || !plan.replace.is_empty() || plan.diagnostics.has_errors() {
        return;
    }
    if let Err(error) = replace_if_needed(plan, context) {
        let failure = plan.planned.failure("read", &error, context.configuration);
        plan.diagnostics.push(failure);
    }
}

/// Plans a replacement if the recorded Job has failed, was deleted before it was ready, or has
/// deleted itself and now has a different template or another immutable change.
fn replace_if_needed(plan: &mut Plan<Object>, context: &Context) -> Result<()> {
    let api = context.configuration;
    let Some(prior) = &plan.prior else {
        return Ok(());
    };
    let target = prior.location(api)?;
    let claim = OwnershipClaim::load(context);
    let wait = settle::awaited(&plan.planned);

    let outcome = match api.get(&target)? {
        Some(job) if job["metadata"]["uid"].as_str() == prior.uid() && is_true(&job, "Failed") => {
            JobOutcome::of_last_state(job, &wait)
        }
        Some(_) => return Ok(()),
        None if !has_removed_itself(prior) => return Ok(()),
        // The dry run has accepted changes that would replace the Job if it were still there. They
        // are planned as a replacement now too, since only a create can be traced after a kill.
        None if prior.manifest != plan.planned.manifest => {
            if !delete::is_kept(prior) && !delete::is_kept(&plan.planned) {
                plan.replace = replace::without_server(prior, &plan.planned.manifest, &claim)?;
            }
            return Ok(());
        }
        None => match unconfirmed_job(prior, &plan.planned, &claim) {
            Some(job) => history::outcome(&job, &wait, &target, api),
            None => return Ok(()),
        },
    };

    // Waiting again cannot succeed for a Job that has failed or was deleted too early.
    let (what, detail) = match outcome {
        JobOutcome::NotReady(NotReady::Failed(state)) => (
            "has failed",
            format!(
                "{state}\nIf it still has Pods, they are deleted with it, so read their logs first."
            ),
        ),
        JobOutcome::NotReady(NotReady::Pending(state)) => (
            "was deleted before it was ready",
            format!("The last state was: {state}"),
        ),
        JobOutcome::Ready(_) | JobOutcome::Completed | JobOutcome::Unknown => return Ok(()),
    };
    let cause = if prior.wait == plan.planned.wait {
        "object"
    } else {
        "wait"
    };
    plan.replace.push(Path::attribute(cause));
    plan.diagnostics.push(Diagnostic::warning(
        format!("{} {what}, so it is replaced and runs again", prior.title()),
        prior.redact(&detail),
    ));
    Ok(())
}

/// The recorded Job, if pravo has never seen it satisfy the planned wait.
///
/// Returns `None` unless the Job has a time to live and there is a wait. An unchanged wait counts
/// as satisfied unless the claim says that the last apply ended too early.
fn unconfirmed_job(prior: &Object, planned: &Object, claim: &OwnershipClaim) -> Option<Json> {
    let wait = settle::conditions(planned)?;
    if !claim.must_wait && planned.wait == prior.wait {
        return None;
    }
    expiring_job(prior).filter(|job| wait.check(job).is_err())
}

/// The result of an update that leaves the manifest of a finished Job as it is, because it only
/// waits again or changes a setting such as `timeout`. If the Job has removed itself, or is about
/// to, an apply would run it again.
///
/// Returns `None` if the ordinary update has to run. Otherwise nothing is written to the cluster,
/// and the result is the new record.
pub fn update_record(
    prior: &Object,
    planned: &Object,
    context: &Context,
) -> Result<Option<Object>> {
    if prior.manifest != planned.manifest || !has_removed_itself(prior) {
        return Ok(None);
    }
    let api = context.configuration;
    let target = prior.location(api)?;
    let claim = OwnershipClaim::load(context);
    let wait = settle::awaited(planned);
    let live = api.get(&target)?;
    if live
        .as_ref()
        .is_some_and(|live| needs_apply(live, prior, &wait, &claim))
    {
        return Ok(None);
    }

    let mut updated = Object {
        id: prior.id.clone(),
        object: prior.object.clone(),
        preexisting: prior.preexisting.clone(),
        ..planned.clone()
    };
    updated.clear_plan_notes();
    if let Some(job) = unconfirmed_job(prior, planned, &claim) {
        let outcome = match live {
            Some(live) => JobOutcome::of_last_state(live, &wait),
            None => history::outcome(&job, &wait, &target, api),
        };
        let if_unknown = "The Job is gone, and pravo did not see whether it succeeded.\nTo run it \
                          again, use --replace. If it did succeed, set wait: {}.";
        settle::accept_outcome(&mut updated, &target, outcome, if_unknown, context)?;
    }
    OwnershipClaim::amend(context, |claim| claim.must_wait = false);
    Ok(Some(updated))
}

/// Whether a Job that still exists has to be written or awaited like any other object.
fn needs_apply(live: &Json, prior: &Object, wait: &WaitConditions, claim: &OwnershipClaim) -> bool {
    if is_removing_itself(live) {
        return false;
    }

    let has_own_mark = claim.migration == Migration::Done && claim.previous_mark.is_none();
    let is_done = live["metadata"]["uid"].as_str() == prior.uid()
        && is_true(live, "Complete")
        && wait.check(live).is_ok();
    !is_done || !has_own_mark
}
