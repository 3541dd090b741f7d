//! Waiting until an applied object is ready.

use pravo_sdk::http::Request;
use pravo_sdk::wait::{Poll, Wait};
use serde_json::Value as Json;

use super::Object;
use crate::api::{self, Api, Target};
use crate::drift::observe;
use crate::error::{Error, Result};
use crate::manifest::{is_terminating, stored};
use crate::ready::NotReady;

/// Waits for the resource's `wait` conditions, and stores the last observed state of its object.
pub fn run(object: &mut Object, target: &Target, applied: Json, api: &Api) -> pravo_sdk::Result<()> {
    let mut applied = Some(applied);
    Wait::new(format!("{} on {}", target.id, api.server), object.timeout()).until(|| {
        let live = applied.take().map_or_else(|| api::object(Request::get(api.url(target)).send()), Ok);
        match live.and_then(|live| look(object, target, live)) {
            Err(error) if error.is_transient() => Ok(Poll::Pending(object.redact(&error.to_string()))),
            outcome => Ok(outcome.map_err(|error| object.failure("wait for", &error, api))?),
        }
    })
}

fn look(object: &mut Object, target: &Target, live: Json) -> Result<Poll<()>> {
    let awaited = object.wait.known().cloned().unwrap_or_default();
    let readiness = if is_terminating(&live) { Err(NotReady::Failed("it is being deleted".to_owned())) } else { awaited.check(&live) };
    keep(object, target, live)?;
    match readiness {
        Ok(()) => Ok(Poll::Ready(())),
        Err(NotReady::Pending(state)) => Ok(Poll::Pending(object.redact(&state))),
        Err(NotReady::Failed(state)) => Err(Error::Other(format!("It will not become ready: {state}"))),
    }
}

/// Drift is measured against the stored object. If the object drifted during the wait, only its status is stored, and the next read detects the
/// rest.
fn keep(object: &mut Object, target: &Target, live: Json) -> Result<()> {
    if object.object.is_null() {
        object.object = stored(live)?;
        return Ok(());
    }
    let (manifest, new) = observe(&object.manifest, &object.object, live, &target.kind)?;
    if manifest == object.manifest {
        object.object = new;
    } else if let pravo_sdk::Value::Map(fields) = &mut object.object
        && !new.attribute("status").is_null()
    {
        fields.insert("status".into(), new.attribute("status").clone());
    }
    Ok(())
}
