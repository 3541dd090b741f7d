//! Finds a Job that finished and deleted itself after the apply that created it was killed.
//!
//! Such an apply never recorded the Job's UID, and Events with the Job's name may also be about the
//! Job of an earlier release. So the plan notes the UIDs that the name has had so far, and the host
//! stores that note before the create. An Event with any other UID is about the new Job.

use std::collections::BTreeSet;

use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Plan};
use serde_json::{Value as Json, json};

use super::history;
use crate::api::{Api, ObjectTarget};
use crate::error::Result;
use crate::manifest::stored_form;
use crate::object::claim::{Migration, OwnershipClaim};
use crate::object::{Context, Object, settle};

/// Notes the earlier Jobs in the plan for a new Job that is awaited and deletes itself.
pub fn note_earlier_jobs(plan: &Plan<Object>, context: &Context) {
    let planned = &plan.planned;
    let is_awaited = super::deletes_itself(planned) && settle::conditions(planned).is_some();
    if plan.prior.is_some() || !is_awaited || planned.id.is_missing() {
        return;
    }

    // The note is only needed after a kill, so a plan does not fail without it.
    let uids = earlier_uids(planned, context.configuration).ok();
    OwnershipClaim::amend(context, |claim| claim.earlier_jobs = uids);
}

/// The UIDs of the Jobs that have had the planned name, from their Events and the live Job.
fn earlier_uids(planned: &Object, api: &Api) -> Result<BTreeSet<String>> {
    let target = planned.location(api)?;
    let events = history::events_by_name(&target.id, api)?;
    let mut uids: BTreeSet<_> = events.iter().filter_map(job_uid).collect();

    // The Events of a Job that has been running for a long time have expired.
    let live = api.get(&target)?.unwrap_or_default();
    uids.extend(live["metadata"]["uid"].as_str());
    Ok(uids.into_iter().map(str::to_owned).collect())
}

fn job_uid(event: &Json) -> Option<&str> {
    event["involvedObject"]["uid"].as_str()
}

/// Completes the record of an interrupted create whose object does not exist. Returns whether it
/// was a Job that has succeeded, and so must not run again.
///
/// `earlier_jobs` has the UIDs that the name had before the create, so an Event with any other UID
/// is about this Job. If the plan has not noted them, nothing can be concluded. An empty set is a
/// valid note.
pub fn recover(object: &mut Object, target: &ObjectTarget, context: &Context) -> Result<bool> {
    let Some(earlier) = OwnershipClaim::load(context).earlier_jobs else {
        return Ok(false);
    };
    let mut events = match history::events_by_name(&target.id, context.configuration) {
        Err(error) if error.code() == Some(403) => Vec::new(),
        listed => listed?,
    };
    events.retain(|event| job_uid(event).is_some_and(|uid| !earlier.contains(uid)));
    if events.is_empty() {
        context.warn(Diagnostic::warning(
            format!("{} may have run already", target.id),
            "The apply that was creating it was interrupted, and pravo finds neither the Job nor \
             an Event about it. It counts as not having run.",
        ));
    }
    let Some(completion) = events.iter().find(|event| history::is_completion(event)) else {
        return Ok(false);
    };

    // The result of the dry run has the server's defaults, but not every plan has one.
    let mut job = if object.object.is_null() {
        object.manifest.to_json()?
    } else {
        object.object.to_json()?
    };
    job["metadata"]["uid"] = json!(job_uid(completion));
    job["metadata"]["namespace"] = json!(target.id.namespace);
    job["status"] = json!({"conditions": [{"type": "Complete", "status": "True"}]});

    OwnershipClaim::store(context, &target.id, &job, Migration::Done);
    settle::note_if_unready(object, &job, context);
    object.id = target.id.to_string().into();
    object.clear_plan_notes();
    object.object = stored_form(job)?;
    Ok(true)
}
