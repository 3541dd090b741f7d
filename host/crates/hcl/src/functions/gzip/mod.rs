//! `base64gzip`, with exactly Terraform's bytes, because other ones would replace a server.
//!
//! DEFLATE (RFC 1951) leaves many choices to the compressor, and no crate makes the same ones as
//! Go's. `matches` chooses the repetitions, `codes` the Huffman codes, and `blocks` the encodings.

#![expect(
    clippy::indexing_slicing,
    reason = "positions are within the text, and symbols within their alphabets"
)]

mod blocks;
mod codes;
mod matches;

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::write::DeflateEncoder;
use flate2::{Compression, Crc};

use self::blocks::BitWriter;
use super::arguments::Arguments;
use super::signature::{Function, STRING, StaticType, function};
use crate::failure::{Failure, Result};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[function(
    "base64gzip",
    &[STRING],
    StaticType::String,
    compress,
)];

/// `base64gzip(text)`. The host may choose the bytes of another compressor, if objects already hold
/// them.
///
/// The text is compressed twice, as Go does and as earlier releases of pravo did, so that
/// `corrected` can keep the earlier bytes for objects that were made from them.
fn compress(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?.as_bytes();
    args.budget().spend(1000 + text.len())?;
    let earlier =
        deflate_as_earlier(text).map_err(|error| Failure::unsupported(error.to_string()))?;
    let own = args.corrected(framed(text, &earlier), framed(text, &deflate(text)));
    // No state holds an ephemeral value.
    if args.is_ephemeral {
        return Ok(Value::string(own));
    }
    Ok(Value::string(args.host().archive(
        args.text(0)?,
        own,
        args.span,
    )))
}

/// Compresses `text` as Go does. The result ends with a flush, and lacks a last block.
fn deflate(text: &[u8]) -> Vec<u8> {
    let mut bits = BitWriter::default();
    matches::for_each_block(text, |pieces, source| bits.block(pieces, source));
    bits.flush()
}

/// Like [`deflate`], with the compressor that earlier releases of pravo used.
fn deflate_as_earlier(text: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(text)?;
    encoder.flush()?;
    Ok(encoder.get_ref().clone())
}

/// Adds gzip's header, last block and trailer to `deflated`, and encodes the result in Base64. The
/// header names neither a time nor a system.
fn framed(text: &[u8], deflated: &[u8]) -> String {
    const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
    const LAST_BLOCK: [u8; 5] = [1, 0, 0, 0xff, 0xff];
    let mut checksum = Crc::new();
    checksum.update(text);
    STANDARD.encode(
        [
            &HEADER,
            deflated,
            &LAST_BLOCK,
            &checksum.sum().to_le_bytes(),
            &checksum.amount().to_le_bytes(),
        ]
        .concat(),
    )
}
