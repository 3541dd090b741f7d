//! A filesystem mirror. Below `HOST/NAMESPACE/TYPE` it has directories `VERSION/OS_ARCH`, zip
//! archives, or both.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use semver::Version;

use crate::binaries::error::{BinaryError, Result};
use crate::binaries::{Platform, ProviderAddress, archive};
use crate::source::{Archive, BinaryOffer, PackageFiles, Source, SourceError, VersionList};

pub(super) struct FilesystemMirror<'s> {
    pub base: PathBuf,
    pub address: &'s ProviderAddress,
}

impl FilesystemMirror<'_> {
    /// The provider's directories. Addresses ignore case, and so a mirror may have `DataDog` for
    /// `datadog`.
    fn directories(&self) -> Result<Vec<PathBuf>> {
        fs::metadata(&self.base).map_err(BinaryError::system("read", &self.base))?;
        let mut directories = vec![self.base.clone()];
        for part in self.address.parts() {
            let listed = directories
                .iter()
                .map(|directory| entries(directory))
                .collect::<Result<Vec<_>>>()?;
            directories = listed
                .into_iter()
                .flatten()
                .filter(|(name, _)| name.eq_ignore_ascii_case(part))
                .map(|(_, path)| path)
                .collect();
        }
        Ok(directories)
    }

    /// All packages. An unpacked one takes precedence over its archive.
    fn packages(&self) -> Result<BTreeMap<(Version, Platform), PackageFiles>> {
        let mut packages = BTreeMap::new();
        for directory in self.directories()? {
            for (name, path) in entries(&directory)? {
                if let Ok(version) = name.parse::<Version>() {
                    let platforms = entries(&path)?
                        .into_iter()
                        .filter(|(_, path)| path.is_dir());
                    packages.extend(platforms.filter_map(|(name, path)| {
                        Some((
                            (version.clone(), name.parse().ok()?),
                            PackageFiles::Directory(path),
                        ))
                    }));
                } else if let Some(release) = archive::parse_name(&name, self.address)
                    && path.is_file()
                {
                    packages
                        .entry(release)
                        .or_insert(PackageFiles::Archive(Archive::Local(path)));
                }
            }
        }
        Ok(packages)
    }
}

impl Source<BinaryOffer> for FilesystemMirror<'_> {
    fn versions(&self) -> Result<VersionList, SourceError> {
        Ok(self
            .packages()?
            .into_keys()
            .map(|(version, _)| version)
            .collect())
    }

    fn fetch(
        &self,
        version: &Version,
        platform: &Platform,
    ) -> Result<Option<BinaryOffer>, SourceError> {
        let payload = self
            .packages()?
            .remove(&(version.clone(), platform.clone()));
        Ok(payload.map(|payload| BinaryOffer {
            address: self.address.clone(),
            payload,
            hashes: BTreeMap::new(),
            signer: None,
            key_problem: None,
        }))
    }
}

impl fmt::Display for FilesystemMirror<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.base.display().fmt(f)
    }
}

/// The entries of a directory by name; none if the path is not a directory.
fn entries(directory: &Path) -> Result<BTreeMap<String, PathBuf>> {
    let named = |entry: io::Result<fs::DirEntry>| {
        entry.map(|entry| {
            (
                entry.file_name().to_string_lossy().into_owned(),
                entry.path(),
            )
        })
    };
    match fs::read_dir(directory).and_then(|entries| entries.map(named).collect()) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(BTreeMap::new())
        }
        result => result.map_err(BinaryError::system("read", directory)),
    }
}
