//! The data sources that a resource type yields: one for a single object, and one for its list.

use std::any::Any;
use std::collections::BTreeMap;

use pravo_model::contract::shape::known_part;
use pravo_model::json::plain;
use pravo_model::provider::Reply;
use pravo_model::schema::{Attribute, AttributeKind, Block, BlockDocs, Nesting, ResourceSchema};
use pravo_model::{Name, Type, Value};

use super::results::ResultOrigin;
use super::{AnyDataSource, Registered, run_with_context};
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::nested::{with_defaults, without_fields};
use crate::object::{Field, completed};
use crate::{Context, List, Resource};

/// The attribute of a list's data source that has the objects.
const ITEMS: &str = "items";

/// The most objects that the data source of a list returns.
const MAX_ITEMS: usize = 100_000;

/// The data source that reads one object of a resource type by its identity.
pub(crate) struct ObjectLookup<R> {
    resource: Registered<R>,
    kind: Type,
}

impl<R: Resource> ObjectLookup<R> {
    /// The data source, and its schema.
    pub(crate) fn new() -> (Self, ResourceSchema) {
        let (resource, _) = Registered::<R>::named();
        let mut attributes = read_only_attributes(&resource.fields);
        for field in resource.fields.iter().filter(|field| field.identifies) {
            // An argument is optional only if the resource does not need a value either.
            let is_optional = field.attribute.optional && !field.is_computed_by_provider();
            let argument = Attribute {
                required: !is_optional,
                optional: is_optional,
                computed: field.default.is_some(),
                ..field.attribute.clone()
            };
            attributes.insert(Name::new_static(field.name), argument);
        }

        let mut schema = ResourceSchema {
            block: Block {
                attributes,
                description: format!("Reads an existing {}.", R::NAME),
                deprecated: R::DEPRECATED.map(str::to_owned),
                ..Block::default()
            },
            ..ResourceSchema::default()
        };
        schema.sensitive_rules = resource_schema::<R>().sensitive_rules;
        let kind = schema.block.value_type();
        (Self { resource, kind }, schema)
    }

    /// The defaults and allowed values of the arguments.
    pub(crate) fn docs(&self) -> BlockDocs {
        let mut docs = self.resource.docs();
        docs.retain(|path, _| self.identity().any(|field| field.name == path));
        for argument in docs.values_mut() {
            argument.forces_replacement = false;
        }
        docs
    }

    fn identity(&self) -> impl Iterator<Item = &Field> {
        self.resource.fields.iter().filter(|field| field.identifies)
    }

    fn look_up(&self, config: &Value, context: &Context<'_, R::Configuration>) -> Result<Value> {
        let fields = &self.resource.fields;
        let asked = completed(fields, config);
        let found = R::read_all(vec![(self.resource.decode(&asked)?, context)]).pop();
        let Some(object) = found.transpose()?.flatten() else {
            return Err(self.not_found(&asked));
        };

        let object = self
            .resource
            .result(object.to_value(), ResultOrigin::of_read(&asked));
        let mut result = readable_part(fields, &object);
        copy_arguments(config, &mut result);
        Ok(result)
    }

    fn not_found(&self, asked: &Value) -> Diagnostics {
        let identity: Vec<String> = self
            .identity()
            .map(|field| {
                format!(
                    " with {} {}",
                    field.name,
                    plain::to_text(field.value_in(asked))
                )
            })
            .collect();
        let detail = format!(
            "The service has no {}{}. Correct the arguments, or create the object first.",
            R::NAME,
            identity.join(" and")
        );
        Diagnostic::error("No such object", detail).into()
    }
}

impl<R: Resource> AnyDataSource for ObjectLookup<R> {
    fn kind(&self) -> &Type {
        &self.kind
    }

    fn validate(&self, config: &Value) -> Diagnostics {
        self.resource.check_fields(config)
    }

    fn read(&self, config: &Value, configuration: &dyn Any) -> Reply<Value> {
        run_with_context(
            configuration,
            |context| self.look_up(config, context),
            |value| value,
            |_| Value::Null,
        )
    }
}

/// The data source that lists the objects of a resource type.
pub(crate) struct ListLookup<R: List> {
    resource: Registered<R>,
    filter: Registered<R::Filter>,
    kind: Type,
}

impl<R: List> ListLookup<R> {
    /// The data source, and its schema.
    pub(crate) fn new() -> (Self, ResourceSchema) {
        let (resource, _) = Registered::<R>::named();
        let (filter, mut schema) = Registered::<R::Filter>::new();

        let elements = AttributeKind::Nested(Nesting::List, read_only_attributes(&resource.fields));
        let items = Attribute {
            computed: true,
            // The rules for secrets in dynamic values cannot reach into the elements of a list.
            sensitive: !resource_schema::<R>().sensitive_rules.is_empty(),
            description: "The objects, sorted by their import IDs.".to_owned(),
            ..Attribute::new(elements)
        };
        schema
            .block
            .attributes
            .insert(Name::new_static(ITEMS), items);
        schema.block.description = format!("Lists the existing objects of the type {}.", R::NAME);

        let kind = schema.block.value_type();
        (
            Self {
                resource,
                filter,
                kind,
            },
            schema,
        )
    }

    /// The defaults and allowed values of the filter.
    pub(crate) fn docs(&self) -> BlockDocs {
        self.filter.docs()
    }

    fn list(&self, config: &Value, context: &Context<'_, R::Configuration>) -> Result<Value> {
        let mut found = R::list(self.filter.decode_config(config)?, MAX_ITEMS + 1, context)?;

        // Resources may be made from the list, so a shortened list would delete some of them.
        if found.len() > MAX_ITEMS {
            let detail = format!("More than {MAX_ITEMS} objects match. Use a narrower filter.");
            return Err(Diagnostic::error("Too many objects", detail).into());
        }

        // A service's order may vary, which would show up as a change wherever the list is used.
        found.sort_by(|one, other| one.id.cmp(&other.id));
        let items = found.into_iter().map(|listed| {
            let object = self
                .resource
                .result(listed.object.to_value(), ResultOrigin::NONE);
            readable_part(&self.resource.fields, &object)
        });

        let mut result = Value::object([(ITEMS, Value::List(items.collect()))]);
        copy_arguments(&with_defaults(&self.filter.fields, config), &mut result);
        Ok(result)
    }
}

impl<R: List> AnyDataSource for ListLookup<R> {
    fn kind(&self) -> &Type {
        &self.kind
    }

    fn validate(&self, config: &Value) -> Diagnostics {
        self.filter.check_fields(config)
    }

    fn read(&self, config: &Value, configuration: &dyn Any) -> Reply<Value> {
        run_with_context(
            configuration,
            |context| self.list(config, context),
            |value| value,
            |_| Value::Null,
        )
    }
}

/// The schema of a resource type, with the changes of its own `schema` method.
fn resource_schema<R: Resource>() -> ResourceSchema {
    let (_, mut schema) = Registered::<R>::named();
    R::schema(&mut schema);
    schema
}

/// Whether the service never returns the attribute for an existing object.
fn is_unreadable(field: &Field) -> bool {
    field.attribute.write_only || field.is_issued_once
}

/// The attributes of a resource as the results of a data source.
fn read_only_attributes(fields: &[Field]) -> BTreeMap<Name, Attribute> {
    let read_only = |field: &Field| {
        let kind = match field.nesting() {
            Some(nesting) => AttributeKind::Nested(nesting, read_only_attributes(&field.nested)),
            None => field.attribute.kind.clone(),
        };
        let attribute = Attribute {
            kind,
            required: false,
            optional: false,
            computed: true,
            ..field.attribute.clone()
        };
        (Name::new_static(field.name), attribute)
    };
    let readable = fields.iter().filter(|field| !is_unreadable(field));
    readable.map(read_only).collect()
}

fn readable_part(fields: &[Field], object: &Value) -> Value {
    known_part(&without_fields(fields, object, is_unreadable))
}

/// A data source has to return its arguments as the user has written them.
fn copy_arguments(config: &Value, result: &mut Value) {
    if let (Value::Map(arguments), Value::Map(attributes)) = (config, result) {
        for (name, value) in arguments.iter().filter(|(_, value)| !value.is_null()) {
            attributes.insert(name.clone(), value.clone());
        }
    }
}
