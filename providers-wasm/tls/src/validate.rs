//! Checks that several types share.

use pravo_sdk::validators::{exactly_one_of, one_of, titled};
use pravo_sdk::{Attr, Change, Diagnostics, Problem};

use crate::uri;

pub const MISMATCH: &str = "Invalid Attribute Value Match";

pub fn choice(choices: &'static [&'static str]) -> impl Fn(&String) -> Result<(), Problem> {
    titled(MISMATCH, one_of(choices))
}

/// A URL with a host and one of some schemes.
pub fn url(schemes: &'static [&'static str]) -> impl Fn(&String) -> Result<(), Problem> {
    move |text| match uri::parse(text)
        .ok()
        .filter(|url| !uri::host(url).is_empty())
        .as_ref()
        .map(|url| url.scheme().unwrap_or_default())
    {
        Some(scheme) if schemes.contains(&scheme) => Ok(()),
        Some(scheme) => Err(Problem::new(
            "Invalid URL scheme",
            format!("The scheme must be one of {schemes:?}, got: {scheme:?}."),
        )),
        None => Err(Problem::new(
            "Invalid URL",
            "The URL is malformed or contains no host. Write it as https://example.com:8443.",
        )),
    }
}

/// Checks that exactly one of two attributes is set. If neither is, reports that only once.
pub fn either(attributes: [(&str, &Attr<String>); 2], diagnostics: &mut Diagnostics) {
    exactly_one_of(&attributes, diagnostics);
    if attributes.iter().all(|(_, value)| value.is_null()) {
        diagnostics.0.pop();
    }
}

/// Before version 4, `hashicorp/tls` stored a hash instead of a PEM input. Replacing the hash with
/// the PEM does not require a replacement.
pub fn was_pem(change: Change<'_>) -> bool {
    change
        .prior
        .as_str()
        .is_some_and(|text| text.contains("-----BEGIN "))
}
