//! Receives the object that a guest saves in the middle of an apply.

use std::sync::Arc;

use pravo_model::specification::Kind;

use crate::bindings::{checkpoint, types};
use crate::convert::decode;
use crate::guest::Guest;
use crate::schema::TypedSchema;

/// The resource type that a call applies, which is also the type of the call's checkpoints.
pub(crate) struct CheckpointType {
    schema: Arc<TypedSchema>,
    type_name: String,
}

impl CheckpointType {
    pub(super) fn new(schema: &Arc<TypedSchema>, type_name: &str) -> Self {
        Self {
            schema: Arc::clone(schema),
            type_name: type_name.to_owned(),
        }
    }

    /// Tells the log and recordings of the sensitive values in a checkpoint. The guest may put them
    /// into its next request, or crash before it returns them.
    fn publish_secrets(&self, checkpoint: &[u8]) {
        let value_type = self.schema.object(Kind::Resource, &self.type_name);
        let resource = self.schema.schema.get(Kind::Resource, &self.type_name);
        if let (Some(value_type), Some(resource)) = (value_type, resource)
            && let Ok(object) = decode(checkpoint, value_type)
        {
            pravo_secrets::publish_declared(&resource.block, &object);
        }
    }
}

impl checkpoint::Host for Guest {
    async fn save(&mut self, value: Vec<u8>, private: Vec<u8>) -> wasmtime::Result<()> {
        if let Some(checkpoint_type) = &self.call.checkpoint_type {
            checkpoint_type.publish_secrets(&value);
        }
        self.call.checkpoint = Some(types::Object { value, private });
        Ok(())
    }
}
