//! The provider that Terraform has built in. It is part of pravo too, so it needs no installation,
//! lock or approval.
//!
//! | Question | Module |
//! |---|---|
//! | When is a `terraform_data` updated or replaced? | `data` |
//! | What do `encode_tfvars`, `decode_tfvars` and `encode_expr` accept? | `functions` |
//! | How is a value written as an expression? | `layout` |
//! | How is `terraform_remote_state` read? | `root::remote_state`, with the schema in `remote_state` |

mod data;
mod functions;
mod layout;
pub(crate) mod remote_state;

use std::sync::{Arc, LazyLock};

use async_trait::async_trait;
use pravo_model::provider::{
    ApplyRequest, Called, CurrentObject, MoveRequest, OpenedEphemeral, PlanRequest, PlannedObject,
    Progress, Provider, ProviderFailure, Reply, StoredObject, Subject,
};
use pravo_model::schema::{
    Attribute, AttributeKind, ProviderSchema, SCHEMA_FORMAT, TerraformFeatures,
};
use pravo_model::{Type, Value};

/// Takes the place of a hash in fingerprints, so it has to change whenever an unchanged resource
/// would be planned differently.
pub(super) const VERSION: &str = "1.0.0";

const NO_EPHEMERALS: &str = "the provider terraform has no ephemeral resources";

pub(crate) fn schema() -> Arc<ProviderSchema> {
    static SCHEMA: LazyLock<Arc<ProviderSchema>> = LazyLock::new(|| {
        Arc::new(ProviderSchema {
            format: SCHEMA_FORMAT,
            version: VERSION.to_owned(),
            resources: [("terraform_data".to_owned(), data::schema())].into(),
            data_sources: [("terraform_remote_state".to_owned(), remote_state::schema())].into(),
            functions: functions::schemas(),
            terraform: Some(TerraformFeatures {
                moves: true,
                ..TerraformFeatures::default()
            }),
            ..ProviderSchema::default()
        })
    });
    Arc::clone(&SCHEMA)
}

fn optional(kind: Type, description: &str) -> Attribute {
    Attribute {
        optional: true,
        description: description.to_owned(),
        ..Attribute::new(AttributeKind::Type(kind))
    }
}

fn computed(kind: Type, description: &str) -> Attribute {
    Attribute {
        optional: false,
        computed: true,
        ..optional(kind, description)
    }
}

fn reply<T>(result: Result<T, String>) -> Called<T> {
    Ok(result.map_or_else(Reply::error, Reply::of))
}

/// The built-in provider. It has one resource type and one data source, and ignores type names,
/// because the engine has checked them against the schema.
struct Builtin {
    read_state: Box<ReadState>,
}

type ReadState = dyn Fn(&Value) -> Reply<Value> + Send + Sync;

/// The built-in provider, with the function that answers a `terraform_remote_state`.
pub(crate) fn with_states(
    read: impl Fn(&Value) -> Reply<Value> + Send + Sync + 'static,
) -> Arc<dyn Provider> {
    Arc::new(Builtin {
        read_state: Box::new(read),
    })
}

/// The built-in provider without `terraform_remote_state`, which leaves it no access to files or
/// the network.
pub fn offline_builtin() -> Arc<dyn Provider> {
    with_states(|_| Reply::error("no state may be read here"))
}

#[async_trait]
impl Provider for Builtin {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(schema())
    }

    async fn validate(&self, _subject: Subject<'_>, _config: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn configure(&self, _config: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        reply(data::decode(stored))
    }

    async fn read(
        &self,
        _type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        Ok(objects.iter().cloned().map(Reply::of).collect())
    }

    async fn plan(
        &self,
        _type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        Ok(requests.iter().map(data::plan).map(Reply::of).collect())
    }

    async fn apply(
        &self,
        _type_name: &str,
        request: &ApplyRequest,
        _progress: Progress,
    ) -> Called<CurrentObject> {
        reply(data::apply(&request.planned).map(current))
    }

    async fn import(&self, _type_name: &str, id: &str) -> Called<CurrentObject> {
        Ok(Reply::of(current(data::import(id))))
    }

    async fn move_state(&self, _type_name: &str, source: &MoveRequest) -> Called<CurrentObject> {
        reply(data::convert(&source.stored).map(current))
    }

    async fn read_data(&self, _type_name: &str, config: &Value) -> Called<Value> {
        Ok((self.read_state)(config))
    }

    async fn open(&self, _type_name: &str, _config: &Value) -> Called<OpenedEphemeral> {
        Ok(Reply::error(NO_EPHEMERALS))
    }

    async fn renew(&self, _type_name: &str, _private: &[u8]) -> Called<OpenedEphemeral> {
        Ok(Reply::error(NO_EPHEMERALS))
    }

    async fn close(&self, _type_name: &str, _private: &[u8]) -> Called<()> {
        Ok(Reply::error(NO_EPHEMERALS))
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        reply(functions::call(name, arguments))
    }

    async fn stop(&self) {}
}

fn current(value: Value) -> CurrentObject {
    CurrentObject {
        value,
        private: Vec::new(),
    }
}
