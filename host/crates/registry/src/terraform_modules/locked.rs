//! The entry of a Terraform module in `pravo.lock`.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::LooseVersion;
use crate::ContentHash;

/// The files that one or more calls of a module use.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LockedTree {
    /// The source, without a subdirectory and without anything that may be secret.
    pub source: String,
    /// The version, if it comes from a registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<LooseVersion>,
    /// The commit, if it is known to come from Git.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// The subdirectory in which the module is, according to its registry.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub directory: String,
    /// The hash of the list of its files with their hashes.
    pub hash: ContentHash,
    /// The keys of the calls, such as `eks.kms`.
    pub calls: BTreeSet<String>,
}

impl LockedTree {
    /// The source with its version, for messages.
    pub fn name(&self) -> String {
        let name = match &self.version {
            Some(version) => {
                let source = &self.source;
                format!("{source} {version}")
            }
            None => self.source.clone(),
        };
        pravo_model::text::one_line(&name, 500)
    }

    /// Whether both have the same source and version.
    pub fn is_release_of(&self, other: &Self) -> bool {
        (&self.source, &self.version) == (&other.source, &other.version)
    }

    /// Whether both differ at most in their calls.
    pub fn is_same(&self, other: &Self) -> bool {
        self.is_release_of(other)
            && (&self.commit, &self.directory, self.hash)
                == (&other.commit, &other.directory, other.hash)
    }
}
