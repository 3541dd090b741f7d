//! Adopting existing objects: import, move, list, and generating their configuration.

use pravo_model::provider::*;
use pravo_model::text::one_line;
use pravo_model::{Type, Value};

use super::require_schema;
use super::resource::ResourceCalls;
use crate::error::{MAX_SUMMARY, Result};
use crate::proto::{self, IdentityData, RawState};
use crate::{reply, rpc, wire};

impl ResourceCalls<'_> {
    /// Imports an object by its `id` or its `identity`. The value is null if the provider finds
    /// none.
    pub(super) async fn import(
        &self,
        id: &str,
        identity: Option<IdentityData>,
    ) -> Result<Reply<CurrentObject>> {
        let request = proto::ImportRequest {
            type_name: self.name.to_owned(),
            id: id.to_owned(),
            client_capabilities: rpc::CAPABILITIES,
            identity,
        };
        self.note_sent(&id.into());
        let mut response = self.lease.plugin.call(rpc::IMPORT, request).await?;

        // Some importers add related objects of other types. Those need an `$import` of their own.
        response
            .resources
            .retain(|found| found.type_name == self.name);
        if response.resources.len() > 1 {
            return Ok(Reply::error(format!(
                "the provider found {} objects to import, but a resource can manage only one",
                response.resources.len()
            )));
        }

        reply::decoded(response.diagnostics, response.deferred, || {
            match response.resources.pop() {
                Some(found) => Ok(CurrentObject {
                    value: self.decode_checked(found.state.as_ref(), &[])?,
                    private: self.pack(
                        found.private,
                        found.identity,
                        self.types_in(found.state),
                    )?,
                }),
                None => Ok(CurrentObject {
                    value: Value::Null,
                    private: Vec::new(),
                }),
            }
        })
    }

    /// Checks that `identity` has all required attributes, and imports the object that it
    /// identifies.
    pub(super) async fn import_identity(&self, identity: &Value) -> Result<Reply<CurrentObject>> {
        let Some(schema) = &self.schema.identity_schema else {
            return Ok(Reply::error(format!(
                "{} is imported by id, not by identity",
                self.name
            )));
        };
        if let Some((name, _)) = schema
            .block
            .attributes
            .iter()
            .find(|(name, attribute)| attribute.required && identity.attribute(name).is_null())
        {
            return Ok(Reply::error(format!(
                "the identity of {} needs {name}",
                self.name
            )));
        }
        self.note_sent(identity);
        self.import(
            "",
            Some(IdentityData {
                data: wire::encode_body(identity, &schema.block)?,
            }),
        )
        .await
    }

    /// Asks the provider to convert a stored object of another type to this type.
    pub(super) async fn move_state(&self, source: &MoveRequest) -> Result<Reply<CurrentObject>> {
        if !self
            .session
            .schema
            .terraform
            .as_ref()
            .is_some_and(|features| features.moves)
        {
            return Ok(Reply::error(format!(
                "the provider cannot convert {} to {}",
                source.stored.type_name, self.name
            )));
        }

        let private = Private::decode(&source.private);
        let request = proto::MoveRequest {
            source_provider_address: source_address(&source.package),
            source_type_name: source.stored.type_name.clone(),
            source_schema_version: source.stored.version.cast_signed(),
            source_state: Some(RawState {
                json: source.stored.json.clone(),
            }),
            target_type_name: self.name.to_owned(),
            source_private: private.bytes,
            source_identity_schema_version: private
                .identity
                .as_ref()
                .map_or(0, |identity| identity.version.cast_signed()),
            source_identity: private.identity.map(|identity| RawState {
                json: identity.json,
            }),
        };

        let response = self.lease.plugin.call(rpc::MOVE, request).await?;
        reply::decoded(response.diagnostics, None, || {
            Ok(CurrentObject {
                value: self.decode_checked(response.target_state.as_ref(), &[])?,
                private: self.pack(
                    response.target_private,
                    response.target_identity,
                    self.types_in(response.target_state),
                )?,
            })
        })
    }

    /// Asks the provider for the existing objects of this type that match a filter, up to the limit
    /// in the request.
    ///
    /// An event with diagnostics but without an identity is only a remark, and no object. An error
    /// ends the list, and the reply then has the objects that came before it.
    pub(super) async fn list(&self, asked: &ListRequest) -> Result<Reply<Vec<ListedObject>>> {
        let filter = require_schema(
            self.session.schema.lists.get(self.name),
            "list of",
            self.name,
        )?;
        let identity_type = require_schema(
            self.schema.identity_schema.as_ref(),
            "identity for",
            self.name,
        )?
        .block
        .value_type();
        let request = proto::ListRequest {
            type_name: self.name.to_owned(),
            config: wire::encode_body(&asked.config, &filter.block)?,
            include_resource_object: asked.include_objects,
            limit: asked.limit.try_into().unwrap_or(i64::MAX),
        };

        let mut diagnostics = self.validate_list(&request).await?;
        if diagnostics.iter().any(reply::is_error) {
            return Ok(reply::new(None, diagnostics));
        }

        let mut events = self.lease.plugin.stream(rpc::LIST, request).await?;
        let mut objects = Vec::new();
        while objects.len() < asked.limit
            && let Some(event) = events.next().await?
        {
            let has_failed = event.diagnostics.iter().any(reply::is_error);
            let is_remark = event.identity.is_none() && !event.diagnostics.is_empty();
            diagnostics.truncate(reply::MAX_DIAGNOSTICS);
            diagnostics.extend(event.diagnostics);
            if has_failed {
                break;
            }
            if !is_remark {
                objects.push(ListedObject {
                    name: one_line(&event.display_name, MAX_SUMMARY),
                    identity: wire::decode(
                        event.identity.and_then(|identity| identity.data).as_ref(),
                        &identity_type,
                        &[],
                    )?,
                    value: event.resource_object.map_or(Ok(Value::Null), |object| {
                        self.decode_checked(Some(&object), &[])
                    })?,
                });
            }
        }
        Ok(reply::new(Some(objects), diagnostics))
    }

    async fn validate_list(&self, list: &proto::ListRequest) -> Result<Vec<proto::Diagnostic>> {
        let request = proto::ValidateListRequest {
            type_name: list.type_name.clone(),
            config: list.config.clone(),
            include_resource_object: wire::encode(
                &list.include_resource_object.into(),
                &Type::Bool,
            )?,
            limit: wire::encode(&list.limit.into(), &Type::Number)?,
        };
        Ok(self
            .lease
            .plugin
            .call(rpc::VALIDATE_LIST, request)
            .await?
            .diagnostics)
    }

    /// Asks the provider for a configuration that describes `object`. The value is `None` if the
    /// provider does not offer that.
    pub(super) async fn generate_config(&self, object: &Value) -> Result<Reply<Option<Value>>> {
        if !self
            .session
            .schema
            .terraform
            .as_ref()
            .is_some_and(|features| features.generates_config)
        {
            return Ok(Reply::of(None));
        }
        let request = proto::GenerateConfigRequest {
            type_name: self.name.to_owned(),
            state: self.encode(object)?,
        };
        let response = self
            .lease
            .plugin
            .call(rpc::GENERATE_CONFIG, request)
            .await?;
        reply::decoded(response.diagnostics, None, || {
            let mut config = self.decode(response.value.as_ref(), &[object])?;
            // The old SDK declares `id` optional and leaves it in, but refuses a configuration that
            // sets it.
            if let Value::Map(entries) = &mut config
                && self
                    .schema
                    .block
                    .attributes
                    .get("id")
                    .is_some_and(|id| id.computed)
            {
                entries.insert("id".into(), Value::Null);
            }
            Ok(Some(config))
        })
    }
}

/// A package as `HOST/NAMESPACE/TYPE`, which providers compare with the sources that they know.
fn source_address(package: &str) -> String {
    let name = package
        .strip_prefix("pravo.dev/providers/")
        .unwrap_or(package);
    if name.split('/').count() > 2 {
        name.to_owned()
    } else {
        format!("registry.terraform.io/{name}")
    }
}
