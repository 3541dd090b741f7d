//! A service with a provider that was written for Terraform and declares nothing. An update sends the
//! whole object, so one that was planned from older values reverts what a binding has set.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex};

use async_trait::async_trait;
use pravo_model::contract::testing::{both, computed, optional, required, schema};
use pravo_model::provider::{
    ApplyRequest, Called, CurrentObject, OpenedEphemeral, PlanRequest, PlannedObject, Progress,
    Provider, ProviderBinding, ProviderFailure, Providers, Reply, StoredObject, Subject,
};
use pravo_model::schema::{ProviderSchema, ResourceFeatures, ResourceSchema, SCHEMA_FORMAT};
use pravo_model::{Path, Type, Value, json};

use crate::cloud::with;

pub const FILE: &str = "cloud_file";
const BINDING: &str = "cloud_binding";

/// By name.
pub type Objects = BTreeMap<String, Value>;

#[derive(Clone, Default)]
pub struct Service(Arc<Mutex<Contents>>);

#[derive(Default)]
struct Contents {
    objects: Objects,
    created: u32,
}

static SCHEMA: LazyLock<Arc<ProviderSchema>> = LazyLock::new(|| {
    let of = |block| ResourceSchema {
        block,
        ..ResourceSchema::default()
    };
    let object = of(schema([
        ("id", computed(Type::String)),
        ("name", required(Type::String)),
        ("note", optional(Type::String)),
        ("right", optional(Type::String)),
        ("link", optional(Type::String)),
        ("size", optional(Type::Number)),
        ("flow", both(Type::String)),
    ]));
    let result = of(schema([
        ("name", required(Type::String)),
        ("note", computed(Type::String)),
    ]));
    let mut provider = ProviderSchema {
        format: SCHEMA_FORMAT,
        version: "1.0.0".into(),
        terraform: Some(Default::default()),
        resources: ["cloud_object", BINDING, FILE]
            .into_iter()
            .map(|name| (name.to_owned(), object.clone()))
            .collect(),
        data_sources: [("cloud_object".to_owned(), result)].into(),
        ..ProviderSchema::default()
    };
    let mut features = ResourceFeatures::default();
    features.local_file = true;
    provider.set_features(FILE, features);
    Arc::new(provider)
});

pub fn provider_schema() -> Arc<ProviderSchema> {
    Arc::clone(&SCHEMA)
}

fn name(object: &Value) -> &str {
    object
        .attribute("name")
        .as_str()
        .expect("an object has a name")
}

fn reply(value: Value) -> Reply<CurrentObject> {
    Reply::of(CurrentObject {
        value,
        private: Vec::new(),
    })
}

impl Service {
    pub fn objects(&self) -> Objects {
        self.0.lock().unwrap().objects.clone()
    }

    fn find(&self, object: &Value) -> Value {
        let contents = self.0.lock().unwrap();
        contents
            .objects
            .get(name(object))
            .cloned()
            .unwrap_or_default()
    }
}

impl Contents {
    fn set_flow(&mut self, binding: &Value, flow: &Value) {
        for object in self.objects.values_mut() {
            if object.attribute("id") == binding.attribute("link") {
                *object = with(object, "flow", flow.clone());
            }
        }
    }
}

#[async_trait]
impl Providers for Service {
    fn schema(&self, _: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(provider_schema())
    }

    fn hash(&self, _: &str) -> Result<String, ProviderFailure> {
        Ok(String::new())
    }

    async fn start(&self, _: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        Ok(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Provider for Service {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(provider_schema())
    }

    async fn validate(&self, _: Subject<'_>, _: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn configure(&self, _: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        let value_type = SCHEMA.resources[&stored.type_name].block.value_type();
        Ok(Reply::of(
            json::decode_bytes(&stored.json, &value_type).unwrap(),
        ))
    }

    async fn read(
        &self,
        _: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        Ok(objects
            .iter()
            .map(|object| reply(self.find(&object.value)))
            .collect())
    }

    async fn plan(
        &self,
        _: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        let plan = |PlanRequest {
                        prior, proposed, ..
                    }: &PlanRequest| {
            let is_resized = !prior.is_null()
                && !proposed.is_null()
                && prior.attribute("size") != proposed.attribute("size");
            Reply::of(PlannedObject {
                planned: if prior.is_null() {
                    with(proposed, "id", Value::Unknown)
                } else {
                    proposed.clone()
                },
                requires_replace: Vec::from_iter(is_resized.then(|| Path::attribute("size"))),
                private: Vec::new(),
            })
        };
        Ok(requests.iter().map(plan).collect())
    }

    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        _: Progress,
    ) -> Called<CurrentObject> {
        let mut contents = self.0.lock().unwrap();
        let (prior, mut object) = (&request.prior, request.planned.clone());
        if prior.is_null() {
            if contents.objects.contains_key(name(&object)) {
                return Ok(Reply::error("the object already exists"));
            }
            contents.created += 1;
            object = with(
                &object,
                "id",
                format!("{}#{}", name(&object), contents.created),
            );
        } else if contents.objects.remove(name(prior)).is_none() {
            return Ok(Reply::error("the object does not exist"));
        }
        if !object.is_null() {
            contents
                .objects
                .insert(name(&object).to_owned(), object.clone());
        }
        if type_name == BINDING {
            contents.set_flow(prior, &Value::Null);
            contents.set_flow(&object, object.attribute("note"));
        }
        Ok(reply(object))
    }

    async fn read_data(&self, _: &str, config: &Value) -> Called<Value> {
        Ok(Reply::of(with(
            config,
            "note",
            self.find(config).attribute("note").clone(),
        )))
    }

    async fn import(&self, _: &str, _: &str) -> Called<CurrentObject> {
        unreachable!("the code imports nothing")
    }

    async fn open(&self, _: &str, _: &Value) -> Called<OpenedEphemeral> {
        unreachable!("the schema has no ephemerals")
    }

    async fn renew(&self, _: &str, _: &[u8]) -> Called<OpenedEphemeral> {
        unreachable!("the schema has no ephemerals")
    }

    async fn close(&self, _: &str, _: &[u8]) -> Called<()> {
        unreachable!("the schema has no ephemerals")
    }

    async fn call_function(&self, _: &str, _: &[Value]) -> Called<Value> {
        unreachable!("the schema has no functions")
    }

    async fn stop(&self) {}
}
