//! Waiting until an applied object is ready.

use pravo_sdk::Value;
use pravo_sdk::wait::{Poll, Wait};
use serde_json::Value as Json;

use super::jobs::{self, history};
use super::{Object, pods};
use crate::api::{Api, Target};
use crate::drift::observe;
use crate::error::{Error, Result};
use crate::manifest::{is_terminating, stored};
use crate::ready::{Awaited, NotReady};

/// From this poll on, which is after about six seconds, the state includes the reasons of the Pods.
const POLLS_UNTIL_REASONS: usize = 8;

/// Waits for the resource's `wait` conditions, and stores the last observed state of its object.
pub fn run(
    object: &mut Object,
    target: &Target,
    applied: Json,
    api: &Api,
) -> pravo_sdk::Result<()> {
    let (mut last_seen, mut polls) = (applied, 0);
    let waited =
        Wait::new(format!("{} on {}", target.id, api.server), object.timeout()).until(|| {
            polls += 1;
            let outcome = if polls == 1 {
                look(object, target, &last_seen)
            } else {
                poll(object, target, &mut last_seen, api)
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

fn awaited(object: &Object) -> Awaited {
    object.wait.known().cloned().unwrap_or_default()
}

fn poll(object: &mut Object, target: &Target, last_seen: &mut Json, api: &Api) -> Result<Poll<()>> {
    match api
        .get(target)?
        .filter(|live| live["metadata"]["uid"] == last_seen["metadata"]["uid"])
    {
        Some(live) => {
            *last_seen = live;
            look(object, target, last_seen)
        }
        None if jobs::is_job(last_seen) => {
            // Without a recorded object, the next plan creates the Job again.
            conclude_job(object, target, last_seen, api)
                .inspect_err(|_| object.object = Value::Null)
                .map(Poll::Ready)
        }
        None => Err(Error::Other(
            "It was deleted before it was ready.".to_owned(),
        )),
    }
}

fn look(object: &mut Object, target: &Target, live: &Json) -> Result<Poll<()>> {
    let readiness = match awaited(object).check(live) {
        Ok(()) if jobs::is_removing_itself(live) => Ok(()),
        Ok(()) | Err(NotReady::Pending(_)) if is_terminating(live) => {
            Err(NotReady::Failed("it is being deleted".to_owned()))
        }
        readiness => readiness,
    };
    keep(object, target, live.clone())?;
    match readiness {
        Ok(()) => Ok(Poll::Ready(())),
        Err(NotReady::Pending(state)) => Ok(Poll::Pending(object.redact(&state))),
        Err(NotReady::Failed(state)) => {
            Err(Error::Other(format!("It will not become ready: {state}")))
        }
    }
}

/// A Job can finish and be deleted between two polls. Its absence says nothing about how it ended.
fn conclude_job(object: &mut Object, target: &Target, last_seen: &Json, api: &Api) -> Result<()> {
    let failure = match history::final_state(last_seen, target, api) {
        Some(job) => match awaited(object).check(&job) {
            Ok(()) => return keep(object, target, job),
            Err(NotReady::Failed(state)) => format!("It will not become ready: {state}"),
            Err(NotReady::Pending(state)) => format!("It was deleted before it was ready: {state}"),
        },
        None if awaited(object).is_only_completion()
            && history::has_completed(last_seen, target, api) =>
        {
            return Ok(());
        }
        None => "It is gone, and pravo could not find out whether it succeeded. The next apply runs it again.\n\
            Allow the user to watch Jobs, or raise ttlSecondsAfterFinished."
            .to_owned(),
    };
    Err(Error::Other(failure))
}

/// Drift is measured against the stored object. If the object drifted during the wait, only its
/// status is stored, and the next read detects the rest.
fn keep(object: &mut Object, target: &Target, live: Json) -> Result<()> {
    if object.object.is_null() {
        object.object = stored(live)?;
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
