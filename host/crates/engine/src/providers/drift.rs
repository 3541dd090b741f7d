//! Decides which differences between a record and its object count as drift.

mod comparison;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use pravo_model::plan::Drift;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::{Path, Value};

use self::comparison::Comparison;
use crate::bodies::Body;
use crate::providers::subject::Subject;
use crate::records::attributes;
use crate::secrets::marks;

impl Subject {
    /// Whether this is a data source whose result comes from the project's files. Those change like
    /// the code does, so a new result is not drift.
    pub(crate) fn only_reads_files(&self) -> bool {
        self.kind == Kind::Data && self.storage() == Storage::LocalFile
    }

    /// Whether an object differs from its record in a way that is worth reporting.
    pub(crate) fn has_drifted(&self, recorded: &Value, current: &Value) -> bool {
        if recorded.is_null() || current.is_null() || !self.needs_plan(recorded, current) {
            return recorded.is_null() != current.is_null();
        }
        let mut comparison = self.comparison(recorded);
        comparison
            .ignored
            .extend(self.schema().volatile.iter().map(ToString::to_string));
        !comparison.is_same(self.value_type(), recorded, current)
    }

    /// Whether the result of a read requires a plan. Only the provider knows whether the difference
    /// between null and empty matters.
    pub(crate) fn needs_plan(&self, recorded: &Value, current: &Value) -> bool {
        match (recorded.as_map(), &self.schema().volatile[..]) {
            (Some(attributes), volatile @ [_, ..]) if !current.is_null() => attributes
                .iter()
                .any(|(name, value)| !volatile.contains(name) && value != current.attribute(name)),
            _ => recorded != current,
        }
    }

    /// The real differences between a record and its object. A path is hidden if it is sensitive on
    /// either side.
    pub(crate) fn drift(
        &self,
        recorded: Value,
        after: Value,
        marks: &[Path],
        body: Option<&Body>,
    ) -> Drift {
        let before = if after.is_null() {
            recorded
        } else {
            self.aligned(&recorded, &after)
        };
        let unseen = self.unseen_drift(&before, &after, body);
        let sensitive = marks::union([
            marks,
            &unseen,
            &self.sensitive(&before),
            &self.sensitive(&after),
        ]);
        Drift {
            address: self.address().clone(),
            kind: self.kind,
            type_name: self.type_name.to_string(),
            before,
            after,
            sensitive,
        }
    }

    /// The recorded object, with the current values wherever the difference is not drift.
    pub(crate) fn aligned(&self, recorded: &Value, current: &Value) -> Value {
        self.comparison(recorded)
            .aligned(self.value_type(), recorded, current)
    }

    fn comparison(&self, recorded: &Value) -> Comparison {
        let declared = attributes::of(self.shape());
        let is_bookkeeping = |path: &str| {
            path.rsplit('.')
                .next()
                .is_some_and(|name| self.bookkeeping().contains(&name))
        };
        let mut ignored = self.added_attributes(&declared, recorded);
        ignored.extend(
            declared
                .into_iter()
                .filter(|one| one.is_read_only && is_bookkeeping(&one.path))
                .map(|one| one.path),
        );
        Comparison {
            has_loose_values: self.behaviour().has_loose_values,
            ignored,
        }
    }

    /// The attributes that an upgrade of the provider has added since the record was written, so
    /// that the first read fills them in. If the state does not list the type's attributes, a new
    /// schema version is the only evidence.
    fn added_attributes(
        &self,
        declared: &[attributes::Declared],
        recorded: &Value,
    ) -> HashSet<String> {
        let known = self
            .known_attributes
            .of(self.package(), self.kind, &self.type_name);
        let is_added = |one: &&attributes::Declared| match known {
            Some(known) if !known.contains(&one.path) => {
                attributes::all_at(self.value_type(), recorded, &one.path, Value::is_zero)
            }
            _ => {
                self.is_upgraded
                    && one.is_computed
                    && attributes::all_at(self.value_type(), recorded, &one.path, Value::is_null)
            }
        };
        declared
            .iter()
            .filter(is_added)
            .map(|one| one.path.clone())
            .collect()
    }
}
