//! How records are marked and settled when pravo takes over Terraform's changes, with or without
//! syncing.

use std::collections::HashMap;

use pravo_model::Address;
use pravo_model::state::{Change, IntentAction, StateError, StateView, Status};

use crate::records::{Head, LastRead};

/// The changes of pravo's whose outcome is not known.
pub fn interruptions(state: &dyn StateView) -> Result<HashMap<Address, IntentAction>, StateError> {
    let heads = state.heads()?.into_iter();
    let intents = state.abandoned()?.into_iter();
    Ok(heads
        .filter(|(_, head)| head.status == Status::Uncertain)
        .map(|(address, _)| (address, IntentAction::Create))
        .chain(intents.map(|intent| (intent.address, intent.action)))
        .collect())
}

/// Closes the interrupted deletions of the objects that Terraform no longer has.
pub fn settled_deletions(
    state: &dyn StateView,
    gone: &[Address],
) -> Result<Vec<Change>, StateError> {
    let intents = state.abandoned()?.into_iter();
    Ok(intents
        .filter(|intent| intent.action == IntentAction::Delete && gone.contains(&intent.address))
        .map(|intent| Change::Close(intent.address, intent.deposed))
        .collect())
}

/// Returns a head that makes plans read the object until an apply has stored that read. A run of
/// Terraform may affect even the objects whose entries stay the same.
pub fn unread(mut head: Head) -> Head {
    if !head.is_marked() {
        head.last_read = LastRead::Never;
    }
    head
}

/// The head of a resource that Terraform's state has when syncing begins. Plans compare the record
/// with its code, and read the object only if they differ, until an apply has read it once.
pub fn assumed(head: Head) -> Head {
    Head {
        last_read: LastRead::Assumed,
        ..head
    }
}
