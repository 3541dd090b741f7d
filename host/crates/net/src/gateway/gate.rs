//! What the gateway and the calls of its process know about each other.
//!
//! Nothing in a request tells which call has sent it. So writes pass while any apply call is
//! running, and a refusal concerns the whole process, which may also have cached what it concluded
//! from it.

use std::sync::Arc;

use tokio::sync::watch;

use super::hold::Traffic;
use crate::egress::{ApplyCalls, DisclosedSecrets};

/// How many different refusals of a process are kept.
const MAX_REFUSALS: usize = 16;

/// Whether writes pass, and what has been refused.
#[derive(Default)]
pub struct Gate {
    apply_calls: watch::Sender<usize>,
    refusals: watch::Sender<Vec<String>>,
    pub(super) traffic: watch::Sender<Traffic>,
    pub(super) disclosed: DisclosedSecrets,
}

impl Gate {
    /// Lets writes pass until the permit is dropped.
    pub fn allow_writes(self: &Arc<Self>) -> WritePermit {
        self.apply_calls
            .send_modify(|apply_calls| *apply_calls += 1);
        WritePermit(Arc::clone(self))
    }

    pub(super) fn apply_calls(&self) -> ApplyCalls {
        ApplyCalls(self.apply_calls.subscribe())
    }

    /// Notes a text that pravo is about to give to the process. A credential in that text is no
    /// longer masked, so the text must not come from the process.
    pub fn disclose(&self, text: &str) {
        self.disclosed.add(text);
    }

    /// Whether a text passed to [`Gate::disclose`] has turned out to contain a credential.
    pub fn has_disclosed_credential(&self) -> bool {
        self.disclosed.has_secret()
    }

    /// Notes a refusal. This has to happen before the process learns of it. `message` names the
    /// request and what would allow it.
    pub fn refuse(&self, message: String) {
        self.refusals.send_if_modified(|refusals| {
            let is_new = refusals.len() < MAX_REFUSALS && !refusals.contains(&message);
            if is_new {
                refusals.push(message);
            }
            is_new
        });
    }

    /// The first refusals since the process started.
    pub fn refusals(&self) -> Vec<String> {
        self.refusals.borrow().clone()
    }

    /// Waits until something has been refused.
    pub async fn refused(&self) {
        // This cannot fail, because the sender is part of `self`.
        let _ = self
            .refusals
            .subscribe()
            .wait_for(|refusals| !refusals.is_empty())
            .await;
    }
}

/// Keeps a gate open for writes.
#[must_use]
pub struct WritePermit(Arc<Gate>);

impl Drop for WritePermit {
    fn drop(&mut self) {
        self.0
            .apply_calls
            .send_modify(|apply_calls| *apply_calls -= 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::egress::Phase;

    #[test]
    fn writes_pass_until_the_last_apply_call_ends() {
        let gate = Arc::new(Gate::default());
        assert_eq!(gate.apply_calls().phase(), Phase::Plan);
        let (first, second) = (gate.allow_writes(), gate.allow_writes());
        drop(first);
        assert_eq!(gate.apply_calls().phase(), Phase::Apply);
        drop(second);
        assert_eq!(gate.apply_calls().phase(), Phase::Plan);
    }

    #[test]
    fn refusals_are_bounded_and_not_repeated() {
        let gate = Gate::default();
        (0..100).for_each(|i| gate.refuse(format!("request {}", i / 2)));
        assert_eq!(
            gate.refusals(),
            (0..MAX_REFUSALS)
                .map(|i| format!("request {i}"))
                .collect::<Vec<_>>()
        );
    }
}
