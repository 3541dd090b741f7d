//! Gives the data source `tls_certificate` the `id` that HashiCorp's provider computes.
//!
//! The bundled provider was released with another one. It cannot change that itself, because only
//! the state knows whether objects were made from it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_hcl::go_quoted;
use pravo_model::Value;
use sha1::{Digest as _, Sha1};

use crate::memory::Memory;

pub(crate) const TYPE_NAME: &str = "tls_certificate";

/// The attributes of a certificate, in the order in which they are hashed.
const HASHED: [&str; 12] = [
    "signature_algorithm",
    "public_key_algorithm",
    "serial_number",
    "is_ca",
    "max_path_length",
    "version",
    "issuer",
    "subject",
    "not_before",
    "not_after",
    "sha1_fingerprint",
    "cert_pem",
];

/// Replaces the bundled provider's `id` in a `tls_certificate` with HashiCorp's, unless the state
/// keeps the earlier result. Leaves the `id` of any other provider as it is.
pub(crate) fn correct_id(object: &mut Value, memory: &Memory) {
    if let Some(chain) = object.attribute("certificates").as_list()
        && let Some((bundled, original)) = bundled_id(chain).zip(original_id(chain))
        && object.attribute("id").as_str() == Some(&bundled)
        && !memory.keeps_earlier(&bundled, &original)
        && let Value::Map(attributes) = object
    {
        attributes.insert("id".into(), Value::string(original));
    }
}

/// The `id` that the bundled provider computes: the hash of the certificates' bytes.
fn bundled_id(chain: &[Value]) -> Option<String> {
    let mut hash = Sha1::new();
    for certificate in chain.iter().rev() {
        let lines = certificate.attribute("cert_pem").as_str()?.lines();
        let encoded: String = lines.filter(|line| !line.starts_with('-')).collect();
        hash.update(STANDARD.decode(encoded).ok()?);
    }
    Some(hex::encode(hash.finalize()))
}

/// The `id` that HashiCorp's provider computes: the hash of the certificates' attributes, as Go
/// prints a list of structs.
fn original_id(chain: &[Value]) -> Option<String> {
    let print = |certificate: &Value| {
        let fields = HASHED.iter().map(|name| match certificate.attribute(name) {
            Value::String(text) => Some(go_quoted(text)),
            Value::Number(number) => Some(number.to_string()),
            Value::Bool(flag) => Some(flag.to_string()),
            _ => None,
        });
        Some(format!(
            "{{{}}}",
            fields.collect::<Option<Vec<_>>>()?.join(" ")
        ))
    };
    let printed: Vec<String> = chain.iter().map(print).collect::<Option<_>>()?;
    Some(hex::encode(Sha1::digest(format!(
        "[{}]",
        printed.join(" ")
    ))))
}
