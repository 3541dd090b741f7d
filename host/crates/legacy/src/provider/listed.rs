//! What a grant's list of requests means for the calls of a binary.

use pravo_model::capability::Allow;
use pravo_model::provider::{ObservedApply, ProviderFailure};
use pravo_net::activity::ChangeGuard;

use crate::error::Error;
use crate::program::Program;

/// Adding a list needs no approval, so `init` may never have seen it.
pub(super) fn check_enforceable(program: &Program, allow: &Allow) -> Result<(), ProviderFailure> {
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
pub(super) fn judge_create(
    observed: ObservedApply,
    change: &ChangeGuard,
) -> Result<ObservedApply, ProviderFailure> {
    let has_object = observed
        .reply
        .value
        .as_ref()
        .is_some_and(|object| !object.value.is_null());
    match &observed.doubt {
        Some(refusal) if !has_object && change.may_be_partial() => Err(refusal.clone()),
        Some(_) if !observed.reply.has_errors() && change.was_refused() => {
            Ok(ObservedApply::of(observed.into_reply()))
        }
        _ => Ok(observed),
    }
}
