//! A three-way merge of the outputs or published values of two applies.
//!
//! A plan file must not hold sensitive values, so it keeps the common ancestor as hashes, which are
//! keyed with the state's key.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use pravo_model::{Name, Type, Value};
use serde::{Deserialize, Serialize};

use crate::records::fingerprint::digest;

/// Parts that are nested more deeply are merged as a whole.
const MAX_DEPTH: usize = 8;

type Digest = [u8; 16];

/// A value as a plan has found it, and as it is going to leave it. `None` stands for no value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Ancestor {
    before: Option<Digest>,
    planned: Option<Digest>,
    /// If both are of one shape, that and their parts, by the digests of their keys.
    parts: Option<(Shape, BTreeMap<Digest, Ancestor>)>,
}

/// Values can be merged part by part only if they have the same shape.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Shape {
    Map,
    List(usize),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PartKey<'v> {
    Name(&'v Name),
    Index(usize),
}

impl Ancestor {
    /// Hashes a struct of named values as the plan has found it, and as the plan is going to leave
    /// it.
    pub(crate) fn new(key: &[u8; 32], before: &Value, planned: &Value) -> Self {
        Self::at_depth(0, key, Some(before), Some(planned))
    }

    /// Hashes both versions of a value that is nested `depth` levels deep, and their parts if both
    /// have the same shape.
    fn at_depth(
        depth: usize,
        key: &[u8; 32],
        before: Option<&Value>,
        planned: Option<&Value>,
    ) -> Self {
        let shape = shape(before).filter(|one| depth < MAX_DEPTH && shape(planned) == Some(*one));
        let part = |part: PartKey<'_>| {
            let ancestor = Self::at_depth(depth + 1, key, part.of(before), part.of(planned));
            (part.digest(key), ancestor)
        };
        Self {
            before: hash(key, before),
            planned: hash(key, planned),
            parts: shape.map(|shape| (shape, keys([before, planned]).map(part).collect())),
        }
    }

    /// Whether the struct is still what the plan has found.
    pub(crate) fn is_current(&self, key: &[u8; 32], stored: &Value) -> bool {
        hash(key, Some(stored)) == self.before
    }

    /// Whether the plan and another run make different changes to one part of a named value.
    pub(crate) fn conflicts_in(&self, key: &[u8; 32], name: &str, stored: &Value) -> bool {
        let name = Name::from(name);
        let part = PartKey::Name(&name);
        let ancestor = self
            .parts
            .as_ref()
            .and_then(|(_, parts)| parts.get(&part.digest(key)));
        ancestor.is_some_and(|ancestor| ancestor.conflicts(key, part.of(Some(stored))))
    }

    /// Whether the plan and another run, which has left `stored`, make different changes to one
    /// part of this value.
    fn conflicts(&self, key: &[u8; 32], stored: Option<&Value>) -> bool {
        if self.before == self.planned || [self.before, self.planned].contains(&hash(key, stored)) {
            return false;
        }
        let Some(parts) = self.parts_for([stored]) else {
            return true;
        };
        let stored: BTreeMap<_, _> = keys([stored])
            .map(|part| (part.digest(key), part.of(stored)))
            .collect();
        parts
            .iter()
            .any(|(part, ancestor)| ancestor.conflicts(key, stored.get(part).copied().flatten()))
    }

    /// The struct with the changes of both the other runs and this apply. There must be no
    /// conflict.
    pub(crate) fn merge(&self, key: &[u8; 32], stored: &Value, evaluated: &Value) -> Value {
        self.merged(key, Some(stored), Some(evaluated))
            .unwrap_or_default()
    }

    /// Merges one value, part by part if the shapes allow it. `stored` is what other runs have
    /// left, and `evaluated` is the result of this apply. `None` stands for no value.
    ///
    /// `self` has hashes of the value as the plan found it and as it planned it. Conflicts must
    /// have been ruled out before, so a part that the plan changes always takes the evaluated
    /// value.
    fn merged(
        &self,
        key: &[u8; 32],
        stored: Option<&Value>,
        evaluated: Option<&Value>,
    ) -> Option<Value> {
        if let Some(parts) = self.parts_for([stored, evaluated]) {
            let merged = keys([stored, evaluated]).filter_map(|part| {
                let ancestor = parts.get(&part.digest(key));
                let ancestor = ancestor.map_or_else(Cow::default, Cow::Borrowed);
                Some((
                    part,
                    ancestor.merged(key, part.of(stored), part.of(evaluated))?,
                ))
            });
            return Some(match stored {
                Some(Value::List(_)) => Value::List(merged.map(|(_, value)| value).collect()),
                _ => Value::Map(
                    merged
                        .filter_map(|(part, value)| Some((part.name()?.clone(), value)))
                        .collect(),
                ),
            });
        }

        // A provider may change more than it has planned, so the evaluated value also wins if
        // nobody else has touched this part. Where another run has, this checkout may be outdated.
        let is_ours = self.before != self.planned
            || hash(key, stored) == self.before && evaluated.is_none_or(Value::is_wholly_known);
        if is_ours {
            evaluated.cloned()
        } else {
            stored.cloned()
        }
    }

    /// The ancestors of the parts of this value, if all `values` have the shape that the plan has
    /// seen.
    fn parts_for<const N: usize>(
        &self,
        values: [Option<&Value>; N],
    ) -> Option<&BTreeMap<Digest, Self>> {
        let (own, parts) = self.parts.as_ref()?;
        let fits = values.into_iter().all(|value| shape(value) == Some(*own));
        fits.then_some(parts)
    }
}

impl<'v> PartKey<'v> {
    /// The entry or element that `value` has at this key.
    fn of(self, value: Option<&Value>) -> Option<&Value> {
        match (self, value?) {
            (Self::Name(name), Value::Map(entries)) => entries.get(name),
            (Self::Index(index), Value::List(elements)) => elements.get(index),
            _ => None,
        }
    }

    fn name(self) -> Option<&'v Name> {
        match self {
            Self::Name(name) => Some(name),
            Self::Index(_) => None,
        }
    }

    fn digest(self, key: &[u8; 32]) -> Digest {
        match self {
            Self::Name(name) => digest(key, &[name.as_bytes()], []),
            Self::Index(index) => digest(key, &[&(index as u64).to_le_bytes()], []),
        }
    }
}

fn hash(key: &[u8; 32], value: Option<&Value>) -> Option<Digest> {
    value.map(|value| digest(key, &[], [value]))
}

fn shape(value: Option<&Value>) -> Option<Shape> {
    match value? {
        Value::Map(_) => Some(Shape::Map),
        Value::List(elements) => Some(Shape::List(elements.len())),
        _ => None,
    }
}

/// The keys that any of the values has, in order.
fn keys<const N: usize>(values: [Option<&Value>; N]) -> impl Iterator<Item = PartKey<'_>> {
    let mut keys = BTreeSet::new();
    for value in values.into_iter().flatten() {
        match value {
            Value::Map(entries) => keys.extend(entries.keys().map(PartKey::Name)),
            Value::List(elements) => keys.extend((0..elements.len()).map(PartKey::Index)),
            _ => {}
        }
    }
    keys.into_iter()
}

/// The type of a value that was merged from values of two types.
pub(crate) fn merged_type(value: &Value, one: Option<&Type>, other: Option<&Type>) -> Type {
    match (value, one, other) {
        (_, Some(only), None) | (_, None, Some(only)) => only.clone(),
        (Value::Map(entries), Some(Type::Object(one)), Some(Type::Object(other))) => Type::Object(
            entries
                .iter()
                .map(|(name, value)| {
                    (
                        name.clone(),
                        merged_type(value, one.get(name), other.get(name)),
                    )
                })
                .collect(),
        ),
        (Value::List(elements), Some(Type::Tuple(one)), Some(Type::Tuple(other))) => Type::Tuple(
            elements
                .iter()
                .enumerate()
                .map(|(index, value)| merged_type(value, one.get(index), other.get(index)))
                .collect(),
        ),
        (_, Some(one), Some(other)) if one == other => one.clone(),
        _ => Type::implied(value),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;
    use crate::records::untyped::{from_json, to_json};

    const KEY: [u8; 32] = [7; 32];

    /// Merges an output. The result is `None` for a conflict.
    fn merge(before: Json, planned: Json, stored: Json, evaluated: Json) -> Option<Json> {
        let [before, planned, stored, evaluated] =
            [before, planned, stored, evaluated].map(|value| from_json(&json!({ "x": value })));
        let ancestor = Ancestor::new(&KEY, &before, &planned);
        (!ancestor.conflicts_in(&KEY, "x", &stored))
            .then(|| to_json(ancestor.merge(&KEY, &stored, &evaluated).attribute("x")))
    }

    fn as_planned(before: Json, planned: Json, stored: Json) -> Option<Json> {
        merge(before, planned.clone(), stored, planned)
    }

    #[test]
    fn changes_to_different_parts_are_both_kept() {
        assert_eq!(
            as_planned(
                json!({"a": 1, "b": 1, "old": 1, "older": 1}),
                json!({"a": 2, "b": 1, "older": 1, "ours": 1}),
                json!({"a": 1, "b": 2, "old": 1, "theirs": 1}),
            ),
            Some(json!({"a": 2, "b": 2, "ours": 1, "theirs": 1}))
        );
        assert_eq!(
            as_planned(json!([1, 1]), json!([2, 1]), json!([1, 3])),
            Some(json!([2, 3]))
        );
    }

    #[test]
    fn different_changes_to_one_part_conflict() {
        assert_eq!(as_planned(json!("1,1"), json!("2,1"), json!("1,2")), None);
        assert_eq!(as_planned(json!([1]), json!([1, 2]), json!([1, 3])), None);
        assert_eq!(
            as_planned(json!({"a": 1}), json!({"a": 2}), json!({})),
            None
        );
        assert_eq!(
            as_planned(json!({}), json!({"a": 2}), json!({"a": 3})),
            None
        );
        assert_eq!(as_planned(json!(1), json!(2), json!(2)), Some(json!(2)));
    }

    #[test]
    fn an_unplanned_change_is_kept_unless_another_run_has_been_there() {
        let before = json!({"a": "1", "b": "old-1"});
        assert_eq!(
            merge(
                before.clone(),
                before,
                json!({"a": "1", "b": "new-2"}),
                json!({"a": "2", "b": "old-2"}),
            ),
            Some(json!({"a": "2", "b": "new-2"}))
        );
    }

    #[test]
    fn the_type_follows_the_merged_value() {
        let object = |names: &[&str]| {
            let set = || Type::Set(Type::String.into());
            Type::Object(names.iter().map(|name| ((*name).into(), set())).collect())
        };
        let value = from_json(&json!({"ours": [], "theirs": []}));
        assert_eq!(
            merged_type(
                &value,
                Some(&object(&["old", "ours"])),
                Some(&object(&["theirs"]))
            ),
            object(&["ours", "theirs"])
        );
    }
}
