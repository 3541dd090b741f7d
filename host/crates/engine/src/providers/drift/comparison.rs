//! Compares two objects of one type by meaning rather than by encoding.

use std::collections::{HashMap, HashSet};

use pravo_model::{Name, Type, Value, json};

/// Which differences do not count.
pub(super) struct Comparison {
    /// See [`crate::behaviour::Behaviour::has_loose_values`].
    pub(super) has_loose_values: bool,
    /// The paths of attributes, as names joined by dots.
    pub(super) ignored: HashSet<String>,
}

/// The position of a value in an object.
#[derive(Clone)]
struct ValuePosition<'a> {
    kind: &'a Type,
    path: String,
    is_attribute: bool,
}

impl<'a> ValuePosition<'a> {
    fn root(kind: &'a Type) -> Self {
        Self {
            kind,
            path: String::new(),
            is_attribute: false,
        }
    }

    /// The position of an object's attribute or a map's value.
    fn entry(&self, name: &str) -> Self {
        let Type::Object(kinds) = self.kind else {
            return self.element(0);
        };
        let path = if self.path.is_empty() {
            name.to_owned()
        } else {
            format!("{}.{name}", self.path)
        };
        Self {
            kind: kinds.get(name).unwrap_or(&Type::Dynamic),
            path,
            is_attribute: true,
        }
    }

    /// The position of an element of a collection. Elements share the path of their collection.
    fn element(&self, index: usize) -> Self {
        let kind = match self.kind {
            Type::List(kind) | Type::Set(kind) | Type::Map(kind) => kind,
            Type::Tuple(kinds) => kinds.get(index).unwrap_or(&Type::Dynamic),
            _ => &Type::Dynamic,
        };
        Self {
            kind,
            path: self.path.clone(),
            is_attribute: false,
        }
    }
}

impl Comparison {
    pub(super) fn is_same(&self, kind: &Type, left: &Value, right: &Value) -> bool {
        let place = ValuePosition::root(kind);
        self.canonical(&place, left) == self.canonical(&place, right)
    }

    /// `before`, with the values of `after` wherever the two mean the same. Elements keep their
    /// positions, because marks refer to those.
    pub(super) fn aligned(&self, kind: &Type, before: &Value, after: &Value) -> Value {
        self.align(&ValuePosition::root(kind), before, after)
    }

    /// Converts a value to a form in which values that mean the same are equal. A key or an element
    /// counts even if its value is empty, because an empty block may be a rule that allows
    /// everything.
    fn canonical(&self, place: &ValuePosition<'_>, value: &Value) -> Value {
        let is_collection = matches!(place.kind, Type::List(_) | Type::Set(_) | Type::Map(_));
        if ((self.has_loose_values || is_collection) && value.is_zero())
            || self.ignored.contains(&place.path)
        {
            return Value::Null;
        }

        match value {
            Value::Map(entries) => Value::Map(
                entries
                    .iter()
                    .map(|(name, value)| (name.clone(), self.canonical(&place.entry(name), value)))
                    .collect(),
            ),
            Value::List(elements) => {
                let mut elements: Vec<Value> = elements
                    .iter()
                    .enumerate()
                    .map(|(index, value)| self.canonical(&place.element(index), value))
                    .collect();
                if matches!(place.kind, Type::Set(_)) {
                    elements.sort();
                }
                Value::List(elements)
            }
            // The values of a map are the user's data, such as the files in a ConfigMap, which a
            // service stores unchanged.
            Value::String(text) if self.has_loose_values && place.is_attribute => {
                canonical_json(text).map_or_else(|| value.clone(), Value::String)
            }
            _ => value.clone(),
        }
    }

    /// Does the work of [`Self::aligned`] for the values at one position.
    fn align(&self, place: &ValuePosition<'_>, before: &Value, after: &Value) -> Value {
        if before == after || self.canonical(place, before) == self.canonical(place, after) {
            return after.clone();
        }
        match (before, after) {
            (Value::Map(old), Value::Map(new)) => {
                let entry = |name: &Name, old: &Value| {
                    new.get(name).map_or_else(
                        || old.clone(),
                        |new| self.align(&place.entry(name), old, new),
                    )
                };
                Value::Map(
                    old.iter()
                        .map(|(name, old)| (name.clone(), entry(name, old)))
                        .collect(),
                )
            }
            (Value::List(old), Value::List(new))
                if old.len() == new.len() && !matches!(place.kind, Type::Set(_)) =>
            {
                Value::List(
                    old.iter()
                        .zip(new)
                        .enumerate()
                        .map(|(index, (old, new))| self.align(&place.element(index), old, new))
                        .collect(),
                )
            }
            (Value::List(old), Value::List(new)) if !matches!(place.kind, Type::Tuple(_)) => {
                self.align_elements(&place.element(0), old, new)
            }
            _ => before.clone(),
        }
    }

    /// Pairs the elements that mean the same, and then the others in order. A wrong pair is
    /// harmless, since aligning never changes meaning.
    fn align_elements(&self, place: &ValuePosition<'_>, old: &[Value], new: &[Value]) -> Value {
        let mut unpaired: HashMap<Value, Vec<usize>> = HashMap::new();
        for (index, new) in new.iter().enumerate().rev() {
            unpaired
                .entry(self.canonical(place, new))
                .or_default()
                .push(index);
        }
        let pairs: Vec<Option<usize>> = old
            .iter()
            .map(|old| unpaired.get_mut(&self.canonical(place, old))?.pop())
            .collect();

        let mut others: Vec<usize> = unpaired.into_values().flatten().collect();
        others.sort_unstable();
        let mut others = others.into_iter();
        let partners = pairs
            .into_iter()
            .map(|pair| new.get(pair.or_else(|| others.next())?));
        Value::List(
            old.iter()
                .zip(partners)
                .map(|(old, new)| {
                    new.map_or_else(|| old.clone(), |new| self.align(place, old, new))
                })
                .collect(),
        )
    }
}

/// A JSON object or array without white space, and with sorted keys.
fn canonical_json(text: &str) -> Option<String> {
    if !text.trim_start().starts_with(['{', '[']) {
        return None;
    }
    let mut document = json::parse(text.as_bytes()).ok()?;
    document.sort_all_objects();
    Some(document.to_string())
}
