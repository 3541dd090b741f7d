//! Entry points for `tests/fuzz`.

use pravo_model::schema::ProviderSchema;

use crate::proto::{IdentitySchemasResponse, SchemaResponse};
use crate::rpc::Protocol;
use crate::schema;

/// Converts the schemas that a provider returns in version 5 or 6 of the plugin protocol. Returns
/// `None` for any other `version`, and if the host would refuse the schemas.
pub fn convert_schema(
    version: u8,
    response: SchemaResponse,
    identities: IdentitySchemasResponse,
) -> Option<ProviderSchema> {
    let protocol = match version {
        5 => Protocol::V5,
        6 => Protocol::V6,
        _ => return None,
    };
    schema::convert(protocol, response, identities.schemas).ok()
}
