//! Reading many objects with few requests.

use std::collections::BTreeMap;

use pravo_sdk::http::Request;
use serde::Deserialize;
use serde_json::Value as Json;
use serde_json::value::RawValue;

use crate::api::{self, Api, Target, answer};
use crate::error::{Error, Result};
use crate::kind::Kind;

const PAGE: usize = 500;
const MAX_RESTARTS: usize = 3;

/// With fewer objects than this, each is read individually.
const WORTH_A_LIST: usize = 8;

/// Roughly this many list items cost as much as one request.
const ITEMS_PER_REQUEST: usize = 20;

#[derive(Deserialize)]
struct Page {
    metadata: Continuation,
    items: Option<Vec<Box<RawValue>>>,
}

#[derive(Deserialize)]
struct Continuation {
    #[serde(default, rename = "continue")]
    token: String,
}

#[derive(Deserialize)]
struct Item {
    metadata: Name,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize)]
struct Name {
    namespace: Option<String>,
    name: String,
}

impl Name {
    fn of(target: &Target) -> Self {
        Self { namespace: target.id.namespace.clone(), name: target.id.name.clone() }
    }
}

/// Collects the items that `pick` selects, until the list ends or `most` were seen.
fn pages<T>(request: &Request, most: usize, pick: impl Fn(&RawValue) -> Result<Option<T>>) -> Result<Vec<T>> {
    let (mut picked, mut seen, mut token) = (Vec::new(), 0, String::new());
    let (mut limit, mut restarts) = (PAGE.min(most), 0);
    loop {
        match answer::<Page>(request.clone().query("limit", limit.to_string()).query("continue", &token).send()) {
            Ok(page) => {
                for item in page.items.iter().flatten() {
                    picked.extend(pick(item)?);
                    seen += 1;
                }
                token = page.metadata.token;
                if token.is_empty() || seen >= most {
                    return Ok(picked);
                }
            }
            Err(error) if error.is_too_large() && limit > 1 => limit = limit.div_ceil(8),
            // The snapshot that the pages come from has been compacted.
            Err(error) if error.code() == Some(410) && restarts < MAX_RESTARTS => {
                (picked, seen, token, restarts) = (Vec::new(), 0, String::new(), restarts + 1)
            }
            Err(error) => return Err(error),
        }
    }
}

fn parse<'a, T: Deserialize<'a>>(item: &'a RawValue) -> Result<T> {
    serde_json::from_str(item.get()).map_err(|_| Error::Other("The server listed something that is not an object.".to_owned()))
}

/// Completes a list item to match a single read: items of built-in kinds lack `apiVersion` and `kind`.
fn whole(item: &RawValue, kind: &Kind) -> Result<Json> {
    let mut object = Json::Object(parse(item)?);
    object["apiVersion"] = kind.api_version.as_str().into();
    object["kind"] = kind.kind.as_str().into();
    Ok(object)
}

impl Api {
    /// All objects of a kind that match the selectors.
    pub fn list(&self, kind: &Kind, namespace: Option<&str>, labels: &str, fields: &str) -> Result<Vec<Json>> {
        let request = Request::get(self.collection_url(kind, namespace)).query("labelSelector", labels).query("fieldSelector", fields);
        pages(&request, usize::MAX, |item| whole(item, kind).map(Some))
    }

    /// Reads the objects of these targets, in order. Any that a list does not return is read individually, so only a 404 means
    /// that an object is gone.
    pub fn get_all(&self, targets: &[&Target]) -> Vec<Result<Option<Json>>> {
        let mut results = BTreeMap::new();
        // List per namespace first, then across namespaces for objects that are spread thinly.
        for by_namespace in [true, false] {
            let mut groups: BTreeMap<_, BTreeMap<Name, usize>> = BTreeMap::new();
            for (at, target) in
                targets.iter().enumerate().filter(|(at, target)| !results.contains_key(at) && (target.kind.namespaced || !by_namespace))
            {
                groups.entry((&target.kind, target.id.namespace.as_deref().filter(|_| by_namespace))).or_default().insert(Name::of(target), at);
            }
            for ((kind, namespace), wanted) in groups.into_iter().filter(|(_, wanted)| wanted.len() >= WORTH_A_LIST) {
                let pick = |item: &RawValue| wanted.get(&parse::<Item>(item)?.metadata).map(|at| Ok((*at, whole(item, kind).map(Some)))).transpose();
                match pages(&Request::get(self.collection_url(kind, namespace)), PAGE.max(wanted.len() * ITEMS_PER_REQUEST), pick) {
                    Ok(listed) => results.extend(listed),
                    Err(error) if error.is_too_large() || matches!(error.code(), Some(403..=410)) => {}
                    Err(error) => results.extend(wanted.values().map(|at| (*at, Err(error.clone())))),
                }
            }
        }
        let left = targets.iter().enumerate().filter(|(at, _)| !results.contains_key(at));
        let (places, requests): (Vec<usize>, _) = left.map(|(at, target)| (at, Request::get(self.url(target)))).unzip();
        results
            .extend(places.into_iter().zip(api::send_all(requests)).map(|(at, outcome)| (at, self.unless_gone(targets[at], api::object(outcome)))));
        results.into_values().collect()
    }
}
