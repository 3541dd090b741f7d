//! Which write-only attributes the resources set. No record shows that, because their values are
//! never stored.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::schema::AttributeKind;
use pravo_model::{Address, Value};
use serde::{Deserialize, Serialize};

use crate::shape::{Shape, elements};

/// The names of the write-only attributes that each resource sets, such as `login.password`. A
/// plan has those of its code, and the state those of the last whole apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteOnlyUses(BTreeMap<Address, BTreeSet<String>>);

impl WriteOnlyUses {
    /// Notes the write-only attributes in the configuration of a resource.
    pub(crate) fn add(&mut self, address: &Address, shape: Shape<'_>, config: &Value) {
        let mut names = BTreeSet::new();
        collect(shape, config, "", &mut names);
        if !names.is_empty() {
            self.0.insert(address.clone(), names);
        }
    }

    /// The resources that set a write-only attribute which they did not set `earlier`.
    pub fn added_since(&self, earlier: &Self) -> Vec<Address> {
        let has_more = |address, names: &BTreeSet<String>| {
            let known = earlier.0.get(address);
            known.is_none_or(|known| !names.is_subset(known))
        };
        self.0
            .iter()
            .filter(|(address, names)| has_more(*address, names))
            .map(|(address, _)| address.clone())
            .collect()
    }
}

/// Adds the write-only attributes that are set in `object`, each with `prefix` before its name.
fn collect(shape: Shape<'_>, object: &Value, prefix: &str, names: &mut BTreeSet<String>) {
    let members = object.as_map().into_iter().flatten();
    for (name, value) in members.filter(|(_, value)| !value.is_null()) {
        let (nesting, inner) = match (shape.attribute(name), shape.block(name)) {
            (Some(attribute), _) if attribute.write_only => {
                names.insert(format!("{prefix}{name}"));
                continue;
            }
            (Some(attribute), _) => match &attribute.kind {
                AttributeKind::Nested(nesting, attributes) => (*nesting, Shape::from(attributes)),
                AttributeKind::Type(_) => continue,
            },
            (None, Some(nested)) => (nested.nesting, Shape::from(&nested.block)),
            (None, None) => continue,
        };
        for element in elements(nesting, value) {
            collect(inner, element, &format!("{prefix}{name}."), names);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/write-only-attributes-1.json");
        let uses: WriteOnlyUses = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&uses).unwrap(), fixture.trim_end());
    }

    #[test]
    fn only_a_further_attribute_counts_as_added() {
        let uses = |json| serde_json::from_str::<WriteOnlyUses>(json).unwrap();
        let earlier = uses(r#"{"fewer":["a","b"],"more":["a"],"gone":["a"]}"#);
        let now = uses(r#"{"fewer":["a"],"more":["a","b"],"new":["a"]}"#);
        let added = ["more", "new"].map(|name| name.parse::<Address>().unwrap());
        assert_eq!(now.added_since(&earlier), added);
    }
}
