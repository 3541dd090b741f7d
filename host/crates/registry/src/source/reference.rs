//! Fetches a component by its address, to look at it without installing it.

use pravo_diag::Diagnostic;

use super::oci::{OciError, VersionManifest};
use crate::oci::{Repository, RepositoryName, version_of};
use crate::{ContentHash, Inventory, UserSettings};

/// Which manifest of a repository an address names.
enum Selector<'a> {
    Newest,
    Tag(&'a str),
    Digest(ContentHash),
}

fn failure(summary: impl ToString) -> Diagnostic {
    Diagnostic::error("provider.registry", summary.to_string())
}

impl Inventory {
    /// Downloads `oci://HOST/NAME`, with an optional `:TAG` or `@sha256:…`. Its signature is not
    /// checked, and nothing is written. This blocks.
    ///
    /// # Errors
    /// If the address is not valid, or the registry has no component there.
    pub fn fetch_component(&self, address: &str) -> Result<Vec<u8>, Diagnostic> {
        let text = address.trim_start_matches(RepositoryName::SCHEME);
        let (tagged, digest) = text
            .split_once('@')
            .map_or((text, None), |(tagged, digest)| (tagged, Some(digest)));
        let (name, tag) = tagged
            .rsplit_once(':')
            .filter(|(_, tag)| !tag.contains('/'))
            .unzip();
        let selector = match digest {
            Some(digest) => Selector::Digest(digest.parse().map_err(failure)?),
            None => tag.map_or(Selector::Newest, Selector::Tag),
        };
        let name: RepositoryName = name.unwrap_or(tagged).parse().map_err(failure)?;

        let client = UserSettings::read_in(&self.environment)
            .map_err(failure)?
            .oci
            .client(&self.environment);
        let repository = client.repository(&name);
        let download = || {
            let Some(release) = find(&repository, &selector, address)? else {
                return Ok(None);
            };
            Ok(Some(
                repository.blob(release.component()?, self.component_limit as u64)?,
            ))
        };
        download()
            .map_err(|error: OciError| failure(&error).with_help(error.help()))?
            .ok_or_else(|| {
                failure(format!("the registry has nothing at {address}")).with_help(
                    "check the name and the tag; without a tag, pravo takes the newest version",
                )
            })
    }
}

/// Fetches the manifest that a selector names. For the newest version, a release is preferred to
/// any pre-release. `address` names the manifest in messages.
fn find(
    repository: &Repository<'_>,
    selector: &Selector<'_>,
    address: &str,
) -> Result<Option<VersionManifest>, OciError> {
    let fetched = match selector {
        Selector::Tag(tag) => repository.manifest(tag)?,
        Selector::Digest(digest) => repository.manifest_by_digest(*digest)?,
        Selector::Newest => {
            let tags = repository.tags()?;
            let ranked = tags.iter().filter_map(|tag| {
                let version = version_of(tag.strip_prefix('v').unwrap_or(tag))?;
                Some((version.pre.is_empty(), version, tag))
            });
            ranked
                .max()
                .map(|(_, _, tag)| repository.manifest(tag))
                .transpose()?
                .flatten()
        }
    };
    Ok(fetched.map(|fetched| VersionManifest {
        from: address.to_owned(),
        fetched,
    }))
}
