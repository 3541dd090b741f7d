//! Sending a request: its turn, its credential, its attempts.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::dial::Dialer;
use super::error::{Error, ErrorCode};
use super::policy::{self, Checked, Transport};
use super::proof::{MIN_HIDDEN, Proof};
use super::request::{outgoing, uri};
use super::response::{self, Budget, Share};
use super::retry::{self, Retries};
use super::tls::{Probe, Trust};
use super::{blocking, lock};
use crate::bindings::http::{Request, Response};
use crate::files::Replacement;
use crate::guest::{Call, Effect, Phase, Shared};
use crate::limits::Limit;

/// The requests of one host call.
pub(super) struct Sender<'a> {
    provider: &'a Shared,
    phase: Phase,
    memory: Budget,
    written: Budget,
    made: Budget,
    effect: Mutex<Effect>,
}

impl<'a> Sender<'a> {
    pub(super) fn new(provider: &'a Shared, call: &Call) -> Self {
        let budget = |limit, used| Budget::new(&provider.limits, limit, used);
        let (written, made) = (budget(Limit::Written, call.written), budget(Limit::Files, call.made));
        Self { provider, phase: call.phase, memory: budget(Limit::Transfer, 0), written, made, effect: call.effect.into() }
    }

    /// Adds what was done to the guest's call.
    pub(super) fn account(self, call: &mut Call) {
        call.waiting.note_io();
        (call.written, call.made, call.effect) = (self.written.used(), self.made.used(), *lock(&self.effect));
    }

    pub(super) async fn send(&self, request: Request) -> Result<Response, Error> {
        self.send_by(request, Transport::default()).await
    }

    pub(super) async fn send_encoded(&self, request: Request) -> Result<Response, Error> {
        self.send_by(request, Transport { keeps_encoding: true, ..Transport::default() }).await
    }

    async fn send_by(&self, request: Request, transport: Transport<'_>) -> Result<Response, Error> {
        let shown = policy::describe(&request.method, &request.url);
        let outcome = async {
            let mut request = self.check(request, transport, &shown)?;
            let Some(cassette) = self.provider.egress.network.cassette.get() else { return self.attempts(&request, &shown).await };
            // A cassette holds the body, so it passes through memory.
            let file = self.destination(request.save_to.take()).await?;
            let outcome = cassette.exchange(&request, self.attempts(&request, &shown)).await;
            if cassette.is_playing() {
                self.log(&shown, outcome.as_ref().ok(), outcome.as_ref().err(), Duration::ZERO);
                self.note(&request, retry::effect(&outcome));
            }
            let mut response = outcome?;
            if let Some(file) = file.filter(|_| response.is_success()) {
                let body = std::mem::take(&mut response.body);
                self.written.take(body.len() as u64)?;
                self.made.take(blocking(move || file.commit(&body)).await?)?;
            }
            Ok(response)
        };
        outcome.await.map_err(|error: Error| error.about(&shown))
    }

    pub(super) async fn peer_certificates(&self, url: String, verify: bool, proxy: Option<&str>) -> Result<Vec<Vec<u8>>, Error> {
        let shown = policy::describe("TLS", &url);
        let outcome = async {
            let request = self.check(Request::new("HEAD", url), Transport { proxy, ..Transport::default() }, &shown)?;
            if request.url.scheme() != "https" {
                return Err(ErrorCode::Invalid.because("certificates need an https URL"));
            }
            match self.provider.egress.network.cassette.get() {
                Some(cassette) => cassette.certificates(&request, verify, self.handshake(&request, verify, &shown)).await,
                None => self.handshake(&request, verify, &shown).await,
            }
        };
        outcome.await.map_err(|error: Error| error.about(&shown))
    }

    fn check(&self, request: Request, transport: Transport<'_>, shown: &str) -> Result<Checked, Error> {
        let log = |error: &Error| tracing::info!(target: "http", provider = %self.provider.name, refused = %error.message, "{shown}");
        policy::check(self.provider, self.phase, request, transport).inspect_err(log)
    }

    async fn handshake(&self, request: &Checked, verify: bool, shown: &str) -> Result<Vec<Vec<u8>>, Error> {
        let mut connector = request.connector(self.provider, None).await?;
        // The server may speak anything, and refuse HTTP.
        connector.tls.protocols = &[];
        if !verify {
            connector.tls.trust = Trust::Anybody;
        }
        let probe = Arc::new(Probe::default());
        let dialer = Dialer::new(connector, Some(probe.clone()))?;
        let (ended, time) = self.in_turn(request, dialer.dial(uri(&request.url)?)).await;
        let outcome = probe.chain().map_or_else(|| ended.map(|_| Vec::new()), Ok);
        self.log(shown, None, outcome.as_ref().err(), time);
        outcome
    }

    fn note(&self, request: &Checked, effect: Effect) {
        if !request.is_read {
            let mut greatest = lock(&self.effect);
            *greatest = effect.max(*greatest);
        }
    }

    fn log(&self, shown: &str, response: Option<&Response>, error: Option<&Error>, time: Duration) {
        let (status, error) = (response.map(|response| response.status), error.map(|error| &error.message));
        tracing::info!(target: "http", provider = %self.provider.name, status, error, time = %format_args!("{time:.1?}"), "{shown}");
    }

    async fn attempts(&self, request: &Checked, shown: &str) -> Result<Response, Error> {
        let mut retries = Retries::default();
        loop {
            let proof = self.proof(request, None).await.inspect_err(|error| self.log(shown, None, Some(error), Duration::ZERO))?;
            let mut memory = Share::of(&self.memory);
            let (outcome, time) = self.in_turn(request, self.exchange(request, &proof, &mut memory)).await;
            self.log(shown, outcome.as_ref().ok(), outcome.as_ref().err(), time);
            self.note(request, retry::effect(&outcome));
            if !self.await_retry(request, &proof, &outcome, &mut retries).await? {
                return outcome.inspect(|_| memory.keep());
            }
        }
    }

    /// Waits for the next attempt; false if there is none.
    async fn await_retry(&self, request: &Checked, proof: &Proof, outcome: &Result<Response, Error>, retries: &mut Retries) -> Result<bool, Error> {
        if outcome.as_ref().is_ok_and(|response| response.status == 401) {
            return Ok(retries.next(Some(Duration::ZERO)).is_some() && *self.proof(request, Some(proof)).await? != *proof);
        }
        let asked = outcome.as_ref().ok().and_then(retry::asked_wait);
        if let Some(asked) = asked.filter(|asked| *asked <= retry::PATIENCE) {
            self.throttle(request).pause(asked);
        }
        Ok(match retries.next(asked).filter(|_| retry::may_repeat(request, outcome)) {
            Some(wait) => self.provider.sleep(wait).await,
            None => false,
        })
    }

    async fn proof(&self, request: &Checked, refused: Option<&Proof>) -> Result<Arc<Proof>, Error> {
        match &request.route.authenticator {
            Some(authenticator) => authenticator.proof(refused, &self.provider.egress.network.sources, &self.provider.limits).await,
            None => Ok(Arc::default()),
        }
    }

    fn throttle(&self, request: &Checked) -> Arc<super::throttle::Throttle> {
        self.provider.egress.network.throttles.get(&request.host, self.provider.limits.size(Limit::Requests))
    }

    /// Runs one attempt when the host's throttle lets it, within its time. Also tells how long it took.
    async fn in_turn<T>(&self, request: &Checked, attempt: impl Future<Output = Result<T, Error>>) -> (Result<T, Error>, Duration) {
        let limits = &self.provider.limits;
        let rate = u32::try_from(limits.get(Limit::RequestRate)).unwrap_or(u32::MAX);
        let throttle = self.throttle(request);
        let _in_flight = tokio::select! {
            biased;
            permit = tokio::task::coop::unconstrained(throttle.enter(request.route.host.terms().rate.map_or(rate, |own| own.get().min(rate)))) => permit,
            () = self.provider.stopped() => return (Err(ErrorCode::Cancelled.because("interrupted before it was sent")), Duration::ZERO),
        };
        let most = limits.time(Limit::RequestTime);
        let own = request.timeout.filter(|own| *own < most);
        let start = Instant::now();
        let outcome = tokio::time::timeout(own.unwrap_or(most), attempt).await.unwrap_or_else(|_| {
            let limit = own.map_or_else(|| limits.exceeded(Limit::RequestTime).to_string(), |own| format!("the provider waits {own:?}"));
            Err(ErrorCode::Timeout.because(format!("no complete response in time: {limit}")))
        });
        (outcome, start.elapsed())
    }

    async fn exchange(&self, request: &Checked, proof: &Proof, memory: &mut Share<'_>) -> Result<Response, Error> {
        let connector = request.connector(self.provider, proof.identity.clone()).await?;
        let client = self.provider.egress.network.clients.get(&connector)?;
        let file = self.destination(request.save_to.clone()).await?;
        let incoming = client.send(|| outgoing(request, proof, &self.provider.files)).await?;
        let mut hidden = proof.hidden.clone();
        // The error page of a proxy may repeat the request.
        hidden.extend(connector.proxy.iter().filter_map(|(proxy, _)| proxy.token()).filter(|token| token.len() >= MIN_HIDDEN));
        let outcome = async { self.receive(response::open(incoming, request.decodes).await?, &hidden, file, memory).await }.await;
        // Whatever fails now, the server has acted and the guest does not learn how.
        outcome.inspect_err(|_| self.note(request, Effect::Unanswered))
    }

    async fn receive(
        &self,
        incoming: http::Response<response::Body>,
        hidden: &[String],
        file: Option<Replacement>,
        memory: &mut Share<'_>,
    ) -> Result<Response, Error> {
        let mut response = response::head(&incoming, hidden, memory)?;
        match file.filter(|_| response.is_success()) {
            Some(file) => {
                let mut written = Share::of(&self.written);
                response::body(incoming.into_body(), hidden, &mut written, tokio::fs::File::from_std(file.writer()?)).await?;
                self.made.take(1)?;
                blocking(move || file.commit(&[])).await?;
                written.keep();
            }
            None => response::body(incoming.into_body(), hidden, memory, &mut response.body).await?,
        }
        Ok(response)
    }

    async fn destination(&self, path: Option<String>) -> Result<Option<Replacement>, Error> {
        let (Some(path), files) = (path, self.provider.files.clone()) else { return Ok(None) };
        blocking(move || files.begin_replacement(&path, 0o666)).await.map(Some)
    }
}

impl Request {
    pub(super) fn new(method: &str, url: String) -> Self {
        Self { method: method.to_owned(), url, headers: Vec::new(), body: None, timeout_ms: None, retry: false, save_to: None, tls: None }
    }
}
