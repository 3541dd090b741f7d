//! URIs as Go reads and writes them: stray characters after the host are escaped, not refused.

use oxiri::IriRef;
use percent_encoding::{AsciiSet, utf8_percent_encode};

use crate::encoding::Fallible;

const STRAY: &AsciiSet = &AsciiSet::EMPTY
    .add(b' ')
    .add(b'"')
    .add(b'<')
    .add(b'>')
    .add(b'\\')
    .add(b'^')
    .add(b'`')
    .add(b'{')
    .add(b'|')
    .add(b'}');

/// A URI in ASCII, with its scheme in lower case.
pub fn parse(text: &str) -> Fallible<IriRef<String>> {
    let uri = IriRef::parse(
        utf8_percent_encode(text.strip_suffix('#').unwrap_or(text), STRAY).to_string(),
    )?;
    if host(&uri).contains("%20") || host(&uri).contains('[') != host(&uri).contains(']') {
        return Err("the host is malformed".into());
    }
    let (scheme, rest) = uri.split_at(uri.scheme().map_or(0, str::len));
    Ok(IriRef::parse(scheme.to_ascii_lowercase() + rest)?)
}

/// The host with its port; empty if there is none.
pub fn host(uri: &IriRef<String>) -> &str {
    uri.authority()
        .and_then(|authority| authority.rsplit('@').next())
        .unwrap_or_default()
}
