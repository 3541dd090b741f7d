//! Keeps credentials out of a response that is streamed. Bytes are only held back while they could be the start of a credential, so an
//! event of a watch is passed on as soon as it arrives.

use std::io::{self, Write};

use bytes::Bytes;
use flate2::write::MultiGzDecoder;
use memchr::memmem;

use super::PLACEHOLDER_MARK;
use crate::error::{Error, ErrorCode};

/// How many compressed bytes may be held back.
const MAX_UNDECIDED: usize = 1 << 20;

/// Replaces each secret with a placeholder. A result that contains one is rejected, so the change cannot go unnoticed.
#[derive(Clone)]
pub(super) struct Masker {
    secrets: Vec<String>,
    held: Vec<u8>,
    has_masked: bool,
}

impl Masker {
    pub(super) fn new(secrets: Vec<String>) -> Self {
        Self { secrets, held: Vec::new(), has_masked: false }
    }

    pub(super) fn has_secrets(&self) -> bool {
        !self.secrets.is_empty()
    }

    /// Whether masking leaves the length of a body as it is.
    pub(super) fn keeps_length(&self) -> bool {
        self.secrets.iter().all(|secret| secret.len() >= PLACEHOLDER_MARK.len())
    }

    /// Masks a complete value.
    pub(super) fn mask(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        self.secrets.iter().fold(None, |masked: Option<Vec<u8>>, secret| replace(masked.as_deref().unwrap_or(bytes), secret).or(masked))
    }

    /// Takes the next chunk, and returns what can be passed on.
    pub(super) fn push(&mut self, chunk: Bytes) -> Bytes {
        let window = if self.held.is_empty() { chunk } else { [&*self.held, &*chunk].concat().into() };
        let masked = self.mask(&window);
        self.has_masked |= masked.is_some();
        let mut window = masked.map_or(window, Bytes::from);
        let undecided = self.secrets.iter().map(|secret| overlap(&window, secret.as_bytes())).max().unwrap_or(0);
        self.held = window.split_off(window.len() - undecided).into();
        window
    }

    pub(super) fn finish(&mut self) -> Bytes {
        std::mem::take(&mut self.held).into()
    }
}

fn replace(bytes: &[u8], secret: &str) -> Option<Vec<u8>> {
    let mut places = memmem::find_iter(bytes, secret).peekable();
    places.peek()?;
    let placeholder = format!("{PLACEHOLDER_MARK:*<width$}", width = secret.len().min(u16::MAX.into()));
    let (mut masked, mut copied) = (Vec::with_capacity(bytes.len()), 0);
    for place in places {
        masked.extend_from_slice(bytes.get(copied..place)?);
        masked.extend(placeholder.bytes().chain(std::iter::repeat(b'*')).take(secret.len().max(placeholder.len())));
        copied = place + secret.len();
    }
    masked.extend_from_slice(bytes.get(copied..)?);
    Some(masked)
}

/// The length of the longest end of `bytes` that `secret` starts with.
fn overlap(bytes: &[u8], secret: &[u8]) -> usize {
    let (Some(first), Some(tail)) = (secret.first(), bytes.get(bytes.len().saturating_sub(secret.len())..)) else { return 0 };
    memchr::memchr_iter(*first, tail).filter_map(|at| tail.get(at..)).find(|end| secret.starts_with(end)).map_or(0, <[u8]>::len)
}

/// Only notes whether there is a secret in what is written.
impl Write for Masker {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(Bytes::copy_from_slice(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Searches a body in gzip for secrets, and passes it on as it is.
pub(super) struct GzipScanner {
    decoder: MultiGzDecoder<Masker>,
    /// Whether the body has turned out not to be gzip, as a range from the middle of an object does.
    is_opaque: bool,
    held: Vec<u8>,
}

impl GzipScanner {
    pub(super) fn new(masker: Masker) -> Self {
        Self { decoder: MultiGzDecoder::new(masker), is_opaque: false, held: Vec::new() }
    }

    /// Takes the next chunk, and returns what can be passed on.
    pub(super) fn push(&mut self, chunk: &[u8]) -> Result<Bytes, Error> {
        self.is_opaque = self.is_opaque || self.decoder.write_all(chunk).and_then(|()| self.decoder.flush()).is_err();
        self.held.extend_from_slice(chunk);
        let masker = self.decoder.get_ref();
        if masker.has_masked {
            return Err(ErrorCode::Denied.because("the response contains the credential in a compressed stream, where it cannot be masked"));
        }
        let is_undecided = !self.is_opaque && !masker.held.is_empty() && self.held.len() < MAX_UNDECIDED;
        Ok(if is_undecided { Bytes::new() } else { self.finish() })
    }

    pub(super) fn finish(&mut self) -> Bytes {
        std::mem::take(&mut self.held).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "s3cret-s3cret-s3cret";

    #[test]
    fn a_secret_is_masked_wherever_the_chunks_end() {
        let text = format!("s3 {SECRET}{SECRET} twelve-bytes s3cret");
        for size in 1..=text.len() {
            let mut masker = Masker::new(vec![SECRET.to_owned(), "twelve-bytes".to_owned()]);
            let mut masked: Vec<u8> = text.as_bytes().chunks(size).flat_map(|chunk| masker.push(Bytes::copy_from_slice(chunk))).collect();
            masked.extend(masker.finish());
            assert_eq!(String::from_utf8(masked).unwrap(), "s3 PRAVOPLACEHOLDER****PRAVOPLACEHOLDER**** PRAVOPLACEHOLDER s3cret", "{size}");
        }
    }

    #[test]
    fn only_the_possible_start_of_a_secret_is_held_back() {
        let mut masker = Masker::new(vec![SECRET.to_owned()]);
        assert_eq!(masker.push("{\"event\": 1}\n".into()), "{\"event\": 1}\n");
        assert_eq!(masker.push("a s3c".into()), "a ");
        assert_eq!(masker.push("ond".into()), "s3cond");
    }

    #[test]
    fn no_part_of_a_compressed_secret_is_passed_on() {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
        encoder.write_all(format!("before {SECRET} after").as_bytes()).unwrap();
        let mut scanner = GzipScanner::new(Masker::new(vec![SECRET.to_owned()]));
        let passed: Vec<u8> = encoder.finish().unwrap().chunks(1).map_while(|chunk| scanner.push(chunk).ok()).flatten().collect();
        assert!(passed.ends_with(b"before "), "{passed:?}");
    }
}
