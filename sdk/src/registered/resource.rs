//! A resource type behind an object-safe trait.

use std::any::Any;
use std::borrow::Cow;
use std::time::Duration;

use pravo_model::provider::{ApplyRequest, CurrentObject, PlanRequest, PlannedObject, Reply};
use pravo_model::schema::timeouts::{
    by_default as default_timeout, configured as configured_timeout,
};
use pravo_model::{Name, Type, Value};

use super::results::ResultOrigin;
use super::upgrade::upgrade;
use super::{Registered, configured_state, failed_reply};
use crate::context::Context;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::nested::{rewrite_fields, with_defaults, without_nulls};
use crate::resource::Resource;
use crate::{recorded, timeouts};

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
            .map(|((result, context), recorded)| {
                self.reply(context, result, ResultOrigin::of_read(&recorded.value))
            })
            .collect()
    }

    fn apply(
        &self,
        request: &ApplyRequest,
        configuration: &dyn Any,
        location: ObjectLocation,
    ) -> Reply<CurrentObject> {
        let configuration = match configured_state(configuration) {
            Ok(configuration) => configuration,
            Err(problems) => return failed_reply(problems),
        };
        if self.changes_only_timeouts(request) {
            return Reply::of(CurrentObject {
                value: request.planned.clone(),
                private: request.private.clone(),
            });
        }

        let origin = ResultOrigin {
            expected: &request.planned,
            record: &request.prior,
        };
        let mut context = Context::with_private(configuration, &request.private);
        context.timeout = self.timeout(request);
        #[cfg(target_arch = "wasm32")]
        let save_checkpoint = |partial: Value, private: &[u8]| {
            let object = self.partial_result(partial, origin);
            crate::guest::save_checkpoint(&object, &self.kind, private);
        };
        #[cfg(target_arch = "wasm32")]
        if !request.planned.is_null() {
            context.save_checkpoint = Some(&save_checkpoint);
        }

        let result = self.apply_change(request, &context, location);
        let mut reply = self.reply(context, result, origin);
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
        configured_state(configuration).map_or_else(failed_reply, |configuration| {
            self.import_object(id, Context::new(configuration))
        })
    }

    fn upgrade(&self, version: u64, stored: &[u8]) -> Reply<Value> {
        upgrade::<R>(&self.kind, version, stored).map_or_else(failed_reply, Reply::of)
    }
}

impl<R: Resource> Registered<R> {
    /// The time limit of a change, as [`Context::timeout`] describes it.
    fn timeout(&self, request: &ApplyRequest) -> Duration {
        match configured_timeout(request) {
            Some(limit) if R::USER_TIMEOUTS => limit,
            _ => default_timeout(R::TIMEOUT_SECONDS),
        }
    }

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

    /// The plan with the write-only values, which are in the configuration only. In an update, it
    /// also has the record's computed values.
    fn decode_planned(&self, request: &ApplyRequest) -> Result<R> {
        let mut planned = Cow::Borrowed(&request.planned);
        if self.has_write_only {
            let config = with_defaults(&self.fields, &request.config);
            planned = Cow::Owned(rewrite_fields(
                &self.fields,
                &planned,
                &config,
                &|field, _, config| {
                    field
                        .attribute
                        .write_only
                        .then(|| field.value_in(config).clone())
                },
            ));
        }
        if self.needs_substitutes && !request.prior.is_null() {
            planned = Cow::Owned(recorded::fill_plan(&self.fields, &planned, &request.prior));
        }
        Ok(self.decode_plan(&planned, &request.config)?)
    }

    /// Whether an update changes nothing but the block `timeouts`, which the service does not know.
    fn changes_only_timeouts(&self, request: &ApplyRequest) -> bool {
        let rest = |object| without_nulls(&self.fields, &timeouts::removed(object));
        R::USER_TIMEOUTS
            && request.planned != request.prior
            && rest(&request.planned) == rest(&request.prior)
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
