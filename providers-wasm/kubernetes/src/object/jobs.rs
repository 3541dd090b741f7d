//! Objects that run once: Jobs that delete themselves, and Helm's hooks.

use pravo_sdk::Plan;

use super::Object;

/// Whether an object that is gone was a Job that the cluster removed after it finished.
pub fn has_removed_itself(_object: &Object) -> bool {
    false
}

/// Warns about a Helm hook, or refuses it.
pub fn check_hook(_plan: &mut Plan<Object>) {}
