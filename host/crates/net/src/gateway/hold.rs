//! Delays the answer to an unlisted request until the other calls of the process have ended.
//!
//! Providers handle a refusal badly: some crash, and take their other calls with them. A call that
//! ends before the answer cannot have been misled by it, and the call that remains is the sender.
//!
//! Nothing in the request itself says which call has sent it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;

use super::Gate;
use crate::egress::Phase;

const MAX_HOLD: Duration = Duration::from_secs(120);
/// Changes that send nothing for this long are probably waiting for the sender. Terraform's SDK
/// polls at least every ten seconds.
const LONG_SILENCE: Duration = Duration::from_secs(12);
const SHORT_SILENCE: Duration = Duration::from_secs(2);

/// Which of the calls that were running at a refusal have caused it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Senders {
    /// Only one call was left.
    OnlyCall,
    /// There was a refused request for each call, although one call may have sent several.
    ProbablyAll,
    /// There were more calls than requests, or no request was held.
    Unknown,
}

/// What a process is doing.
#[derive(Default)]
pub(super) struct Traffic {
    calls: usize,
    /// The requests that are waiting for their server.
    requests: usize,
    /// The refusal of each request that is held.
    held: Vec<String>,
    senders: Option<Senders>,
}

impl Traffic {
    /// How much longer to hold a refusal if the traffic stays as it is. `is_changing` is whether an
    /// apply call is running.
    ///
    /// Holding lets the calls that did not send the request end first. Zero means that the refusal
    /// is answered now, because waiting would reveal no more about its sender. A request that is
    /// still at its server shows that another call is at work. Without one, silence suggests that
    /// the other calls are waiting too.
    fn patience(&self, is_changing: bool) -> Duration {
        let may_all_be_held = self.held.len() >= self.calls;
        if may_all_be_held && !is_changing {
            return Duration::ZERO;
        }

        if self.requests > 0 {
            MAX_HOLD
        } else if self.calls == 1 || self.senders == Some(Senders::ProbablyAll) {
            Duration::ZERO
        } else if !may_all_be_held && is_changing {
            LONG_SILENCE
        } else {
            SHORT_SILENCE
        }
    }
}

impl Gate {
    /// Counts a call as running. Look at the refusals before the result is dropped, because later
    /// ones do not concern this call.
    pub fn begin_call(self: &Arc<Self>) -> TrafficGuard {
        TrafficGuard::new(self, |traffic| &mut traffic.calls)
    }

    pub(super) fn begin_request(self: &Arc<Self>) -> TrafficGuard {
        TrafficGuard::new(self, |traffic| &mut traffic.requests)
    }

    /// Whether a refusal is waiting for the running calls, so that no other should start.
    pub fn is_holding(&self) -> bool {
        !self.traffic.borrow().held.is_empty()
    }

    /// Who has caused the first refusal.
    pub fn senders(&self) -> Senders {
        self.traffic.borrow().senders.unwrap_or(Senders::Unknown)
    }

    /// Like [`Gate::refuse`], but first waits for the other calls.
    ///
    /// Any change in the traffic restarts the patience, and `MAX_HOLD` bounds the total. The
    /// refusal is noted when `_held` is dropped, so that also happens if this future is cancelled.
    pub(super) async fn hold_and_refuse(&self, message: String) {
        self.traffic
            .send_modify(|traffic| traffic.held.push(message.clone()));
        let _held = HeldRefusal {
            gate: self,
            message,
        };
        let mut traffic = self.traffic.subscribe();
        let others_end = async {
            loop {
                let is_changing = self.apply_calls().phase() == Phase::Apply;
                let patience = traffic.borrow_and_update().patience(is_changing);
                if patience.is_zero() || timeout(patience, traffic.changed()).await.is_err() {
                    break;
                }
            }
        };
        let _ = timeout(MAX_HOLD, others_end).await;
    }
}

/// Notes the refusal when the wait ends, which it also does if the process gives up on the request.
struct HeldRefusal<'a> {
    gate: &'a Gate,
    message: String,
}

impl Drop for HeldRefusal<'_> {
    fn drop(&mut self) {
        // No call can begin or end between the count and the refusal.
        self.gate.traffic.send_modify(|traffic| {
            traffic.senders.get_or_insert(match traffic.calls {
                _ if !self.gate.refusals().is_empty() => Senders::Unknown,
                1 => Senders::OnlyCall,
                calls if calls <= traffic.held.len() => Senders::ProbablyAll,
                _ => Senders::Unknown,
            });
            traffic.held.sort();
            for message in &traffic.held {
                self.gate.refuse(message.clone());
            }
            if let Ok(index) = traffic.held.binary_search(&self.message) {
                traffic.held.remove(index);
            }
        });
    }
}

/// Counts a call or a request until it is dropped.
#[must_use]
pub struct TrafficGuard {
    gate: Arc<Gate>,
    counter: fn(&mut Traffic) -> &mut usize,
}

impl TrafficGuard {
    fn new(gate: &Arc<Gate>, counter: fn(&mut Traffic) -> &mut usize) -> Self {
        gate.traffic.send_modify(|traffic| *counter(traffic) += 1);
        Self {
            gate: Arc::clone(gate),
            counter,
        }
    }
}

impl Drop for TrafficGuard {
    fn drop(&mut self) {
        self.gate
            .traffic
            .send_modify(|traffic| *(self.counter)(traffic) -= 1);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn the_call_that_remains_is_the_sender() {
        let gate = Arc::new(Gate::default());
        let (_sender, other) = (gate.begin_call(), gate.begin_call());
        let mut refusal = Box::pin(gate.hold_and_refuse("GET /a".into()));
        assert!((&mut refusal).now_or_never().is_none());
        assert!(gate.is_holding() && gate.refusals().is_empty());
        drop(other);
        refusal.await;
        assert_eq!(gate.refusals(), ["GET /a"]);
        assert_eq!(gate.senders(), Senders::OnlyCall);
    }

    #[tokio::test]
    async fn calls_that_wait_for_each_other_are_not_blamed() {
        let gate = Arc::new(Gate::default());
        let _calls = [gate.begin_call(), gate.begin_call()];
        gate.hold_and_refuse("GET /a".into()).await;
        assert_eq!(gate.senders(), Senders::Unknown);
    }

    #[tokio::test]
    async fn an_abandoned_request_is_still_a_refusal() {
        let gate = Arc::new(Gate::default());
        let _calls = [gate.begin_call(), gate.begin_call()];
        assert!(
            gate.hold_and_refuse("GET /a".into())
                .now_or_never()
                .is_none()
        );
        assert_eq!(gate.refusals(), ["GET /a"]);
        assert_eq!(gate.senders(), Senders::Unknown);
    }
}
