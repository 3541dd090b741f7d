//! A kind as the server serves it.

use std::cell::RefCell;
use std::collections::BTreeMap;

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
}

/// The built-in groups under `k8s.io`. Other groups there, such as the Gateway API's, come from CustomResourceDefinitions.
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

/// Whether the group of this `apiVersion` is built in, so that no CustomResourceDefinition can extend it.
pub fn is_built_in(api_version: &str) -> bool {
    let group = group_of(api_version);
    !group.contains('.') || group.strip_suffix(".k8s.io").is_some_and(|name| BUILT_IN.contains(&name))
}

impl Kind {
    /// The id of its CustomResourceDefinition.
    pub fn definition(&self) -> Option<String> {
        let id = || format!("CustomResourceDefinition.apiextensions.k8s.io/{}.{}", self.plural, group_of(&self.api_version));
        (!is_built_in(&self.api_version)).then(id)
    }
}

/// A cache of lookups by `apiVersion` and kind. Failures are cached too, so that the objects of one call share them.
#[derive(Default)]
pub struct Discovered(RefCell<BTreeMap<(String, String), Result<Kind>>>);

impl Discovered {
    pub fn get_or(&self, api_version: &str, kind: &str, look_up: impl FnOnce() -> Result<Kind>) -> Result<Kind> {
        self.0.borrow_mut().entry((api_version.to_owned(), kind.to_owned())).or_insert_with(look_up).clone()
    }

    /// New kinds can appear while pravo runs, so every call and every poll starts with this.
    pub fn forget_failures(&self) {
        self.0.borrow_mut().retain(|_, found| found.is_ok());
    }
}
