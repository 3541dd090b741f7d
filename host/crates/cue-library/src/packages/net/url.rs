//! URL validation and percent-encoding, following Go's `net/url`.
//!
//! Implemented here because the available crates follow the WHATWG rules, which accept a different
//! set of URLs.

use super::super::arguments::Result;
use super::address::Address;
use crate::builtin::Failure;

/// Selects the escaping rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UrlComponent {
    /// A path segment; also used to validate the escapes in fragments and user info.
    Path,
    Query,
    Host,
    Zone,
}

/// Whether `byte` may appear unescaped in the component.
fn is_plain(byte: u8, part: UrlComponent) -> bool {
    let unreserved = byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'~');
    unreserved
        || match part {
            UrlComponent::Path => matches!(byte, b'$' | b'&' | b'+' | b':' | b'=' | b'@'),
            UrlComponent::Query => false,
            UrlComponent::Host | UrlComponent::Zone => br#"!$&'()*+,;=:[]<>""#.contains(&byte),
        }
}

/// Percent-encodes a URL component.
pub(super) fn escape(text: &str, part: UrlComponent) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b' ' if part == UrlComponent::Query => out.push('+'),
            byte if is_plain(byte, part) => out.push(char::from(byte)),
            byte => out.push_str(&format!("%{byte:02X}")),
        }
    }
    out
}

fn hex_digit(byte: Option<&u8>) -> Option<u8> {
    char::from(*byte?).to_digit(16).map(|digit| digit as u8)
}

/// Percent-decodes a URL component.
///
/// As in Go, a host may escape only `%` and bytes beyond ASCII, and a zone only `%`, a space and
/// what a host may have unescaped. Bytes that are not UTF-8 become U+FFFD.
pub(super) fn unescape(text: &str, part: UrlComponent) -> Result<String> {
    let bytes = text.as_bytes();
    let mut out = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'%' => {
                let high = hex_digit(bytes.get(at + 1));
                let low = hex_digit(bytes.get(at + 2));
                let value = high.zip(low).map(|(high, low)| high << 4 | low);
                let allowed = |value: &u8| match part {
                    UrlComponent::Host => *value >= 0x80 || *value == b'%',
                    UrlComponent::Zone => {
                        matches!(value, b'%' | b' ') || is_plain(*value, UrlComponent::Host)
                    }
                    UrlComponent::Path | UrlComponent::Query => true,
                };

                let end = text
                    .char_indices()
                    .map(|(at, _)| at)
                    .find(|end| *end >= at + 3)
                    .unwrap_or(text.len());
                let shown = text.get(at..end).unwrap_or("%");
                out.push(
                    value
                        .filter(allowed)
                        .ok_or_else(|| Failure::eval(format!("invalid URL escape {shown:?}")))?,
                );
                at += 3;
                continue;
            }
            b'+' if part == UrlComponent::Query => out.push(b' '),
            byte if matches!(part, UrlComponent::Host | UrlComponent::Zone)
                && byte.is_ascii()
                && !is_plain(*byte, part) =>
            {
                return Err(Failure::eval(format!(
                    "invalid character {:?} in host name",
                    char::from(*byte)
                )));
            }
            byte => out.push(*byte),
        }
        at += 1;
    }
    Ok(String::from_utf8_lossy(&out).into_owned())
}

/// Validates a URL and returns whether it is absolute (has a scheme).
pub(super) fn check(text: &str) -> Result<bool> {
    let (url, fragment) = text.split_once('#').unwrap_or((text, ""));
    if url.bytes().any(|byte| byte < b' ' || byte == 0x7f) {
        return Err(Failure::eval("invalid control character in URL"));
    }
    let absolute = if url == "*" { false } else { check_parts(url)? };
    unescape(fragment, UrlComponent::Path)?;
    Ok(absolute)
}

/// Validates a URL without its fragment, and returns whether it has a scheme.
fn check_parts(url: &str) -> Result<bool> {
    let (scheme, rest) = cut_scheme(url)?;
    let absolute = !scheme.is_empty();
    let rest = rest.split_once('?').map_or(rest, |(rest, _)| rest);
    if !rest.starts_with('/') {
        // An opaque URL such as `mailto:x` is not checked further.
        if absolute {
            return Ok(true);
        }
        if rest
            .split('/')
            .next()
            .is_some_and(|segment| segment.contains(':'))
        {
            return Err(Failure::eval(
                "first path segment in URL cannot contain colon",
            ));
        }
    }

    let path = match rest.strip_prefix("//") {
        Some(rest) if absolute || !rest.starts_with('/') => {
            let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            check_authority(authority)?;
            path
        }
        _ => rest,
    };
    unescape(path, UrlComponent::Path)?;
    Ok(absolute)
}

/// The scheme, without its colon, and the rest.
fn cut_scheme(url: &str) -> Result<(&str, &str)> {
    let end = url.find(|c: char| !(c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | '.')));
    match end.and_then(|end| Some((url.get(..end)?, url.get(end..)?.strip_prefix(':')?))) {
        Some(("", _)) => Err(Failure::eval("missing protocol scheme")),
        Some((scheme, rest)) if scheme.starts_with(|c: char| c.is_ascii_alphabetic()) => {
            Ok((scheme, rest))
        }
        _ => Ok(("", url)),
    }
}

/// Validates `user@host:port`, in which the user and the port are optional.
fn check_authority(authority: &str) -> Result<()> {
    let (user, host) = match authority.rsplit_once('@') {
        Some((user, host)) => (user, host),
        None => ("", authority),
    };
    check_host(host)?;
    let plain = |c: char| c.is_ascii_alphanumeric() || "-._:~!$&'()*+,;=%@".contains(c);
    if !user.chars().all(plain) {
        return Err(Failure::eval("invalid userinfo in URL"));
    }
    unescape(user, UrlComponent::Path)?;
    Ok(())
}

/// Validates a host name or a bracketed IPv6 address, with an optional port.
fn check_host(host: &str) -> Result<()> {
    let check_port = |text: &str| {
        let digits = text
            .strip_prefix(':')
            .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
        if text.is_empty() || digits.is_some() {
            Ok(())
        } else {
            Err(Failure::eval(format!("invalid port {text:?} after host")))
        }
    };
    match host.rfind('[') {
        Some(0) => {
            let (literal, after) = host
                .split_once('[')
                .and_then(|(_, rest)| rest.rsplit_once(']'))
                .ok_or_else(|| Failure::eval("missing ']' in host"))?;
            check_port(after)?;
            let (address, zone) = literal.split_at(literal.find("%25").unwrap_or(literal.len()));
            let address = Address::parse(
                &(unescape(address, UrlComponent::Host)? + &unescape(zone, UrlComponent::Zone)?),
            )?;
            if address.is_v4() {
                Err(Failure::eval("invalid IP-literal"))
            } else {
                Ok(())
            }
        }
        Some(_) => Err(Failure::eval("invalid IP-literal")),
        None => {
            if let Some(colon) = host.rfind(':') {
                check_port(host.get(colon..).unwrap_or(""))?;
            }
            unescape(host, UrlComponent::Host).map(drop)
        }
    }
}
