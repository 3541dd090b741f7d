//! Tells the gateway which values pravo gives to a provider, so that it does not mask a credential
//! that the provider has anyway.
//!
//! What the provider has come up with itself does not count when it gets it back. Otherwise it
//! could lift a mask with a list of guesses.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use pravo_model::Value;
use pravo_model::provider::ProviderDiagnostic;
use pravo_net::credential::MIN_HIDDEN;
use pravo_net::gateway::Gate;

use super::placeholder::each_text;
use crate::lock;

#[derive(Clone, Copy, PartialEq)]
enum Sender {
    Pravo,
    Provider,
}

/// What has passed between pravo and the processes of one session.
#[derive(Default)]
pub(crate) struct DisclosureTracker {
    hasher: RandomState,
    /// Who was the first to send each text, by its hash.
    first_senders: Mutex<HashMap<u64, Sender>>,
    /// The texts in the configurations of objects that are read before they are planned.
    announced: Mutex<Vec<String>>,
    has_warned: AtomicBool,
}

impl DisclosureTracker {
    /// Notes a value that pravo sends to the provider. The gateway stops masking its texts, except
    /// for those that the provider has come up with itself.
    pub(crate) fn note_sent(&self, value: &Value, gate: &Gate) {
        each_text(value, &mut |text| {
            if self.first_sender(text, Sender::Pravo) == Some(Sender::Pravo) {
                gate.disclose(text);
            }
        });
    }

    /// Notes a configuration that pravo will send later. [`Self::catch_up`] passes its texts to a
    /// gate.
    pub(crate) fn announce(&self, config: &Value) {
        each_text(config, &mut |text| {
            if self.first_sender(text, Sender::Pravo) == Some(Sender::Pravo) {
                lock(&self.announced).push(text.to_owned());
            }
        });
    }

    /// Tells a gate of the announced texts that are new to it. `known` counts the texts that it has
    /// been told of so far.
    pub(crate) fn catch_up(&self, known: &mut usize, gate: &Gate) {
        let announced = lock(&self.announced);
        announced
            .iter()
            .skip(*known)
            .for_each(|text| gate.disclose(text));
        *known = announced.len();
    }

    /// Notes a value that the provider has returned.
    pub(crate) fn note_received(&self, value: &Value) {
        each_text(value, &mut |text| {
            self.first_sender(text, Sender::Provider);
        });
    }

    /// Returns who was the first to send `text`, which is `sender` if the text is new. Returns
    /// `None` if the text is too short to be masked.
    fn first_sender(&self, text: &str, sender: Sender) -> Option<Sender> {
        (text.len() >= MIN_HIDDEN).then(|| {
            *lock(&self.first_senders)
                .entry(self.hasher.hash_one(text))
                .or_insert(sender)
        })
    }

    /// Returns a warning, once, if pravo has given the provider the credential that it logs in
    /// with.
    pub(crate) fn warning(&self, provider: &str, gate: &Gate) -> Option<ProviderDiagnostic> {
        if !gate.has_disclosed_credential() || self.has_warned.swap(true, Ordering::Relaxed) {
            return None;
        }
        Some(ProviderDiagnostic {
            error: false,
            summary: format!(
                "the specification passes the credential that pravo logs in with to provider \
                     {provider}"
            ),
            detail: "The configuration or the record of one of this instance's objects, not \
                         necessarily this one, contains it, so the gateway cannot hide it from \
                         the provider. To keep it hidden, log in with another credential."
                .to_owned(),
            path: pravo_model::Path::root(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_belongs_to_whoever_sent_it_first() {
        let (disclosure, configured, guessed) = (
            DisclosureTracker::default(),
            "from the specification",
            "a guess of the provider",
        );
        disclosure.note_sent(&configured.into(), &Gate::default());
        disclosure.note_received(&Value::List(vec![configured.into(), guessed.into()]));
        assert!(disclosure.first_sender(configured, Sender::Pravo) == Some(Sender::Pravo));
        assert!(disclosure.first_sender(guessed, Sender::Pravo) == Some(Sender::Provider));
    }
}
