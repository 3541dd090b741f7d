//! Finds the marks of an object, including the places to which its provider has copied a secret.

use std::collections::HashSet;

use pravo_model::specification::Kind;
use pravo_model::{Path, PathStep, Value};
use pravo_secrets::classifier::names_ordinary;
use pravo_secrets::{Copies, FRAGMENT, Secrets};

use super::Subject;
use crate::bodies::Body;
use crate::bodies::ignore_changes::ignored_differences;
use crate::records::{Record, marks_after_read};
use crate::secrets::marks::{texts, union};
use crate::shape::clear;

impl Subject {
    /// The marks of an object: the inherited ones, those of its body, and wherever the provider has
    /// copied a secret.
    pub(crate) fn marks_of_object(
        &self,
        body: &Body,
        object: &Value,
        inherited: &[Path],
    ) -> Vec<Path> {
        let marks = union([&body.sensitive, inherited]);
        union([
            &marks,
            &self.copies(&body.config, object, &union([&marks, &body.ephemeral])),
        ])
    }

    /// The paths of an existing object that the body lists as sensitive, even if the object itself
    /// does not list them yet.
    pub(crate) fn marks_listed_by(&self, body: &Body, object: &Value) -> Vec<Path> {
        let lists = self
            .schema()
            .sensitive_rules
            .iter()
            .filter_map(|rule| rule.listed_in.as_ref());
        let mut changed = lists
            .filter(|name| body.config.attribute(name) != object.attribute(name))
            .peekable();
        let Some(mut attributes) = changed.peek().and(object.as_map()).cloned() else {
            return Vec::new();
        };
        for name in changed {
            attributes.insert(name.clone(), body.config.attribute(name).clone());
        }
        self.schema().sensitive_by_rule(&Value::Map(attributes))
    }

    /// The marks of an object that was read without a body: those of [`marks_after_read`], and the
    /// copies of secrets before and after.
    pub(crate) fn marks_of_drift(
        &self,
        record: &Record,
        before: &Value,
        after: &Value,
    ) -> Vec<Path> {
        let marks = marks_after_read(Some(record), before, after);
        let is_configured = |name: &str| {
            self.shape()
                .attribute(name)
                .is_none_or(|attribute| !attribute.computed)
        };
        let configured = before
            .as_map()
            .into_iter()
            .flatten()
            .filter(|(name, _)| is_configured(name));
        let config = Value::Map(
            configured
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect(),
        );
        union([
            &marks,
            &self.copies(&config, before, &marks),
            &self.copies(&config, after, &marks),
        ])
    }

    /// The paths whose drift Terraform never shows, so that code need not mark the secrets there.
    /// The result of a data source may be marked only where it is used, and an attribute is often
    /// ignored so that it can be set by hand.
    pub(crate) fn unseen_drift(
        &self,
        before: &Value,
        after: &Value,
        body: Option<&Body>,
    ) -> Vec<Path> {
        if self.kind == Kind::Data {
            let attributes = [before, after]
                .into_iter()
                .filter_map(Value::as_map)
                .flatten();
            return attributes
                .map(|(name, _)| Path::attribute(name.clone()))
                .collect();
        }
        let Some(body) = body else {
            return Vec::new();
        };
        let since = |old| ignored_differences(self.shape(), &body.meta.ignore_changes, old, after);
        let ignored = union([&since(before), &since(&body.config)]);
        if ignored.is_empty() {
            return ignored;
        }
        union([&ignored, &self.copies(before, after, &ignored)])
    }

    /// Finds the paths in `object` that are not hidden yet, but contain a secret from the object,
    /// its record, its body or its provider's configuration. `marks` are the paths that are already
    /// hidden.
    fn copies(&self, config: &Value, object: &Value, marks: &[Path]) -> Vec<Path> {
        let hidden = union([marks, &self.sensitive(object)]);
        let mut secrets = self.reporter.secrets().clone();
        for secret in hidden.iter().filter_map(|mark| object.get(mark)) {
            secrets.add(secret);
        }
        if secrets.is_empty() {
            return Vec::new();
        }

        // Search only the visible part of the object, and tell the search which text is public
        // anyway.
        let mut shown = config.clone();
        for mark in union([&hidden, &self.sensitive(config)]) {
            clear(&mut shown, mark.steps());
        }
        let mut unmarked = object.clone();
        for mark in &hidden {
            clear(&mut unmarked, mark.steps());
        }
        let copies = Copies::of(&secrets, &texts(&shown));

        // What the specification itself marks is secret, whatever it looks like.
        let mut declared = config.clone();
        for mark in marks {
            clear(&mut declared, mark.steps());
        }
        let mut words = ordinary_words("", &declared);
        let public: HashSet<&str> = texts(&shown).into_iter().collect();
        words.retain(|word| !public.contains(word));
        let for_names =
            (!words.is_empty()).then(|| Copies::of(&secrets, &[texts(&shown), words].concat()));

        let mut found = Vec::new();
        for (name, value) in unmarked.as_map().into_iter().flatten() {
            let search = CopySearch {
                secrets: &secrets,
                copies: &copies,
                for_names: for_names.as_ref().unwrap_or(&copies),
                configured: texts(shown.attribute(name)).into_iter().collect(),
            };
            search.find(name, value, Path::attribute(name.clone()), &mut found);
        }
        found
    }
}

/// The plain words under keys such as `user`. A schema hides them along with the rest of a Secret,
/// but they often recur in its name or namespace.
fn ordinary_words<'v>(name: &str, value: &'v Value) -> Vec<&'v str> {
    match value {
        Value::String(text)
            if text.bytes().all(|byte| byte.is_ascii_lowercase()) && names_ordinary(name) =>
        {
            vec![text]
        }
        Value::Map(entries) => entries
            .iter()
            .flat_map(|(key, entry)| ordinary_words(key, entry))
            .collect(),
        _ => Vec::new(),
    }
}

/// The search for copies in one attribute.
struct CopySearch<'a> {
    secrets: &'a Secrets,
    copies: &'a Copies,
    /// Like `copies`, but without the [`ordinary_words`]. This is for attributes such as `id` and
    /// `name`.
    for_names: &'a Copies,
    /// The strings that the body itself sets there, which are therefore not the provider's copies.
    configured: HashSet<&'a str>,
}

impl CopySearch<'_> {
    /// Adds the paths below `path` that hold a copy of a secret to `found`. A list is marked as a
    /// whole, because it may be a set, whose elements have no stable positions.
    fn find(&self, name: &str, value: &Value, path: Path, found: &mut Vec<Path>) {
        match value {
            Value::Map(entries) => {
                for (key, entry) in entries {
                    self.find(key, entry, path.then(PathStep::Key(key.clone())), found);
                }
            }
            _ if self.holds_copy(name, value) => found.push(path),
            _ => {}
        }
    }

    /// Whether the value of the attribute or key `name` contains a secret, or its checksum,
    /// anywhere.
    fn holds_copy(&self, name: &str, value: &Value) -> bool {
        match value {
            Value::String(text) => {
                let copies = if names_ordinary(name) {
                    self.for_names
                } else {
                    self.copies
                };
                !self.configured.contains(text.as_str())
                    && (copies.occur_in(name, text) || self.secrets.have_checksum(text))
            }
            Value::Number(number) => {
                let digits = number.to_string();
                digits.len() >= FRAGMENT && self.copies.occur_in(name, &digits)
            }
            Value::List(elements) => elements
                .iter()
                .any(|element| self.holds_copy(name, element)),
            Value::Map(entries) => entries
                .iter()
                .any(|(key, entry)| self.holds_copy(key, entry)),
            _ => false,
        }
    }
}
