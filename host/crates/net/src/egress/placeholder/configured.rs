//! Keeps the operator's credential from silently replacing one in a provider's configuration.
//!
//! The two may belong to different accounts. The provider would then not find its objects, and
//! create them again in the other account.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::HeaderMap;
use http::header::AUTHORIZATION;

use crate::credential::resolved::ResolvedCredential;
use crate::error::{Error, ErrorCode};

/// A placeholder contains one of these. The second is for providers that accept only digits or
/// hexadecimal.
const MARKS: [&str; 2] = ["placeholder", "00000000"];

/// What remains of a header if a provider was configured without a secret.
const EMPTY: [&str; 5] = ["", ":", "basic", "bearer", "token"];

/// Checks that every header that the credential would replace is empty or holds a placeholder.
pub(in crate::egress) fn check_only_placeholders_replaced(
    headers: &HeaderMap,
    credential: &ResolvedCredential,
) -> Result<(), Error> {
    let mut replaced = credential
        .headers
        .keys()
        .cloned()
        .chain(credential.signer.as_ref().map(|_| AUTHORIZATION));
    let own_header = replaced.find(|name| {
        !headers
            .get_all(name)
            .iter()
            .all(|value| is_placeholder(&String::from_utf8_lossy(value.as_bytes())))
    });
    match own_header {
        None => Ok(()),
        Some(name) => Err(ErrorCode::Denied.because(format!(
            "the provider sends its own {name} header, but the permission for this host has a \
             credential too, which may belong to another account; set the provider's secret to \
             \"placeholder\" to use that credential, or allow the host without a credential in \
             $allow"
        ))),
    }
}

/// Whether a secret, or the value of a header, is a placeholder or empty.
pub fn is_placeholder(value: &str) -> bool {
    let decoded = value
        .strip_prefix("Basic ")
        .and_then(|encoded| BASE64_STANDARD.decode(encoded.trim()).ok());
    let value = decoded
        .as_deref()
        .map_or(value.into(), String::from_utf8_lossy)
        .to_ascii_lowercase();
    EMPTY.contains(&value.trim()) || MARKS.iter().any(|mark| value.contains(mark))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_real_secret_is_not_a_placeholder() {
        let basic = |login: &str| format!("Basic {}", BASE64_STANDARD.encode(login));
        for value in [
            "token placeholder",
            "Bearer ghp_PLACEHOLDER",
            "Bearer ",
            "token 0000000000000000",
            &basic("ann:placeholder"),
            &basic(":"),
        ] {
            assert!(is_placeholder(value), "{value}");
        }
        for value in [
            "token 5f2b9c0e7d",
            "hunter2",
            &basic("ann:secret"),
            &basic("key:"),
        ] {
            assert!(!is_placeholder(value), "{value}");
        }
    }
}
