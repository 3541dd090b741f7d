//! Requests to the API server, and its responses.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pravo_sdk::http::{self, Request, Response, escape};
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use crate::error::{Error, Result};
use crate::fields::added::AddedFieldDetection;
use crate::id::{ObjectId, group_of};
use crate::kind::{DiscoveryCache, Kind};
use crate::list::inventory::Inventories;
use crate::refusal::Status;

const NO_ROUTE: &str = "404 page not found";

/// A configured provider: a client for one API server, with the caches that its calls share.
pub struct Api {
    pub server: String,
    /// The namespace for manifests that name none.
    pub namespace: String,
    /// The field manager for new objects.
    pub manager: String,
    /// The mark of new objects.
    pub owner: String,
    pub detection: AddedFieldDetection,
    /// The Helm releases that an import has warned about.
    pub reported_releases: RefCell<BTreeSet<String>>,
    pub discovered: DiscoveryCache,
    pub inventories: Inventories,
    /// The prerequisites that an apply has given up on, and how long it waited for each.
    pub given_up: RefCell<BTreeMap<String, Duration>>,
}

/// An object in one version of its kind.
#[derive(Clone, Debug)]
pub struct ObjectTarget {
    pub kind: Kind,
    pub id: ObjectId,
}

impl Api {
    pub fn new(server: String, namespace: String, manager: String) -> Self {
        Self {
            server,
            namespace,
            owner: manager.clone(),
            manager,
            detection: AddedFieldDetection::default(),
            reported_releases: RefCell::default(),
            discovered: DiscoveryCache::default(),
            inventories: Inventories::default(),
            given_up: RefCell::default(),
        }
    }

    /// Addresses an object of `kind`. If the kind is namespaced, `namespace` defaults to the
    /// provider's; otherwise it is ignored.
    pub fn target(&self, kind: Kind, namespace: Option<&str>, name: &str) -> ObjectTarget {
        let namespace = kind
            .namespaced
            .then(|| namespace.unwrap_or(&self.namespace).to_owned());
        ObjectTarget {
            id: ObjectId {
                kind: kind.kind.clone(),
                group: group_of(&kind.api_version).to_owned(),
                namespace,
                name: name.to_owned(),
            },
            kind,
        }
    }

    pub fn version_url(&self, api_version: &str) -> String {
        match api_version.split_once('/') {
            Some((group, version)) => {
                format!("{}/apis/{}/{}", self.server, escape(group), escape(version))
            }
            None => format!("{}/api/{}", self.server, escape(api_version)),
        }
    }

    /// The URL that lists the objects of `kind`, in all namespaces if `namespace` is `None`.
    pub fn collection_url(&self, kind: &Kind, namespace: Option<&str>) -> String {
        let namespace = match namespace {
            Some(name) if kind.namespaced => format!("/namespaces/{}", escape(name)),
            _ => String::new(),
        };
        format!(
            "{}{namespace}/{}",
            self.version_url(&kind.api_version),
            escape(&kind.plural)
        )
    }

    pub fn url(&self, target: &ObjectTarget) -> String {
        format!(
            "{}/{}",
            self.collection_url(&target.kind, target.id.namespace.as_deref()),
            escape(&target.id.name)
        )
    }

    /// Reads an object. Returns `None` if it does not exist.
    pub fn get(&self, target: &ObjectTarget) -> Result<Option<Json>> {
        self.unless_gone(target, object(Request::get(self.url(target)).send()))
    }

    /// The namespace with this name.
    pub fn namespace(&self, name: &str) -> Result<Json> {
        let url = format!("{}/namespaces/{}", self.version_url("v1"), escape(name));
        object(Request::get(url).send())
    }

    /// Turns the `outcome` of a request for `target` into `None` if the object does not exist. A
    /// 404 for a missing route only counts if the kind is custom and the API server answers
    /// otherwise, because a misconfigured router in front of the server returns the same 404 for
    /// everything.
    pub fn unless_gone(
        &self,
        target: &ObjectTarget,
        outcome: Result<Json>,
    ) -> Result<Option<Json>> {
        let is_reachable = || {
            decode_response::<Json>(Request::get(format!("{}/apis", self.server)).send()).is_ok()
        };
        match outcome {
            Err(Error::Status(status))
                if status.message == NO_ROUTE
                    && (target.kind.definition().is_none() || !is_reachable()) =>
            {
                Err(unexpected("a 404"))
            }
            outcome => if_found(outcome),
        }
    }

    /// Changes some metadata, provided that the object is still as `live` has it.
    pub fn merge_metadata(
        &self,
        target: &ObjectTarget,
        live: &Json,
        mut metadata: Json,
        manager: &str,
    ) -> Result<Json> {
        metadata["resourceVersion"] = live["metadata"]["resourceVersion"].clone();
        let request = Request::patch(self.url(target))
            .query("fieldManager", manager)
            .header("content-type", "application/merge-patch+json")
            .body(serde_json::json!({"metadata": metadata}).to_string());
        object(request.send())
    }

    /// Builds a server-side apply of `body`. With `force`, it takes over conflicting fields.
    pub fn patch(&self, target: &ObjectTarget, body: &Json, manager: &str, force: bool) -> Request {
        let request = Request::patch(self.url(target))
            .query("fieldManager", manager)
            .query("force", force.to_string());
        request
            .header("content-type", "application/apply-patch+yaml")
            .body(as_yaml(body))
    }
}

/// Encodes JSON so that a YAML parser reads the same value. YAML rejects or folds some characters
/// that JSON leaves unescaped.
fn as_yaml(body: &Json) -> String {
    let mut text = String::new();
    for c in body.to_string().chars() {
        match c {
            '\u{7f}'..='\u{9f}'
            | '\u{2028}'
            | '\u{2029}'
            | '\u{feff}'
            | '\u{fffe}'
            | '\u{ffff}' => text.push_str(&format!("\\u{:04x}", u32::from(c))),
            _ => text.push(c),
        }
    }
    text
}

/// Sends reads concurrently, and retries one at a time those that did not fit into the shared
/// transfer limit.
pub fn send_all(requests: Vec<Request>) -> impl Iterator<Item = http::Result<Response>> {
    http::send_all(requests.clone())
        .into_iter()
        .zip(requests)
        .map(|(outcome, request)| match outcome {
            Err(error) if error.code == http::ErrorCode::TooLarge => request.send(),
            outcome => outcome,
        })
}

/// Decodes a successful response as JSON, or returns the server's error.
pub fn decode_response<T: DeserializeOwned>(outcome: http::Result<Response>) -> Result<T> {
    let response = outcome?;
    if let Some(status) = refusal(&response) {
        return Err(Error::Status(status));
    }
    let response = response.error_for_status()?;
    // Do not quote the body: it may contain part of a Secret.
    response
        .json()
        .map_err(|_| unexpected(response.header("content-type").unwrap_or("a body")))
}

/// The API server's own error, if the response is one. A 404 from a gateway in front of it does not
/// mean that an object is gone.
pub fn refusal(response: &Response) -> Option<Status> {
    if response.is_success() {
        return None;
    }
    match (response.status, response.text().trim()) {
        (code @ 404, message @ NO_ROUTE)
        | (code @ 429, message @ "Too many requests, please try again later.") => Some(Status {
            code,
            message: message.to_owned(),
            ..Status::default()
        }),
        (_, text) => serde_json::from_str::<Json>(text)
            .ok()
            .filter(|json| json["kind"] == "Status")
            .and_then(|json| serde_json::from_value(json).ok()),
    }
}

/// Decodes a response that must be a Kubernetes object.
pub fn object(outcome: http::Result<Response>) -> Result<Json> {
    let object = decode_response::<Json>(outcome)?;
    if !object["metadata"].is_object() {
        return Err(unexpected("JSON"));
    }
    Ok(object)
}

/// The error for a response that did not come from the API server. `what` describes the response.
pub fn unexpected(what: &str) -> Error {
    Error::Other(format!(
        "The server answered with {what} that did not come from the Kubernetes API. Is a proxy or \
         a login page in the way?"
    ))
}

/// Turns "not found" into `None`.
pub fn if_found<T>(outcome: Result<T>) -> Result<Option<T>> {
    match outcome {
        Err(Error::NoKind(_) | Error::Status(Status { code: 404, .. })) => Ok(None),
        outcome => outcome.map(Some),
    }
}

/// The messages in a response's `Warning` headers: deprecations, and warnings from admission
/// control.
pub fn warnings(response: &Response) -> impl Iterator<Item = String> {
    response
        .headers
        .iter()
        .filter(|(name, _)| name == "warning")
        .filter_map(|(_, value)| serde_json::from_str(value.strip_prefix("299 - ")?).ok())
}
