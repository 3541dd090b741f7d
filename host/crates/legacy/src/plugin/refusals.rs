//! What the gateway means for the calls of a plugin.
//!
//! A provider may take a refused request to mean that an object is gone, so nothing that its
//! process says afterwards is believed.

use pravo_model::provider::FailureKind;
use pravo_net::gateway::{Senders, TrafficGuard, WritePermit};

use super::Plugin;
use crate::error::{Error, Result};

impl Plugin {
    /// The error for the requests of this process that the gateway has refused, if there are any.
    pub(crate) fn refusal(&self) -> Option<Error> {
        self.process.as_ref()?.flush_refusals();
        let refusals = self.gate.as_ref()?.refusals();
        let (first, others) = refusals.split_first()?;
        let detail: Vec<_> = others
            .iter()
            .map(|other| format!("The gateway also refused {other}"))
            .collect();
        Some(
            Error::new(
                FailureKind::Denied,
                format!("was stopped by the gateway at {first}"),
            )
            .with_detail(detail.join("\n")),
        )
    }

    /// Whether the gateway has refused a request, or is about to.
    pub(crate) fn is_refused(&self) -> bool {
        self.gate.as_ref().is_some_and(|gate| gate.is_holding()) || self.refusal().is_some()
    }

    pub(crate) fn senders(&self) -> Senders {
        self.gate
            .as_ref()
            .map_or(Senders::Unknown, |gate| gate.senders())
    }

    /// Tells the gateway that a call is running until the guard is dropped. A call that must not be
    /// abandoned uses this to make a refusal wait for it.
    pub(crate) fn begin_call(&self) -> Option<TrafficGuard> {
        self.gate.as_ref().map(|gate| gate.begin_call())
    }

    /// Lets writes through the gateway until the result is dropped. Fails if the process has been
    /// refused before, so that no change begins whose result would not be believed.
    pub(crate) fn allow_writes(&self) -> Result<Option<WritePermit>> {
        match self.refusal() {
            Some(refusal) => Err(Error {
                kind: FailureKind::Unavailable,
                ..refusal
            }),
            None => Ok(self.gate.as_ref().map(|gate| gate.allow_writes())),
        }
    }

    /// Runs `call`, but abandons it as soon as the gateway refuses a request. An answer that has
    /// arrived despite a refusal is discarded too.
    ///
    /// A provider may take a refused request to mean that an object is gone, so its answer cannot
    /// be believed. Do not use this for a call that changes something, whose result has to be
    /// recorded.
    pub(super) async fn unless_refused<T>(
        &self,
        call: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let Some(gate) = &self.gate else {
            return call.await;
        };
        let _running = gate.begin_call();
        let answer = tokio::select! {
            biased;
            () = gate.refused() => None,
            answer = call => Some(answer),
        };
        match (self.refusal(), answer) {
            (None, Some(answer)) => answer,
            (refusal, _) => Err(refusal
                .unwrap_or_else(|| Error::new(FailureKind::Denied, "was stopped by the gateway"))),
        }
    }
}
