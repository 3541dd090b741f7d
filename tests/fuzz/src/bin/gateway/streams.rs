//! Finds secrets and marks in a body, however it is split. An input is the size of the chunks in
//! one byte, followed by the body.

use std::io::Read;

use flate2::read::MultiGzDecoder;
use memchr::memmem;
use pravo_net::egress::Mark;
use pravo_net::egress::fuzzing::{BodyEvent, has_mark, mask_plain_body, scan_gzip_body};

/// One spans lines, and one overlaps itself.
const SECRETS: [&str; 3] = ["first line\nsecond line", "secret-token-1", "abababababab"];

pub fn check(input: &[u8]) {
    let [size @ 1..=255, body @ ..] = input else {
        return;
    };
    let size = usize::from(*size);
    assert_eq!(has_mark(body.chunks(size)), Mark::find(body).is_some());

    let secrets = SECRETS.map(str::to_owned).to_vec();
    let events = split(body, size);
    let masked = mask_plain_body(secrets.clone(), &events).unwrap();
    assert!(!has_secret(&masked));
    assert!(has_secret(body) || masked == body);

    let passed = scan_gzip_body(secrets, &events).unwrap();
    assert!(body.starts_with(&passed));
    assert!(!has_secret(&decompressed(&passed)));
}

/// Splits a body into chunks of `size` bytes, with a pause after every third chunk.
fn split(body: &[u8], size: usize) -> Vec<BodyEvent<'_>> {
    let mut events = Vec::new();
    for (index, chunk) in body.chunks(size).enumerate() {
        events.push(BodyEvent::Chunk(chunk));
        if index % 3 == 0 {
            events.push(BodyEvent::Pause);
        }
    }
    events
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
