//! The places that offer packages: filesystem mirrors, network mirrors and registries.

mod filesystem;
mod http;
mod network_mirror;
mod registry;
mod signature;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use semver::Version;
use url::Url;

pub(super) use self::http::Http;
use super::config::{CliConfig, Location};
use super::error::Result;
use super::locked::Hashes;
use super::{Platform, ProviderAddress};

/// One version of a provider for one platform.
pub(super) struct Release<'r> {
    pub address: &'r ProviderAddress,
    pub version: &'r Version,
    pub platform: &'r Platform,
}

/// A place that offers the packages of one provider. Displays as its name in messages.
pub(super) trait Source: fmt::Display {
    /// Its versions for any platform; none if it does not have the provider.
    fn versions(&self) -> Result<Versions>;

    /// One package, if it has it.
    fn offer(&self, version: &Version, platform: &Platform) -> Result<Option<Offer>>;
}

#[derive(Default)]
pub(super) struct Versions {
    pub available: BTreeSet<Version>,
    /// What a registry wants users of the provider to know.
    pub warnings: Vec<String>,
}

pub(super) struct Offer {
    pub artifact: Artifact,
    /// The hashes that the source publishes for this version.
    pub hashes: BTreeMap<Platform, Hashes>,
    /// The ID of the key that signed them.
    pub signer: Option<String>,
}

pub(super) enum Artifact {
    Directory(PathBuf),
    Archive(Archive),
}

pub(super) enum Archive {
    Local(PathBuf),
    Remote(Url),
}

impl fmt::Display for Artifact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(path) | Self::Archive(Archive::Local(path)) => path.display().fmt(f),
            Self::Archive(Archive::Remote(url)) => f.write_str(&http::shown(url)),
        }
    }
}

/// The source of a provider at a location. Nothing is read yet.
pub(super) fn open<'s>(location: Location, address: &'s ProviderAddress, config: &'s CliConfig, http: &'s Http) -> Box<dyn Source + 's> {
    match location {
        Location::FilesystemMirror(base) => Box::new(filesystem::FilesystemMirror { base, address }),
        Location::NetworkMirror(base) => Box::new(network_mirror::NetworkMirror { base, address, config, http }),
        Location::Direct => Box::new(registry::Registry::new(address, config, http)),
    }
}
