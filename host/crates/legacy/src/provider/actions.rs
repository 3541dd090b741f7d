//! Actions: operations without an object, such as a restart.

use std::sync::Arc;

use pravo_model::Value;
use pravo_model::provider::{Progress, Reply};
use pravo_model::text::one_line;

use super::{body_request, require_schema};
use crate::error::{Error, MAX_SUMMARY, Result};
use crate::gateway::placeholder::refuse_masks;
use crate::inputs::ConfigOwner;
use crate::session::{ProcessHandle, Session};
use crate::{proto, reply, rpc};

/// Checks the files that an action names, and then lets the provider validate the action.
pub(super) async fn validate(
    session: &Arc<Session>,
    type_name: &str,
    config: &Value,
) -> Result<Reply<()>> {
    let request = request(session, type_name, config)?;
    let lease = session
        .lease_for(ConfigOwner::Action(type_name), &[config])
        .await?;
    let validate = async {
        Ok(reply::done(
            lease
                .plugin
                .call(rpc::VALIDATE_ACTION, request)
                .await?
                .diagnostics,
        ))
    };
    reply::unless_refused(
        session.check(&lease, ConfigOwner::Action(type_name), config),
        validate,
    )
    .await
}

/// Like [`validate`], and then asks the provider to plan the action.
pub(super) async fn plan(
    session: &Arc<Session>,
    type_name: &str,
    config: &Value,
) -> Result<Reply<()>> {
    refuse_masks(config)?;
    let request = request(session, type_name, config)?;
    let lease = session
        .lease_for(ConfigOwner::Action(type_name), &[config])
        .await?;
    reply::unless_refused(
        session.check(&lease, ConfigOwner::Action(type_name), config),
        validate_and_plan(&lease, request),
    )
    .await
}

async fn validate_and_plan(
    lease: &ProcessHandle,
    request: proto::BodyRequest,
) -> Result<Reply<()>> {
    let mut diagnostics = lease
        .plugin
        .call(rpc::VALIDATE_ACTION, request.clone())
        .await?
        .diagnostics;
    if diagnostics.iter().any(reply::is_error) {
        return Ok(reply::done(diagnostics));
    }
    let response = lease.plugin.call(rpc::PLAN_ACTION, request).await?;
    diagnostics.extend(response.diagnostics);
    reply::decoded(diagnostics, response.deferred, || Ok(()))
}

/// Runs an action, and passes its messages to `progress`. The gateway lets writes through
/// meanwhile. If it has refused a request, the action fails, whatever the provider reports.
pub(super) async fn invoke(
    session: &Arc<Session>,
    type_name: &str,
    config: &Value,
    progress: Progress,
) -> Result<Reply<()>> {
    refuse_masks(config)?;
    let request = request(session, type_name, config)?;
    let lease = session
        .lease_for(ConfigOwner::Action(type_name), &[config])
        .await?;
    session.note_sent(&lease, config);
    let _running = lease.plugin.begin_call();
    let _permit = lease.plugin.allow_writes()?;
    let mut events = lease.plugin.stream(rpc::INVOKE_ACTION, request).await?;
    while let Some(event) = events.next_even_if_refused().await? {
        if let Some(report) = event.progress {
            progress(&one_line(&report.message, MAX_SUMMARY));
        }
        if let Some(completed) = event.completed {
            return match lease.plugin.refusal() {
                Some(refusal) => Err(refusal),
                None => Ok(reply::done(completed.diagnostics)),
            };
        }
    }
    Err(Error::invalid(format!(
        "ended the action {type_name} without saying whether it succeeded"
    )))
}

fn request(session: &Session, type_name: &str, config: &Value) -> Result<proto::BodyRequest> {
    body_request(
        type_name,
        require_schema(session.schema.actions.get(type_name), "action", type_name)?,
        config,
    )
}
