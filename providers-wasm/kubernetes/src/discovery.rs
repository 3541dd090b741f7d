//! Discovers which kinds the server has, and their paths. Only the API versions that are used are queried.

use pravo_sdk::http::Request;
use serde::Deserialize;

use crate::api::{Api, answer, found, unexpected};
use crate::error::{Error, Result};
use crate::id::group_of;
use crate::kind::{Kind, is_built_in};

#[derive(Deserialize)]
struct ResourceList {
    resources: Vec<Kind>,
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

impl Api {
    pub fn kind(&self, api_version: &str, kind: &str) -> Result<Kind> {
        let look_up = || {
            let list = found(answer::<ResourceList>(Request::get(self.version_url(api_version)).send()))?;
            let kinds = list.map(|list| list.resources).unwrap_or_default();
            let served = kinds.iter().find(|served| served.kind.eq_ignore_ascii_case(kind) && !served.plural.contains('/'));
            let served = served.ok_or_else(|| Error::NoKind(format!("{kind} in {api_version}")))?;
            let has_status = kinds.iter().any(|other| other.plural.strip_suffix("/status") == Some(&served.plural));
            Ok(Kind { api_version: api_version.to_owned(), has_status, ..served.clone() })
        };
        self.discovered.get_or(api_version, kind, look_up)
    }

    /// Looks up the kind of a manifest. A missing built-in kind will not appear later, so the error names the version that has
    /// it.
    pub fn kind_to_apply(&self, api_version: &str, kind: &str) -> Result<Kind> {
        match self.kind(api_version, kind) {
            Err(error @ Error::NoKind(_)) if is_built_in(api_version) => Err(Error::Other(match self.search(None, kind) {
                Ok(other) => format!("The server has no kind {kind} in {api_version}, but has it in {}.", other.api_version),
                Err(Error::Other(reason)) => reason,
                Err(_) => error.to_string(),
            })),
            Ok(served) if served.kind != kind => Err(Error::Other(format!("The kind is spelled {}.", served.kind))),
            outcome => outcome,
        }
    }

    /// Looks up a kind in this version, or else in any other, because objects outlive the API version that created them.
    pub fn kind_in_any_version(&self, api_version: &str, kind: &str) -> Result<Kind> {
        found(self.kind(api_version, kind))?.map_or_else(|| self.search(Some(group_of(api_version)), kind), Ok)
    }

    /// Looks up a kind in its preferred version. Without a group, uses the first group that has it, in the server's order.
    pub fn search(&self, group: Option<&str>, kind: &str) -> Result<Kind> {
        // Every API server has this path. A router without a route returns the same 404, which would make all objects seem to be
        // gone.
        let GroupList { groups } = found(answer(Request::get(format!("{}/apis", self.server)).send()))?.ok_or_else(|| unexpected("a 404"))?;
        let versions = groups.iter().flat_map(|group| &group.versions).map(|version| version.group_version.as_str());
        let mut failure = Error::NoKind(kind.to_owned());
        for version in std::iter::once("v1").chain(versions).filter(|version| group.is_none_or(|group| group == group_of(version))) {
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
