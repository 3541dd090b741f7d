//! The mock that a `.tftest.hcl` file asks for. Tests rely on Terraform's values: zero, false,
//! empty collections and arbitrary strings. It never replaces an object.

use std::cell::Cell;
use std::sync::Arc;

use async_trait::async_trait;
use pravo_diag::Diagnostic;
use pravo_model::contract::shape::{Shape, without_write_only};
use pravo_model::provider::{
    ApplyRequest, Called, CurrentObject, OpenedEphemeral, PlanRequest, PlannedObject, Progress,
    Provider, ProviderFailure, Reply, StoredObject, Subject,
};
use pravo_model::schema::{Kind, ProviderSchema};
use pravo_model::{Address, Entries, Type, Value, json};
use pravo_terraform::test_run::MockedObject;

use super::Mocks;
use super::made_up::Seed;
use super::object::{ComputedSlot, rewrite};
use super::originals::unavailable;
use super::provider::{current, error, reply};

/// The length of a string that is made up.
const LENGTH: usize = 8;

#[derive(Clone)]
pub(super) struct TerraformMock {
    mocks: Mocks,
    package: String,
    schema: Arc<ProviderSchema>,
    /// Set by [`Provider::for_address`].
    address: Option<Address>,
}

impl TerraformMock {
    pub(super) fn new(mocks: Mocks, package: &str, schema: Arc<ProviderSchema>) -> Self {
        Self {
            mocks,
            package: package.to_owned(),
            schema,
            address: None,
        }
    }

    /// What the test file says about the object at this mock's address.
    fn given(&self) -> MockedObject {
        let run = self.mocks.session().run.clone();
        let found = run.zip(self.address.as_ref());
        found
            .map(|(run, address)| run.object(address))
            .unwrap_or_default()
    }

    fn shape(&self, kind: Kind, type_name: &str) -> Result<Shape<'_>, Diagnostic> {
        let found = self.schema.get(kind, type_name);
        found
            .map(|found| Shape::from(&found.block))
            .ok_or_else(|| error(format!("there is no type {type_name}")))
    }

    /// Gives a value to each computed attribute for which `lacks_value` holds. Fails if a value
    /// from the test has the wrong type.
    fn fill(
        &self,
        shape: Shape<'_>,
        object: &Value,
        lacks_value: fn(&Value) -> bool,
    ) -> Result<Value, Diagnostic> {
        let given = self.given().values;
        let mismatch = Cell::new(None);
        let value = |slot: &ComputedSlot<'_>| {
            let kind = slot.attribute.value_type();
            let value = lacks_value(slot.value).then(|| complete(slot.given, &kind, slot.seed))?;
            if value.is_none() {
                mismatch.set(Some(format!(
                    "the test's value for {} is not of type {kind}",
                    slot.path
                )));
            }
            value
        };
        let seed = Seed::of(self.address.as_ref().map(Address::as_str));
        let filled = rewrite(shape, object, "", &given, seed, &value);
        match mismatch.into_inner() {
            Some(summary) => Err(error(summary)),
            None => Ok(without_write_only(shape, &filled)),
        }
    }

    /// Plans as Terraform's mock does. A null configuration is a deletion, and an update keeps the
    /// proposed value. The computed attributes of a new object are unknown, unless the test asks
    /// for their values during the plan.
    fn plan_one(
        &self,
        type_name: &str,
        request: &PlanRequest,
    ) -> Result<PlannedObject, Diagnostic> {
        let shape = self.shape(Kind::Resource, type_name)?;
        let proposed = &request.proposed;
        let planned = if request.config.is_null() {
            Value::Null
        } else if !request.prior.is_null() {
            without_write_only(shape, proposed)
        } else if self.given().is_known_in_plan {
            self.fill(shape, proposed, Value::is_null)?
        } else {
            let unknown = |slot: &ComputedSlot<'_>| slot.value.is_null().then_some(Value::Unknown);
            without_write_only(
                shape,
                &rewrite(shape, proposed, "", &Value::Null, Seed::of(()), &unknown),
            )
        };
        Ok(PlannedObject {
            planned,
            requires_replace: Vec::new(),
            private: Vec::new(),
        })
    }
}

/// Converts the value that the test gives to the type `kind`, and makes up what is missing. Returns
/// `None` if the given value does not fit the type.
///
/// `given` is `None` if the test says nothing, which gives Terraform's default for the type. An
/// explicit null stays null.
fn complete(given: Option<&Value>, kind: &Type, seed: Seed) -> Option<Value> {
    let elements = |given: &[Value], kinds: &mut dyn Iterator<Item = &Type>| {
        let typed = given.iter().zip(kinds).enumerate();
        typed
            .map(|(index, (one, kind))| complete(Some(one), kind, seed.and(index)))
            .collect::<Option<Vec<_>>>()
    };

    Some(match (kind, given) {
        (_, Some(Value::Null)) | (Type::Dynamic, None) => Value::Null,
        (Type::Bool, None) => false.into(),
        (Type::Number, None) => Value::integer(0),
        (Type::String, None) => seed.hex(LENGTH).into(),
        (Type::List(_) | Type::Set(_), None) => Value::List(Vec::new()),
        (Type::Map(_), None) => Value::Map(Entries::new()),
        (Type::Tuple(kinds), None) => Value::List(
            kinds
                .iter()
                .map(|kind| complete(None, kind, seed))
                .collect::<Option<_>>()?,
        ),
        (Type::Object(kinds), None | Some(Value::Map(_))) => {
            let attribute = |(name, kind): (&pravo_model::Name, &Type)| {
                let given = given
                    .and_then(Value::as_map)
                    .and_then(|given| given.get(name));
                Some((name.clone(), complete(given, kind, seed.and(name))?))
            };
            Value::Map(kinds.iter().map(attribute).collect::<Option<_>>()?)
        }
        (Type::Dynamic, Some(value))
        | (Type::Bool, Some(value @ Value::Bool(_)))
        | (Type::Number, Some(value @ Value::Number(_)))
        | (Type::String, Some(value @ Value::String(_))) => value.clone(),
        (Type::Bool, Some(Value::String(text))) => Value::Bool(text.parse().ok()?),
        (Type::Number, Some(Value::String(text))) => Value::Number(text.parse().ok()?),
        (Type::String, Some(Value::Bool(truth))) => truth.to_string().into(),
        (Type::String, Some(Value::Number(number))) => number.to_string().into(),
        (Type::List(kind), Some(Value::List(given))) => {
            Value::List(elements(given, &mut std::iter::repeat(&**kind))?)
        }
        (Type::Set(kind), Some(Value::List(given))) => {
            Value::set(elements(given, &mut std::iter::repeat(&**kind))?)
        }
        (Type::Tuple(kinds), Some(Value::List(given))) if kinds.len() == given.len() => {
            Value::List(elements(given, &mut kinds.iter())?)
        }
        (Type::Map(kind), Some(Value::Map(given))) => {
            let entry = |(key, value): (&pravo_model::Name, _)| {
                Some((key.clone(), complete(Some(value), kind, seed.and(key))?))
            };
            Value::Map(given.iter().map(entry).collect::<Option<_>>()?)
        }
        // An object for a collection of objects describes each of its elements, and there are none.
        (Type::List(kind) | Type::Set(kind), Some(Value::Map(_)))
            if matches!(**kind, Type::Object(_)) =>
        {
            Value::List(Vec::new())
        }
        (_, Some(_)) => return None,
    })
}

#[async_trait]
impl Provider for TerraformMock {
    fn for_address(&self, address: &Address) -> Option<Arc<dyn Provider>> {
        Some(Arc::new(Self {
            address: Some(address.clone()),
            ..self.clone()
        }))
    }

    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::clone(&self.schema))
    }

    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()> {
        match (&subject, self.mocks.0.originals.get()) {
            (Subject::Body(..), Some(originals)) => {
                let real = originals.get(&self.package).await?;
                real.validate(subject, config).await
            }
            _ => Ok(Reply::of(())),
        }
    }

    async fn configure(&self, _: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        let schema = self.schema.get(Kind::Resource, &stored.type_name);
        let kind = schema.map_or(Type::Dynamic, |schema| schema.block.value_type());
        let decoded = json::decode_bytes(&stored.json, &kind);
        Ok(reply(decoded.map_err(|problem| {
            error(format!("the record does not match the schema: {problem}"))
        })))
    }

    async fn read(
        &self,
        _: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        Ok(objects.iter().cloned().map(Reply::of).collect())
    }

    async fn plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        Ok(requests
            .iter()
            .map(|request| reply(self.plan_one(type_name, request)))
            .collect())
    }

    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        _: Progress,
    ) -> Called<CurrentObject> {
        let shape = self.shape(Kind::Resource, type_name);
        let applied = shape.and_then(|shape| self.fill(shape, &request.planned, Value::is_unknown));
        Ok(reply(applied.map(current)))
    }

    async fn import(&self, type_name: &str, _: &str) -> Called<CurrentObject> {
        if !self.given().is_overridden {
            let refusal = error("a mock cannot import an object");
            return Ok(reply(Err(
                refusal.with_help("add an override_resource block for it")
            )));
        }
        let shape = self.shape(Kind::Resource, type_name);
        let empty = Value::Map(Entries::new());
        Ok(reply(
            shape
                .and_then(|shape| self.fill(shape, &shape.complete(&empty), Value::is_null))
                .map(current),
        ))
    }

    async fn import_identity(&self, type_name: &str, _: &Value) -> Called<CurrentObject> {
        self.import(type_name, "").await
    }

    async fn read_data(&self, type_name: &str, config: &Value) -> Called<Value> {
        Ok(reply(self.shape(Kind::Data, type_name).and_then(|shape| {
            self.fill(shape, config, Value::is_null)
        })))
    }

    async fn open(&self, type_name: &str, config: &Value) -> Called<OpenedEphemeral> {
        let filled = self
            .shape(Kind::Ephemeral, type_name)
            .and_then(|shape| self.fill(shape, config, Value::is_null));
        Ok(reply(filled.map(opened)))
    }

    async fn renew(&self, _: &str, _: &[u8]) -> Called<OpenedEphemeral> {
        Ok(Reply::of(opened(Value::Null)))
    }

    async fn close(&self, _: &str, _: &[u8]) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        let Some(originals) = self.mocks.0.originals.get() else {
            return Err(unavailable("a pull request may run only mocks".to_owned()));
        };
        let real = originals.get(&self.package).await?;
        real.call_function(name, arguments).await
    }

    async fn stop(&self) {}

    async fn shutdown(&self) {}
}

fn opened(value: Value) -> OpenedEphemeral {
    OpenedEphemeral {
        value,
        private: Vec::new(),
        renew_after: None,
    }
}
