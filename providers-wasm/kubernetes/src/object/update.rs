//! The requests of an update, which are the same for a plan and an apply.

use pravo_sdk::Value;
use pravo_sdk::http::{self, Request, Response};
use serde_json::Value as Json;

use super::{Object, leftovers};
use crate::api::{self, Api, ObjectTarget};
use crate::body::body;
use crate::error::{Error, Result};
use crate::fields::conflict::FieldConflict;
use crate::fields::placeholders;
use crate::mark::manager_of;
use crate::refusal::Status;

/// A server-side apply to an existing object.
#[derive(Clone)]
pub struct UpdateRequest<'a> {
    pub api: &'a Api,
    pub target: ObjectTarget,
    pub manager: String,
    pub body: Json,
    is_dry_run: bool,
    /// The warnings in the last response.
    pub warnings: Vec<String>,
}

impl<'a> UpdateRequest<'a> {
    /// `before` is the recorded manifest.
    pub fn new(
        before: &Value,
        object: &Object,
        target: &ObjectTarget,
        mark: &str,
        api: &'a Api,
    ) -> Result<Self> {
        let mut body = body(&object.manifest, mark)?;
        leftovers::clear_service_account(before, &mut body);
        Ok(Self {
            api,
            target: target.clone(),
            manager: manager_of(mark).to_owned(),
            body,
            is_dry_run: false,
            warnings: Vec::new(),
        })
    }

    pub fn dry_run(self) -> Self {
        Self {
            is_dry_run: true,
            ..self
        }
    }

    /// Ties the update to `uid`, so that the server refuses to touch another object of that name.
    pub fn only_for(mut self, uid: Option<&str>) -> Self {
        if let Some(uid) = uid {
            self.body["metadata"]["uid"] = uid.into();
        }
        self
    }

    pub fn request(&self, force: bool) -> Request {
        let request = self
            .api
            .patch(&self.target, &self.body, &self.manager, force);
        if self.is_dry_run {
            request.query("dryRun", "All")
        } else {
            request
        }
    }

    pub fn send(&mut self, force: bool) -> Result<Json> {
        self.read(self.request(force).send())
    }

    fn read(&mut self, outcome: http::Result<Response>) -> Result<Json> {
        self.warnings = outcome.iter().flat_map(api::warnings).collect();
        api::object(outcome)
    }

    /// Continues from the response to an unforced request. If there are conflicts, it gives up the
    /// placeholders that others have filled in, and then forces the rest if `may_force` agrees.
    ///
    /// A placeholder is an empty value such as `caBundle: ""`. Giving it up removes it from
    /// `self.body` for all later requests too. `may_force` is only called if conflicts remain.
    pub fn resolve(
        &mut self,
        first: http::Result<Response>,
        may_force: impl FnOnce(&[FieldConflict]) -> bool,
    ) -> Result<Json> {
        let mut outcome = self.read(first);
        if !conflicts(&outcome).is_empty()
            && let Some(live) = self.api.get(&self.target)?
            && let filled = placeholders::filled(&self.body, &live)
            && !filled.is_empty()
        {
            filled.remove_from(&mut self.body);
            outcome = self.send(false);
        }
        match conflicts(&outcome) {
            conflicts if conflicts.is_empty() => outcome,
            conflicts if may_force(&conflicts) => self.send(true),
            conflicts => Err(Error::Conflicts(conflicts)),
        }
    }
}

fn conflicts(outcome: &Result<Json>) -> Vec<FieldConflict> {
    outcome
        .as_ref()
        .err()
        .and_then(Error::status)
        .map(Status::conflicts)
        .unwrap_or_default()
}
