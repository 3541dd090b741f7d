//! What is stored in addition to the attributes of an object.

use std::cmp::Ordering;

use pravo_model::json;
use pravo_model::provider::{Private, StoredIdentity};

use super::resource::ResourceCalls;
use crate::dynamic::{self, DynamicTypes};
use crate::error::{Error, Result};
use crate::proto::{DynamicValue, IdentityData};
use crate::{reply, rpc, wire};

/// The parts of the private bytes that pravo stores with an object.
pub(super) struct UnpackedPrivate {
    /// The provider's own private bytes.
    pub(super) private: Vec<u8>,
    pub(super) identity: Option<IdentityData>,
    /// The types of the values in the object's dynamic attributes.
    pub(super) types: DynamicTypes,
}

impl ResourceCalls<'_> {
    /// Encodes the private bytes that pravo stores with an object: the provider's own `bytes`, the
    /// identity and the dynamic types.
    pub(super) fn pack(
        &self,
        bytes: Vec<u8>,
        identity: Option<IdentityData>,
        dynamic_types: DynamicTypes,
    ) -> Result<Vec<u8>> {
        Ok(Private {
            bytes,
            identity: self.stored_identity(identity)?,
            dynamic_types,
        }
        .encode())
    }

    /// Converts the identity in a response to the form in which it is stored. Returns `None` if
    /// there is no identity, or it is not wholly known.
    pub(super) fn stored_identity(
        &self,
        identity: Option<IdentityData>,
    ) -> Result<Option<StoredIdentity>> {
        let (Some(schema), Some(data)) = (
            &self.schema.identity_schema,
            identity.and_then(|identity| identity.data),
        ) else {
            return Ok(None);
        };
        let kind = schema.block.value_type();
        let value = wire::decode(Some(&data), &kind, &[])?;
        if value.is_null() {
            return Ok(None);
        }

        // A planned identity that contains unknown values cannot be stored. The apply returns the
        // final one.
        let json = json::encode_bytes(&value, &kind).ok();
        Ok(json.map(|json| StoredIdentity {
            version: schema.version,
            json,
        }))
    }

    /// The inverse of [`Self::pack`]. An identity from an older schema is upgraded by the provider,
    /// and one from a newer schema is an error.
    pub(super) async fn unpack(&self, private: &[u8]) -> Result<UnpackedPrivate> {
        let Private {
            bytes,
            identity,
            dynamic_types,
        } = Private::decode(private);
        let (Some(schema), Some(stored)) = (&self.schema.identity_schema, identity) else {
            return Ok(UnpackedPrivate {
                private: bytes,
                identity: None,
                types: dynamic_types,
            });
        };

        let unusable = |problem: String| {
            Error::unavailable(format!("cannot use the stored identity: {problem}"))
        };
        let identity = match stored.version.cmp(&schema.version) {
            Ordering::Greater => {
                return Err(unusable(format!(
                    "a newer version wrote it (schema {}, this one knows {})",
                    stored.version, schema.version
                )));
            }
            Ordering::Equal => {
                let kind = schema.block.value_type();
                let mut raw = pravo_model::json::parse(&stored.json)
                    .map_err(|error| unusable(error.to_string()))?;
                wire::prune(&mut raw, &kind);
                let value =
                    json::decode(&raw, &kind).map_err(|error| unusable(error.to_string()))?;
                Some(IdentityData {
                    data: wire::encode(&value, &kind)?,
                })
            }
            Ordering::Less => {
                let response = self
                    .lease
                    .plugin
                    .call(
                        rpc::UPGRADE_IDENTITY,
                        self.upgrade_request(stored.version, stored.json),
                    )
                    .await?;
                reply::require_success(
                    &response.diagnostics,
                    "cannot upgrade the stored identity",
                )?;
                response.identity
            }
        };

        Ok(UnpackedPrivate {
            private: bytes,
            identity,
            types: dynamic_types,
        })
    }

    /// The types of the dynamic attributes in an encoded object.
    pub(super) fn types_in(&self, answer: Option<DynamicValue>) -> DynamicTypes {
        answer
            .and_then(|answer| dynamic::types_in(&answer, &self.schema.block))
            .unwrap_or_default()
    }
}
