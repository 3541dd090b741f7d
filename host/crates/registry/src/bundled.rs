//! The components that are built into pravo.

use std::sync::{LazyLock, OnceLock};

use pravo_bundled::{PROVIDERS, Provider};

use crate::identifiers::{ContentHash, Package};
use crate::{Error, Manifest};

/// How messages refer to the bundle.
pub(crate) const NAME: &str = "the bundle of this pravo";

/// An embedded component.
#[derive(Clone, Copy, Debug)]
pub struct Bundled {
    /// Its name, such as `hashicorp/random`.
    pub name: &'static str,
    /// The component.
    pub bytes: &'static [u8],
    hash: ContentHash,
}

impl Bundled {
    /// The hash of the bytes, computed when pravo was built.
    pub fn hash(&self) -> ContentHash {
        self.hash
    }
}

/// All embedded components. The first call unpacks them.
pub fn all() -> &'static [Bundled] {
    static ALL: LazyLock<Vec<Bundled>> =
        LazyLock::new(|| names().filter_map(unpack).copied().collect());
    &ALL
}

/// The embedded component of a package. The first call for a package unpacks its component.
pub fn get(package: &Package) -> Option<&'static Bundled> {
    unpack(&package.short())
}

/// The embedded component with a name such as `hashicorp/random`, which is unpacked only once.
fn unpack(name: &str) -> Option<&'static Bundled> {
    static UNPACKED: LazyLock<Vec<OnceLock<Bundled>>> =
        LazyLock::new(|| vec![OnceLock::new(); PROVIDERS.len()]);
    let (provider, unpacked) = PROVIDERS
        .iter()
        .zip(&*UNPACKED)
        .find(|(provider, _)| provider.name == name)?;
    Some(unpacked.get_or_init(|| Bundled {
        name: provider.name,
        bytes: provider.component().leak(),
        hash: hash_of(provider),
    }))
}

/// The names of all embedded components.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    PROVIDERS.iter().map(|provider| provider.name)
}

/// The hash of a package's embedded component.
pub(crate) fn hash(package: &Package) -> Option<ContentHash> {
    find(package).map(hash_of)
}

/// The manifest of a package's embedded component.
pub(crate) fn manifest(package: &Package) -> Result<Option<Manifest>, Error> {
    find(package)
        .map(|provider| Manifest::of_package(provider.outline, package, NAME))
        .transpose()
}

fn find(package: &Package) -> Option<&'static Provider> {
    let name = package.short();
    PROVIDERS.iter().find(|provider| provider.name == name)
}

/// The hash that was computed when pravo was built or, if that cannot be parsed, the hash of the
/// unpacked component.
fn hash_of(provider: &Provider) -> ContentHash {
    format!("sha256:{}", provider.sha256)
        .parse()
        .unwrap_or_else(|_| ContentHash::of(&provider.component()))
}
