//! Where a Job has run. One that has deleted itself leaves no trace there, so only the identity of
//! its namespace or cluster shows that those were rebuilt.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::{expiring_job, time_to_live};
use crate::api::Api;
use crate::error::Result;
use crate::object::claim::OwnershipClaim;
use crate::object::{Context, Object};
use crate::refusal::Status;

/// The namespace whose UID identifies a cluster.
const SYSTEM: &str = "kube-system";

/// The UIDs of a Job's namespace and of [`SYSTEM`], as far as the user could read them.
#[derive(Default, Serialize, Deserialize)]
pub struct JobHome {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    namespace: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster: Option<String>,
}

/// The UID of a namespace, or `None` if the user may not read it.
fn uid(namespace: &str, api: &Api) -> Result<Option<String>> {
    match api.namespace(namespace) {
        Err(error) if error.code() == Some(403) => Ok(None),
        found => Ok(found?["metadata"]["uid"].as_str().map(str::to_owned)),
    }
}

/// Remembers the home of a live object, if it is a Job that deletes itself. What cannot be read now
/// is left to the next refresh.
pub fn note(live: &Json, context: &Context) {
    let api = context.configuration;
    if let Some(name) = live["metadata"]["namespace"].as_str()
        && time_to_live(live).is_some()
    {
        let namespace = uid(name, api).ok().flatten();
        let cluster = uid(SYSTEM, api).ok().flatten();
        OwnershipClaim::store_home(context, JobHome { namespace, cluster });
    }
}

/// Calls [`note`] if the record has no home yet, or if its Job was restored from a backup.
pub fn refresh(refreshed: &Object, earlier_uid: Option<&str>, context: &Context) {
    if let Some(job) = expiring_job(refreshed)
        && (OwnershipClaim::load(context).home.is_none() || refreshed.uid() != earlier_uid)
    {
        note(&job, context);
    }
}

/// Whether the namespace of a Job that has deleted itself is gone or was recreated. Without
/// evidence for that, returns `false` and stores the present UIDs in place of any missing ones.
///
/// The home holds the UIDs from when the Job ran. The namespace's UID decides if it is known both
/// then and now, and only otherwise does the cluster's.
pub fn is_lost(job: &Object, context: &Context) -> Result<bool> {
    let api = context.configuration;
    let Some(name) = job.parsed_id().and_then(|id| id.namespace) else {
        return Ok(false);
    };
    let namespace = match uid(&name, api) {
        Err(error) if error.status().and_then(Status::missing_namespace).is_some() => {
            return Ok(true);
        }
        found => found?,
    };
    let home = OwnershipClaim::load(context).home.unwrap_or_default();
    if let Some((then, now)) = home.namespace.as_ref().zip(namespace.as_ref()) {
        return Ok(then != now);
    }
    let cluster = uid(SYSTEM, api)?;
    if let Some(then) = &home.cluster
        && let Some(now) = &cluster
        && then != now
    {
        return Ok(true);
    }
    let home = JobHome {
        namespace: home.namespace.or(namespace),
        cluster: home.cluster.or(cluster),
    };
    OwnershipClaim::store_home(context, home);
    Ok(false)
}
