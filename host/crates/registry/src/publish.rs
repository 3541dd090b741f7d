//! Publishing a component to a provider directory.
//!
//! A published version is never changed, because lock files pin its hash.

use std::fs;
use std::path::{Path, PathBuf};

use crate::component::MIRRORED;
use crate::error::Error;
use crate::files;
use crate::manifest::Manifest;

/// Puts a component where `--provider-dir DIRECTORY` finds it, and returns its path.
///
/// # Errors
/// If this version is already published with different contents, or the file cannot be written.
pub fn publish(bytes: &[u8], manifest: &Manifest, directory: &Path) -> Result<PathBuf, Error> {
    let package = &manifest.package;
    let place = directory.join(package.short()).join(manifest.version.to_string());
    let path = place.join(MIRRORED);
    match files::read(&path, bytes.len()) {
        Ok(published) if published == bytes => return Ok(path),
        Ok(_) => return Err(Error::Published { package: package.clone(), version: manifest.version.clone(), path }),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
        Err(error) => return Err(Error::system("read", path)(error)),
    }
    fs::create_dir_all(&place).map_err(Error::system("create", &place))?;
    files::replace(&path, bytes)?;
    Ok(path)
}
