//! The lifecycle of a managed resource: upgrade, read, plan and apply.

use std::sync::Arc;

use pravo_model::normal::respell_path;
use pravo_model::provider::ObservedApply;
use pravo_model::provider::*;
use pravo_model::schema::{ProviderSchema, ResourceSchema, fill_blocks};
use pravo_model::specification::Kind;
use pravo_model::{Path, Type, Value, json};

use super::private::UnpackedPrivate;
use super::require_schema;
use crate::dynamic;
use crate::error::{Error, Result};
use crate::gateway::placeholder;
use crate::inputs::{ConfigOwner, restore_excludes};
use crate::proto::{self, DynamicValue};
use crate::session::{ProcessHandle, Session};
use crate::{lock, reply, rpc, wire};

/// The private bytes and the identity that accompany an object.
struct Attachments {
    private: Vec<u8>,
    identity: Option<proto::IdentityData>,
}

/// Makes the calls for one resource type, in a process that keeps running for as long as this value
/// exists.
pub(super) struct ResourceCalls<'a> {
    pub(super) session: Arc<Session>,
    pub(super) lease: ProcessHandle,
    pub(super) name: &'a str,
    pub(super) schema: &'a ResourceSchema,
    /// The type of the resource's objects.
    kind: Arc<Type>,
}

impl<'a> ResourceCalls<'a> {
    /// Gets a configured process for the resource type `name`. `values` are the configurations and
    /// objects that the process will be given, whose input files it must be able to read.
    pub(super) async fn new(
        session: Arc<Session>,
        schema: &'a ProviderSchema,
        name: &'a str,
        values: Vec<&Value>,
    ) -> Result<Self> {
        let schema = require_schema(schema.get(Kind::Resource, name), "resource type", name)?;
        let kind = Arc::clone(
            lock(&session.types)
                .entry(name.to_owned())
                .or_insert_with(|| Arc::new(schema.block.value_type())),
        );
        Ok(Self {
            lease: session
                .lease_for(ConfigOwner::Body(Kind::Resource, name), &values)
                .await?,
            session,
            name,
            schema,
            kind,
        })
    }

    /// Asks the provider to convert a stored object to the current version of its schema.
    ///
    /// The provider is asked even if the version is the current one. In that case, attributes that
    /// the schema no longer has are removed first. `spelled` is null if the record does not fit the
    /// current type. It tells the gateway which values are sent, and restores their original
    /// spelling in the answer.
    pub(super) async fn upgrade(&self, stored: &StoredObject) -> Result<Reply<Value>> {
        let unreadable =
            |error| Error::unavailable(format!("cannot use a record that is not JSON: {error}"));
        let mut raw = pravo_model::json::parse(&stored.json).map_err(unreadable)?;
        if stored.version == self.schema.version {
            wire::prune(&mut raw, &self.kind);
        }
        let spelled = json::decode(&raw, &self.kind).unwrap_or_default();
        self.note_sent(&spelled);
        let request = self.upgrade_request(
            stored.version,
            wire::normalize_json(raw).to_string().into_bytes(),
        );
        let response = self.lease.plugin.call(rpc::UPGRADE, request).await?;
        reply::decoded(response.diagnostics, None, || {
            self.decode(response.value.as_ref(), &[&spelled])
        })
    }

    /// Refreshes an object. The value is null if the object is gone. An attribute that comes back
    /// with a placeholder or a masked credential keeps its recorded value, with a warning.
    pub(super) async fn read(&self, object: &CurrentObject) -> Result<Reply<CurrentObject>> {
        let UnpackedPrivate {
            private,
            identity,
            types,
        } = self.unpack(&object.private).await?;
        let adjusted = self.excluding_own_files(&object.value);
        let current = adjusted.as_ref().unwrap_or(&object.value);
        let request = proto::ReadRequest {
            type_name: self.name.to_owned(),
            current_state: dynamic::encode(current, &self.kind, &types)?,
            private: private.clone(),
            provider_meta: self.session.meta()?,
            client_capabilities: rpc::CAPABILITIES,
            current_identity: identity.clone(),
        };

        self.note_sent(&object.value);
        let response = self.lease.plugin.call(rpc::READ, request).await?;

        let mut marked = None;
        let mut reply = reply::decoded(response.diagnostics, response.deferred, || {
            let mut value = match &response.new_state {
                // This is how `kubernetes_manifest` says that its object is gone, and Terraform
                // accepts it.
                None => Value::Null,
                state => self.decode(state.as_ref(), &[&object.value])?,
            };
            if adjusted.is_some() {
                restore_excludes(&mut value, &object.value);
            }
            marked = self.remove_marks(&mut value, &[&object.value]);
            let returned = Attachments {
                private: response.private,
                identity: response.new_identity,
            };
            let kept = self.unmarked_attachments(returned, Attachments { private, identity });
            Ok(CurrentObject {
                value,
                private: self.pack(
                    kept.private,
                    kept.identity,
                    self.types_in(response.new_state),
                )?,
            })
        })?;

        // An error would also keep the object from being destroyed.
        reply.diagnostics.extend(
            marked
                .map(|error| error.of(self.session.provider_name()))
                .map(|failure| ProviderDiagnostic {
                    error: false,
                    summary: failure.message.to_string(),
                    detail: format!(
                        "pravo keeps the recorded value, if there is one, and cannot tell whether \
                         it has changed. {}",
                        failure.detail.as_str()
                    ),
                    path: Path::root(),
                }),
        );
        Ok(self.session.with_advice(&self.lease, reply))
    }

    /// Asks the provider to plan the change of one object.
    ///
    /// The private bytes of a record also hold the object's identity and the types of its dynamic
    /// attributes. They are unpacked for the request, and packed again for the apply. A null
    /// `prior` means a create, and a null `proposed` a deletion.
    pub(super) async fn plan(&self, input: &PlanRequest) -> Result<Reply<PlannedObject>> {
        placeholder::refuse_masks(&input.config)?;
        let UnpackedPrivate {
            private: prior_private,
            identity,
            types,
        } = self.unpack(&input.private).await?;
        // The second plan of a replacement carries the private bytes of the first, but it is for a
        // different object.
        let identity = if input.prior.is_null() {
            None
        } else {
            identity
        };

        // Where the configuration sets a dynamic attribute, the stored type no longer applies.
        let mut unconfigured = types.clone();
        unconfigured.retain(|name, _| input.config.attribute(name).is_null());
        let request = proto::PlanRequest {
            type_name: self.name.to_owned(),
            prior_state: dynamic::encode(&input.prior, &self.kind, &types)?,
            proposed_new_state: dynamic::encode(&input.proposed, &self.kind, &unconfigured)?,
            config: self.encode(&input.config)?,
            prior_private,
            provider_meta: self.session.meta()?,
            client_capabilities: rpc::CAPABILITIES,
            prior_identity: identity.clone(),
        };

        self.note_sent(&input.config);
        self.note_sent(&input.prior);
        let response = self.lease.plugin.call(rpc::PLAN, request).await?;
        self.note_sdk(response.legacy_type_system);

        let reply = reply::decoded(response.diagnostics, response.deferred, || {
            let planned = self.decode_checked(
                response.planned_state.as_ref(),
                &[&input.prior, &input.config],
            )?;
            let paths = response
                .requires_replace
                .into_iter()
                .map(|path| respell_path(reply::path(path), &[&planned, &input.prior]));
            let mut requires_replace: Vec<Path> = paths.collect();
            requires_replace.sort();
            // The apply also receives the prior value, which may have a type for an attribute whose
            // planned value is unknown.
            let types = types
                .into_iter()
                .chain(self.types_in(response.planned_state))
                .collect();
            Ok(PlannedObject {
                planned,
                requires_replace,
                private: self.pack(
                    response.planned_private,
                    response.planned_identity.or(identity),
                    types,
                )?,
            })
        })?;
        Ok(self.session.with_advice(&self.lease, reply))
    }

    /// Applies a planned change. The gateway lets writes through while the provider's call runs.
    ///
    /// The object may have changed, so a refusal by the gateway or a placeholder in the result does
    /// not discard the result, but marks it as doubtful.
    pub(super) async fn apply(&self, input: &ApplyRequest) -> Result<ObservedApply> {
        let UnpackedPrivate {
            private: planned_private,
            identity,
            types,
        } = self.unpack(&input.private).await?;
        let adjusted_plan = self.excluding_own_files(&input.planned);
        let adjusted_config = self.excluding_own_files(&input.config);
        let planned = adjusted_plan.as_ref().unwrap_or(&input.planned);
        let request = proto::ApplyRequest {
            type_name: self.name.to_owned(),
            prior_state: dynamic::encode(&input.prior, &self.kind, &types)?,
            planned_state: dynamic::encode(planned, &self.kind, &types)?,
            config: self.encode(adjusted_config.as_ref().unwrap_or(&input.config))?,
            planned_private: planned_private.clone(),
            provider_meta: self.session.meta()?,
            planned_identity: identity.clone(),
        };

        self.note_sent(&input.config);
        self.note_sent(&input.prior);
        let permit = self.lease.plugin.allow_writes()?;
        if input.planned.is_null() {
            let owner = ConfigOwner::Body(Kind::Resource, self.name);
            self.session
                .remove_outputs(&self.lease, owner, &input.prior)?;
        }
        let mut response = self.lease.plugin.call_to_end(rpc::APPLY, request).await?;
        drop(permit);

        let returned = Attachments {
            private: response.private,
            identity: response.new_identity,
        };
        let sent = Attachments {
            private: planned_private,
            identity,
        };
        let kept = self.unmarked_attachments(returned, sent);
        response.private = kept.private;
        response.new_identity = kept.identity;

        let mut reply = self
            .session
            .with_advice(&self.lease, self.decode_apply_response(input, response)?);
        if adjusted_plan.is_some()
            && let Some(object) = &mut reply.value
        {
            restore_excludes(&mut object.value, &input.planned);
        }
        let marked = reply.value.as_mut().and_then(|object| {
            self.remove_marks(&mut object.value, &[&input.planned, &input.prior])
        });
        let refusal = self.lease.plugin.refusal();
        let doubt = refusal
            .map(|refusal| self.session.explain_refusal(refusal))
            .or(marked);
        Ok(ObservedApply {
            reply,
            crash: None,
            has_configured_identity: false,
            has_input_files: false,
            doubt: doubt.map(|doubt| doubt.of(self.session.provider_name())),
        })
    }

    /// Converts the response to an apply. Unlike for other calls, the object is kept even if there
    /// are errors, because the change may have been made in part.
    ///
    /// A reply without a value means that the provider has failed and returned no object at all. A
    /// null value means that the object is gone.
    fn decode_apply_response(
        &self,
        input: &ApplyRequest,
        response: proto::ApplyResponse,
    ) -> Result<Reply<CurrentObject>> {
        self.note_sdk(response.legacy_type_system);
        let mut reply = reply::new(None, response.diagnostics);
        if reply.has_errors()
            && response
                .new_state
                .as_ref()
                .is_none_or(|state| *state == DynamicValue::default())
        {
            return Ok(reply);
        }

        let summaries = || {
            reply
                .diagnostics
                .iter()
                .map(|diagnostic| diagnostic.summary.as_str())
                .collect::<Vec<_>>()
                .join("\n")
        };
        let value = match &response.new_state {
            // As in a read, the object was gone already.
            None if input.planned.is_null() => Value::Null,
            state => self
                .decode(state.as_ref(), &[&input.planned, &input.prior])
                .map_err(|error| error.with_detail(summaries()))?,
        };

        // The object exists, so it is recorded even if its identity is broken.
        let identity = self
            .stored_identity(response.new_identity)
            .unwrap_or_else(|error| {
                reply.diagnostics.extend(
                    Reply::<()>::error(format!("for the identity, the provider {}", error.message))
                        .diagnostics,
                );
                None
            });

        reply.value = Some(CurrentObject {
            value,
            private: Private {
                bytes: response.private,
                identity,
                dynamic_types: self.types_in(response.new_state),
            }
            .encode(),
        });
        Ok(reply)
    }

    /// Replaces the placeholders and masked credentials in an object that has to be recorded, with
    /// the values in `fallbacks`. If there were any, returns an error that names their attributes.
    fn remove_marks(&self, object: &mut Value, fallbacks: &[&Value]) -> Option<Error> {
        let error = self.session.check_result(object).err()?;
        *object = placeholder::without_marks(object, fallbacks);
        // This puts sets back in order.
        if let Ok(normal) = self
            .encode(object)
            .and_then(|encoded| self.decode(encoded.as_ref(), fallbacks))
        {
            *object = normal;
        }
        Some(error)
    }

    /// Returns the private bytes and the identity that the provider has `returned`. If either
    /// contains a placeholder or a masked credential, or the identity is missing, the one that
    /// pravo has `sent` takes its place.
    fn unmarked_attachments(&self, returned: Attachments, sent: Attachments) -> Attachments {
        let is_marked =
            |bytes: &[u8]| self.session.is_behind_gateway() && placeholder::is_in(bytes);
        let identity = returned.identity.filter(|identity| {
            !identity
                .data
                .as_ref()
                .is_some_and(|data| is_marked(&data.msgpack) || is_marked(&data.json))
        });
        let private = if is_marked(&returned.private) {
            sent.private
        } else {
            returned.private
        };
        Attachments {
            private,
            identity: identity.or(sent.identity),
        }
    }

    /// For an archive that would pack protected files, returns `value` with those files excluded.
    fn excluding_own_files(&self, value: &Value) -> Option<Value> {
        let inputs = &self.session.inputs;
        inputs.excluding_own_files(self.name, value, &self.lease.policy)
    }

    /// Notes a value that is about to be sent to the provider. See [`Session::note_sent`].
    pub(super) fn note_sent(&self, value: &Value) {
        self.session.note_sent(&self.lease, value);
    }

    /// Remembers that this type is implemented with Terraform's old SDK. That SDK omits the flag
    /// from some responses, such as failed ones, so the flag is never cleared.
    fn note_sdk(&self, is_legacy: bool) {
        if is_legacy {
            let mut types = lock(&self.session.legacy_types);
            Arc::make_mut(&mut types).insert(self.name.to_owned());
        }
    }

    pub(super) fn encode(&self, object: &Value) -> Result<Option<DynamicValue>> {
        wire::encode(object, &self.kind)
    }

    /// Decodes an object in a response. Where it means the same as one of the `sent` values, it
    /// takes that value's spelling.
    pub(super) fn decode(&self, encoded: Option<&DynamicValue>, sent: &[&Value]) -> Result<Value> {
        let mut object = wire::decode(encoded, &self.kind, sent)?;
        self.session.inputs.point_at_checkout(&mut object);
        fill_blocks(&mut object, &self.schema.block);
        self.session.note_received(&object);
        Ok(object)
    }

    /// Decodes a result that must not contain a placeholder or a masked credential.
    pub(super) fn decode_checked(
        &self,
        encoded: Option<&DynamicValue>,
        sent: &[&Value],
    ) -> Result<Value> {
        let object = self.decode(encoded, sent)?;
        self.session.check_result(&object).map(|()| object)
    }

    pub(super) fn upgrade_request(&self, version: u64, json: Vec<u8>) -> proto::UpgradeRequest {
        proto::UpgradeRequest {
            type_name: self.name.to_owned(),
            version: version.cast_signed(),
            raw: Some(proto::RawState { json }),
        }
    }
}
