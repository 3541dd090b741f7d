//! Discovers which kinds the server has, and their paths. Each API version is queried once, and
//! only if it is needed.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use pravo_sdk::http::{self, Request, Response};
use serde::Deserialize;

use crate::api::{self, Api, decode_response, if_found, unexpected};
use crate::error::{Error, Result};
use crate::id::group_of;
use crate::kind::{Kind, ServedKinds, is_built_in};

#[derive(Deserialize)]
struct ResourceList {
    resources: Option<Vec<Resource>>,
}

#[derive(Deserialize)]
struct Resource {
    #[serde(flatten)]
    kind: Kind,
    verbs: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct GroupList {
    groups: Vec<Group>,
}

#[derive(Deserialize)]
struct Group {
    /// The preferred one first.
    versions: Vec<Version>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Version {
    group_version: String,
}

/// Every kind whose objects can be listed and deleted, in its preferred version.
pub struct DeletableKinds {
    pub kinds: Vec<Kind>,
    /// The API versions that could not be queried.
    pub failures: Vec<(String, Error)>,
}

/// Parses the discovery response for one API version. A 404 means that the version has no kinds.
/// Subresources, whose names contain a slash, are not kinds.
fn served(api_version: &str, outcome: http::Result<Response>) -> Result<ServedKinds> {
    let resources = if_found(decode_response::<ResourceList>(outcome))?
        .and_then(|list| list.resources)
        .unwrap_or_default();
    let with_status: BTreeSet<_> = resources
        .iter()
        .filter_map(|resource| resource.kind.plural.strip_suffix("/status"))
        .collect();
    let with_scale: BTreeSet<_> = resources
        .iter()
        .filter_map(|resource| resource.kind.plural.strip_suffix("/scale"))
        .collect();

    let mut served = ServedKinds::default();
    for Resource { kind, verbs } in resources
        .iter()
        .filter(|resource| !resource.kind.plural.contains('/'))
    {
        let kind = Kind {
            api_version: api_version.to_owned(),
            has_status: with_status.contains(kind.plural.as_str()),
            has_scale: with_scale.contains(kind.plural.as_str()),
            ..kind.clone()
        };
        if ["list", "delete"]
            .iter()
            .all(|wanted| verbs.iter().flatten().any(|verb| verb == wanted))
        {
            served.deletable.push(kind.clone());
        }
        served.kinds.push(kind);
    }
    Ok(served)
}

impl Api {
    /// Looks up a kind in one API version, ignoring case.
    pub fn kind(&self, api_version: &str, kind: &str) -> Result<Kind> {
        let find = |served: &ServedKinds| {
            served
                .kinds
                .iter()
                .find(|served| served.kind.eq_ignore_ascii_case(kind))
                .cloned()
        };
        let served = self.served(api_version, |served| find(served).is_some())?;
        find(&served).ok_or_else(|| Error::NoKind(format!("{kind} in {api_version}")))
    }

    /// The kinds of an API version. An outdated cache entry is used only if `suffices` accepts it.
    fn served(
        &self,
        api_version: &str,
        suffices: impl FnOnce(&ServedKinds) -> bool,
    ) -> Result<Rc<ServedKinds>> {
        if let Some(cached) = self.discovered.get(api_version, suffices) {
            return cached;
        }
        let outcome = Request::get(self.version_url(api_version)).send();
        self.discovered
            .insert(api_version, served(api_version, outcome))
    }

    /// Queries the API versions that are not known yet concurrently, so that the lookups that
    /// follow need no request.
    pub fn discover<'v>(&self, api_versions: impl IntoIterator<Item = &'v str>) {
        self.query_all(
            api_versions
                .into_iter()
                .filter(|version| self.discovered.get(version, |_| true).is_none())
                .collect(),
            None,
        );
    }

    /// Queries the API versions concurrently, and caches each result or failure.
    fn query_all(&self, api_versions: BTreeSet<&str>, timeout: Option<Duration>) {
        let request = |version: &&str| {
            let request = Request::get(self.version_url(version));
            match timeout {
                Some(timeout) => request.timeout(timeout),
                None => request,
            }
        };
        let outcomes = api::send_all(api_versions.iter().map(request).collect());
        for (version, outcome) in api_versions.into_iter().zip(outcomes) {
            // The lookups report any error.
            let _ = self.discovered.insert(version, served(version, outcome));
        }
    }

    /// Finds the kinds that can be listed and deleted. Queries every API version, even a cached
    /// one, and allows `timeout` for each request.
    pub fn deletable_kinds(&self, timeout: Duration) -> Result<DeletableKinds> {
        let versions = self.versions()?;
        self.query_all(versions.iter().map(String::as_str).collect(), Some(timeout));

        // A kind may be served in several versions, of which the preferred one comes first.
        let mut kinds = Vec::new();
        let mut failures = Vec::new();
        let mut seen = BTreeSet::new();
        for version in &versions {
            match self.served(version, |_| true) {
                Ok(served) => kinds.extend(
                    served
                        .deletable
                        .iter()
                        .filter(|kind| seen.insert((group_of(version), kind.plural.clone())))
                        .cloned(),
                ),
                Err(error) => failures.push((version.clone(), error)),
            }
        }
        Ok(DeletableKinds { kinds, failures })
    }

    /// All API versions, in the server's order of preference.
    fn versions(&self) -> Result<Vec<String>> {
        // Every API server has this path. A router without a route returns the same 404, which
        // would make all objects seem to be gone.
        let GroupList { groups } = if_found(decode_response(
            Request::get(format!("{}/apis", self.server)).send(),
        ))?
        .ok_or_else(|| unexpected("a 404"))?;
        let versions = groups
            .into_iter()
            .flat_map(|group| group.versions)
            .map(|version| version.group_version);
        Ok(std::iter::once("v1".to_owned()).chain(versions).collect())
    }

    /// Looks up the kind of a manifest. A missing built-in kind will not appear later, so the error
    /// names the version that has it.
    pub fn kind_to_apply(&self, api_version: &str, kind: &str) -> Result<Kind> {
        match self.kind(api_version, kind) {
            Err(error @ Error::NoKind(_)) if is_built_in(api_version) => {
                Err(Error::Other(match self.search(None, kind) {
                    Ok(other) => format!(
                        "The server has no kind {kind} in {api_version}, but has it in {}.",
                        other.api_version
                    ),
                    Err(Error::Other(reason)) => reason,
                    Err(_) => error.to_string(),
                }))
            }
            Ok(served) if served.kind != kind => Err(Error::Other(format!(
                "The kind is spelled {}.",
                served.kind
            ))),
            outcome => outcome,
        }
    }

    /// Looks up a kind in this version, or else in any other, because objects outlive the API
    /// version that created them.
    pub fn kind_in_any_version(&self, api_version: &str, kind: &str) -> Result<Kind> {
        match if_found(self.kind(api_version, kind))? {
            Some(kind) => Ok(kind),
            None => self.search(Some(group_of(api_version)), kind),
        }
    }

    /// Looks up a kind in its preferred version. Without a group, uses the first group that has it,
    /// in the server's order.
    pub fn search(&self, group: Option<&str>, kind: &str) -> Result<Kind> {
        let mut failure = Error::NoKind(kind.to_owned());
        for version in self
            .versions()?
            .iter()
            .filter(|version| group.is_none_or(|group| group == group_of(version)))
        {
            match self.kind(version, kind) {
                Ok(kind) => return Ok(kind),
                Err(Error::NoKind(_)) => {}
                // An aggregated server that is down must not hide the groups after it.
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}
