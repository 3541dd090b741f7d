//! Talking to the front end, which evaluates the specification.
//!
//! | Question | Module |
//! |---|---|
//! | How do batches and answers go back and forth, and what runs on a second thread? | `conversation` |
//! | Where does the answer to a question come from? | `answers` |
//! | How is a specification evaluated without a plan? | `survey` |
//! | How do `destroy`, `drift` and `undo` get provider configurations with current credentials? | `provider_configs` |
//! | Which values does the specification put into sensitive attributes? | `configured_secrets` |
//! | What answers a survey in place of the records? | `known_objects` |

pub(crate) mod answers;
pub(crate) mod configured_secrets;
pub(crate) mod conversation;
pub(crate) mod known_objects;
pub(crate) mod provider_configs;
pub(crate) mod survey;
mod upgraded;

use std::time::{Duration, SystemTime};

use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::specification::Demand;
use pravo_model::state::Timestamp;

use crate::run::failure::Failure;

/// Starts conversations with one specification, which all see the same files.
///
/// A plan needs one conversation, or more if it has targets or has to open ephemerals. Its apply
/// needs another.
pub trait FrontEnd: Send + Sync {
    /// Starts a conversation in which nothing has been answered yet.
    ///
    /// # Errors
    /// If the evaluation cannot start, or the path of an output is malformed.
    fn start(&self, purpose: &Purpose) -> Result<Box<dyn Conversation>, Failure>;
}

impl<F> FrontEnd for F
where
    F: Fn(&Purpose) -> Result<Box<dyn Conversation>, Failure> + Send + Sync,
{
    fn start(&self, purpose: &Purpose) -> Result<Box<dyn Conversation>, Failure> {
        self(purpose)
    }
}

/// Sets the time of a `purpose` to `planned_at`, the start of the plan that it belongs to.
pub(crate) fn as_of(planned_at: Timestamp, mut purpose: Purpose) -> Purpose {
    purpose.planned_at = SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(planned_at.0));
    purpose
}

/// The purpose of a survey that belongs to no plan, so the present stands in for the time of one.
pub(crate) fn inspection() -> Purpose {
    as_of(Timestamp::now(), Purpose::inspect(Demand::Nothing))
}
