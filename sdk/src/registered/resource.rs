//! A resource type behind an object-safe trait.

use std::any::Any;

use pravo_model::contract::shape::{each, known_part};
use pravo_model::provider::{ApplyRequest, CurrentObject, PlanRequest, PlannedObject, Reply};
use pravo_model::{Name, Type, Value, json};

use super::{Registered, configured_state, failed_reply};
use crate::context::Context;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::nested::{keep_equivalent_spelling, rewrite_fields, with_defaults, without_fields};
use crate::resource::Resource;
use crate::rounding::restore_exact_numbers;

/// Where the objects of a type exist: in a remote service, or only in the record or a local file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ObjectLocation {
    Service,
    Local,
}

/// A resource type.
pub(crate) trait AnyResource {
    fn kind(&self) -> &Type;
    fn validate(&self, config: &Value) -> Diagnostics;
    /// Without a configuration, hooks that take a context are not called.
    fn plan(
        &self,
        requests: &[PlanRequest],
        configuration: Option<&dyn Any>,
    ) -> Vec<Reply<PlannedObject>>;
    fn read(&self, objects: &[CurrentObject], configuration: &dyn Any)
    -> Vec<Reply<CurrentObject>>;
    fn apply(
        &self,
        request: &ApplyRequest,
        configuration: &dyn Any,
        location: ObjectLocation,
    ) -> Reply<CurrentObject>;
    fn import(&self, id: &str, configuration: &dyn Any) -> Reply<CurrentObject>;
    fn upgrade(&self, version: u64, json: &[u8]) -> Reply<Value>;
}

impl<R: Resource> AnyResource for Registered<R> {
    fn kind(&self) -> &Type {
        &self.kind
    }

    fn validate(&self, config: &Value) -> Diagnostics {
        self.check(config, R::validate)
    }

    fn plan(
        &self,
        requests: &[PlanRequest],
        configuration: Option<&dyn Any>,
    ) -> Vec<Reply<PlannedObject>> {
        match configuration.map(configured_state).transpose() {
            Ok(configuration) => self.plan_all(requests, configuration),
            Err(problems) => vec![failed_reply(problems); requests.len()],
        }
    }

    fn read(
        &self,
        objects: &[CurrentObject],
        configuration: &dyn Any,
    ) -> Vec<Reply<CurrentObject>> {
        let configuration = match configured_state(configuration) {
            Ok(configuration) => configuration,
            Err(problems) => return vec![failed_reply(problems); objects.len()],
        };
        let contexts: Vec<_> = objects
            .iter()
            .map(|object| Context::with_private(configuration, &object.private))
            .collect();

        // Only the objects that can be decoded are passed on. The others keep their place in
        // `decoded`, so that each reply is at the position of its object.
        let mut asked = Vec::with_capacity(objects.len());
        let mut decoded = Vec::with_capacity(objects.len());
        for (object, context) in objects.iter().zip(&contexts) {
            match self.decode(&object.value) {
                Ok(typed) => {
                    asked.push((typed, context));
                    decoded.push(Ok(()));
                }
                Err(mismatch) => decoded.push(Err(mismatch)),
            }
        }

        let mut answers = R::read_all(asked).into_iter();
        let results = decoded.into_iter().map(|decoded| match decoded {
            Ok(()) => answers.next().unwrap_or_else(|| Err(missing_result())),
            Err(mismatch) => Err(Diagnostics::from(mismatch)),
        });
        results
            .zip(contexts)
            .zip(objects)
            .map(|((result, context), recorded)| self.reply(context, result, &recorded.value))
            .collect()
    }

    fn apply(
        &self,
        request: &ApplyRequest,
        configuration: &dyn Any,
        location: ObjectLocation,
    ) -> Reply<CurrentObject> {
        let mut reply = self.run_with_context(
            configuration,
            &request.private,
            &request.planned,
            |context| self.apply_change(request, context, location),
        );
        if !reply.has_errors()
            && let Some(object) = &reply.value
        {
            reply
                .diagnostics
                .extend(left_unknown(R::NAME, &object.value));
        }
        reply
    }

    fn import(&self, id: &str, configuration: &dyn Any) -> Reply<CurrentObject> {
        self.run_with_context(configuration, &[], &Value::Null, |context| {
            R::import(id, context).map(Some)
        })
    }

    fn upgrade(&self, version: u64, stored: &[u8]) -> Reply<Value> {
        upgrade::<R>(&self.kind, version, stored).map_or_else(failed_reply, Reply::of)
    }
}

impl<R: Resource> Registered<R> {
    /// Calls the type's `delete`, `create` or `update`. Returns `None` after a deletion.
    fn apply_change(
        &self,
        request: &ApplyRequest,
        context: &Context<'_, R::Configuration>,
        location: ObjectLocation,
    ) -> Result<Option<R>> {
        // The default methods change only the record, which would leave a service's object as it
        // is.
        let check_implemented = |method: &str| {
            if location == ObjectLocation::Service && context.ran_default.get() {
                Err(not_implemented(R::NAME, method))
            } else {
                Ok(())
            }
        };

        if request.planned.is_null() {
            let recorded = self.decode(&request.prior)?;
            if !R::is_kept(&recorded) {
                R::delete(recorded, context)?;
                check_implemented("delete")?;
            }
            return Ok(None);
        }

        let planned = self.decode_planned(request)?;
        if request.prior.is_null() {
            return R::create(planned, context).map(Some);
        }

        let updated = R::update(self.decode(&request.prior)?, planned, context)?;
        check_implemented("update")?;
        Ok(Some(updated))
    }

    fn run_with_context(
        &self,
        configuration: &dyn Any,
        private: &[u8],
        expected: &Value,
        operation: impl FnOnce(&Context<'_, R::Configuration>) -> Result<Option<R>>,
    ) -> Reply<CurrentObject> {
        configured_state(configuration).map_or_else(failed_reply, |configuration| {
            let context = Context::with_private(configuration, private);
            let result = operation(&context);
            self.reply(context, result, expected)
        })
    }

    /// Converts the result of an operation into its reply. `expected` is the plan or the record
    /// that the operation has started from, whose exact numbers and spellings are kept.
    fn reply(
        &self,
        context: Context<'_, R::Configuration>,
        result: Result<Option<R>>,
        expected: &Value,
    ) -> Reply<CurrentObject> {
        let private = context.private();
        let Reply { value, diagnostics } = context.finish(
            result.map(|object| object.map_or(Value::Null, |object| object.to_value())),
            |partial| partial,
        );
        Reply {
            value: value.map(|value| CurrentObject {
                value: self.storable(keep_equivalent_spelling(
                    &self.fields,
                    restore_exact_numbers(value, expected),
                    expected,
                )),
                private,
            }),
            diagnostics,
        }
    }

    /// The plan with the write-only values, which are in the configuration only.
    fn decode_planned(&self, request: &ApplyRequest) -> Result<R> {
        if !self.has_write_only {
            return Ok(self.decode_plan(&request.planned, &request.config)?);
        }
        let config = with_defaults(&self.fields, &request.config);
        let planned = rewrite_fields(
            &self.fields,
            &request.planned,
            &config,
            &|field, _, config| {
                field
                    .attribute
                    .write_only
                    .then(|| field.value_in(config).clone())
            },
        );
        Ok(self.decode_plan(&planned, &request.config)?)
    }

    /// A result without write-only values. Nested computed attributes that were not filled in are
    /// null.
    pub(super) fn storable(&self, mut value: Value) -> Value {
        if self.has_write_only {
            value = without_fields(&self.fields, &value, |field| field.attribute.write_only);
        }
        let Value::Map(attributes) = &mut value else {
            return value;
        };
        for field in &self.fields {
            if field.attribute.write_only {
                attributes.insert(Name::new_static(field.name), Value::Null);
            } else if let Some(nesting) = field.nesting()
                && let Some(inner) = attributes
                    .get_mut(field.name)
                    .filter(|inner| !inner.is_unknown() && !inner.is_wholly_known())
            {
                *inner = each(nesting, inner, known_part);
            }
        }
        value
    }
}

fn missing_result() -> Diagnostics {
    Diagnostic::error(
        "Missing result",
        "read_all returned fewer results than objects. This is a bug in the provider.",
    )
    .into()
}

fn not_implemented(type_name: &str, method: &str) -> Diagnostics {
    let detail = format!(
        "The object in the service was left as it is. The provider has to implement `{method}`, \
         even if there is nothing to do."
    );
    Diagnostic::error(format!("{type_name} has no {method}"), detail).into()
}

/// An error for every attribute of a result that is not wholly known.
fn left_unknown(type_name: &str, value: &Value) -> Vec<Diagnostic> {
    let unknown = value
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(_, value)| !value.is_wholly_known());
    let error = |name: &Name| {
        let detail = format!(
            "{type_name} must set every attribute by the end of the operation, but {name} is \
             still unknown. This is a bug in the provider."
        );
        Diagnostic::error("Provider returned an unknown value", detail).at_attribute(name)
    };
    unknown.map(|(name, _)| error(name)).collect()
}

/// Upgrades a stored object to the current schema. Removed attributes are dropped, and missing ones
/// are null.
fn upgrade<R: Resource>(kind: &Type, version: u64, stored: &[u8]) -> Result<Value> {
    let broken =
        |detail: String| Diagnostic::error("Unable to Read Previously Saved State", detail);
    let mut stored = pravo_model::json::parse(stored)
        .map_err(|error| broken(format!("The record is not valid JSON: {error}.")))?;
    if !stored.is_object() {
        return Err(broken("The record is not a JSON object.".to_owned()).into());
    }

    if version != R::VERSION {
        stored = R::upgrade(version, stored)?;
    }
    drop_removed(&mut stored, kind);
    json::decode(&stored, kind).map_err(|error| {
        broken(format!("The record does not fit {}: {error}.", R::NAME))
            .at(error.path.clone())
            .into()
    })
}

/// Drops the attributes that the type no longer has, at every depth.
fn drop_removed(stored: &mut serde_json::Value, kind: &Type) {
    use serde_json::Value::{Array, Object};
    match (stored, kind) {
        (Object(attributes), Type::Object(kinds)) => {
            attributes.retain(|name, value| {
                let Some(kind) = kinds.get(name.as_str()) else {
                    return false;
                };
                drop_removed(value, kind);
                true
            });
        }
        (Object(entries), Type::Map(kind)) => entries
            .values_mut()
            .for_each(|entry| drop_removed(entry, kind)),
        (Array(elements), Type::List(kind) | Type::Set(kind)) => elements
            .iter_mut()
            .for_each(|element| drop_removed(element, kind)),
        _ => {}
    }
}
