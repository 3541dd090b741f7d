//! Reading many objects with few requests.

pub mod inventory;

use std::collections::BTreeMap;

use pravo_sdk::Value;
use pravo_sdk::http::{self, Request, Response};
use serde::Deserialize;
use serde_json::Value as Json;
use serde_json::value::RawValue;

use crate::api::{self, Api, ObjectTarget, decode_response};
use crate::error::{Error, Result};
use crate::kind::Kind;
use crate::manifest::{is_terminating, text_at};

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

/// An item of a list, of which only the name is parsed.
#[derive(Deserialize)]
struct Item {
    metadata: ObjectName,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize)]
struct ObjectName {
    namespace: Option<String>,
    name: String,
}

impl ObjectName {
    fn of(target: &ObjectTarget) -> Self {
        Self {
            namespace: target.id.namespace.clone(),
            name: target.id.name.clone(),
        }
    }
}

/// How much of each object to ask for.
#[derive(Clone, Copy)]
enum ReadDetail {
    Whole,
    Metadata,
}

impl ReadDetail {
    fn get(self, url: String) -> Request {
        self.ask(url, "PartialObjectMetadata")
    }

    fn list(self, url: String) -> Request {
        self.ask(url, "PartialObjectMetadataList")
    }

    /// A GET request for `url`. `partial` is the kind to ask for if only metadata is wanted.
    fn ask(self, url: String, partial: &str) -> Request {
        match self {
            Self::Whole => Request::get(url),
            // An aggregated server may only be able to send whole objects.
            Self::Metadata => Request::get(url).header(
                "accept",
                format!("application/json;as={partial};g=meta.k8s.io;v=v1,application/json"),
            ),
        }
    }
}

/// A list that is read page by page.
struct PagedListing {
    request: Request,
    first_page: Option<http::Result<Response>>,
}

struct Listed<T> {
    items: Vec<T>,
    is_complete: bool,
}

impl PagedListing {
    /// Fetches the first page of each list concurrently.
    fn start_all(requests: Vec<Request>) -> impl Iterator<Item = Self> {
        let first_pages = http::send_all(
            requests
                .iter()
                .map(|request| page(request, PAGE, ""))
                .collect(),
        );
        requests
            .into_iter()
            .zip(first_pages)
            .map(|(request, first_page)| Self {
                request,
                first_page: Some(first_page),
            })
    }

    /// Collects the items that `pick` selects, until the list ends or at least `most` were seen.
    ///
    /// `most` counts all items, selected or not, and is only checked after a whole page. So even 0
    /// reads one page. After a restart, `pick` sees the same items again.
    fn collect<T>(
        mut self,
        most: usize,
        pick: impl Fn(&RawValue) -> Result<Option<T>>,
    ) -> Result<Listed<T>> {
        let mut items = Vec::new();
        let mut seen = 0;
        let mut token = String::new();
        let mut limit = PAGE;
        let mut restarts = 0;

        loop {
            let outcome = match self.first_page.take() {
                Some(outcome) => outcome,
                None => page(&self.request, limit, &token).send(),
            };
            match decode_response::<Page>(outcome) {
                Ok(page) => {
                    for item in page.items.iter().flatten() {
                        items.extend(pick(item)?);
                        seen += 1;
                    }
                    token = page.metadata.token;
                    if token.is_empty() || seen >= most {
                        return Ok(Listed {
                            items,
                            is_complete: token.is_empty(),
                        });
                    }
                }
                Err(error) if error.is_too_large() && limit > 1 => limit = limit.div_ceil(8),
                // The snapshot that the pages come from has been compacted.
                Err(error) if error.code() == Some(410) && restarts < MAX_RESTARTS => {
                    items = Vec::new();
                    seen = 0;
                    token = String::new();
                    restarts += 1;
                }
                Err(error) => return Err(error),
            }
        }
    }
}

/// The request for up to `limit` items, starting at the continuation `token`.
fn page(request: &Request, limit: usize, token: &str) -> Request {
    request
        .clone()
        .query("limit", limit.to_string())
        .query("continue", token)
}

fn parse<'a, T: Deserialize<'a>>(item: &'a RawValue) -> Result<T> {
    serde_json::from_str(item.get())
        .map_err(|_| Error::Other("The server listed something that is not an object.".to_owned()))
}

/// Sets the `apiVersion` and `kind` of `object`. List items of built-in kinds lack them, and
/// metadata on its own has those of `PartialObjectMetadata`.
fn with_kind(mut object: Json, kind: &Kind) -> Json {
    object["apiVersion"] = kind.api_version.as_str().into();
    object["kind"] = kind.kind.as_str().into();
    object
}

fn parse_object(item: &RawValue, kind: &Kind) -> Result<Json> {
    Ok(with_kind(Json::Object(parse(item)?), kind))
}

/// Whether the metadata in `live` shows that the object is still as `recorded`. A pending deletion
/// counts as a change, because the reason for it is outside the metadata.
fn is_unchanged(live: &Json, recorded: &Value) -> bool {
    let is_same = |field| {
        text_at(recorded, &["metadata", field])
            .is_some_and(|recorded| live["metadata"][field] == recorded)
    };
    is_same("uid") && is_same("resourceVersion") && !is_terminating(live)
}

impl Api {
    /// All objects of a kind that match the selectors.
    pub fn list(
        &self,
        kind: &Kind,
        namespace: Option<&str>,
        labels: &str,
        fields: &str,
    ) -> Result<Vec<Json>> {
        let request = Request::get(self.collection_url(kind, namespace))
            .query("labelSelector", labels)
            .query("fieldSelector", fields);
        Ok(PagedListing {
            request,
            first_page: None,
        }
        .collect(usize::MAX, |item| parse_object(item, kind).map(Some))?
        .items)
    }

    /// Like [`Api::get_all`], but returns only the metadata of each object that has not changed
    /// since its recorded state, if there is one.
    ///
    /// There is one result for each element of `recorded`, in order, and `Ok(None)` means that the
    /// object is gone. Passing `None` as the state has the object read in full.
    pub fn get_changed(
        &self,
        recorded: &[(&ObjectTarget, Option<&Value>)],
    ) -> Vec<Result<Option<Json>>> {
        // The metadata settles the objects that are unchanged, gone or unreadable.
        let known: Vec<_> = recorded
            .iter()
            .filter_map(|(target, state)| state.map(|_| *target))
            .collect();
        let mut metadata = self.read_all(&known, ReadDetail::Metadata).into_iter();
        let mut conclude = |state| {
            metadata
                .next()
                .filter(|result| !matches!(result, Ok(Some(live)) if !is_unchanged(live, state)))
        };
        let concluded: Vec<_> = recorded
            .iter()
            .map(|(_, state)| state.and_then(&mut conclude))
            .collect();

        // All others are read in full.
        let open: Vec<_> = recorded
            .iter()
            .zip(&concluded)
            .filter(|(_, result)| result.is_none())
            .map(|((target, _), _)| *target)
            .collect();
        let mut whole = self.get_all(&open).into_iter();
        concluded
            .into_iter()
            .filter_map(|result| result.or_else(|| whole.next()))
            .collect()
    }

    /// Reads the objects of these targets, in order.
    pub fn get_all(&self, targets: &[&ObjectTarget]) -> Vec<Result<Option<Json>>> {
        self.read_all(targets, ReadDetail::Whole)
    }

    /// Reads `targets`, and returns a result for each in the same order. Uses list requests where
    /// enough targets share a kind. Any object that a list does not return is read individually, so
    /// only a 404 means that it is gone.
    fn read_all(&self, targets: &[&ObjectTarget], detail: ReadDetail) -> Vec<Result<Option<Json>>> {
        let mut results = BTreeMap::new();

        // List per namespace first, then across namespaces for objects that are spread thinly.
        for by_namespace in [true, false] {
            let mut groups: BTreeMap<_, BTreeMap<ObjectName, usize>> = BTreeMap::new();
            for (at, target) in targets.iter().enumerate() {
                if results.contains_key(&at) || (by_namespace && !target.kind.namespaced) {
                    continue;
                }
                let namespace = if by_namespace {
                    target.id.namespace.as_deref()
                } else {
                    None
                };
                groups
                    .entry((&target.kind, namespace))
                    .or_default()
                    .insert(ObjectName::of(target), at);
            }
            groups.retain(|_, wanted| wanted.len() >= WORTH_A_LIST);

            let listings = PagedListing::start_all(
                groups
                    .keys()
                    .map(|(kind, namespace)| detail.list(self.collection_url(kind, *namespace)))
                    .collect(),
            );
            for (((kind, _), wanted), listing) in groups.into_iter().zip(listings) {
                let pick = |item: &RawValue| {
                    let name = parse::<Item>(item)?.metadata;
                    Ok(wanted
                        .get(&name)
                        .map(|at| (*at, parse_object(item, kind).map(Some))))
                };
                match listing.collect(PAGE.max(wanted.len() * ITEMS_PER_REQUEST), pick) {
                    Ok(listed) => results.extend(listed.items),
                    // If the list is refused or too large, the objects are read individually.
                    Err(error)
                        if error.is_too_large() || matches!(error.code(), Some(403..=410)) => {}
                    Err(error) => {
                        results.extend(wanted.values().map(|at| (*at, Err(error.clone()))))
                    }
                }
            }
        }

        let left = targets
            .iter()
            .enumerate()
            .filter(|(at, _)| !results.contains_key(at));
        let (places, requests): (Vec<usize>, _) = left
            .map(|(at, target)| (at, detail.get(self.url(target))))
            .unzip();
        for (at, outcome) in places.into_iter().zip(api::send_all(requests)) {
            results.insert(
                at,
                self.unless_gone(
                    targets[at],
                    api::object(outcome).map(|object| with_kind(object, &targets[at].kind)),
                ),
            );
        }
        results.into_values().collect()
    }
}
