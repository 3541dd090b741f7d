//! An in-memory provider with a world of objects, a log of calls, and faults on request.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_model::provider::ObservedApply;
use pravo_model::provider::*;
use pravo_model::schema::{
    FunctionSchema, Parameter, ProviderSchema, ResourceFeatures, ResourceSchema,
};
use pravo_model::settings::Connection;
use pravo_model::{Location, Name, Path, Type, Value};

use crate::testing::{both, computed, optional, required, schema, write_only};

/// A fault to inject into a call, keyed by `operation name`.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Fault {
    /// It returns an error and does nothing.
    Reject,
    /// It returns an error after creating the object.
    Partial,
    /// It succeeds, but the host doubts the result.
    Doubted,
    /// The provider crashes after it did what it was asked to.
    Crash,
    /// It returns a different value than it planned.
    Contradict,
    /// It never ends.
    Hang,
    /// It returns an error together with the planned object, although it did nothing.
    Echo,
    /// A plan changes the note, as if the object were due for renewal.
    Renew,
    /// It takes a moment.
    Slow,
    /// The service creates the object at once, but answers only after a minute. If the provider is
    /// stopped before that, it fails with this result.
    LateAnswer(CancelledResult),
}

/// What a create returns along with its error when it is cancelled.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum CancelledResult {
    Nothing,
    /// The planned values, without an ID.
    Plan,
    Object,
}

/// How the service identifies an object that has a name.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum IdScheme {
    #[default]
    Generated,
    /// The name is the ID, and a create overwrites the object with that name.
    Name,
    /// Objects are stored by their names too, but all report the ID [`CONSTANT_ID`].
    Constant,
}

const CONSTANT_ID: &str = "constant";

#[derive(Default)]
pub(super) struct World {
    pub(super) ids: IdScheme,
    pub(super) objects: BTreeMap<String, Value>,
    pub(super) calls: Vec<String>,
    pub(super) faults: HashMap<String, Fault>,
    pub(super) configured: Vec<Value>,
    pub(super) started: usize,
    pub(super) on_stop: Arc<tokio::sync::Notify>,
    pub(super) next: u64,
    pub(super) asks_destroy: bool,
    /// Whether resources are read and planned in batches.
    pub(super) bulk: bool,
    pub(super) applies_serially: bool,
    /// How many calls the service can take at once, if that is known.
    pub(super) concurrency: Option<usize>,
    pub(super) has_independent_writes: bool,
    /// The applies with [`Fault::Slow`] that are running, and the most that have been.
    slow_applies: usize,
    pub(super) most_slow_applies: usize,
    /// The configurations whose processes were started ahead.
    pub(super) warmed_up: Vec<Value>,
    /// The sizes of the batches of reads and plans.
    pub(super) lists: Vec<usize>,
    pub(super) identity: Vec<String>,
    pub(super) repeatable: bool,
    pub(super) volatile: Vec<Name>,
    /// The features of `thing`. If it identifies its objects, a new name forces a replacement.
    pub(super) features: ResourceFeatures,
    /// Whether the objects of `other` exist only in the state, like a password.
    pub(super) generates_others: bool,
    /// Whether `look` is declared to be pure. Its result still depends on `generation`.
    pub(super) is_pure: bool,
    /// Whether `look` is declared to read local files.
    pub(super) looks_at_files: bool,
    pub(super) selectors: Vec<(String, String)>,
    /// How many records it was asked to upgrade.
    pub(super) upgrades: usize,
    /// How many bodies it was asked to validate.
    pub(super) validations: usize,
    pub(super) legacy: bool,
    pub(super) generation: String,
    pub(super) hash: String,
    /// Whether the region is a location. Objects are found in every region regardless.
    pub(super) has_locations: bool,
    pub(super) schema_version: u64,
    pub(super) account: Option<String>,
    /// The login of every instance that has no token.
    pub(super) profile: Option<String>,
    pub(super) connection: Connection,
    /// The hash of the files that a resource with a `note` reads.
    pub(super) files: Option<[u8; 32]>,
    pub(super) is_terraform: bool,
    /// The attributes that a read cannot see, so that it repeats what it was given.
    pub(super) unreadable: Vec<&'static str>,
    /// Further attributes whose change forces a replacement.
    pub(super) immutable: Vec<&'static str>,
    /// Whether things have the attribute `region`.
    has_regions: bool,
}

impl World {
    /// Switches to a version of the provider that has one more attribute.
    pub(super) fn upgrade(&mut self) {
        self.has_regions = true;
        self.objects
            .values_mut()
            .for_each(|object| *object = set(object, "region", Value::Null));
    }
}

pub(super) type Shared = Arc<Mutex<World>>;

#[derive(Clone)]
pub(super) struct Fakes(pub(super) Shared);

fn fake_schema(world: &World) -> ProviderSchema {
    let mut password = optional(Type::String);
    password.sensitive = true;
    let mut thing = schema([
        ("name", optional(Type::String)),
        ("size", optional(Type::Number)),
        ("note", both(Type::String)),
        ("id", computed(Type::String)),
        ("secret", write_only(Type::String)),
        ("password", password),
    ]);
    thing.attributes.extend(
        world
            .has_regions
            .then(|| ("region".into(), both(Type::String))),
    );
    let resource = |block| ResourceSchema {
        block,
        version: world.schema_version,
        plans_destroy: world.asks_destroy,
        bulk: world.bulk,
        repeatable: world.repeatable,
        volatile: world.volatile.clone(),
        identity: world.identity.clone(),
        ..ResourceSchema::default()
    };
    let look = schema([
        ("key", required(Type::String)),
        ("found", computed(Type::String)),
    ]);
    let token = schema([
        ("key", optional(Type::String)),
        ("value", computed(Type::String)),
    ]);
    let function = FunctionSchema {
        parameters: vec![Parameter {
            name: "text".into(),
            kind: Type::String,
            allow_null: false,
            description: String::new(),
        }],
        result: Type::String,
        description: String::new(),
    };
    let mut provider = ProviderSchema {
        format: 1,
        version: "1.0.0".into(),
        provider: schema([
            ("region", optional(Type::String)),
            ("token", optional(Type::String)),
        ]),
        resources: [
            ("thing".to_owned(), resource(thing.clone())),
            ("other".to_owned(), resource(thing)),
        ]
        .into(),
        data_sources: [("look".to_owned(), resource(look))].into(),
        ephemerals: [("token".to_owned(), resource(token))].into(),
        functions: [("upper".to_owned(), function)].into(),
        terraform: world.is_terraform.then(Default::default),
        ..ProviderSchema::default()
    };
    provider.set_features("thing", world.features.clone());
    if world.generates_others {
        let mut features = ResourceFeatures::default();
        features.self_contained = true;
        provider.set_features("other", features);
    }
    if world.is_pure {
        provider.set_pure("look");
    }
    provider
}

pub(super) fn set(object: &Value, name: &str, value: Value) -> Value {
    let mut entries = object.as_map().cloned().unwrap_or_default();
    entries.insert(name.into(), value);
    Value::Map(entries)
}

fn rejected<T>(what: &str) -> Called<T> {
    let said = ProviderDiagnostic {
        error: true,
        summary: format!("{what} rejected"),
        detail: String::new(),
        path: Path::root(),
    };
    Ok(Reply {
        value: None,
        diagnostics: vec![said],
    })
}

fn crashed(what: &str) -> ProviderFailure {
    ProviderFailure {
        kind: FailureKind::Crashed,
        message: format!("{what} crashed").into(),
        detail: Default::default(),
    }
}

impl Fakes {
    async fn take_a_moment(&self) {
        {
            let mut world = self.0.lock().unwrap();
            world.slow_applies += 1;
            world.most_slow_applies = world.most_slow_applies.max(world.slow_applies);
        }
        tokio::time::sleep(std::time::Duration::from_millis(30)).await;
        self.0.lock().unwrap().slow_applies -= 1;
    }

    async fn create_with_late_answer(
        &self,
        planned: &Value,
        cancelled: CancelledResult,
    ) -> Called<CurrentObject> {
        let (created, on_stop) = {
            let mut world = self.0.lock().unwrap();
            world.next += 1;
            let id = format!("id-{}", world.next);
            let created = set(planned, "id", id.clone().into());
            world.objects.insert(id, created.clone());
            (created, Arc::clone(&world.on_stop))
        };
        let object = |value| CurrentObject {
            value,
            private: Vec::new(),
        };

        let minute = std::time::Duration::from_secs(60);
        if tokio::time::timeout(minute, on_stop.notified())
            .await
            .is_err()
        {
            return Ok(Reply::of(object(created)));
        }
        let value = match cancelled {
            CancelledResult::Nothing => None,
            CancelledResult::Plan => Some(object(planned.clone())),
            CancelledResult::Object => Some(object(created)),
        };
        Ok(Reply {
            value,
            ..rejected("create")?
        })
    }

    fn log(&self, operation: &str, name: &str) -> Option<Fault> {
        let mut world = self.0.lock().unwrap();
        let call = format!("{operation} {name}");
        let fault = world.faults.get(&call).cloned();
        world.calls.push(call);
        fault
    }

    fn read_one(&self, object: &CurrentObject) -> Called<CurrentObject> {
        let name = name_of(&object.value);
        match self.log("read", &name) {
            Some(Fault::Reject) => return rejected("read"),
            Some(Fault::Crash) => return Err(crashed("read")),
            _ => {}
        }
        let id = object
            .value
            .attribute("id")
            .as_str()
            .unwrap_or("?")
            .to_owned();
        let id = if id == CONSTANT_ID { name.clone() } else { id };
        let by_name = |world: &World| {
            world
                .objects
                .values()
                .find(|value| name_of(value) == name)
                .cloned()
        };
        let world = self.0.lock().unwrap();
        let mut value = world
            .objects
            .get(&id)
            .cloned()
            .or_else(|| if id == "?" { by_name(&world) } else { None })
            .unwrap_or_default();
        if !value.is_null() {
            for name in &world.unreadable {
                value = set(&value, name, object.value.attribute(name).clone());
            }
        }
        Ok(Reply::of(CurrentObject {
            value,
            private: object.private.clone(),
        }))
    }

    fn plan_one(&self, request: &PlanRequest) -> Called<PlannedObject> {
        if request.proposed.is_null() {
            self.log("plan-destroy", &name_of(&request.prior));
            return Ok(Reply::of(PlannedObject {
                planned: Value::Null,
                requires_replace: vec![],
                private: b"destroy".to_vec(),
            }));
        }
        let fault = self.log("plan", &name_of(&request.config));
        if fault == Some(Fault::Reject) {
            return rejected("plan");
        }
        let mut planned = set(&request.proposed, "secret", Value::Null);
        if request.config.attribute("note").is_null() && planned.attribute("note").is_null() {
            planned = set(&planned, "note", "default".into());
        }
        if request.prior.is_null() {
            planned = set(&planned, "id", Value::Unknown);
        }
        if self.0.lock().unwrap().legacy && planned.attribute("size").is_null() {
            // The old SDK has defaults for attributes that are not computed.
            planned = set(&planned, "size", Value::integer(1));
        }
        if fault == Some(Fault::Contradict) {
            planned = set(&planned, "name", "else".into());
        }
        if fault == Some(Fault::Renew) {
            planned = set(&planned, "note", "renewed".into());
        }
        let name = self
            .0
            .lock()
            .unwrap()
            .features
            .identifies_objects
            .then_some("name");
        let requires_replace = name
            .into_iter()
            .chain(["size"])
            .chain(self.0.lock().unwrap().immutable.clone())
            .map(Path::attribute)
            .collect();
        Ok(Reply::of(PlannedObject {
            planned,
            requires_replace,
            private: b"planned".to_vec(),
        }))
    }
}

fn name_of(value: &Value) -> String {
    value
        .attribute("name")
        .as_str()
        .or_else(|| value.attribute("key").as_str())
        .unwrap_or("?")
        .to_owned()
}

/// The private bytes of a result with [`Fault::Doubted`].
const DOUBTED: &[u8] = b"doubted";

#[async_trait]
impl Provider for Fakes {
    fn call_facts(&self) -> CallFacts {
        let world = self.0.lock().unwrap();
        let mut facts = CallFacts {
            applies_serially: world.applies_serially,
            ..CallFacts::default()
        };
        if world.legacy {
            let schema = fake_schema(&world);
            facts.old_sdk_types = Arc::new(schema.resources.keys().cloned().collect());
        }
        facts
    }

    fn concurrency(&self, _: CallKind) -> Option<usize> {
        self.0.lock().unwrap().concurrency
    }

    fn warm_up(&self, config: &Value) {
        self.0.lock().unwrap().warmed_up.push(config.clone());
    }

    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::new(fake_schema(&self.0.lock().unwrap())))
    }

    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()> {
        if let Subject::Body(..) = subject {
            self.0.lock().unwrap().validations += 1;
            if config.attribute("name").as_str() == Some("invalid") {
                return rejected("validate");
            }
        }
        Ok(Reply::of(()))
    }

    async fn configure(&self, config: &Value) -> Called<()> {
        assert!(config.is_wholly_known());
        self.0.lock().unwrap().configured.push(config.clone());
        if self.0.lock().unwrap().faults.get("configure") == Some(&Fault::Hang) {
            std::future::pending::<()>().await;
        }
        if self.0.lock().unwrap().faults.get("configure") == Some(&Fault::Slow) {
            self.take_a_moment().await;
            return Ok(Reply::of(()));
        }
        if config.attribute("region").as_str() == Some("nowhere")
            || self.0.lock().unwrap().faults.contains_key("configure")
        {
            rejected("configure")
        } else {
            Ok(Reply::of(()))
        }
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        self.0.lock().unwrap().upgrades += 1;
        let schema = fake_schema(&self.0.lock().unwrap());
        let block = &schema.resources[&stored.type_name].block;
        Ok(Reply::of(
            pravo_model::json::decode_bytes(&stored.json, &block.value_type()).unwrap(),
        ))
    }

    async fn read(
        &self,
        _: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        self.0.lock().unwrap().lists.push(objects.len());
        objects.iter().map(|object| self.read_one(object)).collect()
    }

    async fn plan(
        &self,
        _: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        self.0.lock().unwrap().lists.push(requests.len());
        requests
            .iter()
            .map(|request| self.plan_one(request))
            .collect()
    }

    async fn apply_observed(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        let reply = self.apply(type_name, request, progress).await?;
        let doubted = reply
            .value
            .as_ref()
            .filter(|object| object.private == DOUBTED);
        let doubt = doubted.map(|_| ProviderFailure {
            message: "refused".into(),
            ..crashed("apply")
        });
        Ok(ObservedApply {
            reply,
            doubt,
            crash: None,
            has_configured_identity: false,
            has_input_files: false,
        })
    }

    async fn apply(
        &self,
        _: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Called<CurrentObject> {
        let (operation, name) = match (&request.prior, &request.planned) {
            (Value::Null, planned) => ("create", name_of(planned)),
            (prior, Value::Null) => ("delete", name_of(prior)),
            (prior, _) => ("update", name_of(prior)),
        };
        let fault = self.log(operation, &name);
        match fault {
            Some(Fault::Reject) => return rejected(operation),
            Some(Fault::Echo) => {
                return Ok(Reply {
                    value: Some(CurrentObject {
                        value: request.planned.clone(),
                        private: vec![],
                    }),
                    ..rejected(operation)?
                });
            }
            Some(Fault::Hang) => std::future::pending::<()>().await,
            Some(Fault::Slow) => self.take_a_moment().await,
            _ => {}
        }
        if let Some(Fault::LateAnswer(cancelled)) = fault {
            return self
                .create_with_late_answer(&request.planned, cancelled)
                .await;
        }
        progress("working");
        let mut world = self.0.lock().unwrap();
        let id = match request.prior.attribute("id").as_str() {
            Some(CONSTANT_ID) => name.clone(),
            Some(id) => id.to_owned(),
            None if world.ids != IdScheme::Generated && name != "?" => name.clone(),
            None => {
                world.next += 1;
                format!("id-{}", world.next)
            }
        };
        if request.planned.is_null() {
            // An object whose name is a path below this one is deleted with it.
            world.objects.retain(|other, object| {
                *other != id && !name_of(object).starts_with(&format!("{name}/"))
            });
            return if fault == Some(Fault::Crash) {
                Err(crashed("delete"))
            } else {
                Ok(Reply::of(CurrentObject {
                    value: Value::Null,
                    private: vec![],
                }))
            };
        }
        let mut value = set(&request.planned, "id", id.clone().into());
        if world.ids == IdScheme::Constant {
            value = set(&value, "id", CONSTANT_ID.into());
        }
        if fault == Some(Fault::Contradict) {
            value = set(&value, "name", "else".into());
        }
        world.objects.insert(id, value.clone());
        if let Some(parent) = value
            .attribute("password")
            .as_str()
            .filter(|_| world.is_terraform)
            .and_then(|id| world.objects.get_mut(id))
        {
            *parent = set(parent, "note", format!("attached to {name}").into());
        }
        let object = CurrentObject {
            value,
            private: b"made".to_vec(),
        };
        match fault {
            Some(Fault::Crash) => Err(crashed(operation)),
            Some(Fault::Doubted) => Ok(Reply::of(CurrentObject {
                private: DOUBTED.to_vec(),
                ..object
            })),
            Some(Fault::Partial) => Ok(Reply {
                value: Some(object),
                ..rejected(operation)?
            }),
            _ => Ok(Reply::of(object)),
        }
    }

    async fn import(&self, _: &str, id: &str) -> Called<CurrentObject> {
        self.log("import", id);
        let schema = fake_schema(&self.0.lock().unwrap());
        let empty = crate::shape::Shape::from(&schema.resources["thing"].block).empty();
        Ok(Reply::of(CurrentObject {
            value: set(&empty, "id", id.into()),
            private: vec![],
        }))
    }

    async fn read_data(&self, _: &str, config: &Value) -> Called<Value> {
        let name = name_of(config);
        if self.log("read-data", &name) == Some(Fault::Reject) {
            return rejected("read-data");
        }
        let generation = self.0.lock().unwrap().generation.clone();
        Ok(Reply::of(set(
            config,
            "found",
            format!("found {name}{generation}").into(),
        )))
    }

    async fn open(&self, _: &str, config: &Value) -> Called<OpenedEphemeral> {
        self.log("open", &name_of(config));
        Ok(Reply::of(OpenedEphemeral {
            value: set(config, "value", "hush".into()),
            private: b"open".to_vec(),
            renew_after: Some(5),
        }))
    }

    async fn renew(&self, _: &str, private: &[u8]) -> Called<OpenedEphemeral> {
        if self.log("renew", "token") == Some(Fault::Reject) {
            return rejected("renew");
        }
        Ok(Reply::of(OpenedEphemeral {
            value: Value::Null,
            private: private.to_vec(),
            renew_after: Some(5),
        }))
    }

    async fn close(&self, _: &str, _: &[u8]) -> Called<()> {
        self.log("close", "token");
        Ok(Reply::of(()))
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        let text = arguments[0].as_str().unwrap_or_default().to_owned();
        if self.log(name, &text) == Some(Fault::Contradict) {
            return Ok(Reply::of("impure".into()));
        }
        Ok(Reply::of(text.to_uppercase().into()))
    }

    async fn account(&self) -> Called<Option<String>> {
        let world = self.0.lock().unwrap();
        if world.faults.contains_key("account") {
            rejected("account")
        } else {
            Ok(Reply::of(world.account.clone()))
        }
    }

    async fn stop(&self) {
        self.log("stop", "");
        self.0.lock().unwrap().on_stop.notify_waiters();
    }
}

#[async_trait]
impl Providers for Fakes {
    fn schema(&self, _: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::new(fake_schema(&self.0.lock().unwrap())))
    }

    fn selectors(&self, _: &ProviderBinding) -> Vec<(String, String)> {
        self.0.lock().unwrap().selectors.clone()
    }

    fn location(&self, _: &ProviderBinding, config: &Value) -> Option<Location> {
        let mut location = Location::default();
        location.address.extend(
            config
                .attribute("region")
                .as_str()
                .map(|region| ("region".to_owned(), region.to_owned())),
        );
        let world = self.0.lock().unwrap();
        if let Some(profile) = &world.profile
            && config.attribute("token").is_null()
        {
            location.login.insert("profile".into(), profile.clone());
        }
        world.has_locations.then_some(location)
    }

    fn connection(&self, _: &ProviderBinding, _: &Value) -> Connection {
        self.0.lock().unwrap().connection.clone()
    }

    fn input_digest(&self, _: &ProviderBinding, _: &str, config: &Value) -> Option<[u8; 32]> {
        self.0
            .lock()
            .unwrap()
            .files
            .filter(|_| !config.attribute("note").is_null())
    }

    fn type_facts(&self, _: &str, type_name: &str) -> TypeFacts {
        let world = self.0.lock().unwrap();
        let mut facts = TypeFacts::declared(&fake_schema(&world), type_name);
        if world.looks_at_files && type_name == "look" {
            facts.storage = Storage::LocalFile;
        }
        facts.has_independent_writes = world.has_independent_writes;
        facts
    }

    fn credentials(&self, _: &str) -> Vec<Path> {
        vec![Path::attribute("token")]
    }

    fn hash(&self, _: &str) -> Result<String, ProviderFailure> {
        Ok(self.0.lock().unwrap().hash.clone())
    }

    async fn start(&self, _: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        self.0.lock().unwrap().started += 1;
        Ok(Arc::new(self.clone()))
    }
}
