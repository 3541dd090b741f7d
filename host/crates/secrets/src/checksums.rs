//! Recognises the checksum of a secret, such as the ID of a `local_sensitive_file`. Anybody who sees
//! a checksum can use it to test guesses of the secret.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use md5::Md5;
use pravo_model::{Path, Value};
use sha1::Sha1;
use sha2::{Digest as _, Sha256, Sha512};

/// The lengths of SHA-512 in hexadecimal, and of MD5 in Base64.
const LONGEST: usize = 128;
const SHORTEST: usize = 24;

/// A text that has the form of a checksum.
pub(crate) struct Checksum {
    digest: Vec<u8>,
    hash: fn(&[u8]) -> Vec<u8>,
}

impl Checksum {
    /// Reads an MD5, SHA-1, SHA-256 or SHA-512 digest in hexadecimal or Base64. Most texts are none
    /// of these, so no secret has to be hashed for them.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if !(SHORTEST..=LONGEST).contains(&text.len()) {
            return None;
        }
        let digest = from_hexadecimal(text).or_else(|| STANDARD.decode(text).ok())?;
        let hash: fn(&[u8]) -> Vec<u8> = match digest.len() {
            16 => |bytes| Md5::digest(bytes).to_vec(),
            20 => |bytes| Sha1::digest(bytes).to_vec(),
            32 => |bytes| Sha256::digest(bytes).to_vec(),
            64 => |bytes| Sha512::digest(bytes).to_vec(),
            _ => return None,
        };
        Some(Self { digest, hash })
    }

    /// Whether this is the checksum of `secret`, or of the bytes that `secret` spells in Base64.
    pub(crate) fn is_of(&self, secret: &str) -> bool {
        let matches = |bytes: &[u8]| !bytes.is_empty() && (self.hash)(bytes) == self.digest;
        matches(secret.as_bytes()) || STANDARD.decode(secret).is_ok_and(|bytes| matches(&bytes))
    }

    fn is_of_string_in(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.is_of(text),
            Value::List(elements) => elements.iter().any(|one| self.is_of_string_in(one)),
            Value::Map(entries) => entries.values().any(|one| self.is_of_string_in(one)),
            _ => false,
        }
    }
}

/// The attributes of `object` that are the checksum of a string at one of its `hidden` paths.
pub fn checksum_attributes(object: &Value, hidden: &[Path]) -> Vec<Path> {
    if hidden.is_empty() {
        return Vec::new();
    }
    let mut found = Vec::new();
    for (name, value) in object.as_map().into_iter().flatten() {
        let mut secrets = hidden.iter().filter_map(|path| object.get(path));
        if let Some(checksum) = value.as_str().and_then(Checksum::parse)
            && secrets.any(|secret| checksum.is_of_string_in(secret))
        {
            found.push(Path::attribute(name.clone()));
        }
    }
    found
}

fn from_hexadecimal(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: u8| char::from(byte).to_digit(16);
    text.as_bytes()
        .chunks(2)
        .map(|pair| match *pair {
            [high, low] => u8::try_from(digit(high)? * 16 + digit(low)?).ok(),
            _ => None,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_checksums_of_hidden_values_are_found() {
        let sha1 = "392ca67dd2c56b493a05b16a52b289b2121eab9d";
        let base64 = STANDARD.encode(Sha512::digest("Bearer correct-horse"));
        let of_name = STANDARD.encode(Sha256::digest("app.conf"));
        let encoded = STANDARD.encode("Bearer correct-horse");
        for content in ["Bearer correct-horse", encoded.as_str()] {
            let object = Value::object([
                ("content", Value::from(content)),
                ("id", Value::from(sha1)),
                ("name", Value::from("app.conf")),
                ("name_hash", Value::from(of_name.as_str())),
                ("sha512", Value::from(base64.as_str())),
            ]);
            assert_eq!(
                checksum_attributes(&object, &[Path::attribute("content")]),
                [Path::attribute("id"), Path::attribute("sha512")]
            );
            assert!(checksum_attributes(&object, &[]).is_empty());
        }
    }
}
