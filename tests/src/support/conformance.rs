//! The conformance data in `tests/conformance`.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::sandbox::{Ran, Sandbox, repository};

/// A directory with unpacked corpora, to use instead of the archives.
const OVERRIDE: &str = "PRAVO_TEST_CONFORMANCE_DIR";

/// The files of one archive. They are removed when this is dropped.
#[derive(Debug)]
pub struct Corpus {
    path: PathBuf,
    _unpacked: Option<Sandbox>,
}

impl Corpus {
    /// Unpacks `tests/conformance/NAME.tar.gz`, or uses the directory `NAME` in
    /// `PRAVO_TEST_CONFORMANCE_DIR` if that is set.
    ///
    /// # Panics
    /// If the data is missing.
    pub fn open(name: &str) -> Self {
        if let Some(directory) = std::env::var_os(OVERRIDE) {
            let path = repository().join(directory).join(name);
            assert!(
                path.is_dir(),
                "{OVERRIDE} is set, but {} is not a directory",
                path.display()
            );
            return Self {
                path,
                _unpacked: None,
            };
        }
        let (archive, unpacked) = (
            repository().join(format!("tests/conformance/{name}.tar.gz")),
            Sandbox::new(),
        );
        Ran::from(
            Command::new("tar")
                .arg("-xzf")
                .arg(archive)
                .current_dir(unpacked.path())
                .output()
                .expect("tar starts"),
        )
        .exits(0);
        Self {
            path: unpacked.path().join(name),
            _unpacked: Some(unpacked),
        }
    }

    /// The directory that holds the files.
    pub fn path(&self) -> &Path {
        &self.path
    }
}
