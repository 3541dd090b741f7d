//! The secrets that a message or a value may quote.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_model::schema::Block;
use pravo_model::{Path, Value};

use crate::checksums::Checksum;
use crate::classifier::Secrecy;
use crate::masker::Masker;
use crate::parts::parts;
use crate::{FRAGMENT, MIN_LENGTH, keys, subscription};

/// The strings in sensitive values.
#[derive(Clone, Default)]
pub struct Secrets {
    pub(crate) strings: Vec<Arc<str>>,
    /// The keys of sensitive maps. They are masked in text, but an attribute that repeats a key
    /// does not count as a copy of a secret.
    pub(crate) keys: Vec<Arc<str>>,
}

impl Secrets {
    /// Adds the strings, numbers and keys in a value. The strings and numbers are passed to each
    /// [`Subscription`](crate::Subscription). The keys are not, because without a schema they
    /// cannot be told from the names of attributes.
    pub fn add(&mut self, value: &Value) {
        self.add_strings(value);
        self.keys
            .extend(keys::all_keys(&[value]).into_iter().map(Arc::from));
    }

    /// Adds the parts of `object` at the `sensitive` paths, and passes them to each
    /// [`Subscription`](crate::Subscription). Their keys count as secrets too, unless one of the
    /// `schemas` declares that name, or a visible attribute of `object` shows it.
    pub fn add_parts(&mut self, object: &Value, sensitive: &[Path], schemas: &[&Block]) {
        let parts: Vec<&Value> = sensitive
            .iter()
            .filter_map(|path| object.get(path))
            .collect();
        for part in &parts {
            self.add_strings(part);
        }
        for key in keys::secret_keys(object, &parts, schemas) {
            let key = Arc::from(key);
            subscription::publish_key(&key);
            self.keys.push(key);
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

    /// The keys of the sensitive maps.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        self.keys.iter().map(|key| &**key)
    }

    fn add_strings(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.push(text.as_str().into()),
            Value::Number(number) => self.push(number.to_string().into()),
            Value::List(elements) => elements.iter().for_each(|one| self.add_strings(one)),
            Value::Map(entries) => entries.values().for_each(|one| self.add_strings(one)),
            Value::Null | Value::Unknown | Value::Bool(_) => {}
        }
    }

    fn push(&mut self, secret: Arc<str>) {
        subscription::publish(&secret);
        self.strings.push(secret);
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
