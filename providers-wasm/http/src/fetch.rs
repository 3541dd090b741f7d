//! Sends a request, with redirects and retries. The host checks each step against the grants.

use pravo_sdk::http::{self, Error, ErrorCode, Request, Response};
use pravo_sdk::{Diagnostic, DiagnosticExt, Result, host};

use crate::retry::{Retry, is_failure};
use crate::url::Url;

const MAX_REDIRECTS: usize = 10;

/// Headers that are dropped on a redirect to another origin.
const ORIGIN_HEADERS: [&str; 5] = [
    "authorization",
    "www-authenticate",
    "cookie",
    "cookie2",
    "host",
];

/// Headers that are dropped when a redirect drops the body.
const BODY_HEADERS: [&str; 4] = [
    "content-type",
    "content-encoding",
    "content-language",
    "content-location",
];

/// Sends `request` to `url`, and repeats it after a failure for as long as `retry` allows.
pub fn fetch(request: &Request, url: &Url, retry: &Retry) -> Result<Response> {
    let mut attempts = 0;
    loop {
        attempts += 1;
        let error = match follow_redirects(request.clone(), url.clone()) {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };
        let Some(delay) = retry.pause(attempts, &error) else {
            return Err(explain(request, attempts, &error).into());
        };
        host::sleep(delay)?;
    }
}

/// Sends a request, and follows its redirects. A status that may be retried is an error.
fn follow_redirects(mut request: Request, mut url: Url) -> http::Result<Response> {
    for _ in 0..MAX_REDIRECTS {
        let response = send(addressed(request.clone(), &url))?;
        let Some(location) = response.header("location").filter(|location| {
            matches!(response.status, 301..=303 | 307 | 308) && !location.is_empty()
        }) else {
            return if is_failure(response.status) {
                response.error_for_status()
            } else {
                Ok(response)
            };
        };

        let next = url.join(location).map_err(|reason| {
            Error::new(
                ErrorCode::Other,
                format!("{url} redirects to an unusable location: {reason}"),
            )
        })?;

        // Credentials must reach neither another host nor an unencrypted connection.
        let (scheme, host) = url.origin();
        let (next_scheme, next_host) = next.origin();
        if next_host != host || (next_scheme != scheme && scheme == "https") {
            request
                .headers
                .retain(|(name, _)| !ORIGIN_HEADERS.contains(&name.as_str()));
        }

        // Only 307 and 308 repeat the request with its body.
        if response.status <= 303 {
            request.body = None;
            request
                .headers
                .retain(|(name, _)| !BODY_HEADERS.contains(&name.as_str()));
            if request.method == "POST" {
                "GET".clone_into(&mut request.method);
            }
        }
        url = next;
    }
    Err(Error::new(
        ErrorCode::Other,
        format!("{url}: stopped after {MAX_REDIRECTS} redirects"),
    ))
}

/// Like Go's client, requests and decodes gzip only if the caller has not asked for an encoding or
/// a range.
fn send(request: Request) -> http::Result<Response> {
    let negotiates = request.headers.iter().any(|(name, value)| {
        matches!(name.as_str(), "accept-encoding" | "range") && !value.is_empty()
    });
    if negotiates {
        request.send_encoded()
    } else {
        request.send()
    }
}

/// Points `request` at `url`. A login in the URL becomes the `Authorization` header, unless the
/// request has one.
fn addressed(mut request: Request, url: &Url) -> Request {
    request.url = url.target();
    let has_authorization = request
        .headers
        .iter()
        .any(|(name, _)| name == "authorization");
    match url.authorization() {
        Some(value) if !has_authorization => request.header("authorization", value),
        _ => request,
    }
}

/// The diagnostic for a request that has failed for good with `error`.
fn explain(request: &Request, attempts: u32, error: &Error) -> Diagnostic {
    let cause = match (error.code, request.timeout) {
        (ErrorCode::Denied, _) => {
            return Diagnostic::error("The request is not allowed", &error.message)
                .at_attribute("url");
        }
        (ErrorCode::Incomplete, _) => {
            return Diagnostic::error(
                "Error reading response body",
                format!("Unexpected EOF: {error}"),
            );
        }
        (ErrorCode::Timeout, Some(limit)) => {
            format!("request exceeded the specified timeout: {limit:?}: ")
        }
        (ErrorCode::Lost, _) => "EOF: ".to_owned(),
        _ => String::new(),
    };
    let plural = if attempts == 1 { "" } else { "s" };
    Diagnostic::error(
        "Error making request",
        format!("Giving up after {attempts} attempt{plural}: {cause}{error}"),
    )
}
