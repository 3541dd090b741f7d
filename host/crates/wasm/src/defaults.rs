//! The defaults of a type's attributes, for records that were written before it had them.
//!
//! A record cannot say whether an attribute is null because it is new, or because somebody has
//! cleared it. So the defaults are only offered to the provider: `read` starts from them and may
//! report something else, and `plan` gets them only to avoid a replacement.

use std::collections::BTreeMap;

use pravo_model::contract::shape::{Shape, each};
use pravo_model::schema::{AttributeKind, BlockDocs, Nesting};
use pravo_model::{Name, Value, json};

/// The defaults of the attributes of one object, and of the objects nested in it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Defaults {
    values: BTreeMap<Name, Value>,
    nested: BTreeMap<Name, (Nesting, Defaults)>,
}

impl Defaults {
    /// Reads the defaults from the documentation in a schema, or returns `None` if there are none.
    /// `prefix` is the dotted path of the object. A default that does not fit its attribute's type
    /// is ignored.
    pub(crate) fn of(shape: Shape<'_>, docs: &BlockDocs, prefix: &str) -> Option<Self> {
        let mut defaults = Self::default();
        let mut nest = |name: &Name, nesting, shape| {
            if let Some(inner) = Self::of(shape, docs, &format!("{prefix}{name}.")) {
                defaults.nested.insert(name.clone(), (nesting, inner));
            }
        };
        for (name, nested) in shape.blocks() {
            nest(name, nested.nesting, (&nested.block).into());
        }
        for (name, attribute) in shape
            .attributes()
            .filter(|(_, attribute)| !attribute.write_only)
        {
            if let AttributeKind::Nested(nesting, inner) = &attribute.kind {
                nest(name, *nesting, inner.into());
            }
            if attribute.computed
                && let Some(docs) = docs.get(&format!("{prefix}{name}"))
                && let Some(text) = &docs.default
                && let Ok(value) = json::decode_bytes(text.as_bytes(), &attribute.value_type())
            {
                defaults.values.insert(name.clone(), value);
            }
        }
        (!defaults.values.is_empty() || !defaults.nested.is_empty()).then_some(defaults)
    }

    /// Adds the top-level defaults that a plan reveals but the schema does not state: those of
    /// sensitive attributes, and all defaults of a Terraform provider.
    pub(crate) fn add_unstated(
        &mut self,
        shape: Shape<'_>,
        config: &Value,
        planned: &Value,
        is_terraform: bool,
    ) {
        for (name, attribute) in shape.attributes() {
            let value = planned.attribute(name);
            if (is_terraform || attribute.sensitive)
                && attribute.optional
                && attribute.computed
                && config.attribute(name).is_null()
                && !value.is_null()
                && value.is_wholly_known()
            {
                self.values.insert(name.clone(), value.clone());
            }
        }
    }

    /// Returns `object` with defaults in place of nulls, in and below the selected attributes.
    /// Returns `None` if that would change nothing.
    pub(crate) fn fill(&self, object: &Value, selected: &dyn Fn(&str) -> bool) -> Option<Value> {
        let mut changed = BTreeMap::new();
        let entries = object.as_map()?;
        for (name, default) in &self.values {
            if selected(name) && object.attribute(name).is_null() {
                changed.insert(name, default.clone());
            }
        }

        for (name, (nesting, inner)) in self.nested.iter().filter(|(name, _)| selected(name)) {
            let value = changed.get(name).unwrap_or(object.attribute(name));
            let filled = each(*nesting, value, |element| {
                inner
                    .fill(element, &|_| true)
                    .unwrap_or_else(|| element.clone())
            });
            if filled != *value {
                changed.insert(name, filled);
            }
        }
        if changed.is_empty() {
            return None;
        }

        let mut entries = entries.clone();
        for (name, value) in changed {
            entries.insert(name.clone(), value);
        }
        Some(Value::Map(entries))
    }
}
