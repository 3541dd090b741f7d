//! The lock file, with a closed set of component sources.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use pravo_model::capability::{Grants, Needs};
use semver::Version;
use serde::{Deserialize, Serialize};

use crate::binaries::LockedBinary;
use crate::identifiers::{NameError, text_form};
use crate::{ContentHash, Entry, Error, LockFile, LockedComponent, Origin, Package, Requirement};

/// Where a component comes from, as the lock file and `$source` write it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Source {
    /// Built into pravo.
    Bundled,
    /// A provider directory. Its path differs between machines, so it is not recorded.
    Directory,
    /// A component file. The path is kept as written, and is relative to the root.
    File(String),
}

text_form!(Source);

impl Source {
    fn origin(&self) -> Origin {
        match self {
            Self::Bundled => Origin::Bundled,
            Self::Directory => Origin::Directory,
            Self::File(path) => Origin::File(path.clone()),
        }
    }

    /// Converts an origin to the released enum. That enum cannot grow, so this fails for the
    /// origins that were added later.
    pub(super) fn of(origin: &Origin) -> Result<Self, NameError> {
        match origin {
            Origin::Bundled => Ok(Self::Bundled),
            Origin::Directory => Ok(Self::Directory),
            Origin::File(path) => Ok(Self::File(path.clone())),
            Origin::Oci(_) => Err(NameError::new(
                "source",
                &origin.to_string(),
                "pravo_registry::Source cannot represent it",
            )),
        }
    }
}

impl FromStr for Source {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        Self::of(&text.parse()?)
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.origin().fmt(f)
    }
}

/// A component's entry in the lock file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Locked {
    /// The package.
    pub package: Package,
    /// Where it comes from.
    pub source: Source,
    /// Its version.
    pub version: Version,
    /// The hash of its bytes.
    pub hash: ContentHash,
    /// What its manifest needs.
    #[serde(default, skip_serializing_if = "Needs::is_empty")]
    pub needs: Needs,
    /// What was approved.
    #[serde(default, skip_serializing_if = "Grants::is_empty")]
    pub approved: Grants,
}

impl Locked {
    /// Converts an entry to its released form. Fails if [`Source`] cannot represent its origin.
    pub(super) fn of(locked: &LockedComponent) -> Result<Self, Error> {
        let LockedComponent {
            package,
            source,
            version,
            hash,
            needs,
            approved,
            ..
        } = locked.clone();
        let source = Source::of(&source).map_err(|error| Error::Name {
            package: package.to_string(),
            about: crate::About::Source,
            error,
        })?;
        Ok(Self {
            package,
            source,
            version,
            hash,
            needs,
            approved,
        })
    }

    /// Converts the entry to the current form, without a manifest, a signer or named grants.
    fn entry(&self) -> Entry {
        let Self {
            package,
            source,
            version,
            hash,
            needs,
            approved,
        } = self.clone();
        Entry::Component(LockedComponent {
            package,
            source: source.origin(),
            version,
            hash,
            manifest: None,
            signer: None,
            needs,
            approved,
            named: Default::default(),
        })
    }
}

/// The lock file.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Lock {
    pub(super) file: LockFile,
    /// The components of `file`, sorted by package.
    providers: Vec<Locked>,
}

impl Lock {
    fn of(file: LockFile) -> Result<Self, Error> {
        Ok(Self {
            providers: file
                .components()
                .map(Locked::of)
                .collect::<Result<_, _>>()?,
            file,
        })
    }

    /// The same contents in the form that the rest of pravo uses.
    #[doc(hidden)]
    pub fn as_lock_file(&self) -> &LockFile {
        &self.file
    }

    /// Creates a lock file from entries in any order. If a package has several, the last one wins.
    pub fn new(entries: impl IntoIterator<Item = Locked>) -> Self {
        let by_package: std::collections::BTreeMap<_, _> = entries
            .into_iter()
            .map(|entry| (entry.package.clone(), entry))
            .collect();
        Self {
            file: LockFile::new(by_package.values().map(Locked::entry)),
            providers: by_package.into_values().collect(),
        }
    }

    /// Adds binaries. If a package has several entries, the last one wins.
    #[must_use]
    pub fn with_binaries(mut self, entries: impl IntoIterator<Item = LockedBinary>) -> Self {
        self.file.extend(entries.into_iter().map(Entry::Binary));
        self.providers
            .retain(|locked| self.file.component(&locked.package).is_some());
        self
    }

    /// The binaries, sorted by package.
    pub fn binaries(&self) -> impl Iterator<Item = &LockedBinary> {
        self.file.binaries()
    }

    /// The entry of a package that is a binary.
    pub fn binary(&self, package: &Package) -> Option<&LockedBinary> {
        self.file.binary(package)
    }

    /// The packages of the components, followed by those of the binaries.
    pub fn packages(&self) -> impl Iterator<Item = &Package> {
        self.providers
            .iter()
            .map(|locked| &locked.package)
            .chain(self.binaries().map(|locked| &locked.package))
    }

    /// The components, sorted by package.
    pub fn providers(&self) -> &[Locked] {
        &self.providers
    }

    /// The entry of a package that is a component.
    pub fn get(&self, package: &Package) -> Option<&Locked> {
        self.providers
            .iter()
            .find(|locked| locked.package == *package)
    }

    /// The components that are not required.
    pub fn unasked<'l>(
        &'l self,
        requirements: &'l [Requirement],
    ) -> impl Iterator<Item = &'l Locked> {
        self.providers.iter().filter(|locked| {
            !requirements
                .iter()
                .any(|requirement| requirement.package == locked.package.to_string())
        })
    }

    /// Reads the lock file of a root, or returns `None` if there is none.
    ///
    /// # Errors
    /// If it cannot be read, is invalid, or was written by a newer pravo.
    pub fn read(root: &Path) -> Result<Option<Self>, Error> {
        LockFile::read(root)?.map(Self::of).transpose()
    }

    /// Parses a lock file. The path is used in messages.
    ///
    /// # Errors
    /// If it is invalid or was written by a newer pravo.
    pub fn parse(text: &str, path: &Path) -> Result<Self, Error> {
        Self::of(LockFile::parse(text, path)?)
    }

    /// The contents of the file.
    pub fn text(&self) -> String {
        self.file.text()
    }

    /// Writes the lock file of a root if it has changed, and returns whether it has.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, root: &Path) -> Result<bool, Error> {
        self.file.write(root)
    }
}
