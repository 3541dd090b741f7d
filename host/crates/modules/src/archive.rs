//! The zip archive of a module. pravo applies the rules of `cue`, so that both accept the same
//! modules.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor, ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use pravo_model::text::one_line;
use pravo_registry::ContentHash;
use pravo_specification::load::{MODULE_FILE, ModuleArchive};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipArchive, ZipWriter};

/// The size limit of an archive, both packed and unpacked.
pub(crate) const MAX_BYTES: u64 = 500 << 20;
/// The size limit of `module.cue` and of `LICENSE`.
pub(crate) const MAX_SPECIAL_FILE: u64 = 16 << 20;
pub(crate) const LOCAL_MODULE_FILE: &str = "cue.mod/local-module.cue";
pub(crate) const LICENSE: &str = "LICENSE";
const MAX_ENTRIES: usize = 100_000;
const MAX_NAME: usize = 1024;

/// An archive whose names and declared sizes are valid. Files are decompressed when they are read.
pub(crate) struct Archive {
    pub(crate) bytes: Arc<[u8]>,
    pub(crate) digest: ContentHash,
    zip: Mutex<ZipArchive<Cursor<Arc<[u8]>>>>,
    paths: BTreeSet<PathBuf>,
}

impl Archive {
    /// Checks the names and declared sizes in a zip archive, without decompressing anything.
    /// Refuses links, duplicate names, and an archive without a module file.
    pub(crate) fn open(bytes: Vec<u8>) -> Result<Self, String> {
        let bytes: Arc<[u8]> = bytes.into();
        let mut zip = ZipArchive::new(Cursor::new(Arc::clone(&bytes))).map_err(printable)?;
        if zip.has_duplicate_names() {
            return Err("it has two files with the same name".to_owned());
        }
        let mut listing = CheckedEntries::default();
        for index in 0..zip.len() {
            let entry = zip.by_index_raw(index).map_err(printable)?;
            let name = entry.name().map_err(printable)?;
            if entry.is_symlink() {
                return Err(about(&name, "is a link"));
            }
            listing.add(&name, entry.size())?;
        }
        if !listing.files.contains(Path::new(MODULE_FILE)) {
            return Err(format!("it has no {MODULE_FILE}"));
        }
        Ok(Self {
            digest: ContentHash::of(&bytes),
            bytes,
            zip: Mutex::new(zip),
            paths: listing.files,
        })
    }

    /// Packs files. The same files always give the same bytes.
    pub(crate) fn pack(files: &BTreeMap<String, Vec<u8>>) -> Result<Self, String> {
        let options = SimpleFileOptions::default()
            .compression_method(CompressionMethod::Deflated)
            .last_modified_time(DateTime::default());
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, contents) in files {
            zip.start_file(name.as_str(), options).map_err(printable)?;
            zip.write_all(contents).map_err(printable)?;
        }
        Self::open(zip.finish().map_err(printable)?.into_inner())
    }

    /// Decompresses every file, to check its size and its checksum.
    pub(crate) fn test(&self) -> Result<(), String> {
        self.paths.iter().try_for_each(|path| {
            self.read(path, MAX_BYTES)
                .map(drop)
                .map_err(|error| format!("{path:?}: {}", printable(error)))
        })
    }
}

impl ModuleArchive for Archive {
    fn paths(&self) -> &BTreeSet<PathBuf> {
        &self.paths
    }

    fn read(&self, path: &Path, limit: u64) -> io::Result<Vec<u8>> {
        let name = self
            .paths
            .get(path)
            .and_then(|path| path.to_str())
            .ok_or_else(|| io::Error::new(ErrorKind::NotFound, "the module has no such file"))?;
        let mut zip = self.zip.lock().unwrap_or_else(PoisonError::into_inner);
        let entry = zip.by_name(name)?;
        let size = entry.size();
        // Reading past the declared size makes the reader check the checksum.
        let bytes = pravo_files::read_stream(entry.take(size + 1), limit)?;
        if bytes.len() as u64 == size {
            Ok(bytes)
        } else {
            Err(io::Error::other("it does not have its declared size"))
        }
    }
}

impl std::fmt::Debug for Archive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Archive")
            .field("digest", &self.digest)
            .finish_non_exhaustive()
    }
}

/// The entries that have been checked so far.
#[derive(Default)]
struct CheckedEntries {
    files: BTreeSet<PathBuf>,
    /// Each file and directory by its name in lower case, with its real name and whether it is a
    /// directory.
    folded: BTreeMap<String, (String, bool)>,
    size: u64,
}

impl CheckedEntries {
    /// Checks an entry's name and declared size, and records the entry and its parent directories.
    /// A name that ends in `/` is a directory.
    fn add(&mut self, name: &str, size: u64) -> Result<(), String> {
        let (path, is_directory) = name
            .strip_suffix('/')
            .map_or((name, false), |path| (path, true));
        check_name(path, is_directory).map_err(|problem| about(name, problem))?;
        self.reserve(path, is_directory)?;
        path.match_indices('/')
            .filter_map(|(at, _)| path.get(..at))
            .try_for_each(|parent| self.reserve(parent, true))?;

        self.size = self.size.saturating_add(size);
        if !is_directory {
            self.files.insert(path.into());
        }
        match path {
            _ if self.size > MAX_BYTES => {
                Err(format!("it unpacks to more than {} MiB", MAX_BYTES >> 20))
            }
            _ if self.folded.len() > MAX_ENTRIES => Err(format!(
                "it has more than {MAX_ENTRIES} files and directories"
            )),
            MODULE_FILE | LICENSE if size > MAX_SPECIAL_FILE => Err(format!(
                "{path} is larger than {} MiB",
                MAX_SPECIAL_FILE >> 20
            )),
            _ => Ok(()),
        }
    }

    /// Records a path. Fails if another differs from it only in case, or if the path was recorded
    /// before and is not a directory both times.
    fn reserve(&mut self, path: &str, is_directory: bool) -> Result<(), String> {
        match self
            .folded
            .insert(path.to_lowercase(), (path.to_owned(), is_directory))
        {
            Some((other, _)) if other != path => {
                Err(about(path, &format!("differs from {other:?} only in case")))
            }
            Some((_, was_directory)) if !(was_directory && is_directory) => {
                Err(about(path, "occurs twice"))
            }
            _ => Ok(()),
        }
    }
}

/// Checks that a path stays inside the module, is valid on every system, and is not reserved. The
/// error completes a sentence about the path.
fn check_name(path: &str, is_directory: bool) -> Result<(), &'static str> {
    let is_allowed =
        |c: char| c.is_alphabetic() || c.is_ascii_digit() || "/!#$%&()+,-.=@[]^_{}~ ".contains(c);
    let is_misplaced = |(index, segment): (usize, &str)| {
        segment.eq_ignore_ascii_case("cue.mod") && (index > 0 || segment != "cue.mod")
    };
    if path.starts_with('/') || path.split(['/', '\\']).any(|segment| segment == "..") {
        Err("leads out of the module's directory")
    } else if path.len() > MAX_NAME
        || !path.chars().all(is_allowed)
        || !path.split('/').all(is_portable)
    {
        Err("is not a valid file name on every system")
    } else if path.split('/').enumerate().any(is_misplaced) || (path == "cue.mod" && !is_directory)
    {
        Err("belongs to a cue.mod that is not the module's own")
    } else if path == LOCAL_MODULE_FILE {
        Err("is only for local development")
    } else {
        Ok(())
    }
}

/// Whether Windows can create a file with this name.
fn is_portable(segment: &str) -> bool {
    let stem = segment
        .split('.')
        .next()
        .unwrap_or(segment)
        .to_ascii_uppercase();
    let is_device = matches!(
        stem.as_bytes(),
        b"CON"
            | b"PRN"
            | b"AUX"
            | b"NUL"
            | [b'C', b'O', b'M', b'1'..=b'9']
            | [b'L', b'P', b'T', b'1'..=b'9']
    );
    !segment.is_empty() && !segment.ends_with('.') && !is_device
}

fn about(name: &str, problem: &str) -> String {
    format!("{} {problem}", printable(format!("{name:?}")))
}

fn printable(text: impl ToString) -> String {
    one_line(&text.to_string(), 300)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pack(names: &[&str]) -> Result<Archive, String> {
        Archive::pack(
            &names
                .iter()
                .chain(&[MODULE_FILE])
                .map(|name| ((*name).to_owned(), b"0123456789".to_vec()))
                .collect(),
        )
    }

    #[test]
    fn files_are_read_back_and_packing_is_reproducible() {
        let names = ["a.cue", "ü/b (1).json", ".hidden", "cue.mod/gen/x.cue"];
        let archive = pack(&names).unwrap();
        assert_eq!(
            archive.read(Path::new("ü/b (1).json"), 10).unwrap(),
            b"0123456789"
        );
        assert_eq!(
            archive.read(Path::new("a.cue"), 9).unwrap_err().kind(),
            ErrorKind::FileTooLarge
        );
        assert_eq!(
            (archive.test(), archive.digest),
            (Ok(()), pack(&names).unwrap().digest)
        );
    }

    #[test]
    fn names_that_cue_refuses_are_refused() {
        let cases: [(&[&str], &str); 12] = [
            (&["../a.cue"], "leads out"),
            (&["a/../../b"], "leads out"),
            (&["/etc/a"], "leads out"),
            (&["..\\a"], "leads out"),
            (&["./a"], "not a valid file name"),
            (&["a//b"], "not a valid file name"),
            (&["a\u{1b}[2J"], "\"a\\u{1b}[2J\" is not a valid file name"),
            (&["aux.cue"], "not a valid file name"),
            (&["A/a", "a/b"], "only in case"),
            (&["a", "a/b"], "occurs twice"),
            (&["a/cue.mod/module.cue"], "not the module's own"),
            (&[LOCAL_MODULE_FILE], "local development"),
        ];
        for (names, expected) in cases {
            let error = pack(names).unwrap_err();
            assert!(error.contains(expected), "{names:?}: {error}");
        }
        assert_eq!(
            Archive::pack(&BTreeMap::new()).unwrap_err(),
            "it has no cue.mod/module.cue"
        );
    }

    #[test]
    fn links_are_refused() {
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        zip.add_symlink("a.cue", "/etc/passwd", SimpleFileOptions::default())
            .unwrap();
        assert_eq!(
            Archive::open(zip.finish().unwrap().into_inner()).unwrap_err(),
            "\"a.cue\" is a link"
        );
    }

    #[test]
    fn declared_sizes_are_bounded_and_must_be_true() {
        let declaring = |size: u32| {
            let mut bytes = pack(&["a"]).unwrap().bytes.to_vec();
            let header = bytes
                .windows(4)
                .position(|window| window == b"PK\x01\x02")
                .unwrap();
            bytes.splice(header + 24..header + 28, size.to_le_bytes());
            Archive::open(bytes).and_then(|archive| archive.test())
        };
        assert_eq!(declaring(10), Ok(()));
        assert_eq!(
            declaring(600 << 20).unwrap_err(),
            "it unpacks to more than 500 MiB"
        );
        for size in [3, 11] {
            assert!(
                declaring(size).unwrap_err().starts_with("\"a\": "),
                "{size}"
            );
        }
    }
}
