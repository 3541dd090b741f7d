//! Passes on a request of a program that has its own HTTP client.
//!
//! The policy, the throttle, the credential and the connections are those of [`Sender::send`]. The
//! rest is left to the program: nothing is retried or decoded, no time limit applies, and bodies of
//! any size are streamed.

mod disclosed;
mod download;
mod feedback;
mod filter;
mod mask;
mod record;
mod upload;
mod vault;

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use http::header::{ACCEPT_ENCODING, AUTHORIZATION, HeaderValue, RANGE};
use hyper::body::Incoming;
use percent_encoding::percent_decode_str;
use pravo_model::capability::{Credential, HttpRequest, Mutation};
use pravo_model::provider::CallKind;
use pravo_model::text::one_line;
use tokio::sync::watch;
use url::Url;

pub(crate) use self::disclosed::DisclosedSecrets;
pub(crate) use self::download::Download;
pub(super) use self::filter::Filter;
pub(super) use self::mask::{GzipScanner, Masker};
pub(crate) use self::upload::BodyBuffers;
use self::upload::Upload;
use super::adaptive::{ServiceKey, ServiceLimit};
use super::event::PendingEvent;
use super::policy::{self, CheckedRequest};
use super::request::{self, Payload};
use super::retry::{self, Retries};
use super::substitute::MAX_LOGIN_BYTES;
use super::unsafe_responses::why_insecure_redirect;
use super::{Body, Egress, Headers, Phase, Request, Sender, Usage, write_back};
use crate::connection::address::host_of;
use crate::connection::dial::ConnectionSettings;
use crate::credential::resolved::ResolvedCredential;
use crate::error::{Error, ErrorCode};
use crate::lock;

/// How long a request counts towards the limit `requests`. A long poll or a large upload would
/// otherwise hold up all others.
const MAX_TURN: Duration = Duration::from_secs(1);

/// If a server asks for a longer pause, the provider gets that response. It might time out otherwise.
const MAX_RETRY_WAIT: Duration = Duration::from_secs(5);

/// The number of apply calls that are running.
#[derive(Clone)]
pub(crate) struct ApplyCalls(pub(crate) watch::Receiver<usize>);

impl ApplyCalls {
    pub(crate) fn phase(&self) -> Phase {
        if *self.0.borrow() > 0 {
            Phase::Apply
        } else {
            Phase::Plan
        }
    }

    /// Completes once no apply call is running.
    async fn ended(mut self) {
        // An error means that the gateway is gone, which ends all calls too.
        let _ = self.0.wait_for(|apply_calls| *apply_calls == 0).await;
    }
}

/// A request as a program has sent it, without the headers that belong to its connection.
pub(crate) struct RelayedRequest {
    pub(crate) method: String,
    /// The scheme, host and port.
    pub(crate) origin: String,
    /// The path and the query.
    pub(crate) target: String,
    pub(crate) headers: Headers,
    pub(crate) body: Incoming,
}

impl Egress {
    /// Sends a request if the policy allows it, and returns as soon as the response begins.
    pub(crate) async fn relay(
        &self,
        request: RelayedRequest,
        apply_calls: &ApplyCalls,
        disclosed: &DisclosedSecrets,
        buffers: &BodyBuffers,
    ) -> Result<Download, Error> {
        let RelayedRequest {
            method,
            origin,
            target,
            headers,
            body,
        } = request;
        let head = Request {
            headers,
            keep_encoding: true,
            replace_only_placeholders: true,
            ..Request::new(method, format!("{origin}{target}"))
        };
        let shown = policy::describe(&head.method, &head.url);
        let upload = Upload::begin(body, buffers)
            .await
            .map_err(|error| error.about(&shown))?;

        // A body that has not fully arrived is presented as a file, because the policy assumes
        // nothing about the contents of a file.
        let request = Request {
            body: upload
                .whole()
                .map_or(Body::File(String::new()), Body::Bytes),
            ..head
        };

        let without_action = shown.clone();
        let shown = match self.aws_action(&request) {
            Some(action) => format!("{shown} ({})", one_line(&action, 200)),
            None => shown,
        };

        let issues_nothing = self.reads_stored_secret(&request).await;
        let relay = Relay {
            sender: Sender::new(
                self,
                self.current_caller(apply_calls.phase()),
                Usage::default(),
            ),
            shown: &shown,
            apply_calls,
            disclosed,
            buffers,
        };
        let mut event = relay.sender.event(&without_action);
        let request = Request {
            issues_nothing,
            ..request
        };
        let phase = relay.sender.caller.phase;
        let outcome = relay
            .run(request.clone(), &target, upload, &mut event)
            .await;
        event
            .finish(outcome, |download| download.head.status.to_string())
            .map_err(|error| {
                let missing = self.missing_for_request(&request, phase, &error);
                let mut error = error.about(&shown);
                error.message = self.with_next_step(error.message, missing);
                error
            })
    }

    /// The action of a request to AWS. Most requests to one of its services have the same method
    /// and URL, and differ only in their action.
    fn aws_action(&self, request: &Request) -> Option<String> {
        let url = Url::parse(&request.url).ok()?;
        let method = &request.method;
        let headers = &request.headers;
        let query = url.query().unwrap_or_default();
        let body = if let Body::Bytes(bytes) = &request.body {
            Some(&**bytes)
        } else {
            None
        };
        HttpRequest {
            method,
            host: &host_of(&url)?,
            path: url.path(),
            query,
            headers,
            body,
        }
        .aws_action(&self.configured())
    }
}

/// Checks that parsing the URL has not changed what it refers to. For S3, `a/../b` and `b` are
/// different objects.
fn check_target(request: &CheckedRequest, target: &str) -> Result<(), Error> {
    let path = target.split_once('?').map_or(target, |(path, _)| path);
    if !percent_decode_str(path).eq(percent_decode_str(request.url.path())) {
        let reason = format!(
            "the path was written as {path}, and pravo cannot send a segment . or .. or a \
             backslash unchanged; rename what it refers to"
        );
        return Err(ErrorCode::Invalid.because(reason));
    }
    Ok(())
}

/// The encodings that a request accepts, without those in which a credential could not be found.
fn accepted_encodings(headers: &Headers) -> Option<HeaderValue> {
    let (_, value) = headers
        .iter()
        .find(|(name, _)| name == ACCEPT_ENCODING.as_str())?;
    let is_searchable = |coding: &&str| {
        coding
            .split(';')
            .next()
            .is_some_and(|name| matches!(name.trim(), "gzip" | "identity"))
    };
    let kept = String::from_utf8_lossy(value)
        .split(',')
        .filter(is_searchable)
        .collect::<Vec<_>>()
        .join(",");
    HeaderValue::try_from(if kept.is_empty() {
        "identity"
    } else {
        kept.trim()
    })
    .ok()
}

/// Undoes what the policy arranges for components, which have no HTTP client and no signer of their
/// own.
fn adapt_for_relay(request: &mut CheckedRequest, accepted: Option<HeaderValue>) {
    if let Some(accepted) = accepted
        && request.decodes
        && !request.headers.contains_key(RANGE)
    {
        request.headers.insert(ACCEPT_ENCODING, accepted);
    }
    request.decodes = false;
    // An anonymous request stays anonymous, unless the operator has asked for signatures for
    // exactly this service.
    if !request.headers.contains_key(AUTHORIZATION)
        && !matches!(
            request.route.host.terms().credential,
            Some(Credential::Aws { .. })
        )
    {
        request.aws_scope = None;
    }
}

/// The hash that a request to S3 declares for its body. The signature covers the declared hash, and
/// S3 checks the body against it, so pravo need not read the body to sign the request.
fn declared_hash(request: &CheckedRequest) -> Option<&str> {
    if !request.aws_scope.as_ref()?.is_s3() {
        return None;
    }
    request.headers.get("x-amz-content-sha256")?.to_str().ok()
}

/// One request on its way.
struct Relay<'a> {
    sender: Sender<'a>,
    shown: &'a str,
    apply_calls: &'a ApplyCalls,
    disclosed: &'a DisclosedSecrets,
    buffers: &'a BodyBuffers,
}

impl Relay<'_> {
    /// Checks the request and sends it. `target` is the path and query as the program has written
    /// them.
    async fn run(
        &self,
        request: Request,
        target: &str,
        mut upload: Upload,
        event: &mut PendingEvent<'_>,
    ) -> Result<Download, Error> {
        let egress = self.sender.egress;
        let accepted = accepted_encodings(&request.headers);
        let mut request = self.sender.check(request, None, self.shown)?;
        event.admit(&request);
        let log = |error: &Error| egress.log_refusal(self.shown, &error.message);
        check_target(&request, target).inspect_err(log)?;
        write_back::check_head(&request).inspect_err(log)?;
        adapt_for_relay(&mut request, accepted);

        // The whole body is needed to record the request, or to hash it for a signature.
        if egress.network.cassette().is_some()
            || (request.aws_scope.is_some() && declared_hash(&request).is_none())
        {
            request.body = Body::Bytes(upload.complete(self.buffers).await.inspect_err(log)?);
        }
        if !request.is_read {
            write_back::refuse(upload.mark(), "the body").inspect_err(log)?;
        }
        self.respond(request, upload).await
    }

    /// Gets the response from the server or from a recording, and records it if a recording is
    /// being made.
    async fn respond(&self, request: CheckedRequest, upload: Upload) -> Result<Download, Error> {
        let network = &self.sender.egress.network;
        let Some(cassette) = network.cassette() else {
            return self.send_with_renewal(&request, upload).await;
        };
        if cassette.is_playing() {
            let outcome = cassette.exchange(&request, std::future::pending()).await;
            self.sender.log(
                self.shown,
                outcome.as_ref().ok(),
                outcome.as_ref().err(),
                Duration::ZERO,
            );
            return outcome.map(|response| Download::played(response, &request.method));
        }
        match self.send_with_renewal(&request, upload).await {
            Ok(download) => Ok(record::recorded(
                download,
                network.clone(),
                request,
                self.buffers,
            )),
            Err(error) => cassette
                .exchange(&request, async { Err(error) })
                .await
                .map(|response| Download::played(response, &request.method)),
        }
    }

    /// Sends the request, and once more if the server rejects a credential that can be renewed.
    ///
    /// A streamed body cannot be sent twice, so its 401 is passed on. The credential is renewed
    /// even then, for the program's own retry.
    async fn send_with_renewal(
        &self,
        request: &CheckedRequest,
        upload: Upload,
    ) -> Result<Download, Error> {
        let is_repeatable = upload.whole().is_some();
        let upload = Mutex::new(upload);
        let credential = self.credential(request, None).await?;
        let download = self
            .send_with_retries(request, &credential, &upload)
            .await?;
        if download.head.status != 401 {
            return Ok(download);
        }
        let renewed = self.credential(request, Some(&credential)).await?;
        if is_repeatable && *renewed != *credential {
            self.attempt(request, &renewed, &upload).await
        } else {
            Ok(download)
        }
    }

    async fn credential(
        &self,
        request: &CheckedRequest,
        refused: Option<&ResolvedCredential>,
    ) -> Result<Arc<ResolvedCredential>, Error> {
        // Only the outage of a login service can be something other than a refusal.
        let outcome = self
            .sender
            .credential(&request.route, refused)
            .await
            .map_err(|error| match error.outage() {
                Some(_) => error,
                None => ErrorCode::Credential.because(error.message),
            });
        outcome.inspect_err(|error| {
            self.sender
                .log(self.shown, None, Some(error), Duration::ZERO)
        })
    }

    /// Sends the request. If a read finds a service overloaded that pravo has pushed beyond the usual
    /// concurrency, it is sent again, because the provider may have no retries of its own.
    async fn send_with_retries(
        &self,
        request: &CheckedRequest,
        credential: &ResolvedCredential,
        upload: &Mutex<Upload>,
    ) -> Result<Download, Error> {
        let service = self.service_limit(request);
        let is_repeatable = request.is_read && lock(upload).whole().is_some();
        let mut retries = Retries::default();
        loop {
            let outcome = self.attempt(request, credential, upload).await;
            let may_be_own_fault = service.as_ref().is_some_and(|one| one.has_been_pushed());
            if !is_repeatable || !may_be_own_fault || !feedback::is_overload(&outcome) {
                return outcome;
            }

            let response = outcome.as_ref().ok().map(|download| &download.head);
            let asked = response.and_then(retry::asked_wait);
            match retries.next(asked) {
                Some(wait) if wait <= MAX_RETRY_WAIT => tokio::time::sleep(wait).await,
                _ => return outcome,
            }
        }
    }

    /// The adaptive limit of the request's service.
    fn service_limit(&self, request: &CheckedRequest) -> Option<Arc<ServiceLimit>> {
        let key = ServiceKey {
            host: request.host.clone(),
            aws_service: request.aws_scope.as_ref().map(|aws| aws.service.clone()),
            kind: if self.sender.caller.phase == Phase::Apply {
                CallKind::Change
            } else {
                CallKind::Read
            },
        };
        let egress = self.sender.egress;
        egress
            .used_services
            .limit_for(key, &egress.network.service_limits)
    }

    /// Sends the request once, as soon as its service and the host's throttle allow, and logs the
    /// outcome.
    ///
    /// A turn is a place among the host's concurrent requests. It is given up when the response
    /// begins or after `MAX_TURN`, whichever comes first. That timeout does not cancel the request.
    async fn attempt(
        &self,
        request: &CheckedRequest,
        credential: &ResolvedCredential,
        upload: &Mutex<Upload>,
    ) -> Result<Download, Error> {
        let service = self.service_limit(request);
        let mut admission = match &service {
            Some(service) => Some(Arc::clone(service).admit().await),
            None => None,
        };
        let throttle = self.sender.throttle(&request.host);
        let turn = self.sender.await_turn(&throttle, &request.route).await?;
        let start = Instant::now();
        let mut exchange = Box::pin(self.exchange(request, credential, upload));
        let early = tokio::time::timeout(MAX_TURN, &mut exchange).await;
        drop(turn);
        let outcome = match early {
            Ok(outcome) => outcome,
            Err(_) => {
                admission = None;
                exchange.await
            }
        };
        self.sender.log(
            self.shown,
            outcome.as_ref().ok().map(|download| &download.head),
            outcome.as_ref().err(),
            start.elapsed(),
        );

        let Some(service) = service else {
            return outcome;
        };
        let (outcome, feedback) = feedback::judge(outcome, request.aws_scope.is_some()).await;
        service.report(feedback, start.into());
        // Only now may another request take this one's place, under the new limit.
        drop(admission);
        outcome
    }

    /// Sends the request with its credential, and returns the response with secrets masked.
    async fn exchange(
        &self,
        request: &CheckedRequest,
        credential: &ResolvedCredential,
        upload: &Mutex<Upload>,
    ) -> Result<Download, Error> {
        let egress = self.sender.egress;
        let connector = request
            .connector(egress, credential.identity.clone())
            .await?;
        let client = egress
            .network
            .clients
            .get(&connector, &egress.network.roots)?;

        // A write may be sent only while an apply call is running, which can end at any moment.
        let apply_calls = (!request.is_read).then_some(self.apply_calls);
        let is_late = || {
            apply_calls.is_some_and(|apply_calls| !apply_calls.phase().allows(Mutation::Request))
        };
        let late_write_error = || {
            ErrorCode::Denied.because(
                "the apply call ended before this write was complete, and only reads are sent \
                 outside of one",
            )
        };
        let build = || async {
            if is_late() {
                return Err(late_write_error());
            }
            let (body, length) = lock(upload).body(apply_calls)?;
            let digest = match (declared_hash(request), &request.body) {
                (Some(declared), _) => Some(declared.to_owned()),
                (None, Body::Bytes(body)) if request.aws_scope.is_some() => {
                    Some(request::hash(body))
                }
                (None, _) => None,
            };
            request::assemble(
                request,
                credential,
                Payload {
                    body,
                    length,
                    digest,
                },
            )
        };

        // If pravo has broken off the upload itself, report the reason instead of the lost
        // connection.
        let incoming = client.send(build).await;
        write_back::refuse(lock(upload).streamed_mark(), "the body")?;
        let incoming = incoming.map_err(|error| {
            if lock(upload).was_cut_off() {
                late_write_error()
            } else {
                error
            }
        })?;

        request
            .substitution
            .check_status(incoming.status().as_u16())?;
        if let Some(reason) = why_insecure_redirect(&request.url, &incoming) {
            return Err(ErrorCode::Denied.because(reason));
        }
        let hidden = self.secrets_to_mask(request, credential, &connector, incoming.status());

        let download = Download::open(incoming, request, hidden).await?;

        // The response to a login is read in full, so that its tokens can be replaced.
        let Some(login) = &request.substitution.login else {
            return Ok(download);
        };
        let mut response = download.read(MAX_LOGIN_BYTES).await?;
        egress
            .placeholders
            .conceal_tokens(&login.secret, &mut response)?;
        Ok(Download::played(response, &request.method))
    }

    /// The strings to mask in a response, without those that the program has already been given.
    fn secrets_to_mask(
        &self,
        request: &CheckedRequest,
        credential: &ResolvedCredential,
        connector: &ConnectionSettings,
        status: http::StatusCode,
    ) -> Vec<String> {
        let egress = self.sender.egress;
        let mut hidden = super::send::secrets_to_mask(credential, connector, status);
        let secrets = egress.placeholders.hidden(&request.substitution);
        hidden.extend_from_slice(&secrets);

        // A recording must not contain a credential, whoever knows it.
        if egress.network.cassette().is_none() {
            let mut disclosed = self.disclosed.among(&credential.hidden);
            disclosed.extend(self.disclosed.among(&secrets));
            hidden.retain(|secret| !disclosed.contains(secret));
        }

        hidden.extend(credential.echoed_at(request.url.path()));
        hidden
    }
}
