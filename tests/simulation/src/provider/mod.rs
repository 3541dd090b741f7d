//! The provider between the engine and the cloud. Its calls take time, and fail when the history
//! says so.

pub mod schema;

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use pravo_model::provider::{
    ApplyRequest, Called, CurrentObject, FailureKind, OpenedEphemeral, PlanRequest, PlannedObject,
    Progress, Provider, ProviderBinding, ProviderFailure, Providers, Reply, StoredObject, Subject,
};
use pravo_model::schema::ProviderSchema;
use pravo_model::{Location, Path, Value, json};

use crate::cloud::{Locator, Owner, Refusal, token, with};
use crate::history::Fault;
use crate::invariants::Write;
use crate::provider::schema::{DEFAULT_TIER, SCHEMA, Type};
use crate::world::{Shared, World};

#[async_trait]
impl Providers for Shared {
    fn schema(&self, _: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::clone(&SCHEMA))
    }

    fn location(&self, _: &ProviderBinding, config: &Value) -> Option<Location> {
        let setting =
            |name: &str| Some((name.to_owned(), config.attribute(name).as_str()?.to_owned()));
        let mut location = Location::default();
        location.address.extend(setting("endpoint"));
        location.login.extend(setting("profile"));
        Some(location)
    }

    fn credentials(&self, _: &str) -> Vec<Path> {
        vec![Path::attribute("token")]
    }

    fn hash(&self, _: &str) -> Result<String, ProviderFailure> {
        Ok(String::new())
    }

    async fn start(&self, _: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        self.lock().process.providers_started += 1;
        Ok(Arc::new(Client {
            world: self.clone(),
            config: OnceLock::new(),
        }))
    }
}

struct Client {
    world: Shared,
    config: OnceLock<Value>,
}

fn reply<T>(result: Result<T, Refusal>) -> Reply<T> {
    result.map_or_else(|refusal| Reply::error(format!("{refusal:?}")), Reply::of)
}

fn object(value: Value) -> CurrentObject {
    CurrentObject {
        value,
        private: Vec::new(),
    }
}

impl Client {
    /// Every request logs in, so a token may stop working in the middle of a run.
    fn connect(&self, world: &World) -> Result<String, Refusal> {
        world
            .cloud
            .connect(self.config.get().expect("the provider is configured"))
    }

    /// A file whose create was interrupted has only its name.
    fn locate(&self, world: &World, value: &Value) -> Result<Locator, Refusal> {
        let id = value
            .attribute("id")
            .as_str()
            .or(value.attribute("name").as_str())
            .expect("an object has an id or a name");
        Ok(Locator {
            place: self.connect(world)?,
            id: id.to_owned(),
        })
    }

    async fn fetch(&self, value: &Value) -> Reply<CurrentObject> {
        self.world.delay().await;
        let mut world = self.world.lock();
        if world.read_fails() {
            return Reply::error("the read failed");
        }
        let found = self.locate(&world, value).map(|locator| {
            world
                .cloud
                .objects
                .get(&locator)
                .map(|found| found.value.clone())
        });
        world.log(|| {
            format!(
                "    read {:?}: {:?}",
                value.attribute("id").as_str().unwrap_or("?"),
                found.as_ref().map(Option::is_some)
            )
        });
        reply(found.map(|found| object(found.unwrap_or_default())))
    }

    fn issue_token(&self, source: &str, config: &Value) -> Result<Value, Refusal> {
        let world = self.world.lock();
        self.connect(&world)?;
        Ok(with(
            config,
            "token",
            token(
                source,
                config.attribute("account").as_str().unwrap_or_default(),
                world.cloud.generation,
            ),
        ))
    }

    /// Sends a create, an update or a delete to the cloud.
    fn write(
        &self,
        world: &mut World,
        kind: Type,
        request: &ApplyRequest,
        write: &Write,
    ) -> Result<Value, Refusal> {
        match write {
            Write::Create(address) => world.cloud.create(
                &self.connect(world)?,
                kind,
                &request.planned,
                Owner::Requested(address.clone()),
            ),
            Write::Update(locator) => world
                .cloud
                .update(locator, &request.prior, &request.planned),
            Write::Delete(locator) => {
                for content in world.cloud.delete(locator) {
                    world.count("objects deleted by a cascade");
                    world.log(|| format!("      {content} goes with it"));
                }
                Ok(Value::Null)
            }
        }
    }

    /// Performs a call of `apply` and returns its response. `None` means a crash.
    fn carry_out(
        &self,
        world: &mut World,
        kind: Type,
        request: &ApplyRequest,
        create: Write,
    ) -> Result<Option<Reply<Value>>, Refusal> {
        let write = match (&request.prior, &request.planned) {
            (Value::Null, _) => create,
            (prior, Value::Null) => Write::Delete(self.locate(world, prior)?),
            (prior, _) => Write::Update(self.locate(world, prior)?),
        };
        world.check_write(&write, &self.connect(world)?);
        let failed = |value| {
            Some(Reply {
                value,
                ..Reply::error("the call failed")
            })
        };
        Ok(match (world.next_fault(&write), &write) {
            (None, _) => Some(Reply::of(self.write(world, kind, request, &write)?)),
            (Some(Fault::CrashBefore), _) => None,
            (Some(Fault::CrashAfter), _) => {
                self.write(world, kind, request, &write).map(|_| None)?
            }
            (Some(Fault::Misleading), Write::Update(_)) if kind.is_legacy() => {
                world.count("failed updates that answer with the planned values");
                failed(Some(request.planned.clone()))
            }
            (Some(Fault::Misleading), Write::Create(_)) => {
                failed(Some(self.write(world, kind, request, &write)?))
            }
            (Some(Fault::Misleading), _) => self
                .write(world, kind, request, &write)
                .map(|_| failed(Some(request.prior.clone())))?,
            (Some(Fault::Rejected), _) => failed(None),
        })
    }
}

fn plan(kind: Type, request: &PlanRequest) -> PlannedObject {
    let mut planned = request.proposed.clone();
    if request.config.attribute("tier").is_null() {
        planned = with(&planned, "tier", DEFAULT_TIER);
    }
    if request.prior.is_null() {
        planned = ["id", "place", "token"]
            .into_iter()
            .fold(planned, |planned, name| {
                with(&planned, name, Value::Unknown)
            });
    }
    let fixed = ["size", "parent"]
        .into_iter()
        .chain(kind.name_is_id().then_some("name"));
    let changed = fixed.filter(|name| {
        !request.prior.is_null() && request.prior.attribute(name) != planned.attribute(name)
    });
    let requires_replace = changed.map(Path::attribute).collect();
    PlannedObject {
        planned,
        requires_replace,
        private: Vec::new(),
    }
}

#[async_trait]
impl Provider for Client {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::clone(&SCHEMA))
    }

    async fn validate(&self, _: Subject<'_>, _: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn configure(&self, config: &Value) -> Called<()> {
        assert!(
            config.is_wholly_known(),
            "a provider is configured with unknowns"
        );
        self.config
            .set(config.clone())
            .expect("a provider is configured once");
        Ok(reply(self.connect(&self.world.lock()).map(drop)))
    }

    async fn account(&self) -> Called<Option<String>> {
        let world = self.world.lock();
        let account = self
            .connect(&world)
            .map(|place| place.rsplit('/').next().map(str::to_owned));
        Ok(if world.tells_account {
            reply(account)
        } else {
            Reply::of(None)
        })
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        let value_type = SCHEMA.resources[&stored.type_name].block.value_type();
        Ok(Reply::of(
            json::decode_bytes(&stored.json, &value_type).expect("the record fits the schema"),
        ))
    }

    async fn read(
        &self,
        _: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        Ok(vec![self.fetch(&objects[0].value).await])
    }

    async fn plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        Ok(vec![Reply::of(plan(Type::named(type_name), &requests[0]))])
    }

    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        _: Progress,
    ) -> Called<CurrentObject> {
        let address = self
            .world
            .lock()
            .process
            .started
            .take()
            .expect("a call is announced");
        self.world.delay().await;
        self.world.may_die("kills before a call").await;
        let answer = {
            let mut world = self.world.lock();
            let answer = self.carry_out(
                &mut world,
                Type::named(type_name),
                request,
                Write::Create(address.clone()),
            );
            if let Err(refusal) = answer {
                world.log(|| format!("      {address} is refused: {refusal:?}"));
                world.process.refusals.push(refusal);
            }
            answer.unwrap_or_else(|refusal| Some(reply(Err(refusal))))
        };
        self.world.delay().await;
        self.world.may_die("kills after a call").await;
        let crashed = || ProviderFailure {
            kind: FailureKind::Crashed,
            message: "the provider crashed".to_owned(),
            detail: String::new(),
        };
        answer
            .map(|Reply { value, diagnostics }| Reply {
                value: value.map(object),
                diagnostics,
            })
            .ok_or_else(crashed)
    }

    async fn import(&self, _: &str, id: &str) -> Called<CurrentObject> {
        Ok(self.fetch(&Value::object([("id", id.into())])).await)
    }

    async fn read_data(&self, _: &str, config: &Value) -> Called<Value> {
        Ok(reply(self.issue_token("lease", config)))
    }

    async fn open(&self, _: &str, config: &Value) -> Called<OpenedEphemeral> {
        Ok(reply(self.issue_token("session", config).map(|value| {
            OpenedEphemeral {
                value,
                private: Vec::new(),
                renew_after: None,
            }
        })))
    }

    async fn renew(&self, _: &str, _: &[u8]) -> Called<OpenedEphemeral> {
        unreachable!("a session does not ask to be renewed")
    }

    async fn close(&self, _: &str, _: &[u8]) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn call_function(&self, _: &str, _: &[Value]) -> Called<Value> {
        unreachable!("the provider has no functions")
    }

    async fn stop(&self) {}

    fn has_legacy_types(&self, type_name: &str) -> bool {
        SCHEMA.resources.contains_key(type_name) && Type::named(type_name).is_legacy()
    }
}
