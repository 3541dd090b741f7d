//! Encodes the values of a request, and decodes those of a response, with their types from the
//! schema.

use pravo_model::normal::{is_normal, respell, respell_path};
use pravo_model::provider::{
    Called, CurrentObject, OpenedEphemeral, PlannedObject, ProviderFailure, Reply,
};
use pravo_model::schema::{Block, with_blocks};
use pravo_model::specification::Kind;
use pravo_model::{Type, Value};

use super::WasmProvider;
use crate::bindings::types;
use crate::convert::{decode, diagnostics, encode, path};
use crate::schema::TypedSchema;
use crate::terraform;

/// The type of the objects in a call.
#[derive(Clone, Copy)]
pub(super) struct ObjectType<'a> {
    pub kind: &'a Type,
    pub block: &'a Block,
}

impl ObjectType<'_> {
    /// Tells the log and recordings of the sensitive values in an object of this type, even if the
    /// engine goes on to reject the object.
    pub(super) fn publish_secrets(self, object: &Value) {
        pravo_secrets::publish_declared(self.block, object);
    }
}

impl WasmProvider {
    /// Looks up a resource type, data source or ephemeral in the schema.
    pub(super) fn object_type<'a>(
        &self,
        operation: &str,
        typed: &'a TypedSchema,
        kind: Kind,
        type_name: &str,
    ) -> Result<ObjectType<'a>, ProviderFailure> {
        let found = typed
            .object(kind, type_name)
            .zip(typed.schema.get(kind, type_name));
        let Some((value_type, schema)) = found else {
            return Err(self.bad_request(
                operation,
                &format!("it has no {} {type_name}", kind_word(kind)),
            ));
        };
        Ok(ObjectType {
            kind: value_type,
            block: &schema.block,
        })
    }

    pub(super) fn encode(
        &self,
        operation: &str,
        value: &Value,
        kind: &Type,
    ) -> Result<Vec<u8>, ProviderFailure> {
        let encoded = if self.terraform().is_some() {
            terraform::encode(value, kind)
        } else {
            encode(value, kind)
        };
        encoded.map_err(|what| {
            self.bad_request(
                operation,
                &format!("the request does not match its schema: {what}"),
            )
        })
    }

    /// Encodes a configuration. For a Terraform provider, absent nested blocks are filled in first.
    pub(super) fn encode_config(
        &self,
        operation: &str,
        config: &Value,
        object_type: ObjectType<'_>,
    ) -> Result<Vec<u8>, ProviderFailure> {
        object_type.publish_secrets(config);
        if self.terraform().is_some() {
            let completed = with_blocks(config, object_type.block);
            return self.encode(operation, &completed, object_type.kind);
        }
        self.encode(operation, config, object_type.kind)
    }

    /// Decodes an object that the guest has returned. Terraform's SDKs and the SDK of world 0.1
    /// normalize strings to Unicode form C, so strings that such a component returns unchanged get
    /// back the spelling that they have in `sent`.
    pub(super) fn decode_object(
        &self,
        bytes: &[u8],
        object_type: ObjectType<'_>,
        sent: &[&Value],
    ) -> Result<Value, String> {
        if self.terraform().is_some() {
            return terraform::decode(bytes, object_type.kind, Some(object_type.block), sent);
        }
        let answer = decode(bytes, object_type.kind)?;
        Ok(if self.pool.loaded.is_first_world() && is_normal(&answer) {
            respell(answer, object_type.kind, sent)
        } else {
            answer
        })
    }

    /// Decodes the result of a data source, an ephemeral or a function.
    pub(super) fn decode_result(
        &self,
        bytes: &[u8],
        kind: &Type,
        block: Option<&Block>,
        sent: &[&Value],
    ) -> Result<Value, String> {
        if self.terraform().is_some() {
            terraform::decode(bytes, kind, block, sent)
        } else {
            decode(bytes, kind)
        }
    }

    pub(super) fn decode_current(
        &self,
        operation: &str,
        object_type: ObjectType<'_>,
        sent: &[&Value],
        answer: types::ObjectOutcome,
    ) -> Called<CurrentObject> {
        let current = |object: types::Object| {
            let value = self.decode_object(&object.value, object_type, sent)?;
            object_type.publish_secrets(&value);
            Ok(CurrentObject {
                value,
                private: object.private,
            })
        };
        let value = answer
            .object
            .map(current)
            .transpose()
            .map_err(|what: String| self.invalid(operation, &what))?;
        Ok(Reply {
            value,
            diagnostics: diagnostics(answer.diagnostics),
        })
    }

    pub(super) fn decode_planned(
        &self,
        operation: &str,
        object_type: ObjectType<'_>,
        sent: &[&Value],
        answer: types::PlanOutcome,
    ) -> Called<PlannedObject> {
        let planned = |object: types::PlannedObject| {
            let planned = self.decode_object(&object.planned, object_type, sent)?;
            let mut requires_replace: Vec<_> =
                object.requires_replace.into_iter().map(path).collect();
            if self.terraform().is_some() {
                let objects = [&[&planned], sent].concat();
                requires_replace = requires_replace
                    .into_iter()
                    .map(|path| respell_path(path, &objects))
                    .collect();
            }
            Ok(PlannedObject {
                planned,
                requires_replace,
                private: object.private,
            })
        };
        let value = answer
            .planned
            .map(planned)
            .transpose()
            .map_err(|what: String| self.invalid(operation, &what))?;
        Ok(Reply {
            value,
            diagnostics: diagnostics(answer.diagnostics),
        })
    }

    pub(super) fn decode_opened(
        &self,
        operation: &str,
        object_type: ObjectType<'_>,
        sent: &[&Value],
        answer: types::OpenOutcome,
    ) -> Called<OpenedEphemeral> {
        let opened = |opened: types::Opened| {
            let value = self.decode_result(&opened.value, object_type.kind, None, sent)?;
            object_type.publish_secrets(&value);
            Ok(OpenedEphemeral {
                value,
                private: opened.private,
                renew_after: opened.renew_after,
            })
        };
        let value = answer
            .opened
            .map(opened)
            .transpose()
            .map_err(|what: String| self.invalid(operation, &what))?;
        Ok(Reply {
            value,
            diagnostics: diagnostics(answer.diagnostics),
        })
    }

    /// Fails unless the guest has returned one answer for each request.
    pub(super) fn check_answer_count<T>(
        &self,
        operation: &str,
        asked: usize,
        answers: Vec<T>,
    ) -> Result<Vec<T>, ProviderFailure> {
        if answers.len() == asked {
            return Ok(answers);
        }
        Err(self.invalid(
            operation,
            &format!("{} results for {asked} requests", answers.len()),
        ))
    }
}

/// The reply to a call that returns only diagnostics. It has succeeded if none of them is an error.
pub(super) fn reply_without_value(answer: Vec<types::Diagnostic>) -> Reply<()> {
    let diagnostics = diagnostics(answer);
    let has_errors = diagnostics.iter().any(|diagnostic| diagnostic.error);
    Reply {
        value: if has_errors { None } else { Some(()) },
        diagnostics,
    }
}

pub(super) fn configuration_type(typed: &TypedSchema) -> ObjectType<'_> {
    ObjectType {
        kind: &typed.provider,
        block: &typed.schema.provider,
    }
}

pub(super) fn wire_kind(kind: Kind) -> types::Kind {
    match kind {
        Kind::Resource => types::Kind::Managed,
        Kind::Data => types::Kind::Data,
        Kind::Ephemeral => types::Kind::Ephemeral,
    }
}

fn kind_word(kind: Kind) -> &'static str {
    match kind {
        Kind::Resource => "resource type",
        Kind::Data => "data source",
        Kind::Ephemeral => "ephemeral",
    }
}
