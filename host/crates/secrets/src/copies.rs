//! Recognises a secret in a string that a provider derived from it, even if the provider converted
//! YAML to JSON or split up a URL.
//!
//! Both sides are compared as *skeletons*, which have no escapes, quotes, whitespace, or separators
//! between keys and values.

use std::collections::{BTreeSet, HashMap, HashSet};

use percent_encoding::percent_decode;

use crate::classifier::{Secrecy, secrecy_of};
use crate::parts::{LONGEST, TextPart, parts, words};
use crate::{FRAGMENT, MIN_LENGTH, Secrets};

/// A short secret is recognised after its key if the two together are at least this long.
const SHORTEST_ENTRY: usize = 6;

/// The patterns by which copies of some secrets are recognised. A search is linear in the length of
/// the text.
#[derive(Default)]
pub struct Copies {
    /// Secrets that are too short to distinguish from parts of ordinary words. A copy must match
    /// one exactly.
    short: HashSet<Vec<u8>>,
    /// A copy contains one of these.
    long: HashMap<Vec<u8>, Secrecy>,
    /// The lengths of the entries in `long`, by their first bytes.
    lengths: HashMap<[u8; MIN_LENGTH], BTreeSet<usize>>,
}

impl Copies {
    /// Prepares a search for `secrets`. `public` holds strings that are shown anyway, so nothing in
    /// them counts as a secret.
    pub fn of(secrets: &Secrets, public: &[&str]) -> Self {
        let public: HashSet<Vec<u8>> = public
            .iter()
            .flat_map(|text| words(text).chain([*text]))
            .map(|text| skeleton(&unescaped(text)))
            .collect();
        let mut copies = Self::default();
        for secret in secrets.strings.iter().collect::<BTreeSet<_>>() {
            let whole = unescaped(secret);
            copies.add_secret(&whole, secret.len(), &public);
            // Percent signs are decoded later, since decoding could create separators that split a
            // URL in the wrong place.
            copies.add_parts(&parts(&without_backslashes(secret)), &public);
        }
        copies
    }

    /// Whether the value of an attribute holds a secret. An id, a name or a host is searched only
    /// for parts that are certain to be secret.
    pub fn occur_in(&self, attribute: &str, text: &str) -> bool {
        let least = if secrecy_of(attribute) == Secrecy::Ordinary {
            Secrecy::Certain
        } else {
            Secrecy::Possible
        };
        self.search(text, least)
    }

    /// Whether a string holds a secret, or a part of one that is certain to be secret.
    pub fn certainly_occur_in(&self, text: &str) -> bool {
        self.search(text, Secrecy::Certain)
    }

    /// Whether `text` equals a short secret, or contains a pattern whose secrecy is at least
    /// `least`.
    fn search(&self, text: &str, least: Secrecy) -> bool {
        let text = skeleton(&unescaped(text));
        let starts_at = |at: usize| {
            let rest = text.get(at..).unwrap_or_default();
            let lengths = rest
                .first_chunk()
                .and_then(|start| self.lengths.get(start))
                .into_iter()
                .flatten();
            lengths
                .filter_map(|length| self.long.get(rest.get(..*length)?))
                .any(|secrecy| *secrecy >= least)
        };
        self.short.contains(&text) || (0..text.len()).any(starts_at)
    }

    /// Adds patterns for the parts of one secret document, such as the values in its YAML.
    fn add_parts(&mut self, parts: &[TextPart<'_>], public: &HashSet<Vec<u8>>) {
        let ordinary = parts
            .iter()
            .filter(|part| part.secrecy == Secrecy::Ordinary)
            .flat_map(|part| words(part.value).next().into_iter().chain([part.value]));
        let ordinary: HashSet<&str> = ordinary.collect();
        for part in parts {
            let text = unescaped(part.value);
            let value = skeleton(&text);
            if value.is_empty() || public.contains(&value) {
                continue;
            }
            // A value that follows its key shows that the document was copied, whichever of its
            // values is the secret.
            let entry = [skeleton(part.key).as_slice(), &value].concat();
            let min_length = if part.secrecy == Secrecy::Certain {
                SHORTEST_ENTRY
            } else {
                FRAGMENT
            };
            if !part.key.is_empty() && entry.len() >= min_length {
                self.add_long(entry, part.secrecy.max(Secrecy::Possible));
            }
            match part.secrecy {
                Secrecy::Certain => self.add_secret(&text, text.len(), public),
                Secrecy::Possible if value.len() >= FRAGMENT && !ordinary.contains(part.value) => {
                    self.add_long(value, Secrecy::Possible)
                }
                Secrecy::Possible | Secrecy::Ordinary => {}
            }
        }
    }

    /// Adds a certain secret, unless it is public or very short. `length` is the length of the
    /// secret as it was written, with its escapes.
    fn add_secret(&mut self, text: &str, length: usize, public: &HashSet<Vec<u8>>) {
        let secret = skeleton(text);
        if length < MIN_LENGTH || secret.is_empty() || public.contains(&secret) {
            return;
        }
        if length >= FRAGMENT && secret.len() >= MIN_LENGTH {
            self.add_long(secret, Secrecy::Certain);
        } else {
            self.short.insert(secret);
        }
    }

    /// Adds a pattern that is searched for anywhere in a text. A pattern that is added twice keeps
    /// the higher secrecy.
    fn add_long(&mut self, mut pattern: Vec<u8>, secrecy: Secrecy) {
        pattern.truncate(LONGEST);
        let Some(start) = pattern.first_chunk() else {
            return;
        };
        self.lengths
            .entry(*start)
            .or_default()
            .insert(pattern.len());
        let known = self.long.entry(pattern).or_insert(secrecy);
        *known = secrecy.max(*known);
    }
}

/// The bytes of a text without whitespace, quotes and separators, in which formats differ.
fn skeleton(text: &str) -> Vec<u8> {
    text.bytes()
        .filter(|byte| !byte.is_ascii_whitespace() && !b"\"':=+".contains(byte))
        .collect()
}

/// Resolves the backslash escapes and the percent encoding in a text. A secret may itself look like
/// an escape, and a copy then has one more layer than the original, so both are resolved twice.
fn unescaped(text: &str) -> String {
    let once: Vec<_> = percent_decode(without_backslashes(text).as_bytes()).collect();
    without_backslashes(&percent_decode(&once).decode_utf8_lossy())
}

/// Resolves the escapes of JSON and YAML. Several backslashes count as one, as in a document within
/// a document.
fn without_backslashes(text: &str) -> String {
    let mut pieces = text.split('\\');
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    let mut units = Vec::new();
    for piece in pieces {
        let unit = piece.strip_prefix('u').and_then(|rest| {
            Some((
                u16::from_str_radix(rest.get(..4)?, 16).ok()?,
                rest.get(4..)?,
            ))
        });
        let (unit, rest) = match (unit, piece.split_at_checked(1)) {
            (Some((unit, rest)), _) => (Some(unit), rest),
            (None, Some(("n" | "r", rest))) => (Some(u16::from(b'\n')), rest),
            (None, Some(("t", rest))) => (Some(u16::from(b'\t')), rest),
            (None, _) => (None, piece),
        };
        // Two escapes in a row may be one character.
        units.extend(unit);
        if !rest.is_empty() {
            plain.extend(char::decode_utf16(units.drain(..)).flatten());
            plain.push_str(rest);
        }
    }
    plain.extend(char::decode_utf16(units).flatten());
    plain
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn is_copy(secret: &str, attribute: &str, text: &str) -> bool {
        let mut secrets = Secrets::default();
        secrets.add(&secret.into());
        Copies::of(&secrets, &["shop-frontend-2024", "in eu-central-1a"]).occur_in(attribute, text)
    }

    #[test]
    fn a_secret_is_recognised_without_the_text_around_it() {
        let texts = [
            "db:\n  password: correct-horse\nreplicas: 1\n",
            "db:\n  password: |-\n    correct-horse\n",
            r#"{"db":{"adminPassword":"correct-horse"},"replicas":1}"#,
            r#"{"config":"{\"api_key\":\"correct-horse\"}"}"#,
            "postgres://app:correct-horse@db.example.com:5432/orders",
            "postgres://app:correct%2Dhorse@db/orders?user=a@b",
            "app:correct-horse@tcp(db:3306)/orders",
            "https://example.com/hook?token=correct-horse&page=2",
            "host=db password=correct-horse dbname=orders",
            "Server=db;Pwd=correct-horse;Database=orders",
            "export PGPASSWORD='correct-horse'\npsql",
            "-----BEGIN PRIVATE KEY-----\ncorrect-\nhorse\n-----END PRIVATE KEY-----",
        ];
        for text in texts {
            assert!(
                is_copy(text, "id", "x/correct-horse/y")
                    && !is_copy(text, "notes", "a correct answer"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_secret_is_recognised_in_another_encoding() {
        let cases = [
            ("pin: 1234\n", r#"{"pin":1234}"#),
            ("password: abcd\n", "abcd"),
            ("name: hunter2\n", r#"{"name":"hunter2"}"#),
            ("value: correct horse battery\n", "correct horse battery"),
            (
                "password: 'a<b&c''d\\e'\n",
                r#"{"password":"a\u003cb\u0026c'd\\e"}"#,
            ),
            (r#"{"token":"p\u00e4ss \ud83d\udd11 word"}"#, "päss 🔑 word"),
            (
                r#"{"password":"p@ss/w:rd?"}"#,
                "mysql://root:p%40ss%2Fw%3Ard%3F@db",
            ),
            ("redis://app:abc1@cache", "rediss://app:abc1@cache:6380"),
            ("args: [--licence, Xq7vK2mZp9]", "started with Xq7vK2mZp9"),
            ("Bearer Xq7vK2mZp9", "Xq7vK2mZp9"),
        ];
        for (secret, copy) in cases {
            assert!(is_copy(secret, "metadata", copy), "{secret}");
        }
    }

    #[test]
    fn ids_names_and_hosts_stay_visible() {
        let url = "postgres://application:correct-horse@primary-database-host:5432/orders_2024?\
                   sslmode=verify-full";
        let yaml = "fullnameOverride: shop-frontend-2024\nplace: eu-central-1a\nsecretName: shop-credentials\nupstream: db1.example.com\n\
                    serviceAccountAnnotations:\n  role: arn:aws:iam::123456789012:role/shop\nauth:\n  token: true\npassword: correct-horse\n";
        let cases = [
            (url, "id", "orders_2024"),
            (url, "anything", "application"),
            (url, "anything", "primary-database-host:5432"),
            (url, "anything", "verify-full"),
            (yaml, "anything", "shop-frontend-2024"),
            (yaml, "anything", "eu-central-1a"),
            (yaml, "anything", "shop-credentials"),
            (yaml, "anything", "https://db1.example.com"),
            (yaml, "anything", "serviceAccountAnnotations"),
            (yaml, "anything", "arn:aws:iam::123456789012:role/shop"),
            (yaml, "anything", "true"),
            ("password: root", "anything", "/var/root"),
            (
                "-----BEGIN PRIVATE KEY-----\nMC4CAQAw\nModulus12345\n-----END PRIVATE KEY-----",
                "anything",
                "MIIBModulus12345",
            ),
        ];
        for (secret, attribute, text) in cases {
            assert!(!is_copy(secret, attribute, text), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_password_is_recognised_in_json(password in "[a-z]{2}[ -~]{4,30}[a-z]{2}") {
            let document = serde_json::json!({"a": 1, "password": password}).to_string();
            let nested = serde_json::json!({"values": serde_json::json!({"password": password, "z": 2}).to_string()}).to_string();
            prop_assert!(is_copy(&document, "metadata", &nested));
        }

        #[test]
        fn any_text_is_a_copy_of_itself(text in "[a-z]{4}(\\PC|[\\\\%:=@\"\n]){0,300}") {
            prop_assert!(is_copy(&text, "id", &text));
        }
    }
}
