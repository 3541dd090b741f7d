//! Sets of paths that are traversed together with a value, to find the parts that are hidden or
//! that force a replacement.
//!
//! A value does not say whether a member is an attribute or a key of a map, so both kinds of step
//! match a member by name. An element of a set is found by its value.

use std::collections::BTreeMap;

use pravo_model::{Path, PathStep, Value};
use pravo_workspace::values;
use serde_json::{Map, Value as Json};

/// A set of paths, relative to one position in a value.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Marks {
    here: bool,
    members: BTreeMap<String, Marks>,
    indexes: BTreeMap<u64, Marks>,
    elements: BTreeMap<String, Marks>,
}

impl Marks {
    /// Creates a set from paths.
    pub(crate) fn new<'a>(paths: impl IntoIterator<Item = &'a Path>) -> Self {
        let mut root = Self::default();
        for path in paths {
            let mut place = &mut root;
            for step in path.steps() {
                place = match step {
                    PathStep::Attribute(name) | PathStep::Key(name) => {
                        place.members.entry(name.to_string()).or_default()
                    }
                    PathStep::Index(index) => place.indexes.entry(*index).or_default(),
                    PathStep::Element(text) => place.elements.entry(text.clone()).or_default(),
                };
            }
            place.here = true;
        }
        root
    }

    /// Whether the current position itself is in the set.
    pub(crate) fn here(&self) -> bool {
        self.here
    }

    /// Whether the set is empty.
    pub(crate) fn is_empty(&self) -> bool {
        !self.here && self.members.is_empty() && self.indexes.is_empty() && self.elements.is_empty()
    }

    /// Returns the paths under a member.
    pub(crate) fn member(&self, name: &str) -> &Marks {
        self.members.get(name).unwrap_or(Self::none())
    }

    /// Returns the paths under an element of a list or a set.
    pub(crate) fn element(&self, index: usize, value: &Value) -> &Marks {
        if let Some(marks) = u64::try_from(index)
            .ok()
            .and_then(|index| self.indexes.get(&index))
        {
            return marks;
        }
        if self.elements.is_empty() {
            return Self::none();
        }
        self.elements
            .get(&value_to_json(value).to_string())
            .unwrap_or(Self::none())
    }

    /// The empty set.
    pub(crate) fn none() -> &'static Marks {
        static NONE: Marks = Marks {
            here: false,
            members: BTreeMap::new(),
            indexes: BTreeMap::new(),
            elements: BTreeMap::new(),
        };
        &NONE
    }
}

/// The placeholder for a value that must not be shown, in text for people.
pub(crate) const SENSITIVE: &str = values::SENSITIVE;

/// Converts a value to JSON. An unknown member of a struct is left out, and any other unknown
/// becomes null.
pub(crate) fn value_to_json(value: &Value) -> Json {
    values::to_json(value)
}

/// Converts a value to JSON without its marked parts. Like an unknown, a marked member of a struct
/// is left out, and any other marked part becomes null. A placeholder would look like a real string
/// to a script.
pub(crate) fn without_hidden(value: &Value, hidden: &Marks) -> Json {
    if hidden.here() {
        return Json::Null;
    }
    match value {
        Value::List(elements) => Json::Array(
            elements
                .iter()
                .enumerate()
                .map(|(i, element)| without_hidden(element, hidden.element(i, element)))
                .collect(),
        ),
        Value::Map(entries) => {
            let mut shown = Map::new();
            for (name, member) in entries.iter() {
                let hidden = hidden.member(name);
                let is_secret = hidden.here() && !member.is_null();
                if !is_secret && !member.is_unknown() {
                    shown.insert(name.to_string(), without_hidden(member, hidden));
                }
            }
            Json::Object(shown)
        }
        scalar => value_to_json(scalar),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_match_attributes_and_keys() {
        let paths = [
            Path(vec![
                PathStep::Attribute("a".into()),
                PathStep::Key("k".into()),
            ]),
            Path::attribute("b"),
        ];
        let marks = Marks::new(&paths);
        assert!(!marks.here() && !marks.member("a").here());
        assert!(marks.member("a").member("k").here());
        assert!(marks.member("b").here());
        assert!(marks.member("c").is_empty());
    }

    #[test]
    fn elements_match_by_index_or_by_value() {
        let paths = [
            Path(vec![PathStep::Index(1)]),
            Path(vec![PathStep::Element("\"x\"".into())]),
        ];
        let marks = Marks::new(&paths);
        assert!(marks.element(1, &Value::from("y")).here());
        assert!(marks.element(0, &Value::from("x")).here());
        assert!(!marks.element(0, &Value::from("y")).here());
    }
}
