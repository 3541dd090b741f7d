//! Finds the recorded exchange that answers a request.

use std::collections::{BTreeMap, HashMap};

use super::format::{Exchange, Outcome, RecordedRequest};
use super::recording::Recording;
use super::stand_ins::StandIns;
use crate::error::{Error, ErrorCode};

pub(super) struct Playback {
    /// The exchanges that are left for each request, by their position in the file. A key has the
    /// secrets put back, so that it equals the request that a provider sends. The exchanges keep
    /// their stand-ins.
    remaining: HashMap<RecordedRequest, BTreeMap<usize, Exchange>>,
    /// The revision of the stand-ins with which the keys were last restored.
    restored_with: usize,
    pub(super) played: Vec<Exchange>,
}

impl Playback {
    pub(super) fn new(recording: Recording) -> Self {
        let mut remaining = HashMap::<_, BTreeMap<_, _>>::new();
        for (position, exchange) in recording.exchanges.into_iter().enumerate() {
            let of_request = remaining.entry(exchange.request.clone()).or_default();
            of_request.insert(position, exchange);
        }
        Self {
            remaining,
            restored_with: 0,
            played: Vec::new(),
        }
    }

    /// The next recorded outcome of a request, with its secrets put back.
    pub(super) fn answer(
        &mut self,
        sent: &RecordedRequest,
        is_for_aws: bool,
        stand_ins: &mut StandIns,
    ) -> Result<Outcome, Error> {
        self.restore_requests(stand_ins);
        if !self.remaining.contains_key(sent) {
            self.learn_secrets_in(sent, stand_ins);
            self.restore_requests(stand_ins);
        }

        let exchange = self
            .recorded_form(sent, is_for_aws)
            .and_then(|request| self.take_next(&request))
            .ok_or_else(|| self.not_recorded(sent))?;
        self.played.push(exchange.clone());
        Ok(exchange.outcome.map_text(|text| stand_ins.restore(text)))
    }

    /// Puts the secrets that have become known back into the requests that are expected.
    fn restore_requests(&mut self, stand_ins: &StandIns) {
        if self.restored_with == stand_ins.revision() {
            return;
        }
        self.restored_with = stand_ins.revision();
        for (request, left) in std::mem::take(&mut self.remaining) {
            let request = request.map_text(|text| stand_ins.restore(text));
            self.remaining.entry(request).or_default().extend(left);
        }
    }

    fn learn_secrets_in(&self, sent: &RecordedRequest, stand_ins: &mut StandIns) {
        let sent_texts = sent.texts();
        let requests = self.remaining.keys();
        for recorded in requests.filter(|recorded| recorded.method == sent.method) {
            for (recorded, sent) in recorded.texts().iter().zip(&sent_texts) {
                stand_ins.learn_from_request(recorded, sent);
            }
        }
    }

    /// Requests to AWS vary from one run to the next, and so does the order of a JSON object that
    /// comes from a hash map. If the recording lacks `sent`, but has exactly one request that
    /// resembles it, returns that request.
    fn recorded_form(&self, sent: &RecordedRequest, is_for_aws: bool) -> Option<RecordedRequest> {
        if self.remaining.contains_key(sent) {
            return Some(sent.clone());
        }

        // If several recorded requests resemble this one, picking the wrong one would describe
        // another object.
        let mut similar = self.remaining.keys().filter(|recorded| {
            if is_for_aws || sent.target.is_some() {
                recorded.resembles(sent)
            } else {
                recorded.has_same_json(sent)
            }
        });
        match (similar.next(), similar.next()) {
            (Some(only), None) => Some(only.clone()),
            _ => None,
        }
    }

    /// The next exchange of a request. The last exchange is repeated.
    fn take_next(&mut self, request: &RecordedRequest) -> Option<Exchange> {
        let left = self.remaining.get_mut(request)?;
        if left.len() > 1 {
            left.pop_first().map(|(_, exchange)| exchange)
        } else {
            left.values().next().cloned()
        }
    }

    fn not_recorded(&self, sent: &RecordedRequest) -> Error {
        let mut requests = self.remaining.keys();
        let has_url = requests.any(|known| known.method == sent.method && known.url == sent.url);
        let difference = if has_url {
            "to this URL with this body"
        } else {
            "with this method and URL"
        };
        ErrorCode::Other.because(format!(
            "the recording has no request {difference}; record again"
        ))
    }
}
