//! Waiting for what an object needs before it can be applied.

use std::time::Duration;

use pravo_sdk::wait::{Poll, Wait};

use super::Object;
use crate::api::Api;
use crate::error::{Error, Result};

/// How long an object waits for its kind, its namespace or a webhook.
const PREREQUISITES: Duration = Duration::from_mins(1);

/// How many attempts to make while the server may still have the kind's old schema. They take about six seconds.
const SCHEMA_ATTEMPTS: usize = 8;

/// Repeats `attempt` while it fails for a reason that other objects in this run may be about to resolve.
pub fn once_present<T>(object: &mut Object, api: &Api, mut attempt: impl FnMut(&mut Object) -> Result<T>) -> pravo_sdk::Result<T> {
    let wait = Wait::new(format!("what {} needs on {}", object.title(), api.server), object.timeout().min(PREREQUISITES));
    let mut attempts = 0;
    wait.until(|| {
        api.discovered.forget_failures();
        attempts += 1;
        match attempt(object) {
            Ok(applied) => Ok(Poll::Ready(applied)),
            Err(error) => Ok(Poll::Pending(obstacle(object, &error, attempts).ok_or_else(|| object.failure("apply", &error, api))?)),
        }
    })
}

/// Describes what blocks the apply, if other objects in this run may be about to resolve it.
fn obstacle(object: &Object, error: &Error, attempts: usize) -> Option<String> {
    let awaits_schema = object.prerequisite.known().is_some_and(|id| id.starts_with("CustomResourceDefinition.")) && attempts < SCHEMA_ATTEMPTS;
    match error.status() {
        Some(status) if status.is_webhook_down() || awaits_schema && status.is_about_schema() => Some(object.redact(&status.message)),
        _ => error.missing().map(|missing| format!("{missing} does not exist")),
    }
}
