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
pub struct Secrets(pub(crate) Vec<Arc<str>>);

impl Secrets {
    /// Adds every string and number in a value, and passes them to each
    /// [`Subscription`](crate::Subscription).
    pub fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.push(text.as_str().into()),
            Value::Number(number) => self.push(number.to_string().into()),
            Value::List(elements) => elements.iter().for_each(|element| self.add(element)),
            Value::Map(entries) => entries.values().for_each(|element| self.add(element)),
            Value::Null | Value::Unknown | Value::Bool(_) => {}
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a string is a secret or contains a whole one.
    pub fn occur_in(&self, text: &str) -> bool {
        self.0.iter().any(|secret| quotes(text, secret))
    }

    /// Whether a string is the checksum of a secret.
    pub fn have_checksum(&self, text: &str) -> bool {
        Checksum::parse(text)
            .is_some_and(|checksum| self.0.iter().any(|secret| checksum.is_of(secret)))
    }

    /// Whether a string is a secret, contains one, or is part of one.
    pub fn overlap(&self, text: &str) -> bool {
        self.0.iter().any(|secret| overlap(text, secret))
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
        for secret in &self.0 {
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
        self.0.push(secret);
    }
}

/// Whether a short string, such as a tag, equals `secret`, contains it, or is part of it.
pub fn overlap(text: &str, secret: &str) -> bool {
    quotes(secret, text) || secret.len() >= MIN_LENGTH && text.contains(secret)
}

/// Whether a string is a secret, or contains one that is too long to be a coincidence.
fn quotes(text: &str, secret: &str) -> bool {
    text == secret || secret.len() >= FRAGMENT && text.contains(secret)
}
