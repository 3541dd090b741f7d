//! Applies a change, and decides what a failure has left behind.
//!
//! A guest cannot be trusted to know that. It may fail after the service has created its object, or
//! crash after the service has refused. So the host goes by the writes that it has seen.

use pravo_diag::{Message, message};
use pravo_model::provider::{
    ApplyRequest, Called, CurrentObject, FailureKind, ObservedApply, Progress, ProviderFailure,
    Reply, Storage, TypeFacts, message_from_provider,
};
use pravo_model::specification::Kind;
use pravo_net::egress::{Effect, Phase};

use super::WasmProvider;
use super::identity::Identity;
use crate::bindings::types;
use crate::guest::CallState;
use crate::pool::{CallOptions, GuestCall};
use crate::terraform;

impl WasmProvider {
    /// Applies a change. A result without its identity is not recorded, since a later call with it
    /// could reach any object.
    pub(super) async fn apply_change(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        let mut observed = self.call_apply(type_name, request, progress).await?;
        let schema = &self.typed_schema().await?.schema;
        let object = observed
            .reply
            .value
            .as_ref()
            .filter(|object| !object.value.is_null());
        let Some((resource_schema, object)) = schema.get(Kind::Resource, type_name).zip(object)
        else {
            return Ok(observed);
        };

        let identity = Identity::of(resource_schema, request, object);
        let has_failed = observed.crash.is_some() || observed.reply.has_errors();
        let is_incomplete = has_failed && request.prior.is_null() && identity.is_incomplete();
        if identity.is_missing() || (is_incomplete && !identity.is_configured()) {
            return Err(match observed.crash {
                Some(crash) => crash,
                None if observed.reply.has_errors() => interruption(observed.reply),
                None => without_identity(type_name, &identity.names),
            });
        }

        // A create that the service has confirmed cannot have found an object that existed before.
        let confirms_create = schema
            .features(type_name)
            .is_some_and(|features| features.confirms_create);
        let is_confirmed = confirms_create && !is_incomplete;
        observed.has_configured_identity = request.prior.is_null()
            && identity.is_configured()
            && !is_confirmed
            && TypeFacts::declared(schema, type_name).storage != Storage::State;
        Ok(observed)
    }

    /// Calls the guest's `apply`, and corrects its reply with what the host has observed.
    async fn call_apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        let operation = format!("apply {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Resource, type_name)?;
        let encoded = types::ApplyRequest {
            prior: self.encode(&operation, &request.prior, object_type.kind)?,
            planned: self.encode(&operation, &request.planned, object_type.kind)?,
            config: self.encode(&operation, &request.config, object_type.kind)?,
            private: request.private.clone(),
        };

        let call_options = CallOptions {
            progress: Some(progress),
            checkpoint_type: Some(super::CheckpointType::new(&typed, type_name)),
            seconds: typed.schema.apply_seconds(type_name, request),
            ..self.call_options(Phase::Apply)
        };
        let name = type_name.to_owned();
        let run: GuestCall<_> = Box::new(move |ready| {
            Box::pin(async move {
                let configured = ready.configured()?;
                let provider = ready.world.pravo_provider0_1_0_provider().configured();
                let answer = provider
                    .call_apply(&mut *ready.store, configured, &name, &encoded)
                    .await?;
                Ok(crate::sockets::explained(answer, ready.store.data()))
            })
        });
        let (answer, mut call) = self
            .pool
            .call_observed(
                &operation,
                call_options,
                terraform::with_failed_request(run),
            )
            .await;

        let decode =
            |answer| self.decode_current(&operation, object_type, &[&request.planned], answer);
        let called = answer.and_then(|(answer, failed)| {
            if let Some(refusal) = failed.as_ref().filter(|error| error.is_unlisted()) {
                return Ok(fail_with_refusal(decode(answer)?, &refusal.message));
            }
            let failed = if typed.terraform.is_some() {
                failed
            } else {
                None
            };
            Ok(terraform::distrust_absence(
                decode(answer)?,
                failed.as_ref(),
            ))
        });

        let object = call.checkpoint.take();
        let saved = || {
            let outcome = types::ObjectOutcome {
                object,
                diagnostics: Vec::new(),
            };
            decode(outcome).ok()?.value
        };
        if request.prior.is_null() {
            return judge_create(called, saved, &call);
        }
        if !request.planned.is_null() {
            return judge_update(called, saved);
        }

        // The original `local_file` ignores all errors, but a missing grant must not pass for a
        // deletion.
        let is_local_file = typed
            .schema
            .features(type_name)
            .is_some_and(|features| features.local_file);
        let reply = match call.refused_removal {
            Some(refusal) if is_local_file => Reply::error(refusal),
            _ => called?,
        };
        Ok(ObservedApply::of(reply))
    }
}

/// Turns a reply into a failure because a list of allowed requests has refused a request of the
/// change, even if the guest has ignored that.
fn fail_with_refusal(mut reply: Reply<CurrentObject>, refusal: &str) -> Reply<CurrentObject> {
    reply.value = reply.value.filter(|object| !object.value.is_null());
    let is_reported = reply.diagnostics.iter().any(|diagnostic| {
        diagnostic.error
            && (diagnostic.summary.contains(refusal) || diagnostic.detail.contains(refusal))
    });
    if !is_reported {
        reply
            .diagnostics
            .splice(..0, Reply::<()>::error(refusal.to_owned()).diagnostics);
    }
    reply
}

/// Decides what a create has left behind. `saved` returns the object of the last checkpoint.
///
/// The result has an object if one is known to exist, and none if nothing can exist. If an object
/// may exist but is not known, this returns an error, which leaves the create interrupted.
fn judge_create(
    called: Called<CurrentObject>,
    saved: impl FnOnce() -> Option<CurrentObject>,
    call: &CallState,
) -> Result<ObservedApply, ProviderFailure> {
    let (mut reply, crash) = match called {
        Ok(reply) => (reply, None),
        Err(failure) => (
            Reply {
                value: None,
                diagnostics: Vec::new(),
            },
            Some(failure),
        ),
    };
    let exists = |object: &CurrentObject| !object.value.is_null();
    reply.value = reply
        .value
        .filter(exists)
        .or_else(|| saved().filter(exists));

    let has_written_file = call.written > 0 || call.created > 0;
    let has_failed = crash.is_some() || reply.diagnostics.iter().any(|diagnostic| diagnostic.error);
    // If every write was refused, the object that the guest names may be somebody else's.
    if has_failed && call.has_tried_write && call.effect == Effect::None && !has_written_file {
        reply.value = None;
    }

    // An operation on a file has a definite result, so only a crash leaves that in doubt.
    let may_exist = call.effect != Effect::None || (crash.is_some() && has_written_file);
    if reply.value.is_none() && may_exist {
        return Err(crash.unwrap_or_else(|| interruption(reply)));
    }
    Ok(ObservedApply {
        crash,
        has_input_files: call.has_read_file && !has_written_file,
        ..ObservedApply::of(reply)
    })
}

/// Decides what an update has left behind. If it ends without an object, the object of the last
/// checkpoint counts, which may hold a secret that the service has just rotated.
fn judge_update(
    called: Called<CurrentObject>,
    saved: impl FnOnce() -> Option<CurrentObject>,
) -> Result<ObservedApply, ProviderFailure> {
    let saved = || saved().filter(|object| !object.value.is_null());
    match called {
        Ok(mut reply) => {
            if reply.value.is_none() && reply.has_errors() {
                reply.value = saved();
            }
            Ok(ObservedApply::of(reply))
        }
        Err(failure) => match saved() {
            Some(object) => Ok(ObservedApply {
                crash: Some(failure),
                ..ObservedApply::of(Reply::of(object))
            }),
            None => Err(failure),
        },
    }
}

fn without_identity(type_name: &str, names: &[String]) -> ProviderFailure {
    ProviderFailure {
        kind: FailureKind::Invalid,
        message: message!("the provider returned a {type_name} with an empty identity"),
        detail: message!(
            "It has to set {}, without which the object cannot be found again. This is a bug in \
             the provider.",
            names.join(" and ")
        ),
    }
}

/// The failure for a change whose outcome is unknown, with the first error of the reply.
fn interruption(reply: Reply<CurrentObject>) -> ProviderFailure {
    match reply
        .diagnostics
        .into_iter()
        .find(|diagnostic| diagnostic.error)
    {
        Some(error) => ProviderFailure {
            kind: FailureKind::TimedOut,
            message: message_from_provider(&error.summary),
            detail: message_from_provider(&error.detail),
        },
        None => ProviderFailure {
            kind: FailureKind::Invalid,
            message: "the provider applied a plan without a result".into(),
            detail: Message::default(),
        },
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::Value;

    use super::*;

    #[test]
    fn a_refused_change_is_neither_a_deletion_nor_a_clean_failure() {
        let gone = Reply::of(CurrentObject {
            value: Value::Null,
            private: Vec::new(),
        });
        let reply = fail_with_refusal(gone, "not listed");
        assert!(reply.has_errors() && reply.value.is_none());
        let call = CallState {
            effect: Effect::Possible,
            ..CallState::default()
        };
        assert!(judge_create(Ok(reply), || None, &call).is_err());
    }

    #[test]
    fn a_partial_object_is_not_recorded_if_every_write_was_refused() {
        for (effect, is_recorded) in [(Effect::None, false), (Effect::Possible, true)] {
            let call = CallState {
                effect,
                has_tried_write: true,
                ..CallState::default()
            };
            let saved = || {
                Some(CurrentObject {
                    value: Value::object([("name", Value::string("taken"))]),
                    private: Vec::new(),
                })
            };
            let judged = judge_create(Ok(Reply::error("failed")), saved, &call).unwrap();
            assert_eq!(judged.reply.value.is_some(), is_recorded);
        }
    }
}
