//! What the identity in the result of a change says about its object.

use std::collections::BTreeMap;

use pravo_model::Value;
use pravo_model::provider::{ApplyRequest, CurrentObject, Private};
use pravo_model::schema::ResourceSchema;
use serde::de::IgnoredAny;

/// The attributes that identify the resulting object.
pub(super) struct Identity<'a> {
    pub(super) names: Vec<String>,
    schema: &'a ResourceSchema,
    request: &'a ApplyRequest,
    object: &'a Value,
}

impl<'a> Identity<'a> {
    pub(super) fn of(
        schema: &'a ResourceSchema,
        request: &'a ApplyRequest,
        object: &'a CurrentObject,
    ) -> Self {
        let mut names = schema.identity.clone();
        // A provider in Go returns its identity with each object.
        if names.is_empty()
            && let Some(stored) = Private::decode(&object.private).identity
        {
            let parts: BTreeMap<String, IgnoredAny> =
                serde_json::from_slice(&stored.json).unwrap_or_default();
            names.extend(parts.into_keys());
        }
        Self {
            names,
            schema,
            request,
            object: &object.value,
        }
    }

    /// Whether the provider had to compute the identity, but has left all of its attributes empty.
    pub(super) fn is_missing(&self) -> bool {
        let is_empty_in = |object: &Value| {
            self.names
                .iter()
                .all(|name| is_empty(object.attribute(name)))
        };
        let prior = &self.request.prior;
        self.names.iter().any(|name| self.is_computed(name))
            && is_empty_in(self.object)
            && (prior.is_null() || !is_empty_in(prior))
    }

    /// Whether the provider had to compute a part of the identity, and has not reported it.
    pub(super) fn is_incomplete(&self) -> bool {
        self.names.iter().any(|name| {
            let part = self.object.attribute(name);
            self.is_computed(name) && (part.is_null() || part.is_unknown())
        })
    }

    /// Whether the configuration has chosen the identity, so that the object may have existed
    /// before. An ID that the service has issued would show that the object is new.
    pub(super) fn is_configured(&self) -> bool {
        let is_configurable = |name: &str| {
            let attribute = self.schema.block.attributes.get(name);
            attribute.is_some_and(|attribute| attribute.required || attribute.optional)
        };
        let parts = || {
            self.names
                .iter()
                .filter(|name| !is_empty(self.object.attribute(name)))
        };
        parts().any(|name| is_configurable(name) && !self.is_computed(name))
            && !parts().any(|name| !is_configurable(name) && self.is_computed(name))
    }

    fn is_computed(&self, name: &str) -> bool {
        self.request.planned.attribute(name).is_unknown()
    }
}

/// Whether an attribute of an identity has no value. The number zero may be a real ID.
fn is_empty(part: &Value) -> bool {
    part.is_unknown() || (part.is_zero() && !matches!(part, Value::Number(_)))
}

#[cfg(test)]
mod tests {
    use pravo_model::Type;
    use pravo_model::provider::StoredIdentity;
    use pravo_model::schema::{Attribute, AttributeKind};

    use super::*;

    /// Whether the identity is missing, and whether it is configured.
    fn judge(names: &[&str], id: Value, private: Private) -> (bool, bool) {
        let mut schema = ResourceSchema {
            identity: names.iter().map(ToString::to_string).collect(),
            ..ResourceSchema::default()
        };
        let name = Attribute {
            required: true,
            ..Attribute::new(AttributeKind::Type(Type::String))
        };
        schema.block.attributes.insert("name".into(), name);
        let with = |id| Value::object([("name", "books".into()), ("id", id)]);
        let request = ApplyRequest {
            prior: Value::Null,
            planned: with(Value::Unknown),
            config: with(Value::Null),
            private: Vec::new(),
        };
        let object = CurrentObject {
            value: with(id),
            private: private.encode(),
        };
        let identity = Identity::of(&schema, &request, &object);
        (identity.is_missing(), identity.is_configured())
    }

    #[test]
    fn only_an_issued_id_shows_that_an_object_is_new() {
        for (names, id, expected) in [
            (&[][..], Value::Null, (false, false)),
            (&["id"], Value::Null, (true, false)),
            (&["id"], Value::Unknown, (true, false)),
            (&["id"], "".into(), (true, false)),
            (&["id"], 0.into(), (false, false)),
            (&["name"], "7".into(), (false, true)),
            (&["name", "id"], "".into(), (false, true)),
            (&["name", "id"], "7".into(), (false, false)),
        ] {
            assert_eq!(
                judge(names, id.clone(), Private::default()),
                expected,
                "{names:?} {id:?}"
            );
        }
    }

    #[test]
    fn a_provider_in_go_declares_its_identity_with_the_object() {
        for (json, expected) in [
            (r#"{"name":"books"}"#, (false, true)),
            (r#"{"id":""}"#, (true, false)),
        ] {
            let identity = Some(StoredIdentity {
                version: 0,
                json: json.into(),
            });
            let private = Private {
                identity,
                ..Private::default()
            };
            assert_eq!(judge(&[], "".into(), private), expected);
        }
    }
}
