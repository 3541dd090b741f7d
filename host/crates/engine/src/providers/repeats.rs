//! Remembers the replies of a running provider that do not depend on the resource that asks.
//!
//! A request names no address, so resources with equal bodies send equal requests. Only replies
//! without diagnostics are kept.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_model::Value;
use pravo_model::provider::{PlanRequest, PlannedObject};

use super::subject::Subject;
use crate::records::fingerprint::digest;

#[derive(Default)]
pub(crate) struct ReplyCache {
    /// The digests of the bodies that are valid.
    valid: Mutex<HashSet<[u8; 16]>>,
    /// For each type, the latest preview with its configuration. Similar resources tend to follow
    /// each other, and keeping more would double the memory of a large plan.
    previews: Mutex<HashMap<Arc<str>, (Value, PlannedObject)>>,
}

/// Identifies a request to validate a body.
pub(crate) struct ValidationKey([u8; 16]);

impl ValidationKey {
    pub(crate) fn of(subject: &Subject, config: &Value) -> Self {
        let parts = [&[subject.kind as u8], subject.type_name.as_bytes()];
        Self(digest(&[0; 32], &parts, [config]))
    }
}

impl ReplyCache {
    pub(crate) fn has_passed(&self, validation: &ValidationKey) -> bool {
        locked(&self.valid).contains(&validation.0)
    }

    pub(crate) fn add_passed(&self, validation: ValidationKey) {
        locked(&self.valid).insert(validation.0);
    }

    /// The provider's earlier reply to an equal request, if that may be reused.
    pub(crate) fn preview(
        &self,
        subject: &Subject,
        request: &PlanRequest,
    ) -> Option<PlannedObject> {
        if !is_preview(subject, request) {
            return None;
        }
        let previews = locked(&self.previews);
        let (config, planned) = previews.get(&subject.type_name)?;
        (*config == request.config).then(|| planned.clone())
    }

    /// Remembers the reply to a request, if that may be reused.
    pub(crate) fn add_preview(
        &self,
        subject: &Subject,
        request: PlanRequest,
        planned: &PlannedObject,
    ) {
        if is_preview(subject, &request) {
            let preview = (request.config, planned.clone());
            locked(&self.previews).insert(Arc::clone(&subject.type_name), preview);
        }
    }
}

/// Whether the reply to a request is only shown, and never applied. The apply plans a new object
/// with unknown values again from scratch, so private bytes that are meant for one object are never
/// used for another.
fn is_preview(subject: &Subject, request: &PlanRequest) -> bool {
    request.prior.is_null()
        && request.private.is_empty()
        && !request.config.is_wholly_known()
        && !subject.behaviour().plans_by_dry_run
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
