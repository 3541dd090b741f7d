//! Decides which differences between a record and its object count as drift.

mod comparison;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::HashSet;

use pravo_model::plan::Drift;
use pravo_model::provider::{Providers, Storage};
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
    pub(crate) fn reads_files(&self, providers: &dyn Providers, result: &Value) -> bool {
        self.kind == Kind::Data
            && (self.storage() == Storage::LocalFile
                || providers
                    .input_digest(&self.binding, &self.type_name, result)
                    .is_some())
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
        !comparison.is_same(
            self.value_type(),
            &self.with_current_defaults(recorded, current),
            current,
        )
    }

    /// Whether an object differs from its record in anything but volatile attributes, so that its
    /// provider has to plan it. Only the provider knows whether the difference between null and
    /// empty matters.
    pub(crate) fn needs_plan(&self, recorded: &Value, current: &Value) -> bool {
        match (recorded.as_map(), &self.schema().volatile[..]) {
            (Some(attributes), volatile @ [_, ..]) if !current.is_null() => attributes
                .iter()
                .any(|(name, value)| !volatile.contains(name) && value != current.attribute(name)),
            _ => recorded != current,
        }
    }

    /// Describes the real differences between the `recorded` object and the one `after` a read. A
    /// path is hidden if it is sensitive on either side.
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
        self.comparison(recorded).aligned(
            self.value_type(),
            &self.with_current_defaults(recorded, current),
            current,
        )
    }

    /// Returns the recorded object without the differences in `tags` that only come from changed
    /// default tags.
    ///
    /// A provider with `default_tags` reads an object's tags into the computed `tags_all`, and
    /// reports those that are not defaults as `tags`. So an edit of the defaults changes `tags`,
    /// although the object is the same.
    fn with_current_defaults<'v>(&self, recorded: &'v Value, current: &Value) -> Cow<'v, Value> {
        let mut result = Cow::Borrowed(recorded);
        let old = recorded.attribute("tags");
        let new = current.attribute("tags");
        if old == new
            || self
                .shape()
                .attribute("tags_all")
                .is_none_or(|all| !all.computed)
        {
            return result;
        }

        let is_unchanged = |key: &str| {
            let [old, new] =
                [recorded, current].map(|object| object.attribute("tags_all").attribute(key));
            !old.is_null() && old == new
        };
        let [old, new] = [old, new].map(|tags| tags.as_map().into_iter().flatten());
        let tags = old
            .filter(|(key, _)| !is_unchanged(key))
            .chain(new.filter(|(key, _)| is_unchanged(key)));
        let tags = Value::object(tags.map(|(key, value)| (key.clone(), value.clone())));
        if let Value::Map(attributes) = result.to_mut() {
            attributes.insert("tags".into(), tags);
        }
        result
    }

    /// Builds the comparison for a recorded object. It ignores the provider's bookkeeping
    /// attributes, and the attributes that were added after the record was written.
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
    /// schema version or a default is the only evidence.
    ///
    /// `declared` are the attributes of the current schema, and the result has their dotted paths.
    /// An attribute counts only while the record has no value for it, so that a real change is
    /// never hidden.
    fn added_attributes(
        &self,
        declared: &[attributes::DeclaredAttribute],
        recorded: &Value,
    ) -> HashSet<String> {
        let former_names = self.features().former_names.iter().map(String::as_str);
        let known = std::iter::once(&*self.type_name)
            .chain(former_names)
            .find_map(|name| self.known_attributes.of(self.package(), self.kind, name));
        let is_added = |one: &&attributes::DeclaredAttribute| match known {
            Some(known) if !known.contains(&one.path) => {
                attributes::all_at(self.value_type(), recorded, &one.path, Value::is_zero)
            }
            _ => {
                self.is_upgraded
                    && one.is_computed
                    && attributes::all_at(self.value_type(), recorded, &one.path, Value::is_null)
            }
        };
        // An apply would have recorded a default that the type had then.
        let lacking = self
            .defaults()
            .filter(|path| attributes::all_at(self.value_type(), recorded, path, Value::is_null));
        declared
            .iter()
            .filter(is_added)
            .map(|one| one.path.clone())
            .chain(lacking.cloned())
            .collect()
    }
}
