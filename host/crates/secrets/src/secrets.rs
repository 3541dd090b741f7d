//! The secrets that a message or a value may quote.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_model::Value;

use crate::checksums::Checksum;
use crate::classifier::Secrecy;
use crate::masker::Masker;
use crate::parts::parts;
use crate::{FRAGMENT, MIN_LENGTH, subscription};

/// The strings in sensitive values.
#[derive(Clone, Default)]
pub struct Secrets {
    pub(crate) strings: Vec<Arc<str>>,
    /// The keys that may be tokens, as in a table from tokens to users. They are masked in text,
    /// but an attribute that repeats a key does not count as a copy of a secret.
    pub(crate) keys: Vec<Arc<str>>,
}

impl Secrets {
    /// Adds the strings, numbers and secret keys in a value, and passes them to each
    /// [`Subscription`](crate::Subscription).
    pub fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.push(text.as_str().into()),
            Value::Number(number) => self.push(number.to_string().into()),
            Value::List(elements) => elements.iter().for_each(|element| self.add(element)),
            Value::Map(entries) => {
                for (key, entry) in entries.iter() {
                    if may_be_token(key) {
                        self.push_key(key.as_str().into());
                    }
                    self.add(entry);
                }
            }
            Value::Null | Value::Unknown | Value::Bool(_) => {}
        }
    }

    pub fn is_empty(&self) -> bool {
        self.strings.is_empty() && self.keys.is_empty()
    }

    /// Whether a string is a secret or contains a whole one.
    pub fn occur_in(&self, text: &str) -> bool {
        self.strings.iter().any(|secret| quotes(text, secret))
    }

    /// Whether a string is the checksum of a secret.
    pub fn have_checksum(&self, text: &str) -> bool {
        Checksum::parse(text)
            .is_some_and(|checksum| self.strings.iter().any(|secret| checksum.is_of(secret)))
    }

    /// Whether a string is a secret, contains one, or is part of one.
    pub fn overlap(&self, text: &str) -> bool {
        self.strings.iter().any(|secret| overlap(text, secret))
    }

    /// Removes the secrets and their fragments from a message.
    pub fn redact(&self, message: &str) -> String {
        let mut masker = Masker::default();
        if message.len() >= MIN_LENGTH {
            masker.learn(self);
        }
        masker.mask(message)
    }

    /// What a request or a response may contain: each secret and its secret parts.
    pub fn texts(&self) -> BTreeSet<String> {
        let mut texts = BTreeSet::new();
        for secret in &self.strings {
            let certain = parts(secret)
                .into_iter()
                .filter(|part| part.secrecy == Secrecy::Certain);
            texts.extend(certain.map(|part| part.value).chain([&**secret]));
        }
        texts.retain(|text| text.len() >= MIN_LENGTH);
        texts.into_iter().map(str::to_owned).collect()
    }

    fn push(&mut self, secret: Arc<str>) {
        subscription::publish(&secret);
        self.strings.push(secret);
    }

    fn push_key(&mut self, key: Arc<str>) {
        subscription::publish_key(&key);
        self.keys.push(key);
    }
}

/// Whether a key of a sensitive map may be a secret itself. Most keys are short or consist of plain
/// words, such as `password` or `DATABASE_URL`, and masking those would make messages unreadable.
fn may_be_token(key: &str) -> bool {
    key.len() >= FRAGMENT && !key.split(['_', '-', '.', '/', ' ']).all(is_plain_word)
}

/// Whether a word reads like a part of a name, such as `URL`, `postgres16` or `apiVersion`.
fn is_plain_word(word: &str) -> bool {
    const MOST_LETTERS: usize = 14;
    const MOST_DIGITS: usize = 3;

    let letters = word.trim_end_matches(|c: char| c.is_ascii_digit());
    if word.len() - letters.len() > MOST_DIGITS {
        return false;
    }
    if letters.chars().all(char::is_uppercase) {
        return letters.len() <= MOST_LETTERS;
    }

    // In camel case, several small letters follow each capital. In a random token, they rarely do.
    let is_syllable = |part: &str| {
        (2..=MOST_LETTERS).contains(&part.len()) && part.chars().all(char::is_lowercase)
    };
    let without_initial = letters.strip_prefix(char::is_uppercase).unwrap_or(letters);
    without_initial.split(char::is_uppercase).all(is_syllable)
}

/// Whether a short string, such as a tag, equals `secret`, contains it, or is part of it.
pub fn overlap(text: &str, secret: &str) -> bool {
    quotes(secret, text) || secret.len() >= MIN_LENGTH && text.contains(secret)
}

/// Whether a string is a secret, or contains one that is too long to be a coincidence.
fn quotes(text: &str, secret: &str) -> bool {
    text == secret || secret.len() >= FRAGMENT && text.contains(secret)
}
