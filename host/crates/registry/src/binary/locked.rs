//! A binary provider's entry in `pravo.lock`.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::capability::{Capabilities, Capability, FileGrant, GrantPath, Grants};
use semver::Version;
use serde::{Deserialize, Serialize};

use super::{PackageHash, Platform, ProviderAddress};
use crate::package::Package;

pub(crate) type Hashes = BTreeSet<PackageHash>;

/// A binary's entry in the lock file. The entry itself approves the default grants of binaries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct LockedBinary {
    /// The package.
    pub package: Package,
    /// Its source address, whichever mirror it is installed from.
    pub source: ProviderAddress,
    /// Its version.
    pub version: Version,
    /// A package is accepted if it matches one of the hashes of its platform.
    pub hashes: BTreeMap<Platform, Hashes>,
    /// What was approved beyond the defaults.
    #[serde(default, skip_serializing_if = "Grants::is_empty")]
    pub approved: Grants,
    /// Files and directories that the specification names, approved for every instance to read.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[doc(hidden)]
    pub inputs: BTreeSet<GrantPath>,
}

impl LockedBinary {
    /// Whether a capability was approved. For a binary `~` is the home directory, which a grant for the root directory does not cover.
    #[doc(hidden)]
    pub fn approves(&self, capability: &Capability) -> bool {
        let is_in_home = |grant: &FileGrant| grant.path.as_str().split('/').next() == Some("~");
        match capability {
            Capability::Fs(wanted) => self.approved.fs.iter().any(|grant| grant.covers(wanted) && is_in_home(grant) == is_in_home(wanted)),
            other => self.approved.covers(other),
        }
    }

    /// The part of `asked` that was not approved.
    #[doc(hidden)]
    pub fn unapproved(&self, asked: &Capabilities) -> Capabilities {
        asked.iter().filter(|capability| !self.approves(capability)).collect()
    }

    pub(crate) fn hashes_of(&self, platform: &Platform) -> Hashes {
        self.hashes.get(platform).cloned().unwrap_or_default()
    }
}
