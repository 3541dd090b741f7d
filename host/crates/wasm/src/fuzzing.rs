//! Entry points for `tests/fuzz`.

use std::sync::Arc;

use pravo_model::schema::ProviderSchema;

use crate::schema::TypedSchema;

/// Decodes the schema that a component returns, or returns `None` if the host would refuse it.
pub fn decode_schema(bytes: &[u8]) -> Option<Arc<ProviderSchema>> {
    let typed = TypedSchema::decode(bytes).ok()?;
    Some(typed.schema)
}
