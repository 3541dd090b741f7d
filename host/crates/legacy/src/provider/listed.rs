//! Applies a grant's list of allowed requests to the calls of a binary.

use pravo_model::capability::Allow;
use pravo_model::provider::{ObservedApply, ProviderFailure, Reply};
use pravo_net::activity::ChangeGuard;
use pravo_net::gateway::Senders;

use crate::error::Error;
use crate::program::ProviderProgram;

/// Fails if `$allow` lists the requests for a host, but the provider runs without the gateway,
/// which enforces such a list. Adding a list needs no approval, so `init` may never have seen it.
pub(super) fn check_enforceable(
    program: &ProviderProgram,
    allow: &Allow,
) -> Result<(), ProviderFailure> {
    match allow
        .net
        .iter()
        .flatten()
        .find(|host| host.lists_requests())
    {
        Some(host) if program.gateway.is_none() => {
            let reason = format!(
                "cannot be held to the requests for {host} without gateway: true in $allow"
            );
            Err(Error::unavailable(reason).of(&program.name))
        }
        _ => Ok(()),
    }
}

/// Adjusts the result of a create during which the gateway has refused a request.
///
/// If the provider returns no object although it may have changed something, the result is a
/// failure, which leaves the create interrupted. If it returns an object and the refused request is
/// known to be this create's, the result gets an error, which taints the object. Otherwise the
/// result is only in doubt.
///
/// `observed.doubt` holds the refusal, and without one the result is returned unchanged. Calls
/// share a process, so the refused request may be another call's. `senders` says how far the
/// gateway can tell whose it was.
pub(super) fn judge_create(
    mut observed: ObservedApply,
    change: &ChangeGuard,
    senders: Senders,
) -> Result<ObservedApply, ProviderFailure> {
    let Some(refusal) = &observed.doubt else {
        return Ok(observed);
    };
    let object = observed
        .reply
        .value
        .as_ref()
        .filter(|object| !object.value.is_null());
    let is_sender = match (object, senders) {
        (None, _) if change.may_be_partial() => return Err(refusal.clone()),
        (None, _) | (_, Senders::Unknown) => false,
        (Some(_), Senders::OnlyCall) => true,
        (Some(object), Senders::ProbablyAll) => change.was_refused_for(&object.value),
    };
    if is_sender && !observed.reply.has_errors() {
        let error =
            Reply::<()>::error("the provider ignored the refusal, so the object may be incomplete");
        observed.reply.diagnostics.extend(error.diagnostics);
    }
    Ok(observed)
}
