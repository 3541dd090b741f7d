//! Logs in to AWS on behalf of a provider behind the gateway.

use std::time::{Duration, SystemTime};

use futures::FutureExt;
use futures::future::BoxFuture;
use http::{HeaderMap, StatusCode};
use http_body_util::{BodyExt, Limited};
use pravo_model::capability::Host;
use url::Url;

use super::granted::CredentialContext;
use super::resolved::ResolvedCredential;
use crate::aws::{Access, AwsLogin, Failure, Message};
use crate::connection::address::host_of;
use crate::egress::{Body, Request, TlsOptions};
use crate::error::{Error, ErrorCode, Outage};
use crate::login::{self, LoginError, MAX_SECRET, Refusal};

/// AWS rejects expired keys with 400 or 403, which does not renew them, and the clocks may differ.
const RENEWAL_MARGIN: Duration = Duration::from_secs(240);

/// How long before their expiry keys are no longer sent, even if there are no new ones.
const EXPIRY_MARGIN: Duration = Duration::from_secs(15);

/// Fetches keys, and makes `resolved` sign requests with them.
///
/// Keys that expire get two times. `expire` schedules the renewal, a little more than
/// `RENEWAL_MARGIN` before their end. It also sets `valid_until`, which is then overwritten with a
/// later time, up to which the old keys are still sent if the renewal fails. So `EXPIRY_MARGIN`
/// must stay below `RENEWAL_MARGIN`, and the assignment must come after `expire`.
pub(super) async fn add_to(
    login: &AwsLogin,
    resolved: &mut ResolvedCredential,
    grant: &Host,
    tls: &TlsOptions,
    context: CredentialContext<'_>,
) -> Result<(), Error> {
    let issued = login
        .fetch(&GatewayAccess {
            grant,
            tls,
            context,
        })
        .await
        .map_err(|failure| {
            ErrorCode::Credential
                .because(explain(&failure))
                .with_outage(outage(&failure))
        })?;

    // At most half of the remaining lifetime, so that short-lived keys are not due for renewal at
    // once.
    let margin = |end: SystemTime| {
        RENEWAL_MARGIN.min(end.duration_since(SystemTime::now()).unwrap_or_default() / 2)
    };
    resolved.expire(issued.expiry.map(|end| end - margin(end)));
    resolved.valid_until = issued
        .expiry
        .map(|end| end - margin(end).min(EXPIRY_MARGIN));
    resolved.sign_with(issued.keys);
    Ok(())
}

fn outage(failure: &Failure) -> Option<Outage> {
    let (Failure::Step { cause, .. } | Failure::Instance(cause)) = failure else {
        return None;
    };
    match cause {
        LoginError::Refused(_) => None,
        LoginError::Busy(_) => Some(Outage::Busy),
        LoginError::Unreachable(_) => Some(Outage::Unreachable),
    }
}

fn explain(failure: &Failure) -> String {
    match failure {
        Failure::Step {
            what,
            cause: cause @ LoginError::Refused(_),
            help,
        } => format!("cannot log in to AWS: {what}: {cause}. {help}"),
        Failure::Step { what, cause, .. } => format!("cannot log in to AWS: {what}: {cause}"),
        Failure::Instance(cause) => format!(
            "no credentials for AWS were found, and no metadata service provided any ({cause}). {}",
            Failure::LOG_IN
        ),
        Failure::Unusable { reason, help } => format!("cannot log in to AWS: {reason}. {help}"),
    }
}

/// Login services are reached like token endpoints, and programs run like a grant's commands.
struct GatewayAccess<'a> {
    grant: &'a Host,
    tls: &'a TlsOptions,
    context: CredentialContext<'a>,
}

impl Access for GatewayAccess<'_> {
    fn send(&self, request: Message) -> BoxFuture<'_, Result<Vec<u8>, LoginError>> {
        async move {
            let url = Url::parse(&request.uri().to_string()).ok();
            let host = url
                .as_ref()
                .and_then(host_of)
                .ok_or_else(|| "the address of the login service is not a URL".to_owned())?;
            // Only the operator's variables can name such an address, which is where containers get
            // their keys.
            if host
                .address()
                .is_some_and(|address| host.check_address(address, true).is_err())
            {
                return self.send_to_metadata(request).await;
            }
            self.send_to(&host, request).await
        }
        .boxed()
    }

    fn send_to_metadata(&self, request: Message) -> BoxFuture<'_, Result<Vec<u8>, LoginError>> {
        async move {
            let unreachable = |error: &(dyn std::error::Error + 'static)| {
                LoginError::Unreachable(login::root_cause(error))
            };
            let response = login::metadata_client()?
                .execute(request.try_into().map_err(LoginError::of)?)
                .await;
            let (head, body) =
                http::Response::from(response.map_err(|error| unreachable(&error))?).into_parts();
            let body = Limited::new(body, MAX_SECRET as usize)
                .collect()
                .await
                .map_err(|error| unreachable(&*error))?;
            accepted(head.status, &head.headers, body.to_bytes().into())
        }
        .boxed()
    }

    fn run<'a>(
        &'a self,
        program: &'a str,
        arguments: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<u8>, LoginError>> {
        let CredentialContext {
            sources, limits, ..
        } = self.context;
        async move {
            Ok(sources
                .output(
                    sources.command(program, &sources.root).args(arguments),
                    limits,
                )
                .await?
                .into())
        }
        .boxed()
    }
}

impl GatewayAccess<'_> {
    /// Sends a request to a login service through the client for token endpoints.
    async fn send_to(&self, host: &Host, message: Message) -> Result<Vec<u8>, LoginError> {
        let (head, body) = message.into_parts();
        let is_plain = head.uri.scheme_str() == Some("http");
        if is_plain && !host.is_loopback() {
            return Err(format!(
                "{host} has an http URL, and pravo logs in without TLS only at loopback addresses"
            )
            .into());
        }

        let mut request = Request::new(head.method.as_str(), head.uri.to_string());
        request.headers = head
            .headers
            .iter()
            .map(|(name, value)| (name.to_string(), value.as_bytes().to_vec()))
            .collect();
        request.body = Body::Bytes(body.into());
        request.retry = true;

        // The operator's variables or an approved setting have chosen the server, and a VPC
        // endpoint has a private address.
        let mut terms = self.grant.terms().clone();
        terms.private = true;
        terms.plain_http = is_plain;
        if terms.authority.is_none() {
            request.tls = self.tls.clone();
        }

        let response = self
            .context
            .tokens
            .post(&host.with_terms(terms), request)
            .await;
        let response = response.map_err(|error| {
            let reason = format!("{host}: {}", error.message);
            match Outage::of_error(&error) {
                Some(Outage::Busy) => LoginError::Busy(reason),
                _ => LoginError::Unreachable(reason),
            }
        })?;

        let headers = response
            .headers
            .into_iter()
            .filter_map(|(name, value)| Some((name.parse().ok()?, value.try_into().ok()?)));
        accepted(
            StatusCode::from_u16(response.status).map_err(LoginError::of)?,
            &headers.collect(),
            response.body,
        )
    }
}

fn accepted(status: StatusCode, headers: &HeaderMap, body: Vec<u8>) -> Result<Vec<u8>, LoginError> {
    if status.is_success() {
        Ok(body)
    } else {
        Err(Refusal::new(status, headers, &body).into())
    }
}
