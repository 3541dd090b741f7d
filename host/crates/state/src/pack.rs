//! Compresses record bodies, whose attributes repeat the same names many times.
//!
//! An uncompressed body starts with the length of its type name. A compressed one starts with 0.

use std::borrow::Cow;

use lz4_flex::block::{compress, decompress};

use crate::codec::{DecodeError, Decoder, Encoder};

/// Shorter bodies are not compressed.
const MIN_PACKED_LENGTH: usize = 128;
/// An upper bound for the compression ratio.
const MAX_RATIO: u64 = 256;

/// Compresses bytes. Short ones stay as they are, unless they would be mistaken for compressed
/// ones.
pub(crate) fn packed(bytes: Vec<u8>) -> Vec<u8> {
    if bytes.len() < MIN_PACKED_LENGTH && bytes.first() != Some(&0) {
        return bytes;
    }
    let mut encoder = Encoder::default();
    encoder.byte(0);
    encoder.number(bytes.len() as u64);
    encoder.raw(&compress(&bytes));
    encoder.finish()
}

pub(crate) fn unpacked(bytes: &[u8]) -> Result<Cow<'_, [u8]>, DecodeError> {
    let Some((0, packed)) = bytes.split_first() else {
        return Ok(Cow::Borrowed(bytes));
    };
    let mut decoder = Decoder::new(packed);
    let length = decoder.number()?;
    let packed = decoder.rest();
    if length > (MAX_RATIO * packed.len() as u64).min(u32::MAX.into()) {
        return Err(DecodeError("a compressed body has an impossible length"));
    }
    let body = decompress(packed, usize::try_from(length).unwrap_or(usize::MAX))
        .map_err(|_| DecodeError("a compressed body cannot be decompressed"))?;
    if body.len() as u64 == length {
        Ok(Cow::Owned(body))
    } else {
        Err(DecodeError("a compressed body is truncated"))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn bodies_round_trip(bytes in prop::collection::vec(0u8..4, 0..1_000)) {
            prop_assert_eq!(unpacked(&packed(bytes.clone())).unwrap().into_owned(), bytes);
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
            let _ = unpacked(&[&[0], bytes.as_slice()].concat());
        }
    }
}
