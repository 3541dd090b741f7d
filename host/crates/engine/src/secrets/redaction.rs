//! Removes secrets from the messages of providers, which do not know which values are sensitive.
//!
//! A message may quote only part of a sensitive value, such as the directory of a path, so
//! fragments are removed too.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_model::Value;

/// What is shown in place of a secret.
pub(crate) const REDACTED: &str = "(sensitive value)";

/// Shorter secrets cannot be distinguished from parts of ordinary words.
pub(crate) const MIN_LENGTH: usize = 4;

/// A match of this many bytes with a secret counts as a quotation rather than a coincidence.
pub(crate) const FRAGMENT: usize = 8;

/// The strings in sensitive values.
#[derive(Clone, Default)]
pub(crate) struct Secrets(pub(super) Vec<Arc<str>>);

impl Secrets {
    /// Adds every string and number in a value.
    pub(crate) fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.0.push(text.as_str().into()),
            Value::Number(number) => self.0.push(number.to_string().into()),
            Value::List(elements) => elements.iter().for_each(|element| self.add(element)),
            Value::Map(entries) => entries.values().for_each(|element| self.add(element)),
            Value::Null | Value::Unknown | Value::Bool(_) => {}
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a string is a secret or contains a whole one.
    pub(crate) fn occur_in(&self, text: &str) -> bool {
        self.0.iter().any(|secret| quotes(text, secret))
    }

    /// Whether a string is a secret, contains one, or is part of one.
    pub(crate) fn overlap(&self, text: &str) -> bool {
        self.0.iter().any(|secret| overlap(text, secret))
    }

    /// Removes secrets and their fragments from a message, whether they are plain or escaped. It
    /// takes linear time in the length of both.
    pub(crate) fn redact(&self, message: &str) -> String {
        if self.0.is_empty() {
            return message.to_owned();
        }
        let mut message = Message::new(message);
        for secret in self.0.iter().map(|secret| without_armor(secret)) {
            message.hide(secret);
            message.hide(&secret.escape_debug().to_string());
            message.hide(&percent_encoded(secret));
            // The components of a path or a URL may be quoted on their own.
            if !secret.contains(char::is_whitespace) {
                secret
                    .split(['/', ':', '@'])
                    .for_each(|component| message.hide(component));
            }
        }
        message.finish()
    }
}

/// Whether a short string, such as a tag, is a secret, contains one, or is part of one.
pub(crate) fn overlap(text: &str, secret: &str) -> bool {
    quotes(secret, text) || secret.len() >= MIN_LENGTH && text.contains(secret)
}

/// Whether a string is a secret, or contains one that is too long to be a coincidence.
pub(crate) fn quotes(text: &str, secret: &str) -> bool {
    text == secret || secret.len() >= FRAGMENT && text.contains(secret)
}

/// The part of a PEM block between its first and last lines. Those two only name the kind of key,
/// which ordinary messages do too.
fn without_armor(secret: &str) -> &str {
    let inner = secret.trim().strip_prefix("-----BEGIN ").and_then(|rest| {
        rest.strip_suffix("-----")?
            .split_once("-----")?
            .1
            .rsplit_once("-----END ")
    });
    inner.map_or(secret, |(inner, _)| inner.trim())
}

fn percent_encoded(text: &str) -> String {
    let encode = |byte: u8| {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    text.bytes().map(encode).collect()
}

/// A message with an index of its short substrings.
struct Message<'t> {
    text: &'t str,
    offsets: HashMap<&'t [u8], Vec<usize>>,
    hidden: Vec<bool>,
}

impl<'t> Message<'t> {
    fn new(text: &'t str) -> Self {
        let mut offsets: HashMap<&[u8], Vec<usize>> = HashMap::new();
        for (offset, window) in
            (MIN_LENGTH..=FRAGMENT).flat_map(|length| text.as_bytes().windows(length).enumerate())
        {
            offsets.entry(window).or_default().push(offset);
        }
        Self {
            text,
            offsets,
            hidden: vec![false; text.len()],
        }
    }

    fn hide(&mut self, secret: &str) {
        for window in secret
            .as_bytes()
            .windows(secret.len().clamp(MIN_LENGTH, FRAGMENT))
        {
            for offset in self.offsets.remove(window).unwrap_or_default() {
                self.hidden
                    .get_mut(offset..offset + window.len())
                    .unwrap_or_default()
                    .fill(true);
            }
        }
    }

    fn finish(self) -> String {
        let mut shown = String::new();
        let mut was_hidden = false;
        for (offset, character) in self.text.char_indices() {
            let is_hidden = self.hidden.get(offset) == Some(&true);
            match (is_hidden, was_hidden) {
                (false, _) => shown.push(character),
                (true, false) => shown.push_str(REDACTED),
                (true, true) => {}
            }
            was_hidden = is_hidden;
        }
        shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redacted(secret: &str, message: &str) -> String {
        let mut secrets = Secrets::default();
        secrets.add(&secret.into());
        secrets.redact(message).replace(REDACTED, "*")
    }

    #[test]
    fn secrets_are_removed_whole_in_part_and_escaped() {
        assert_eq!(
            redacted("hunter2", "hunter2: no such file; a hunter has none"),
            "*: no such file; a hunter has none"
        );
        assert_eq!(
            redacted("/etc/s3cr3t/y", "allow {path: \"/etc/s3cr3t\"}"),
            "allow {path: \"*\"}"
        );
        assert_eq!(
            redacted("https://app:s3cr3t@host", "bad password s3cr3t"),
            "bad password *"
        );
        assert_eq!(redacted("a\"b\nc", r#"got "a\"b\nc""#), "got \"*\"");
        assert_eq!(redacted("a&b#c!", "GET /?key=a%26b%23c%21"), "GET /?key=*");
        assert_eq!(redacted("пароль-длинный", "не пароль-дл…"), "не *…");
    }

    #[test]
    fn ordinary_words_stay() {
        assert_eq!(redacted("a", "a path"), "a path");
        assert_eq!(
            redacted(
                "-----BEGIN PRIVATE KEY-----\nMC4CAQAw\n-----END PRIVATE KEY-----\n",
                "MC4CAQAw is no EC PRIVATE KEY"
            ),
            "* is no EC PRIVATE KEY"
        );
        assert_eq!(
            redacted("this file is handle", "no such file"),
            "no such file"
        );
    }
}
