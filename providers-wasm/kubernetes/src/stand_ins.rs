//! Values that take the place of unknown ones in a dry run, so that the server checks the rest of a
//! manifest. They never leave the plan of their object.

mod blame;

use pravo_sdk::{Path, PathStep, Value};

use crate::field_path;
use crate::refusal::Status;

/// Invented values are numbers of four digits from here on. As text, those are also valid as
/// base64, as quantities, as labels and as most names.
const FIRST_NUMBER: i64 = 7001;
const NUMBERS: usize = 2000;

struct StandIn {
    /// Inside the manifest.
    path: Path,
    /// The number that it was made from. `None` if it is the object's current value.
    invented: Option<i64>,
}

/// The stand-ins in one manifest. There are none if it is wholly known.
#[derive(Default)]
pub struct StandIns {
    /// The manifest with the stand-ins.
    pub manifest: Value,
    all: Vec<StandIn>,
}

impl StandIns {
    /// Fills in the unknown values of `manifest`. A value comes from the first of `current` that
    /// has one, and is invented otherwise. `current` has the recorded manifest and object, or
    /// nulls.
    pub fn new(manifest: &Value, current: [&Value; 2]) -> Self {
        let mut stand_ins = Self::default();
        stand_ins.manifest = stand_ins.fill(manifest, current, Path::root());
        stand_ins
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Returns `value`, which is at `path`, with stand-ins for its unknown parts, and records them.
    fn fill(&mut self, value: &Value, current: [&Value; 2], path: Path) -> Value {
        match value {
            Value::Unknown => {
                let found = current.into_iter().find(|one| !one.is_null());
                let number = FIRST_NUMBER + (self.all.len() % NUMBERS) as i64;
                let value = found.cloned().unwrap_or_else(|| invent(&path, number));
                let invented = found.is_none().then_some(number);
                self.all.push(StandIn { path, invented });
                value
            }
            _ if value.is_wholly_known() => value.clone(),
            Value::Map(entries) => Value::object(entries.iter().map(|(name, value)| {
                let below = path.then(PathStep::Key(name.clone()));
                let filled = self.fill(value, current.map(|one| one.attribute(name)), below);
                (name.clone(), filled)
            })),
            Value::List(elements) => {
                let filled = elements.iter().enumerate().map(|(index, element)| {
                    let current = current.map(|list| counterpart(list, elements, index));
                    self.fill(element, current, path.then(PathStep::Index(index as u64)))
                });
                Value::List(filled.collect())
            }
            _ => value.clone(),
        }
    }

    /// Gives stand-ins the types that the server asks for. Where that does not help, the field or
    /// the list around it is left out. Returns whether anything has changed.
    ///
    /// The caller repeats the dry run while this returns `true`. Null stands for a field that is
    /// left out. A corrected path replaces all stand-ins at or below it, and counts as invented
    /// even if it held the object's current value before.
    pub fn correct(&mut self, refusal: &Status) -> bool {
        let mut changes = Vec::new();
        for mismatch in refusal
            .schema_mismatches()
            .filter(|mismatch| !mismatch.is_undeclared())
        {
            let (path, rest) = field_path::split(&self.manifest, mismatch.field);
            let Some(stand_in) = self.all.iter().find(|one| path.contains(&one.path)) else {
                continue;
            };
            let number = stand_in.invented.unwrap_or(FIRST_NUMBER);
            let value = match mismatch.expected() {
                _ if !rest.is_empty() => continue,
                // The known value around it has the wrong type.
                Some(_) if stand_in.path != path => continue,
                Some("numeric") => Value::integer(number),
                Some("boolean") => Value::Bool(false),
                _ => Value::Null,
            };
            changes.push((path, value, number));
        }

        let mut has_changed = false;
        for (path, value, number) in changes {
            if let Some(old) = value_at_mut(&mut self.manifest, &path).filter(|old| **old != value)
            {
                *old = value;
                has_changed = true;
                self.all.retain(|one| !path.contains(&one.path));
                let invented = Some(number);
                self.all.push(StandIn { path, invented });
            }
        }
        has_changed
    }
}

/// A value for a field whose type only the server knows.
fn invent(path: &Path, number: i64) -> Value {
    let names = names(path);
    match names[..] {
        // The provider itself requires structs here.
        ["metadata", "labels" | "annotations"] | ["data" | "stringData"] => {
            Value::Map(Default::default())
        }
        ["metadata"] => Value::object([("name", Value::string(number.to_string()))]),
        _ => Value::string(number.to_string()),
    }
}

/// The fields in a path, without its indexes.
fn names(path: &Path) -> Vec<&str> {
    let steps = path.steps().iter();
    let names = steps.filter_map(|step| match step {
        PathStep::Key(name) => Some(&**name),
        _ => None,
    });
    names.collect()
}

/// The element of the list `current` that corresponds to `elements[index]`, or null. Elements are
/// matched by name. An unnamed element is matched by position, unless the old element there has
/// only moved.
fn counterpart<'v>(current: &'v Value, elements: &[Value], index: usize) -> &'v Value {
    let current = current.as_list().unwrap_or_default();
    let is_named = |one: &Value, name: &str| one.attribute("name").as_str() == Some(name);
    let found = match elements
        .get(index)
        .and_then(|one| one.attribute("name").as_str())
    {
        Some(name) => current.iter().find(|one| is_named(one, name)),
        None => current.get(index).filter(|old| {
            let name = old.attribute("name").as_str();
            !elements
                .iter()
                .any(|new| new == *old || name.is_some_and(|name| is_named(new, name)))
        }),
    };
    found.unwrap_or(&Value::Null)
}

fn value_at_mut<'v>(value: &'v mut Value, path: &Path) -> Option<&'v mut Value> {
    path.steps()
        .iter()
        .try_fold(value, |value, step| match (value, step) {
            (Value::Map(entries), PathStep::Key(name)) => entries.get_mut(name),
            (Value::List(elements), PathStep::Index(index)) => {
                elements.get_mut(usize::try_from(*index).ok()?)
            }
            _ => None,
        })
}
