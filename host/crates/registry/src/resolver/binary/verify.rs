//! Verifying a binary's package. Nothing enters the cache before it has passed every check.

use std::fs::File;
use std::io::Seek;

use semver::Version;

use super::BinaryInstaller;
use crate::binaries::config::TerraformLock;
use crate::binaries::error::{BinaryError, Result};
use crate::binaries::locked::Hashes;
use crate::binaries::names::ProviderNames;
use crate::binaries::store::{PackageStore, PlatformRelease, UnpackedPackage};
use crate::binaries::{PackageHash, Platform, archive};
use crate::error::comma_separated;
use crate::source::terraform::UNKNOWN_KEY;
use crate::source::{Archive, BinaryOffer, KeyProblem, PackageFiles, ProviderSearch};
use crate::{ContentHash, Error};

/// The package to fetch.
pub(super) struct PackageRequest<'r> {
    pub version: &'r Version,
    pub platform: &'r Platform,
    /// The hashes that `pravo.lock` has for this platform.
    pub locked: &'r Hashes,
    /// Whether to accept a package if there is no locked hash to compare it with.
    pub may_pin: bool,
    /// Terraform's lock file, if its hashes apply.
    pub inherited: Option<&'r TerraformLock>,
}

impl<'r> PackageRequest<'r> {
    /// The hashes of Terraform's lock file that the offered package has to match.
    fn inherited_hashes(&self, offer: &BinaryOffer) -> Option<&'r Hashes> {
        let inherited = self.inherited?;
        if offer.key_problem.is_some() {
            inherited.hashes_of_publisher(&offer.address, self.version)
        } else {
            inherited.hashes(&offer.address, self.version)
        }
    }
}

pub(super) struct VerifiedPackage {
    pub offer: BinaryOffer,
    pub package: UnpackedPackage,
    /// The hash of its contents and, if it is known, that of its archive.
    pub hashes: Hashes,
}

/// What a package must match. An empty set accepts any package.
struct ExpectedHashes<'s> {
    store: &'s PackageStore,
    from: String,
    published: Hashes,
    locked: Hashes,
    /// The hashes of Terraform's lock file. Unlike the others, this set matches nothing if it is
    /// empty.
    terraform: Option<&'s Hashes>,
}

impl ExpectedHashes<'_> {
    /// Checks a package against the hashes of its source, of Terraform's lock file and of
    /// `pravo.lock`. `archive` and `contents` are its `zh:` and `h1:` hashes, as far as they are
    /// known yet.
    fn check(&self, archive: Option<PackageHash>, contents: Option<PackageHash>) -> Result<()> {
        let from = self.from.clone();
        if !self.published.is_empty()
            && let Some(found) = self.mismatch(&self.published, archive, contents)
        {
            return Err(BinaryError::Unverified {
                from,
                reason: format!(
                    "its hash is {found}, its source says {}",
                    comma_separated(&self.published)
                ),
            });
        }
        if let Some(expected) = self.terraform
            && let Some(found) = self.mismatch(expected, archive, contents)
        {
            return Err(BinaryError::TerraformLock { from, found });
        }
        if !self.locked.is_empty()
            && let Some(found) = self.mismatch(&self.locked, archive, contents)
        {
            return Err(BinaryError::Tampered {
                from,
                found,
                locked: self.locked.iter().copied().collect(),
            });
        }
        Ok(())
    }

    /// The hash to report if a package matches none of `expected`. `None` if the package matches,
    /// or if that cannot be told before it is unpacked.
    ///
    /// `archive` is the package's `zh:` hash and `contents` is its `h1:` hash, each `None` while it
    /// is not known. If `expected` has an `h1:` hash, a differing archive proves nothing yet, so
    /// the caller must check again with `contents`.
    fn mismatch(
        &self,
        expected: &Hashes,
        archive: Option<PackageHash>,
        contents: Option<PackageHash>,
    ) -> Option<PackageHash> {
        let matches = archive.is_some_and(|hash| expected.contains(&hash))
            || contents.is_some_and(|hash| self.store.contents(expected).contains(&hash));
        if matches {
            None
        } else if expected.iter().all(PackageHash::is_archive) {
            archive.or(contents)
        } else {
            contents
        }
    }
}

impl BinaryInstaller<'_> {
    /// Fetches a package from the first place that offers it. A package under the alias may be the
    /// other registry's build, so it is skipped if it does not match the lock file.
    ///
    /// The alias is the same name on Terraform's host. Only a mismatch or a missing hash under the
    /// alias lets the search go on, and the first of those is reported if nothing else is found.
    /// Any other failure ends the search, so that a tampered package is not passed over.
    pub(super) fn fetch_first(
        &self,
        search: &ProviderSearch<'_, BinaryOffer>,
        names: &ProviderNames,
        request: &PackageRequest<'_>,
    ) -> Result<VerifiedPackage, Error> {
        let PackageRequest {
            version, platform, ..
        } = *request;
        let mut failure = None;
        for offer in search.offers(version, platform) {
            let mut offer = offer?;
            let is_alias = offer.address != names.address;
            match self.verify(&offer, request) {
                Err(BinaryError::Tampered { from, .. }) if is_alias => {
                    failure.get_or_insert(BinaryError::OtherBuild {
                        from,
                        found: offer.address.to_string(),
                        locked: names.address.to_string(),
                    });
                }
                Err(error @ BinaryError::NotLocked { .. }) if is_alias => {
                    failure.get_or_insert(error);
                }
                Err(error) => return Err(error.for_package(search.package)),
                Ok((package, hashes)) => {
                    // After a failed signature, the hashes for other platforms are only as good as
                    // the lock file that confirms them.
                    if let Some(KeyProblem::Outdated { .. }) = offer.key_problem {
                        let confirmed = request.inherited_hashes(&offer);
                        offer.hashes.retain(|_, published| {
                            confirmed.is_some_and(|confirmed| published.is_subset(confirmed))
                        });
                    }
                    return Ok(VerifiedPackage {
                        offer,
                        package,
                        hashes,
                    });
                }
            }
        }

        let unavailable = || BinaryError::Unavailable {
            version: version.clone(),
            platform: platform.clone(),
            searched: search.to_string(),
        };
        Err(failure
            .unwrap_or_else(unavailable)
            .for_package(search.package))
    }

    /// Unpacks an offer if necessary and checks it. Returns the package with all its hashes.
    fn verify(
        &self,
        offer: &BinaryOffer,
        request: &PackageRequest<'_>,
    ) -> Result<(UnpackedPackage, Hashes)> {
        let store = &self.terraform.store;
        let release = &PlatformRelease {
            address: &offer.address,
            version: request.version,
            platform: request.platform,
        };

        // A directory has no archive to hash, so only the hashes of contents can be compared.
        let locked = match offer.payload {
            PackageFiles::Directory(_) => store.contents(request.locked),
            PackageFiles::Archive(_) => request.locked.clone(),
        };
        let from = offer.payload.to_string();
        if locked.is_empty() && !request.may_pin {
            return Err(BinaryError::NotLocked {
                from,
                platform: release.platform.clone(),
            });
        }

        let published = offer
            .hashes
            .get(release.platform)
            .cloned()
            .unwrap_or_default();
        let terraform = request.inherited_hashes(offer);
        if let Some(KeyProblem::Outdated { checksums_url }) = &offer.key_problem
            && terraform.is_none()
            && locked.is_empty()
        {
            return Err(BinaryError::Unverified {
                from: checksums_url.clone(),
                reason: format!("{UNKNOWN_KEY}, and no lock file has a hash for this version"),
            });
        }

        let expected = ExpectedHashes {
            store,
            from,
            published,
            locked,
            terraform,
        };

        let (package, archive) = match &offer.payload {
            PackageFiles::Directory(directory) => {
                self.announce_hashing_of(directory);
                let package = UnpackedPackage {
                    directory: directory.clone(),
                    hash: store.hash(directory)?,
                };
                (package, None)
            }
            PackageFiles::Archive(archive) => self.unpack(release, archive, &expected)?,
        };
        expected.check(archive, Some(package.hash))?;
        let hashes = archive.into_iter().chain([package.hash]).collect();
        Ok((package, hashes))
    }

    /// Puts an archive's contents into the cache, unless they are there. Also returns the archive's
    /// hash, if that is known.
    ///
    /// The staging directory holds a lock on the release, so it is taken before the cache is
    /// searched: another run may just be installing the same package. The package enters the cache
    /// only after the last check, and dropping `staging` removes it otherwise.
    fn unpack(
        &self,
        release: &PlatformRelease<'_>,
        archive: &Archive,
        expected: &ExpectedHashes<'_>,
    ) -> Result<(UnpackedPackage, Option<PackageHash>)> {
        let store = &self.terraform.store;
        let staging = store.stage(release)?;

        // Nothing is downloaded if the cache has a package that passes the checks.
        let cached = |hash: &PackageHash| {
            let package = self.find_in_store(release, &[*hash].into())?;
            let archive = hash.is_archive().then_some(*hash);
            expected
                .check(archive, Some(package.hash))
                .is_ok()
                .then_some((package, archive))
        };
        if let Some(found) = expected.published.iter().rev().find_map(cached) {
            return Ok(found);
        }

        if !matches!(archive, Archive::Local(_)) {
            (self.progress)(&format!(
                "Downloading {} {} for {}",
                release.address, release.version, release.platform
            ));
        }
        let mut file = match archive {
            Archive::Local(path) => File::open(path).map_err(BinaryError::system("read", path))?,
            Archive::Remote(url) => self.terraform.http.download(url, &staging.directory)?,
            Archive::Oci {
                repository, layer, ..
            } => {
                let downloaded = self.context.oci.repository(repository).download(
                    layer,
                    archive::MAX_BYTES,
                    &staging.directory,
                );
                downloaded.map_err(|error| BinaryError::Oci(Box::new(error)))?
            }
        };
        self.announce_hashing(file.metadata().map_or(0, |metadata| metadata.len()));

        // The archive's own hash is checked before anything is unpacked.
        let packed = file
            .rewind()
            .and_then(|()| ContentHash::of_stream(&file))
            .map(PackageHash::Archive)
            .map_err(BinaryError::system("read", expected.from.as_ref()))?;
        expected.check(Some(packed), None)?;
        if let Some(found) = cached(&packed) {
            return Ok(found);
        }

        archive::unpack(&file, &expected.from, &staging.directory)?;
        self.announce_hashing_of(&staging.directory);
        let contents = store.hash(&staging.directory)?;
        if expected.check(Some(packed), Some(contents)).is_err() {
            // Terraform's `h1:` hash of an archive covers its directory entries, which that of the
            // unpacked files does not.
            store.note_archive(archive::hash_entries(&file, &expected.from)?, contents)?;
        }
        drop(file);
        expected.check(Some(packed), Some(contents))?;

        store.note_archive(packed, contents)?;
        Ok((store.commit(&staging, release, contents)?, Some(packed)))
    }
}
