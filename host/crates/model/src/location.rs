//! Where the objects of a provider instance live: the server, region or cluster, and the account there.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The location that a provider's configuration and environment select. It never holds a credential.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Location {
    /// What selects the service, such as `region` or `server`. A setting has the same name whether the configuration, a variable or a
    /// file supplies it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub address: BTreeMap<String, String>,
    /// What selects the credentials, such as `profile`. Two logins may lead to the same account, so these count only if the account is not known.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub login: BTreeMap<String, String>,
    /// The account or cluster as the service names it. Only a running provider knows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
}
