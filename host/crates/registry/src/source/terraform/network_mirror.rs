//! The provider network mirror protocol: `index.json` lists versions, `VERSION.json` their
//! archives. Nothing is signed.

use std::collections::BTreeMap;
use std::fmt;

use semver::Version;
use serde::Deserialize;
use serde::de::IgnoredAny;
use url::Url;

use super::http::{Document, Login, TerraformHttp, join, join_verified, shown, with_login_of};
use crate::binaries::config::CliConfig;
use crate::binaries::error::Result;
use crate::binaries::locked::Hashes;
use crate::binaries::{Platform, ProviderAddress};
use crate::source::{Archive, BinaryOffer, PackageFiles, Source, SourceError, VersionList};

pub(super) struct NetworkMirror<'s> {
    pub base: Url,
    pub address: &'s ProviderAddress,
    pub config: &'s CliConfig,
    pub http: &'s TerraformHttp,
}

#[derive(Deserialize)]
struct Index {
    versions: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct Archives {
    archives: BTreeMap<String, Listed>,
}

#[derive(Deserialize)]
struct Listed {
    url: String,
    hashes: Option<Vec<String>>,
}

impl Listed {
    /// The hashes of the schemes that pravo knows.
    fn known_hashes(&self) -> Hashes {
        self.hashes
            .iter()
            .flatten()
            .filter_map(|hash| hash.parse().ok())
            .collect()
    }
}

impl NetworkMirror<'_> {
    /// Fetches the provider's document `<file>.json`, with the token for the mirror's host. `None`
    /// if there is none.
    fn get(&self, file: &str) -> Result<Option<Document>> {
        let origin = self.base.origin().ascii_serialization();
        let login = Login::new(origin.trim_start_matches("https://"), self.config);
        // Without `./` a host with a port would read as a scheme.
        self.http.get(
            &join(&self.base, &format!("./{}/{file}.json", self.address))?,
            Some(login),
        )
    }
}

impl Source<BinaryOffer> for NetworkMirror<'_> {
    fn versions(&self) -> Result<VersionList, SourceError> {
        let Some(document) = self.get("index")? else {
            return Ok(VersionList::default());
        };
        Ok(document
            .json::<Index>()?
            .versions
            .keys()
            .filter_map(|version| version.parse().ok())
            .collect())
    }

    fn fetch(
        &self,
        version: &Version,
        platform: &Platform,
    ) -> Result<Option<BinaryOffer>, SourceError> {
        let Some(document) = self.get(&version.to_string())? else {
            return Ok(None);
        };
        let Archives { archives } = document.json()?;
        let Some(listed) = archives.get(&platform.to_string()) else {
            return Ok(None);
        };

        let lists_hashes = listed
            .hashes
            .as_ref()
            .is_some_and(|hashes| !hashes.is_empty());
        if lists_hashes && listed.known_hashes().is_empty() {
            return Err(document
                .invalid(&format!(
                    "none of the hashes for {platform} is a valid h1: or zh: hash"
                ))
                .into());
        }
        let hashes = archives
            .iter()
            .filter_map(|(platform, listed)| Some((platform.parse().ok()?, listed.known_hashes())));
        let hashes = hashes.filter(|(_, hashes)| !hashes.is_empty()).collect();

        // Plain HTTP is allowed only for an archive that has a hash to be checked against.
        let url = if listed.known_hashes().is_empty() {
            join(&document.url, &listed.url)
        } else {
            join_verified(&document.url, &listed.url)
        }?;
        // A response's URL no longer has the login of its request.
        let url = with_login_of(&self.base, url);
        Ok(Some(BinaryOffer {
            address: self.address.clone(),
            payload: PackageFiles::Archive(Archive::Remote(url)),
            hashes,
            signer: None,
            key_problem: None,
        }))
    }
}

impl fmt::Display for NetworkMirror<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shown(&self.base))
    }
}
