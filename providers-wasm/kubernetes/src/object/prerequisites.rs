//! Waiting for what an object needs before it can be applied.

use std::time::Duration;

use pravo_sdk::Diagnostic;
use pravo_sdk::wait::{Poll, Wait};

use super::Object;
use crate::api::Api;
use crate::error::{Error, Result};

/// How long an object waits for its kind, its namespace or a webhook.
const PREREQUISITE_TIMEOUT: Duration = Duration::from_mins(1);

/// How long an object waits once the apply has given up on a different prerequisite, and is going
/// to fail anyway.
const TIMEOUT_AFTER_FAILURE: Duration = Duration::from_secs(10);

/// How many attempts to make while the server may still have the kind's old schema. They take about
/// six seconds.
const SCHEMA_ATTEMPTS: usize = 8;

/// What blocks an apply.
struct Obstacle {
    /// What is needed, such as `the namespace shop`. Objects that need the same thing share one
    /// wait.
    needed: String,
    state: String,
}

/// Repeats `attempt` while it fails for a reason that other objects in this run may be about to
/// resolve.
///
/// The provider's instances wait at the same time, and each remembers what it has given up on. The
/// remaining objects that need it then fail after one attempt.
pub fn once_present<T>(
    object: &mut Object,
    api: &Api,
    mut attempt: impl FnMut(&mut Object) -> Result<T>,
) -> pravo_sdk::Result<T> {
    let has_failed = api
        .given_up
        .borrow()
        .values()
        .any(|waited| *waited >= PREREQUISITE_TIMEOUT);
    let limit = object.timeout().min(if has_failed {
        TIMEOUT_AFTER_FAILURE
    } else {
        PREREQUISITE_TIMEOUT
    });

    let mut attempts = 0;
    let mut awaited = None;
    let outcome = Wait::new(
        format!("what {} needs on {}", object.title(), api.server),
        limit,
    )
    .until(|| {
        api.discovered.mark_outdated();
        attempts += 1;
        awaited = None;
        let error = match attempt(object) {
            Ok(applied) => return Ok(Poll::Ready(applied)),
            Err(error) => error,
        };

        let obstacle = obstacle(object, &error, attempts)
            .ok_or_else(|| object.failure("apply", &error, api))?;
        if let Some(waited) = api
            .given_up
            .borrow()
            .get(&obstacle.needed)
            .filter(|waited| **waited >= limit)
        {
            return Err(given_up(object, &obstacle, *waited, api).into());
        }
        awaited = Some(obstacle.needed);
        Ok(Poll::Pending(obstacle.state))
    });

    // `awaited` is only set if the wait ended while something was still missing.
    if let Some(needed) = awaited {
        api.given_up.borrow_mut().insert(needed, limit);
    }
    outcome
}

/// The error for an object whose prerequisite an earlier object has already waited for in vain.
fn given_up(
    object: &Object,
    Obstacle { needed, state }: &Obstacle,
    waited: Duration,
    api: &Api,
) -> Diagnostic {
    let waited = humantime::format_duration(waited);
    object.failure(
        "apply",
        &Error::Other(format!(
            "pravo has already waited {waited} for {needed}.\nThe last state was: {state}"
        )),
        api,
    )
}

/// Describes what blocks the apply, if other objects in this run may be about to resolve it.
///
/// `attempts` includes the one that has just failed. An error about the schema may be permanent, so
/// it only counts for the first few attempts, and only if the plan has named a definition as the
/// prerequisite.
fn obstacle(object: &Object, error: &Error, attempts: usize) -> Option<Obstacle> {
    let awaits_schema = object
        .prerequisite
        .known()
        .is_some_and(|id| id.starts_with("CustomResourceDefinition."))
        && attempts < SCHEMA_ATTEMPTS;
    match error.status() {
        Some(status) if status.is_webhook_down() => {
            let name = status.message.split('"').nth(1).unwrap_or_default();
            Some(Obstacle {
                needed: format!("the webhook {name}"),
                state: object.redact(&status.message),
            })
        }
        Some(status) if awaits_schema && status.is_about_schema() => Some(Obstacle {
            needed: format!("the new schema of {}", object.field(&["kind"])),
            state: object.redact(&status.message),
        }),
        _ => error.missing().map(|missing| Obstacle {
            state: format!("{missing} does not exist"),
            needed: missing,
        }),
    }
}
