//! Sealed plan files (format 3): a public part for reviewers, and the whole plan in encrypted form.
//!
//! The public part is built from a list of what `pravo show` prints. Everything else is only in the
//! encrypted part, so a field that is added to a plan is sealed unless somebody lists it here. The
//! caller encrypts the plan, and authenticates the public part together with it.

use std::collections::HashMap;

use pravo_model::plan::{PlanDocument, ResourceChange};
use pravo_model::{Address, Path, PathStep, Value};

use super::file::{PlanFileError, checked_contents, with_checksum};
use super::never_read::NeverRead;
use super::plan::{Content, Plan};
use super::publication::PublishedChange;
use super::withheld::part_mut;

const MAGIC: &[u8] = b"pravo plan 6\n";

/// The two parts of a sealed plan file.
#[derive(Clone, Copy, Debug)]
pub struct SealedPlanFile<'a> {
    /// The encoded [`Plan::public_part`].
    pub public: &'a [u8],
    /// The encoded plan, encrypted.
    pub sealed: &'a [u8],
}

impl<'a> SealedPlanFile<'a> {
    /// Whether bytes start like a sealed plan file.
    pub fn is_file(bytes: &[u8]) -> bool {
        bytes.starts_with(MAGIC)
    }

    /// Splits a file into its parts. Returns `None` if it is not a sealed plan.
    ///
    /// # Errors
    /// If the file is damaged.
    pub fn parse(bytes: &'a [u8]) -> Result<Option<Self>, PlanFileError> {
        let Some(bytes) = bytes.strip_prefix(MAGIC) else {
            return Ok(None);
        };
        let parts = checked_contents(bytes)?
            .split_first_chunk()
            .and_then(|(size, rest)| {
                rest.split_at_checked(usize::try_from(u64::from_le_bytes(*size)).ok()?)
            });
        let (public, sealed) =
            parts.ok_or_else(|| PlanFileError::Damaged("it is truncated".to_owned()))?;
        Ok(Some(Self { public, sealed }))
    }

    /// The contents of the file.
    pub fn to_bytes(self) -> Vec<u8> {
        let size = (self.public.len() as u64).to_le_bytes();
        with_checksum(MAGIC, &[&size, self.public, self.sealed].concat())
    }
}

impl Plan {
    /// What a reviewer may see of this plan: it is shown like the plan itself, but has stand-ins
    /// for the sensitive values, and cannot be applied. `tags` must be no secrets, and must suffice
    /// to find the plan's state.
    pub fn public_part(&self, tags: Vec<String>) -> Self {
        let content = &self.content;
        let dependencies = self
            .dependencies()
            .map(|(address, dependencies)| (address.clone(), dependencies.clone()));
        let public = Content {
            destroy: content.destroy,
            partial: content.partial,
            tags,
            provenance: content.provenance.as_ref().map(|all| all.public_part()),
            publication: content.publication.as_ref().map(|all| all.public_part()),
            outputs: content.outputs.as_ref().map(|all| all.public_part()),
            public_dependencies: dependencies.collect(),
            deferring_policies: content.deferring_policies.clone(),
            extra_reads: content.extra_reads.clone(),
            never_read: NeverRead {
                addresses: content.never_read.addresses.clone(),
                is_due: content.never_read.is_due,
                ..NeverRead::default()
            },
            deletion_reasons: content.deletion_reasons.clone(),
            provider_changes: content.provider_changes.clone(),
            writes_earlier_results: content.writes_earlier_results,
            ..Content::default()
        };
        Self {
            document: public_document(&self.document),
            blocked: self.blocked.clone(),
            content: public,
            ..Self::default()
        }
    }
}

impl Plan {
    /// The first resource for which this plan has a sensitive value that is already known.
    pub fn first_with_known_secret(&self) -> Option<&Address> {
        let has_secret = |change: &&ResourceChange| {
            [&change.before, &change.after].into_iter().any(|object| {
                let mut object = object.clone();
                let mut paths = change.sensitive.iter();
                paths.any(|path| {
                    part_mut(&mut object, path.steps()).is_some_and(|part| has_data(part))
                })
            })
        };
        let mut changes = self.document.changes.iter();
        changes.find(has_secret).map(|change| &change.address)
    }
}

/// Whether a value contains anything but nulls and unknowns.
fn has_data(value: &Value) -> bool {
    match value {
        Value::Null | Value::Unknown => false,
        Value::List(elements) => elements.iter().any(has_data),
        Value::Map(entries) => entries.values().any(has_data),
        _ => true,
    }
}

/// The document with stand-ins for its sensitive values. What remains is what the JSON of a plan
/// shows.
fn public_document(document: &PlanDocument) -> PlanDocument {
    let mut public = document.clone();
    for change in &mut public.changes {
        conceal_objects([&mut change.before, &mut change.after], &change.sensitive);
        drop_elements(&mut change.sensitive);
        if !change.sensitive.is_empty() {
            drop_elements(&mut change.replace_paths);
        }
    }
    for drift in &mut public.drift {
        conceal_objects([&mut drift.before, &mut drift.after], &drift.sensitive);
        drop_elements(&mut drift.sensitive);
    }
    for invocation in &mut public.invocations {
        conceal_objects([&mut invocation.config], &invocation.sensitive);
        drop_elements(&mut invocation.sensitive);
    }
    public
}

/// Changes of outputs or of published values, with stand-ins for their sensitive parts.
pub(super) fn public_changes(changes: &[PublishedChange]) -> Vec<PublishedChange> {
    let mut public = changes.to_vec();
    for change in &mut public {
        let mut stand_ins = StandIns::default();
        for path in &change.sensitive {
            stand_ins.put_at(&mut change.before, path);
            stand_ins.put_at(&mut change.after, path);
        }
        drop_elements(&mut change.sensitive);
    }
    public
}

/// Replaces the sensitive values in the versions of one object.
fn conceal_objects<const N: usize>(objects: [&mut Value; N], sensitive: &[Path]) {
    let mut stand_ins = StandIns::default();
    for object in objects {
        for path in sensitive {
            // A plan names the attributes even of an object that is sensitive as a whole.
            let paths = match object.as_map() {
                Some(attributes) if path.steps().is_empty() => {
                    attributes.keys().cloned().map(Path::attribute).collect()
                }
                _ => vec![path.clone()],
            };
            for path in &paths {
                stand_ins.put_at(object, path);
            }
        }
    }
}

/// Ends each path in front of an element of a set, because such a step spells out the element.
fn drop_elements(paths: &mut [Path]) {
    for Path(steps) in paths {
        let element = steps
            .iter()
            .position(|step| matches!(step, PathStep::Element(_)));
        steps.truncate(element.unwrap_or(steps.len()));
    }
}

/// Numbers the sensitive values of one change, so that a reviewer still sees which of them differ.
#[derive(Default)]
struct StandIns {
    numbers: HashMap<Value, usize>,
}

impl StandIns {
    fn put_at(&mut self, value: &mut Value, path: &Path) {
        if let Some(part) = part_mut(value, path.steps()) {
            *part = self.stand_in(std::mem::take(part));
        }
    }

    fn stand_in(&mut self, secret: Value) -> Value {
        if !secret.is_wholly_known() {
            return only_unknowns(&secret);
        }
        let next = self.numbers.len() + 1;
        let number = *self.numbers.entry(secret).or_insert(next);
        Value::string(format!("(sealed {number})"))
    }
}

/// Reduces a value to the positions of its unknown parts, which a plan lists.
fn only_unknowns(value: &Value) -> Value {
    match value {
        _ if value.is_wholly_known() => Value::Null,
        Value::List(elements) => Value::List(elements.iter().map(only_unknowns).collect()),
        Value::Map(entries) => Value::object(
            entries
                .iter()
                .filter(|(_, member)| !member.is_wholly_known())
                .map(|(name, member)| (name.clone(), only_unknowns(member))),
        ),
        _ => Value::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(same: &str, other: Value) -> Value {
        Value::object([
            ("same", Value::from(same)),
            ("other", other),
            ("unset", Value::Null),
        ])
    }

    #[test]
    fn stand_ins_differ_where_the_secrets_do() {
        let each = ["other", "same", "unset"].map(Path::attribute);
        for sensitive in [&each[..], &[Path::root()]] {
            let mut before = object("hush", Value::from("old"));
            let mut after = object("hush", Value::from("new"));
            conceal_objects([&mut before, &mut after], sensitive);
            assert_eq!(before, object("(sealed 2)", Value::from("(sealed 1)")));
            assert_eq!(after, object("(sealed 2)", Value::from("(sealed 3)")));
        }
    }

    #[test]
    fn only_the_unknown_parts_of_a_secret_remain() {
        let secret = Value::object([("known", Value::from("hush")), ("later", Value::Unknown)]);
        let mut after = object("open", secret);
        conceal_objects([&mut after], &[Path::attribute("other")]);
        let remainder = Value::object([("later", Value::Unknown)]);
        assert_eq!(after, object("open", remainder));
    }

    #[test]
    fn a_sensitive_element_seals_its_set_and_leaves_its_path() {
        let mut after = object("open", Value::List(vec![Value::from("hush")]));
        let mut paths = [Path::attribute("other").then(PathStep::Element("\"hush\"".into()))];
        conceal_objects([&mut after], &paths);
        drop_elements(&mut paths);
        assert_eq!(after, object("open", Value::from("(sealed 1)")));
        assert_eq!(paths, [Path::attribute("other")]);
    }
}
