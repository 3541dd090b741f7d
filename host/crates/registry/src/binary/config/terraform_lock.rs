//! The lock file of Terraform and OpenTofu.

use std::io::ErrorKind;
use std::path::Path;

use semver::Version;

use super::MAX_BYTES;
use super::hcl::{self, Invalid, Item};
use crate::binary::ProviderAddress;
use crate::binary::locked::Hashes;
use crate::lock::position;

pub const TERRAFORM_LOCK: &str = pravo_protected::names::TERRAFORM_LOCK;

#[derive(Default)]
pub struct TerraformLock(Vec<Entry>);

struct Entry {
    address: ProviderAddress,
    version: Version,
    /// `None` if it lists none. Hashes that are malformed or of an unknown scheme match no package,
    /// so the set may be empty.
    hashes: Option<Hashes>,
}

impl TerraformLock {
    /// Reads the file, which counts as empty if the root has none. The error says why it cannot be
    /// read.
    pub fn read(root: &Path) -> Result<Self, String> {
        let text = match pravo_files::read_text(&root.join(TERRAFORM_LOCK), MAX_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            read => read.map_err(|error| pravo_diag::reason(&error))?,
        };
        Self::parse(&text).map_err(|Invalid { offset, reason }| {
            format!("{reason} on line {}", position(&text, offset).0)
        })
    }

    fn parse(text: &str) -> Result<Self, Invalid> {
        let mut entries = Vec::new();
        for item in hcl::parse(text)?
            .iter()
            .filter(|item| item.key == "provider")
        {
            for block in item.members()? {
                // pravo cannot install a provider whose address or version it cannot read, so such
                // an entry is about another one.
                let (Ok(address), Ok(version)) =
                    (block.key.parse(), block.require("version")?.text()?.parse())
                else {
                    continue;
                };
                let listed = block
                    .get("hashes")?
                    .map(Item::elements)
                    .transpose()?
                    .filter(|listed| !listed.is_empty());
                let hashes = listed.map(|listed| {
                    listed
                        .iter()
                        .filter_map(|hash| hash.text().ok()?.parse().ok())
                        .collect()
                });
                entries.push(Entry {
                    address,
                    version,
                    hashes,
                });
            }
        }
        Ok(Self(entries))
    }

    /// The version of a provider. Each tool writes its own host for a name without one, so the
    /// public hosts count for the default registry too.
    pub fn version(&self, address: &ProviderAddress, default_host: &str) -> Option<&Version> {
        let counts = |locked: &ProviderAddress| {
            locked == address
                || (address.is_default(default_host)
                    && locked.is_public()
                    && locked.has_name_of(address))
        };
        self.0
            .iter()
            .filter(|entry| counts(&entry.address))
            .min_by_key(|entry| entry.address != *address)
            .map(|entry| &entry.version)
    }

    /// The hashes that a package must match one of. They apply only to this host and version.
    pub fn hashes(&self, address: &ProviderAddress, version: &Version) -> Option<&Hashes> {
        self.0
            .iter()
            .find(|entry| entry.address == *address && entry.version == *version)?
            .hashes
            .as_ref()
    }

    /// A note that says how an accepted package with the hashes `found` compares with this file.
    pub fn comparison(
        &self,
        address: &ProviderAddress,
        version: &Version,
        found: &Hashes,
    ) -> Option<String> {
        let other = self.0.iter().find(|entry| {
            entry.address.has_name_of(address)
                && entry.version == *version
                && entry.hashes.is_some()
        })?;
        if self.hashes(address, version).is_some()
            || other
                .hashes
                .as_ref()
                .is_some_and(|hashes| !hashes.is_disjoint(found))
        {
            return Some(format!("the package matches {TERRAFORM_LOCK}"));
        }
        Some(format!(
            "the package does not match the hashes of {TERRAFORM_LOCK}: they are for {}, and {} \
             may have its own build of this version",
            other.address, address.host
        ))
    }
}
