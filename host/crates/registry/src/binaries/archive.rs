//! Unpacking a provider's zip archive.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Component, Path};

use semver::Version;
use zip::ZipArchive;

use super::error::{BinaryError, Result, printable};
use super::hash::MAX_ENTRIES;
use super::{PackageHash, Platform, ProviderAddress};
use crate::ContentHash;

/// The size limit of a package, packed or unpacked.
pub(crate) const MAX_BYTES: u64 = 4 << 30;
/// The prefix of the names of executables and archives.
pub(crate) const PREFIX: &str = "terraform-provider-";

/// The version and the platform in an archive's name,
/// `terraform-provider-TYPE_VERSION_OS_ARCH.zip`.
pub(crate) fn parse_name(
    file_name: &str,
    address: &ProviderAddress,
) -> Option<(Version, Platform)> {
    let prefix = format!("{PREFIX}{}_", address.name);
    let (stem, _) = file_name
        .rsplit_once('.')
        .filter(|(_, extension)| extension.eq_ignore_ascii_case("zip"))?;
    let (_, rest) = stem
        .split_at_checked(prefix.len())
        .filter(|(start, _)| start.eq_ignore_ascii_case(&prefix))?;
    let (version, platform) = rest.split_once('_')?;
    Some((
        version.trim_start_matches('v').parse().ok()?,
        platform.parse().ok()?,
    ))
}

/// Unpacks an archive into an empty directory. `from` names the archive in messages.
pub(crate) fn unpack(archive: &File, from: &str, directory: &Path) -> Result<()> {
    extract(archive, directory).map_err(|error| match error.raw_os_error() {
        Some(_) => BinaryError::system("unpack into", directory)(error),
        None => BinaryError::Archive {
            from: from.to_owned(),
            reason: printable(&error.to_string()),
        },
    })
}

/// The `h1:` hash of an archive that [`unpack`] has accepted, over all its entries with their names
/// as they are stored.
pub(crate) fn hash_entries(archive: &File, from: &str) -> Result<PackageHash> {
    let hash = || -> io::Result<_> {
        let mut archive = ZipArchive::new(BufReader::new(archive))?;
        let mut digests = BTreeMap::new();
        for index in 0..archive.len() {
            let entry = archive.by_index(index)?;
            let name = entry.name()?.into_owned();
            let size = if entry.is_dir() { 0 } else { entry.size() };
            digests.insert(name, ContentHash::of_stream(entry.take(size))?);
        }
        Ok(PackageHash::of_files(&digests))
    };
    hash().map_err(|error| BinaryError::Archive {
        from: from.to_owned(),
        reason: printable(&error.to_string()),
    })
}

/// Writes the files of a zip archive below `directory`. Fails on links, on paths that lead outside,
/// and on archives with too many files or bytes.
fn extract(archive: &File, directory: &Path) -> io::Result<()> {
    let mut archive = ZipArchive::new(BufReader::new(archive))?;
    if archive.len() > MAX_ENTRIES {
        return Err(io::Error::other(format!(
            "it has more than {MAX_ENTRIES} files"
        )));
    }

    let mut remaining = MAX_BYTES;
    for index in 0..archive.len() {
        let entry = archive.by_index(index)?;
        let name = entry.name()?.into_owned();
        let size = entry.size();

        let stays_inside = Path::new(&name)
            .components()
            .all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        if entry.is_symlink() || !stays_inside {
            return Err(io::Error::other(format!(
                "{name:?} is a link, or points outside the archive"
            )));
        }
        if name.contains('\n') {
            return Err(io::Error::other(format!(
                "{name:?} has a line break in its name"
            )));
        }
        if entry.is_dir() {
            continue;
        }

        remaining = remaining.checked_sub(size).ok_or_else(|| {
            io::Error::other(format!("it unpacks to more than {} GiB", MAX_BYTES >> 30))
        })?;

        // Archives created on Windows have no execute bits.
        let is_executable =
            name.contains(PREFIX) || entry.unix_mode().is_some_and(|mode| mode & 0o111 != 0);
        // Reading past the declared size makes the reader check the CRC.
        let written = write_new_file(entry.take(size + 1), &directory.join(&name), is_executable)?;
        if written != size {
            return Err(io::Error::other(format!(
                "{name:?} does not have its declared size"
            )));
        }
    }
    Ok(())
}

/// Writes a file that must not exist yet, syncs it to disk, and returns its size.
fn write_new_file(mut contents: impl Read, path: &Path, is_executable: bool) -> io::Result<u64> {
    if let Some(parent) = path.parent() {
        fs::create_dir_all(parent)?;
    }
    let file = File::options()
        .write(true)
        .create_new(true)
        .mode(if is_executable { 0o755 } else { 0o644 })
        .open(path)?;
    let mut writer = BufWriter::with_capacity(256 << 10, file);
    let size = io::copy(&mut contents, &mut writer)?;
    writer.into_inner()?.sync_all()?;
    Ok(size)
}
