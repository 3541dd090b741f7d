//! A kind as the server serves it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use serde::Deserialize;

use crate::error::Result;
use crate::id::group_of;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub struct Kind {
    #[serde(skip)]
    pub api_version: String,
    pub kind: String,
    #[serde(rename = "name")]
    pub plural: String,
    pub namespaced: bool,
    /// Whether `status` is a subresource, which an apply does not write.
    #[serde(skip)]
    pub has_status: bool,
    /// Whether `scale` is a subresource, through which an autoscaler sets the number of replicas.
    #[serde(skip)]
    pub has_scale: bool,
}

/// The built-in groups under `k8s.io`. Other groups there, such as the Gateway API's, come from
/// CustomResourceDefinitions.
const BUILT_IN: [&str; 14] = [
    "admissionregistration",
    "apiextensions",
    "apiregistration",
    "certificates",
    "coordination",
    "discovery",
    "events",
    "flowcontrol.apiserver",
    "networking",
    "node",
    "rbac.authorization",
    "resource",
    "scheduling",
    "storage",
];

/// Whether the group of this `apiVersion` is built in, so that no CustomResourceDefinition can
/// extend it.
pub fn is_built_in(api_version: &str) -> bool {
    is_built_in_group(group_of(api_version))
}

pub fn is_built_in_group(group: &str) -> bool {
    !group.contains('.')
        || group
            .strip_suffix(".k8s.io")
            .is_some_and(|name| BUILT_IN.contains(&name))
}

impl Kind {
    /// The ID of the kind's CustomResourceDefinition, or `None` for a built-in kind.
    pub fn definition(&self) -> Option<String> {
        if is_built_in(&self.api_version) {
            return None;
        }
        Some(format!(
            "CustomResourceDefinition.apiextensions.k8s.io/{}.{}",
            self.plural,
            group_of(&self.api_version)
        ))
    }
}

/// The kinds of one API version.
#[derive(Default)]
pub struct ServedKinds {
    pub kinds: Vec<Kind>,
    /// Those that can be listed and deleted. The cluster's own controllers clean up only these.
    pub deletable: Vec<Kind>,
}

struct CachedVersion {
    served: Result<Rc<ServedKinds>>,
    /// Whether it is recent enough to say that a kind does not exist.
    is_fresh: bool,
}

/// A cache of the API versions that were queried. Failures are cached too, so that the objects of
/// one call share them.
#[derive(Default)]
pub struct DiscoveryCache(RefCell<BTreeMap<String, CachedVersion>>);

impl DiscoveryCache {
    /// The cached response, unless it is old and lacks what the caller needs.
    pub fn get(
        &self,
        api_version: &str,
        suffices: impl FnOnce(&ServedKinds) -> bool,
    ) -> Option<Result<Rc<ServedKinds>>> {
        let cache = self.0.borrow();
        cache
            .get(api_version)
            .filter(|cached| cached.is_fresh || cached.served.as_deref().is_ok_and(suffices))
            .map(|cached| cached.served.clone())
    }

    pub fn insert(
        &self,
        api_version: &str,
        served: Result<ServedKinds>,
    ) -> Result<Rc<ServedKinds>> {
        let served = served.map(Rc::new);
        self.0.borrow_mut().insert(
            api_version.to_owned(),
            CachedVersion {
                served: served.clone(),
                is_fresh: true,
            },
        );
        served
    }

    /// Marks the cache as outdated, so that a failure or a missing kind is queried again. New kinds
    /// can appear while pravo runs, so every call and every poll starts with this.
    pub fn mark_outdated(&self) {
        self.0
            .borrow_mut()
            .values_mut()
            .for_each(|cached| cached.is_fresh = false);
    }
}
