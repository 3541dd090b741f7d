//! Entry points for `tests/fuzz`, to the code that searches streamed bodies.

use bytes::Bytes;

use super::Error;
use super::placeholder::Scanner;
use super::relay::{Filter, GzipScanner, Masker};

/// Whether the scanner of request bodies finds a placeholder's mark in `chunks`.
pub fn has_mark<'c>(mut chunks: impl Iterator<Item = &'c [u8]>) -> bool {
    let mut scanner = Scanner::default();
    chunks.any(|chunk| scanner.push(chunk).is_some())
}

/// What happens next to the body of a response.
pub enum BodyEvent<'c> {
    /// These bytes arrive.
    Chunk(&'c [u8]),
    /// The server has nothing more to say for now.
    Pause,
}

/// What a provider gets of a plain body in which `secrets` are masked.
///
/// # Errors
/// If the filter accepts every chunk, but fails at the end of the body.
pub fn mask_plain_body(secrets: Vec<String>, events: &[BodyEvent<'_>]) -> Result<Vec<u8>, Error> {
    run_filter(Masker::new(secrets), events)
}

/// What a provider gets of a gzip body, which is cut off before any of `secrets`.
///
/// # Errors
/// If the filter accepts every chunk, but fails at the end of the body.
pub fn scan_gzip_body(secrets: Vec<String>, events: &[BodyEvent<'_>]) -> Result<Vec<u8>, Error> {
    run_filter(GzipScanner::new(Masker::new(secrets)), events)
}

/// Collects what `filter` passes on until the body ends or the filter refuses a chunk.
fn run_filter(mut filter: impl Filter, events: &[BodyEvent<'_>]) -> Result<Vec<u8>, Error> {
    let mut passed = Vec::new();
    for event in events {
        match event {
            BodyEvent::Chunk(chunk) => match filter.push(Bytes::copy_from_slice(chunk)) {
                Ok(bytes) => passed.extend(bytes),
                Err(_) => return Ok(passed),
            },
            BodyEvent::Pause => passed.extend(filter.pause()),
        }
    }
    passed.extend(filter.finish()?);
    Ok(passed)
}
