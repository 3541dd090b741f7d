//! The trace provider linked into the test: no sandbox, no process, no encoding.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_model::Value;
use pravo_model::provider::*;
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::Kind;
use pravo_sdk::provider::{self as sdk, Configured, Server};

pub struct InMemory {
    root: PathBuf,
    config: Mutex<Value>,
}

/// The SDK's server belongs to one thread, so each call makes its own.
fn server() -> Server {
    guest_trace::provider().serve()
}

/// The server leaves out attributes that are null, and the trait has them all.
fn completed<T>(name: &str, mut reply: Reply<T>, object: fn(&mut T) -> &mut Value) -> Reply<T> {
    if let Some(Value::Map(entries)) = reply.value.as_mut().map(object) {
        for attribute in server().schema().resources[name].block.attributes.keys() {
            entries.entry(attribute.clone()).or_insert(Value::Null);
        }
    }
    reply
}

impl InMemory {
    pub fn new(root: &Path) -> Self {
        Self {
            root: root.to_owned(),
            config: Mutex::default(),
        }
    }

    fn call<T>(&self, call: impl FnOnce(&Server, &Configured) -> T) -> Result<T, ProviderFailure> {
        let server = server();
        let configured = server
            .configure(&self.config.lock().unwrap())
            .value
            .expect("it is configured");
        Ok(pravo_sdk::testing::with_root(&self.root, || {
            call(&server, &configured)
        }))
    }
}

#[async_trait]
impl Provider for InMemory {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::new(server().schema().clone()))
    }

    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()> {
        let diagnostics = match subject {
            Subject::Provider => server().validate_provider(config),
            Subject::Body(Kind::Resource, name) => {
                server().validate(sdk::Kind::Managed, name, config)
            }
            Subject::Body(Kind::Data, name) => server().validate(sdk::Kind::Data, name, config),
            Subject::Body(Kind::Ephemeral, name) => {
                server().validate(sdk::Kind::Ephemeral, name, config)
            }
        };
        Ok(Reply {
            value: Some(()),
            diagnostics,
        })
    }

    async fn configure(&self, config: &Value) -> Called<()> {
        *self.config.lock().unwrap() = config.clone();
        let reply = server().configure(config);
        Ok(Reply {
            value: reply.value.map(drop),
            diagnostics: reply.diagnostics,
        })
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        Ok(server().upgrade(stored))
    }

    async fn read(
        &self,
        name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        self.call(|server, configured| {
            objects
                .iter()
                .map(|object| {
                    completed(name, server.read(configured, name, object), |it| {
                        &mut it.value
                    })
                })
                .collect()
        })
    }

    async fn plan(
        &self,
        name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        self.call(|server, _| {
            requests
                .iter()
                .map(|request| completed(name, server.plan(name, request), |it| &mut it.planned))
                .collect()
        })
    }

    async fn apply(
        &self,
        name: &str,
        request: &ApplyRequest,
        _: Progress,
    ) -> Called<CurrentObject> {
        self.call(|server, configured| {
            completed(name, server.apply(configured, name, request), |it| {
                &mut it.value
            })
        })
    }

    async fn import(&self, name: &str, id: &str) -> Called<CurrentObject> {
        self.call(|server, configured| {
            completed(name, server.import(configured, name, id), |it| {
                &mut it.value
            })
        })
    }

    async fn read_data(&self, name: &str, config: &Value) -> Called<Value> {
        self.call(|server, configured| server.read_data(configured, name, config))
    }

    async fn open(&self, name: &str, config: &Value) -> Called<OpenedEphemeral> {
        self.call(|server, configured| server.open(configured, name, config))
    }

    async fn renew(&self, name: &str, private: &[u8]) -> Called<OpenedEphemeral> {
        self.call(|server, configured| server.renew(configured, name, private))
    }

    async fn close(&self, name: &str, private: &[u8]) -> Called<()> {
        self.call(|server, configured| server.close(configured, name, private))
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        Ok(server().call_function(name, arguments))
    }

    async fn stop(&self) {}
}
