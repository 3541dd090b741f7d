//! Checks the file's header before the database is opened, to detect files from other programs and
//! truncated files.
//!
//! redb itself checks the length only if it opens a file for writing, or if the file was not closed
//! cleanly.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;
use std::time::Duration;

use pravo_model::state::StateError;

use crate::error::{StorageFailure, system_error};

/// The first bytes of every redb file.
const MAGIC: [u8; 9] = *b"redb\x1a\x0a\xa9\x0d\x0a";
/// The first bytes of a backup of any version.
pub(crate) const BACKUP_MAGIC: &[u8] = b"pravo backup ";
/// The part of the header that describes the layout: the magic number, a flags byte, padding, and
/// five 32-bit numbers.
const LENGTH: usize = 32;
/// The flag that says that the file is open for writing, or was not closed.
const UNCLEAN: u8 = 2;
/// How many times the length is checked, because a writer may be changing it.
const TRIES: u32 = 4;

/// Returns whether the file exists. Fails if it is not a database, or is shorter than its header
/// says.
pub(crate) fn check_exists(path: &Path) -> Result<bool, StateError> {
    let system_error = |error: io::Error| system_error("read", path, &error);
    // Check the type first, because opening a pipe blocks until it has a writer.
    match std::fs::metadata(path) {
        Ok(metadata) if metadata.is_file() => {}
        Ok(_) => return Err(StorageFailure::Foreign("it is not a regular file").about(path)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(system_error(error)),
    }

    let mut file = File::open(path).map_err(system_error)?;
    let mut truncation = None;
    for _ in 0..TRIES {
        let before = file.metadata().map_err(system_error)?.len();
        let header = match read_header(&mut file) {
            Ok(header) => header,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(
                    StorageFailure::Foreign("it is empty, or truncated within its header")
                        .about(path),
                );
            }
            Err(error) => return Err(system_error(error)),
        };
        if header.starts_with(BACKUP_MAGIC) {
            return Err(StorageFailure::Backup.about(path));
        }
        if !header.starts_with(&MAGIC) {
            return Err(
                StorageFailure::Foreign("it does not have the header of a redb database")
                    .about(path),
            );
        }

        let length = file.metadata().map_err(system_error)?.len().max(before);
        match expected_length(&header).filter(|expected| length < *expected) {
            Some(expected) => truncation = Some(StorageFailure::Cut { length, expected }),
            None => return Ok(true),
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    truncation.map_or(Ok(true), |failure| Err(failure.about(path)))
}

fn read_header(file: &mut File) -> io::Result<[u8; LENGTH]> {
    let mut header = [0; LENGTH];
    file.seek(SeekFrom::Start(0))?;
    file.read_exact(&mut header)?;
    Ok(header)
}

/// The expected length of a cleanly closed file. Returns `None` if the file is open, or if the
/// numbers are invalid, which redb reports itself.
fn expected_length(header: &[u8; LENGTH]) -> Option<u64> {
    let number = |at: usize| {
        Some(u64::from(u32::from_le_bytes(
            header.get(at..at + 4)?.try_into().ok()?,
        )))
    };
    if header.get(MAGIC.len())? & UNCLEAN != 0 {
        return None;
    }

    let page_size = number(12)?;
    let header_pages = number(16)?;
    let max_pages = number(20)?;
    let full_regions = number(24)?;
    let trailing_data_pages = number(28)?;

    // The file has one page for this header, the full regions, and possibly a shorter last region.
    let full_pages = full_regions.checked_mul(header_pages.checked_add(max_pages)?)?;
    let trailing_pages = if trailing_data_pages > 0 {
        header_pages + trailing_data_pages
    } else {
        0
    };
    full_pages
        .checked_add(trailing_pages)?
        .checked_add(1)?
        .checked_mul(page_size)
}
