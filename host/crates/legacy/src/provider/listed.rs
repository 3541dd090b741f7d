//! What a grant's list of requests means for the calls of a binary.

use pravo_model::capability::Allow;
use pravo_model::provider::{ObservedApply, ProviderFailure, Reply};
use pravo_net::activity::ChangeGuard;
use pravo_net::gateway::Senders;

use crate::error::Error;
use crate::program::ProviderProgram;

/// Adding a list needs no approval, so `init` may never have seen it.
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

/// A create that a list has stopped halfway fails with its object, which taints that. Without an
/// object the result is an error, which leaves the create interrupted.
///
/// One that the provider has completed is only in doubt, unless it is known to be the sender.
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
