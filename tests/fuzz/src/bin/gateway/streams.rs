//! Finds secrets and marks in a body, however it is split. An input is the size of the chunks in
//! one byte, followed by the body.

use std::io::Read;

use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use memchr::memmem;

use super::mark::{Mark, Scanner};
use super::mask::{GzipScanner, Masker};
use crate::filter::Filter;

/// One spans lines, and one overlaps itself.
const SECRETS: [&str; 3] = ["first line\nsecond line", "secret-token-1", "abababababab"];

pub fn check(input: &[u8]) {
    let [size @ 1..=255, body @ ..] = input else {
        return;
    };
    let size = usize::from(*size);
    let mut scanner = Scanner::default();
    let is_marked = body.chunks(size).any(|chunk| scanner.push(chunk).is_some());
    assert_eq!(is_marked, Mark::find(body).is_some());

    let masker = Masker::new(SECRETS.map(str::to_owned).into());
    let masked = pass(masker.clone(), body, size);
    assert!(!has_secret(&masked));
    assert!(has_secret(body) || masked == body);

    let passed = pass(GzipScanner::new(masker), body, size);
    assert!(body.starts_with(&passed));
    assert!(!has_secret(&decompressed(&passed)));
}

/// What a filter passes on before it ends or fails.
fn pass(mut filter: impl Filter, body: &[u8], size: usize) -> Vec<u8> {
    let mut passed = Vec::new();
    for (index, chunk) in body.chunks(size).enumerate() {
        match filter.push(Bytes::copy_from_slice(chunk)) {
            Ok(bytes) => passed.extend(bytes),
            Err(_) => return passed,
        }
        if index % 3 == 0 {
            passed.extend(filter.pause());
        }
    }
    passed.extend(filter.finish().unwrap());
    passed
}

/// All that can be read before the first error.
#[expect(
    clippy::unbuffered_bytes,
    reason = "a read that fails loses its output"
)]
fn decompressed(bytes: &[u8]) -> Vec<u8> {
    MultiGzDecoder::new(bytes)
        .bytes()
        .take(1 << 16)
        .map_while(Result::ok)
        .collect()
}

fn has_secret(bytes: &[u8]) -> bool {
    SECRETS
        .iter()
        .any(|secret| memmem::find(bytes, secret.as_bytes()).is_some())
}
