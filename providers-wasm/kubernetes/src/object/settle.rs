//! Waiting until an applied object is ready.
//!
//! A record always has the `wait` that was configured. If the wait did not finish, its claim says
//! so, and the next plan has an update that waits again.

use pravo_sdk::wait::{Poll, Wait};
use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Plan, Value};
use serde_json::Value as Json;

use super::claim::OwnershipClaim;
use super::jobs::history::{self, JobOutcome};
use super::{Context, Object, jobs, pods};
use crate::api::ObjectTarget;
use crate::drift::observe;
use crate::error::{Error, Result};
use crate::fields::managers::{fields_of, managers};
use crate::fields::step;
use crate::manifest::{is_terminating, stored_form, value_at};
use crate::ready::{NotReady, WaitConditions};

/// From this poll on, which is after about six seconds, the state includes the reasons of the Pods.
const POLLS_UNTIL_REASONS: usize = 8;

/// Waits for the resource's `wait` conditions, and stores the last observed state of its object.
///
/// `applied` is the response to the write, and serves as the first poll. `object.object` must be
/// null on entry, so that this response becomes the base against which drift is measured.
pub fn run(
    object: &mut Object,
    target: &ObjectTarget,
    applied: Json,
    context: &Context,
) -> pravo_sdk::Result<()> {
    let api = context.configuration;
    let mut last_seen = applied;
    let mut polls = 0;

    let waited =
        Wait::new(format!("{} on {}", target.id, api.server), object.timeout()).until(|| {
            polls += 1;
            let outcome = if polls == 1 {
                record_and_check(object, target, &last_seen)
            } else {
                poll(object, target, &mut last_seen, context)
            };
            match outcome {
                Err(error) if error.is_transient() => {
                    Ok(Poll::Pending(object.redact(&error.to_string())))
                }
                Ok(Poll::Pending(state)) if polls >= POLLS_UNTIL_REASONS => {
                    let reason = pods::reasons(&last_seen, false, api).into_iter().next();
                    let reason = reason.map(|reason| format!("; {}", object.redact(&reason)));
                    Ok(Poll::Pending(state + &reason.unwrap_or_default()))
                }
                outcome => Ok(outcome.map_err(|error| object.failure("wait for", &error, api))?),
            }
        });

    // After a failure, add the reasons from the Pods and their Events.
    waited.map_err(|mut errors| {
        if let Some(error) = errors.0.first_mut() {
            for reason in pods::reasons(&last_seen, true, api) {
                let reason = object.redact(&reason);
                if !error.detail.contains(&reason) {
                    error.detail = format!("{}\n{reason}", error.detail);
                }
            }
        }
        errors
    })
}

/// Explains an update that has no other purpose than to wait again.
pub fn explain_repeated_wait(plan: &mut Plan<Object>, context: &Context) {
    let Some(prior) = &plan.prior else {
        return;
    };
    let is_unchanged = prior.manifest == plan.planned.manifest && prior.wait == plan.planned.wait;
    if is_unchanged && plan.replace.is_empty() && OwnershipClaim::load(context).must_wait {
        plan.diagnostics.push(Diagnostic::warning(
            format!("{} was not ready when its last apply ended", prior.title()),
            "It is updated, so that the apply waits for it again.",
        ));
    }
}

/// Makes the next apply wait again, unless `live` is ready. For records of an interrupted apply.
pub fn note_if_unready(object: &Object, live: &Json, context: &Context) {
    if readiness(object, live).is_err() {
        OwnershipClaim::amend(context, |claim| claim.must_wait = true);
    }
}

/// Notices an update that was killed while it was waiting. The refreshed record matches the code,
/// so nothing else would make the next apply wait.
pub fn note_killed_update(recorded: &Object, live: &Json, context: &Context) -> Result<()> {
    if conditions(recorded).is_none() || readiness(recorded, live).is_ok() {
        return Ok(());
    }

    // Anybody else who changes a value takes it from pravo's manager. So if a value that pravo
    // still owns differs from the record, pravo has written it.
    let claim = OwnershipClaim::load(context);
    let all = managers(live);
    let own = fields_of(all.iter().filter(|manager| manager.is(claim.manager())));
    let before = recorded.object.to_json()?;
    let now = stored_form(live.clone())?.to_json()?;
    let written = own.filter(|path, node| {
        let value = step::follow(&now, path);
        node.is_whole() && !value.is_null() && value != step::follow(&before, path)
    });
    if !written.is_empty() {
        OwnershipClaim::amend(context, |claim| claim.must_wait = true);
    }
    Ok(())
}

/// What the apply of a resource waits for, if anything.
///
/// A Job that deletes itself is awaited by default, because nothing shows afterwards whether it has
/// failed. That does not apply to a suspended Job, which would never finish.
pub fn conditions(object: &Object) -> Option<WaitConditions> {
    let is_suspended = *value_at(&object.manifest, &["spec", "suspend"]) == Value::Bool(true);
    if object.wait.is_null() && jobs::deletes_itself(object) && !is_suspended {
        return Some(WaitConditions {
            condition: "Complete".to_owned().into(),
            ..WaitConditions::default()
        });
    }

    // An empty `wait` turns that default off.
    let configured = object.wait.known()?;
    (*configured != WaitConditions::default()).then(|| configured.clone())
}

/// Like [`conditions`], but with empty conditions for a resource that waits for nothing.
pub fn awaited(object: &Object) -> WaitConditions {
    conditions(object).unwrap_or_default()
}

/// Reads the object again, updates `last_seen`, and checks whether the wait is over.
///
/// An object with another UID counts as deleted.
fn poll(
    object: &mut Object,
    target: &ObjectTarget,
    last_seen: &mut Json,
    context: &Context,
) -> Result<Poll<()>> {
    match context
        .configuration
        .get(target)?
        .filter(|live| live["metadata"]["uid"] == last_seen["metadata"]["uid"])
    {
        Some(live) => {
            *last_seen = live;
            record_and_check(object, target, last_seen)
        }
        None if jobs::is_job(last_seen) => {
            // Without a recorded object, the next plan creates the Job again.
            conclude_job(object, target, last_seen, context)
                .inspect_err(|_| object.object = Value::Null)
                .map(Poll::Ready)
        }
        None => Err(Error::Other(
            "It was deleted before it was ready.".to_owned(),
        )),
    }
}

/// Whether `live` satisfies the resource's `wait`. An object that is being deleted never becomes
/// ready, unless it is a finished Job that removes itself.
fn readiness(object: &Object, live: &Json) -> std::result::Result<(), NotReady> {
    match awaited(object).check(live) {
        Ok(()) if jobs::is_removing_itself(live) => Ok(()),
        Ok(()) | Err(NotReady::Pending(_)) if is_terminating(live) => {
            Err(NotReady::Failed("it is being deleted".to_owned()))
        }
        readiness => readiness,
    }
}

/// Stores `live` in the record, and checks whether the wait is over.
fn record_and_check(object: &mut Object, target: &ObjectTarget, live: &Json) -> Result<Poll<()>> {
    let readiness = readiness(object, live);
    record_live(object, target, live.clone())?;
    match readiness {
        Ok(()) => Ok(Poll::Ready(())),
        Err(NotReady::Pending(state)) => Ok(Poll::Pending(object.redact(&state))),
        Err(NotReady::Failed(state)) => {
            Err(Error::Other(format!("It will not become ready: {state}")))
        }
    }
}

/// Ends the wait for a Job that was deleted between two polls. Its absence says nothing about how
/// it ended, so this looks at its history.
fn conclude_job(
    object: &mut Object,
    target: &ObjectTarget,
    last_seen: &Json,
    context: &Context,
) -> Result<()> {
    let outcome = history::outcome(last_seen, &awaited(object), target, context.configuration);
    let if_unknown = "It is gone, and pravo could not find out whether it succeeded. The next \
                      apply runs it again.\nAllow the user to watch Jobs, or raise \
                      ttlSecondsAfterFinished.";
    accept_outcome(object, target, outcome, if_unknown, context)
}

/// Ends the wait for a Job that will not change any more. Fails unless the Job has succeeded.
/// `if_unknown` is the message if its outcome is not known.
pub fn accept_outcome(
    object: &mut Object,
    target: &ObjectTarget,
    outcome: JobOutcome,
    if_unknown: &str,
    context: &Context,
) -> Result<()> {
    let failure = match outcome {
        JobOutcome::Ready(job) => return record_live(object, target, job),
        JobOutcome::Completed => {
            if let Some(warning) = history::unverified_wait(&awaited(object), &target.id) {
                context.warn(warning);
            }
            return Ok(());
        }
        JobOutcome::NotReady(NotReady::Failed(state)) => {
            format!("It will not become ready: {state}")
        }
        JobOutcome::NotReady(NotReady::Pending(state)) => {
            format!("It was deleted before it was ready: {state}")
        }
        JobOutcome::Unknown => if_unknown.to_owned(),
    };
    Err(Error::Other(failure))
}

/// Stores `live` in the record. Drift is measured against the stored object, so if the object
/// drifted during the wait, only its status is stored, and the next read detects the rest.
fn record_live(object: &mut Object, target: &ObjectTarget, live: Json) -> Result<()> {
    if object.object.is_null() {
        object.object = stored_form(live)?;
        return Ok(());
    }
    let (manifest, new) = observe(&object.manifest, &object.object, live, &target.kind)?;
    if manifest == object.manifest {
        object.object = new;
    } else if let Value::Map(fields) = &mut object.object
        && !new.attribute("status").is_null()
    {
        fields.insert("status".into(), new.attribute("status").clone());
    }
    Ok(())
}
