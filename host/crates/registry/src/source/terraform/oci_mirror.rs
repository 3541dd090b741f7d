//! OpenTofu's mirrors in OCI registries: each version is a tag, whose index has a manifest with a
//! zip archive for each platform.

use std::fmt;

use semver::Version;

use crate::binaries::config::RepositoryTemplate;
use crate::binaries::{BinaryError, PackageHash, Platform, ProviderAddress};
use crate::oci::{Client, Descriptor, Repository, RepositoryName, tag_of, version_of};
use crate::source::{Archive, BinaryOffer, PackageFiles, Source, SourceError, VersionList};

const INDEX_TYPE: &str = "application/vnd.opentofu.provider";
const TARGET_TYPE: &str = "application/vnd.opentofu.provider-target";
const ARCHIVE_TYPE: &str = "archive/zip";

pub(super) struct OciMirror<'s> {
    pub template: RepositoryTemplate,
    pub address: &'s ProviderAddress,
    pub client: &'s Client,
}

impl OciMirror<'_> {
    fn repository(&self) -> Result<Repository<'_>, BinaryError> {
        let name = self.template.expand(self.address).parse();
        name.map(|name| self.client.repository(&name))
            .map_err(|error| self.invalid(format!("{error}")))
    }

    fn invalid(&self, reason: String) -> BinaryError {
        BinaryError::Answer {
            url: self.to_string(),
            reason,
        }
    }
}

impl Source<BinaryOffer> for OciMirror<'_> {
    fn versions(&self) -> Result<VersionList, SourceError> {
        Ok(self
            .repository()?
            .tags()?
            .iter()
            .filter_map(|tag| version_of(tag))
            .collect())
    }

    fn fetch(
        &self,
        version: &Version,
        platform: &Platform,
    ) -> Result<Option<BinaryOffer>, SourceError> {
        let repository = self.repository()?;
        let tag = tag_of(version);
        let invalid =
            |reason: &str| SourceError::from(self.invalid(format!("the tag {tag} {reason}")));
        let Some(index) = repository.manifest(&tag)?.map(|fetched| fetched.manifest) else {
            return Ok(None);
        };
        if index.artifact_type.as_deref() != Some(INDEX_TYPE) {
            return Err(invalid(&format!(
                "is not an index with the artifact type {INDEX_TYPE}"
            )));
        }

        let entries: Vec<_> = index
            .manifests
            .iter()
            .filter(|entry| is_target(entry, platform))
            .collect();
        let target = match entries[..] {
            [] => return Ok(None),
            [entry] => repository
                .manifest_by_digest(entry.digest)?
                .ok_or_else(|| invalid(&format!("lists a missing manifest for {platform}")))?,
            _ => return Err(invalid(&format!("has several manifests for {platform}"))),
        };

        let archives: Vec<_> = target
            .manifest
            .layers
            .into_iter()
            .filter(|layer| layer.media_type == ARCHIVE_TYPE)
            .collect();
        let Ok([layer]) = <[Descriptor; 1]>::try_from(archives) else {
            return Err(invalid(&format!(
                "does not have exactly one layer of type {ARCHIVE_TYPE} for {platform}"
            )));
        };

        let hashes = [(
            platform.clone(),
            [PackageHash::Archive(layer.digest)].into(),
        )]
        .into();
        let payload = PackageFiles::Archive(Archive::Oci {
            repository: repository.name().clone(),
            tag,
            layer: Box::new(layer),
        });
        Ok(Some(BinaryOffer {
            address: self.address.clone(),
            payload,
            hashes,
            signer: None,
            key_problem: None,
        }))
    }
}

/// Whether an entry of the index is the provider's manifest for a platform.
fn is_target(entry: &Descriptor, platform: &Platform) -> bool {
    entry.artifact_type.as_deref() == Some(TARGET_TYPE)
        && entry
            .platform
            .as_ref()
            .is_some_and(|own| format!("{}_{}", own.os, own.architecture) == platform.to_string())
}

impl fmt::Display for OciMirror<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}{}",
            RepositoryName::SCHEME,
            self.template.expand(self.address)
        )
    }
}
