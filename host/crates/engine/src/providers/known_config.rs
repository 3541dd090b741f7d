//! What a plan knew of a body, so that its apply can tell early whether the body has changed.
//!
//! The planned object cannot serve for that, because providers fill in defaults and normalise
//! values.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::specification::IgnoreChanges;
use pravo_model::{Entries, Name, Path, PathStep, Type, Value};
use serde::{Deserialize, Serialize};

use super::subject::Subject;
use crate::bodies::Body;
use crate::bodies::ignore_changes::ignore_changes;
use crate::records::fingerprint::digest;
use crate::shape::{Shape, clear, without_write_only};

/// Digests of the known values of a body, apart from the ignored, write-only and ephemeral ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownConfig {
    /// One for each attribute that is not empty.
    digests: BTreeMap<Name, [u8; 16]>,
    /// The parts that were unknown, ephemeral or withheld.
    left_out: Vec<Path>,
}

impl KnownConfig {
    /// Notes what is known of a body. `key` must be the plan's key, because a state that does not
    /// exist yet has another key at the apply.
    pub(crate) fn new(key: &[u8; 32], subject: &Subject, body: &Body) -> Self {
        let config = comparable(subject.shape(), body);
        let mut left_out = body.ephemeral.clone();
        find_unknown(subject.value_type(), &config, &Path::root(), &mut left_out);
        let digests = attributes(config, &left_out)
            .into_iter()
            .map(|(name, value)| (name, digest(key, &[], [&value])))
            .collect();
        Self { digests, left_out }
    }

    /// Leaves out the attribute that holds a secret, which could be guessed from its digest.
    pub(crate) fn withhold(&mut self, secret: &Path) {
        let attribute = Path(secret.steps().iter().take(1).cloned().collect());
        match attribute.steps() {
            [PathStep::Attribute(name) | PathStep::Key(name)] => _ = self.digests.remove(name),
            _ => self.digests.clear(),
        }
        self.left_out.push(attribute);
    }

    /// The attributes in which a body is known to differ.
    pub(crate) fn differences(&self, key: &[u8; 32], shape: Shape<'_>, body: &Body) -> Vec<Name> {
        if body.config.is_unknown() {
            return Vec::new();
        }
        let now = attributes(comparable(shape, body), &self.left_out);
        let differs = |name: &&Name| {
            now.get(*name).is_none_or(|value| {
                value.is_wholly_known()
                    && self.digests.get(*name) != Some(&digest(key, &[], [value]))
            })
        };
        let names: BTreeSet<_> = self.digests.keys().chain(now.keys()).collect();
        names.into_iter().filter(differs).cloned().collect()
    }
}

/// The complete configuration of a body, without its write-only and ignored values.
fn comparable(shape: Shape<'_>, body: &Body) -> Value {
    let config = without_write_only(shape, &shape.complete(&body.config));
    match &body.meta.ignore_changes {
        IgnoreChanges::None => config,
        ignore => ignore_changes(shape, ignore, &blank(&config), &config).into_owned(),
    }
}

/// The same lists and maps, with null for every other value.
fn blank(value: &Value) -> Value {
    match value {
        Value::List(elements) => Value::List(elements.iter().map(blank).collect()),
        Value::Map(entries) => Value::object(
            entries
                .iter()
                .map(|(name, entry)| (name.clone(), blank(entry))),
        ),
        _ => Value::Null,
    }
}

/// Adds the paths of the unknown parts of a value to `found`.
///
/// A set with an unknown part counts as unknown, because its elements have no positions yet. So
/// does a list with an unknown element, which may stand for any number of blocks.
fn find_unknown(kind: &Type, value: &Value, path: &Path, found: &mut Vec<Path>) {
    let part_type = |name: &str| match kind {
        Type::Object(kinds) => kinds.get(name).unwrap_or(&Type::Dynamic),
        Type::List(kind) | Type::Map(kind) => &**kind,
        _ => &Type::Dynamic,
    };
    match value {
        Value::Map(entries) => {
            for (name, entry) in entries.iter().filter(|(_, entry)| !entry.is_wholly_known()) {
                find_unknown(
                    part_type(name),
                    entry,
                    &path.then(PathStep::Attribute(name.clone())),
                    found,
                );
            }
        }
        _ if value.is_wholly_known() => {}
        Value::List(elements)
            if !matches!(kind, Type::Set(_)) && !elements.iter().any(Value::is_unknown) =>
        {
            for (index, element) in (0..).zip(elements) {
                find_unknown(
                    part_type(""),
                    element,
                    &path.then(PathStep::Index(index)),
                    found,
                );
            }
        }
        _ => found.push(path.clone()),
    }
}

/// The attributes of a configuration that are not empty once the paths in `left_out` are cleared.
fn attributes(mut config: Value, left_out: &[Path]) -> Entries {
    for path in left_out {
        clear(&mut config, path.steps());
    }
    match without_empty(config) {
        Value::Map(entries) => entries,
        _ => Entries::new(),
    }
}

/// Turns empty values into null, and drops null from maps and from the ends of lists. Terraform's
/// old SDK may return an empty value for a planned null, and its readers accept either.
fn without_empty(value: Value) -> Value {
    let value = match value {
        Value::List(elements) => {
            let mut elements: Vec<_> = elements.into_iter().map(without_empty).collect();
            while elements.pop_if(|last| last.is_null()).is_some() {}
            Value::List(elements)
        }
        Value::Map(entries) => {
            let entries = entries
                .into_iter()
                .map(|(name, entry)| (name, without_empty(entry)));
            Value::Map(entries.filter(|(_, entry)| !entry.is_null()).collect())
        }
        other => other,
    };
    if value.is_zero() { Value::Null } else { value }
}
