//! Serves a list as the data source that [`listing`] describes.

use std::any::Any;

use pravo_model::contract::shape::known_part;
use pravo_model::provider::Reply;
use pravo_model::schema::{ResourceSchema, listing};
use pravo_model::{Type, Value};

use super::results::ResultOrigin;
use super::{AnyDataSource, Registered, run_with_context};
use crate::{AttributeValue, Context, Diagnostics, List, Listed, Result};

pub(crate) struct RegisteredList<R: List> {
    resource: Registered<R>,
    filter: Registered<R::Filter>,
    kind: Type,
}

impl<R: List> RegisteredList<R> {
    /// The list, and the schema of its filter.
    pub(crate) fn new() -> (Self, ResourceSchema) {
        let (resource, resource_schema) = Registered::named();
        let (filter, schema) = Registered::new();
        let kind = listing::value_type(&schema.block, &resource_schema.block);
        (
            Self {
                resource,
                filter,
                kind,
            },
            schema,
        )
    }

    fn list(&self, request: &Value, context: &Context<'_, R::Configuration>) -> Result<Value> {
        let problems = self.validate(request);
        if problems.has_errors() {
            return Err(problems);
        }
        for warning in problems.0 {
            context.warn(warning);
        }
        let filter = self.filter.decode_config(request.attribute("filter"))?;
        let limit = i64::from_value(request.attribute("limit"))?;
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let result = |Listed { id, name, object }: Listed<R>| {
            Value::object([
                ("id", Value::string(id)),
                ("name", Value::string(name)),
                (
                    "object",
                    known_part(&self.resource.result(object.to_value(), ResultOrigin::NONE)),
                ),
            ])
        };
        let found = R::list(filter, limit, context)?.into_iter().take(limit);
        Ok(Value::object([
            ("filter", Value::Null),
            ("limit", Value::Null),
            ("results", Value::List(found.map(result).collect())),
        ]))
    }
}

impl<R: List> AnyDataSource for RegisteredList<R> {
    fn kind(&self) -> &Type {
        &self.kind
    }

    fn validate(&self, request: &Value) -> Diagnostics {
        self.filter.check_fields(request.attribute("filter"))
    }

    fn read(&self, request: &Value, configuration: &dyn Any) -> Reply<Value> {
        run_with_context(
            configuration,
            |context| self.list(request, context),
            |value| value,
            |_| Value::Null,
        )
    }
}
