//! PEM, digests, and the errors of the libraries as diagnostics.

use pem::{EncodeConfig, LineEnding, Pem};
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt};
use sha1::{Digest, Sha1};

pub const CERTIFICATE: &str = "CERTIFICATE";
pub const REQUEST: &str = "CERTIFICATE REQUEST";

/// The result of an operation on keys or DER. Errors never quote a key.
pub type Fallible<T> = Result<T, Box<dyn std::error::Error>>;

/// Turns an error into a diagnostic with a summary.
pub fn failure<E: ToString>(summary: &str) -> impl FnOnce(E) -> Diagnostic {
    move |error| Diagnostic::error(summary, error.to_string())
}

pub fn text(attribute: &Attr<String>) -> &str {
    attribute.known().map_or("", String::as_str)
}

pub fn to_pem(label: &str, bytes: &[u8]) -> String {
    pem::encode_config(
        &Pem::new(label, bytes),
        EncodeConfig::new().set_line_ending(LineEnding::LF),
    )
}

/// The first PEM block in a string, skipping the parameters that OpenSSL writes before an EC key.
pub fn first_block(text: &str) -> Fallible<Pem> {
    let text = text
        .split_once("-----END EC PARAMETERS-----")
        .map_or(text, |(_, rest)| rest);
    Ok(pem::parse(text).map_err(|_| {
        "failed to decode PEM block: expected base64 between -----BEGIN …----- and -----END …-----"
    })?)
}

/// The bytes of the first PEM block, which must have the given label.
pub fn from_pem(label: &str, text: &str) -> Fallible<Vec<u8>> {
    let block = first_block(text)?;
    if block.tag().trim_start_matches("NEW ") != label {
        return Err(format!("expected a PEM block {label}, got {:.40}", block.tag()).into());
    }
    Ok(block.into_contents())
}

/// The ID that the original provider gives a key or a request. It takes the DER for text, and trims
/// white space before it hashes that. DER never starts with any.
pub fn id_of(der: &[u8]) -> String {
    let end = der.utf8_chunks().last();
    let text = end
        .filter(|end| end.invalid().is_empty())
        .map_or("", |end| end.valid());
    let trimmed = text.len() - text.trim_end().len();
    sha1_hex(der.get(..der.len() - trimmed).unwrap_or(der))
}

pub fn sha1_hex(bytes: &[u8]) -> String {
    hex::encode(Sha1::digest(bytes))
}
