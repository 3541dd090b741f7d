//! A provider with one resource type, `mock_note`, whose objects are kept in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_model::provider::{
    ApplyRequest, Called, CurrentObject, OpenedEphemeral, PlanRequest, PlannedObject, Progress,
    Provider, ProviderBinding, ProviderFailure, Providers, Reply, StoredObject, Subject,
};
use pravo_model::schema::{Attribute, AttributeKind, Block, ProviderSchema, ResourceSchema};
use pravo_model::{Type, Value, json};

#[derive(Clone, Default)]
pub struct Mock(Arc<Mutex<BTreeSet<String>>>);

impl Mock {
    /// The texts of the notes that exist.
    pub fn notes(&self) -> Vec<String> {
        self.0.lock().unwrap().iter().cloned().collect()
    }
}

fn note() -> Block {
    let text = Attribute {
        required: true,
        ..Attribute::new(AttributeKind::Type(Type::String))
    };
    Block {
        attributes: BTreeMap::from([("text".into(), text)]),
        ..Block::default()
    }
}

fn schema() -> Arc<ProviderSchema> {
    let resources = BTreeMap::from([(
        "mock_note".to_owned(),
        ResourceSchema {
            block: note(),
            ..ResourceSchema::default()
        },
    )]);
    Arc::new(ProviderSchema {
        resources,
        ..ProviderSchema::default()
    })
}

fn unsupported<T>() -> Called<T> {
    Ok(Reply::error("the mock has only resources".to_owned()))
}

#[async_trait]
impl Providers for Mock {
    fn schema(&self, _: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(schema())
    }

    fn hash(&self, _: &str) -> Result<String, ProviderFailure> {
        Ok("mock".to_owned())
    }

    async fn start(&self, _: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        Ok(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Provider for Mock {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(schema())
    }

    async fn validate(&self, _: Subject<'_>, _: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn configure(&self, _: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        Ok(Reply::of(
            json::decode_bytes(&stored.json, &note().value_type()).unwrap(),
        ))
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
        _: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        let planned = |request: &PlanRequest| PlannedObject {
            planned: request.proposed.clone(),
            requires_replace: Vec::new(),
            private: Vec::new(),
        };
        Ok(requests.iter().map(planned).map(Reply::of).collect())
    }

    async fn apply(&self, _: &str, request: &ApplyRequest, _: Progress) -> Called<CurrentObject> {
        let mut notes = self.0.lock().unwrap();
        notes.retain(|text| request.prior.attribute("text").as_str() != Some(text));
        notes.extend(
            request
                .planned
                .attribute("text")
                .as_str()
                .map(str::to_owned),
        );
        Ok(Reply::of(CurrentObject {
            value: request.planned.clone(),
            private: Vec::new(),
        }))
    }

    async fn import(&self, _: &str, _: &str) -> Called<CurrentObject> {
        unsupported()
    }

    async fn read_data(&self, _: &str, _: &Value) -> Called<Value> {
        unsupported()
    }

    async fn open(&self, _: &str, _: &Value) -> Called<OpenedEphemeral> {
        unsupported()
    }

    async fn renew(&self, _: &str, _: &[u8]) -> Called<OpenedEphemeral> {
        unsupported()
    }

    async fn close(&self, _: &str, _: &[u8]) -> Called<()> {
        unsupported()
    }

    async fn call_function(&self, _: &str, _: &[Value]) -> Called<Value> {
        unsupported()
    }

    async fn stop(&self) {}
}
