//! Finds what may be the secret in a longer sensitive string: YAML, JSON, a URL, a connection
//! string, a script.
//!
//! A string is sensitive as a whole if any secret went into it, and nothing records which part that
//! was. So its parts are judged by their keys and by what they look like. No format is parsed.
//! Every `key: value` and `key=value` counts wherever it appears, which also covers a document
//! inside a document.

use crate::classifier::{Secrecy, secrecy_of};

/// This much of a part is enough to recognise it.
pub(crate) const LONGEST: usize = 256;

/// A piece of a sensitive string, and how likely it is to be the secret.
pub(crate) struct TextPart<'t> {
    /// The key that precedes it, which may be empty.
    pub(crate) key: &'t str,
    pub(crate) value: &'t str,
    pub(crate) secrecy: Secrecy,
}

/// The parts of a string that has no escapes. They overlap: it is not known where a value ends, so
/// each likely end produces a part.
pub(crate) fn parts(text: &str) -> Vec<TextPart<'_>> {
    let mut found = Vec::new();
    let mut pieces = text.split("-----BEGIN ");
    add_plain_parts(pieces.next().unwrap_or_default(), &mut found);
    for piece in pieces {
        let (block, rest) = piece.split_once("-----END ").unwrap_or((piece, ""));
        let (kind, value) = block.split_once("-----").unwrap_or(("", block));
        // A private key contains its public key, so its individual lines are not secrets.
        if !kind.contains("CERTIFICATE") && !kind.contains("PUBLIC") {
            found.push(TextPart {
                key: "",
                value,
                secrecy: Secrecy::Certain,
            });
        }
        add_plain_parts(rest, &mut found);
    }
    found
}

/// Adds the parts of a text outside PEM blocks: the values of keys, the passwords in URLs, and
/// words that look random.
fn add_plain_parts<'t>(text: &'t str, found: &mut Vec<TextPart<'t>>) {
    for (at, separator) in text.match_indices([':', '=']) {
        let before = text.get(..at).unwrap_or_default();
        let after = text.get(at + 1..).unwrap_or_default();
        // The colons in a URL, an ARN or a time do not follow a key.
        if separator == "=" || before.ends_with(is_quote) || after.starts_with(char::is_whitespace)
        {
            add_entry(key_before(before), after, found);
        }
    }
    for word in text.split(|c: char| c.is_whitespace() || is_quote(c)) {
        add_user_information(word, found);
    }
    let random = words(text).filter(|word| looks_random(word) && !is_host(word));
    found.extend(random.map(|value| TextPart {
        key: "",
        value,
        secrecy: Secrecy::Possible,
    }));
}

/// The key at the end of `text`, without its quotes.
fn key_before(text: &str) -> &str {
    let text = text.trim_end_matches(' ').trim_end_matches(is_quote);
    text.rsplit(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '-' | '.'))
        .next()
        .unwrap_or_default()
}

/// Adds `key`, and the value at the start of `rest`, which is the text after the separator.
fn add_entry<'t>(key: &'t str, rest: &'t str, found: &mut Vec<TextPart<'t>>) {
    if key.is_empty() {
        return;
    }
    found.push(TextPart {
        key: "",
        value: key,
        secrecy: Secrecy::Ordinary,
    });

    let rest = rest
        .get(..rest.floor_char_boundary(LONGEST))
        .unwrap_or_default()
        .trim_start_matches([' ', '\t']);
    // The value of a YAML block starts on the next line.
    let block = rest
        .split_once('\n')
        .filter(|(header, _)| matches!(header.trim_end_matches(['-', '+', '\r']), "|" | ">"));
    let rest = block.map_or(rest, |(_, lines)| lines.trim_start());
    if rest.starts_with(['{', '[']) {
        return;
    }

    let line = rest
        .trim_start_matches(is_quote)
        .lines()
        .next()
        .unwrap_or_default();
    let secrecy = secrecy_of(key);
    let is_url = line
        .split([' ', ';', '&', ',', '"'])
        .next()
        .is_some_and(|first| first.contains("://"));

    // The format is not known, so each character that could end the value produces a part.
    let ends: [&[char]; 6] = [&['"', '\''], &[' ', '\t'], &[';'], &['&'], &[',', '}'], &[]];
    for value in ends
        .iter()
        .filter_map(|end| line.split(*end).next())
        .map(|value| value.trim_end().trim_end_matches(is_quote))
    {
        let is_plain = matches!(value, "" | "true" | "false" | "null")
            || is_url
            || secrecy == Secrecy::Possible && is_host(value);
        found.push(TextPart {
            key,
            value,
            secrecy: if is_plain { Secrecy::Ordinary } else { secrecy },
        });
    }
}

/// Adds the password in `scheme://user:password@host`, with or without a scheme. The user and the
/// host are added as ordinary parts.
fn add_user_information<'t>(word: &'t str, found: &mut Vec<TextPart<'t>>) {
    let authority = word.split_once("://").map_or(word, |(_, rest)| rest);
    // An `@` may also appear in the password or after the host.
    for (credentials, host) in [authority.split_once('@'), authority.rsplit_once('@')]
        .into_iter()
        .flatten()
    {
        let Some((user, password)) = credentials.split_once(':') else {
            continue;
        };
        found.push(TextPart {
            key: user,
            value: password,
            secrecy: Secrecy::Certain,
        });
        found.extend(
            [user]
                .into_iter()
                .chain(words(host).next())
                .map(|value| TextPart {
                    key: "",
                    value,
                    secrecy: Secrecy::Ordinary,
                }),
        );
    }
}

pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || is_quote(c) || ",;:=&?@/()[]{}<>".contains(c))
        .filter(|word| !word.is_empty())
}

fn looks_random(word: &str) -> bool {
    word.len() >= 16
        || word.contains(|c: char| c.is_ascii_digit()) && word.contains(char::is_alphabetic)
}

/// Whether a string is a domain name or an IPv4 address, perhaps with a port.
fn is_host(text: &str) -> bool {
    let host = text
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok())
        .map_or(text, |(host, _)| host);
    let is_domain = host.rsplit_once('.').is_some_and(|(_, top)| {
        !top.is_empty() && top.bytes().all(|byte| byte.is_ascii_lowercase())
    });
    is_domain
        && host
            .bytes()
            .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.'))
        || host.parse::<std::net::Ipv4Addr>().is_ok()
}

fn is_quote(c: char) -> bool {
    matches!(c, '"' | '\'')
}
