//! HTTP in native tests. Requests are checked against the host's rules and answered by a function
//! that the test supplies. No socket is opened.

use std::cell::RefCell;

use pravo_model::capability::{Denial, Host, HttpRequest, Mutation};

use super::{Cluster, Error, ErrorCode, Request, Response, Result};
use crate::files::{self, WriteMode};
use crate::testing::sandbox::{CallState, explain_denial, with_current_call, with_thread_local};

type Handler = Box<dyn FnMut(&Request) -> Result<Response>>;

thread_local! {
    static SERVER: RefCell<Option<Handler>> = const { RefCell::new(None) };
    static CLUSTER: RefCell<Option<Cluster>> = const { RefCell::new(None) };
}

/// Runs `operation` with a function that answers every request.
pub fn with_server<T>(
    server: impl FnMut(&Request) -> Result<Response> + 'static,
    operation: impl FnOnce() -> T,
) -> T {
    with_thread_local(&SERVER, Some(Box::new(server)), operation)
}

/// Runs `operation` with `cluster` as the [`crate::http::current_cluster`].
pub fn with_cluster<T>(cluster: Cluster, operation: impl FnOnce() -> T) -> T {
    with_thread_local(&CLUSTER, Some(cluster), operation)
}

pub(crate) fn send(mut request: Request) -> Result<Response> {
    let label = request.checked_label()?;
    let error = |code, reason: &str| Error::new(code, format!("{label}: {reason}"));
    let bounded = |body: &[u8]| {
        with_current_call(|call| call.transfer(body.len()))
            .map_err(|exceeded| error(ErrorCode::TooLarge, &exceeded.to_string()))
    };

    let host = host_of(&request).ok_or_else(|| {
        error(
            ErrorCode::Invalid,
            "the URL must use http or https, have a host, and have no user name",
        )
    })?;
    with_current_call(|call| check(call, &request, &host))
        .map_err(|denial| error(ErrorCode::Denied, &explain_denial(&denial)))?;
    bounded(request.body.as_deref().unwrap_or_default())?;
    if let Some(path) = &request.body_file {
        request.body = Some(
            files::native::read_unbounded(path)
                .map_err(|failure| error(ErrorCode::File, &failure.message))?,
        );
    }

    let answer = SERVER.with_borrow_mut(|server| server.as_mut().map(|server| server(&request)));
    let mut response = answer.ok_or_else(|| {
        error(
            ErrorCode::Denied,
            "the test has no server; use testing::Script or testing::with_server",
        )
    })??;

    if let Some(path) = request.save_to
        && response.is_success()
    {
        let body = std::mem::take(&mut response.body);
        files::native::write_unbounded(&path, &body, WriteMode::Atomic, 0o666)
            .map_err(|failure| error(ErrorCode::File, &failure.message))?;
    }
    bounded(&response.body)?;
    Ok(response)
}

/// The host of the URL, with its port.
fn host_of(request: &Request) -> Option<Host> {
    let (scheme, authority, _) = request.split_url();
    let (_, usual_port) = [("http://", 80), ("https://", 443)]
        .into_iter()
        .find(|(known, _)| scheme.eq_ignore_ascii_case(known))?;
    let host: Host = authority.parse().ok()?;
    format!("{}:{}", host.name(), host.port().unwrap_or(usual_port))
        .parse()
        .ok()
}

/// Applies the host's rules to a request: whether its host is granted, whether it may be sent in
/// this phase, and whether a list of allowed requests admits it.
fn check(call: &CallState, request: &Request, host: &Host) -> std::result::Result<(), Denial> {
    let in_cluster = current_cluster()
        .and_then(|cluster| request.url.strip_prefix(&cluster.server))
        .filter(|rest| rest.starts_with('/'));
    if let Some(grants) = call
        .permissions
        .stated()
        .filter(|grants| !grants.kubeconfig || in_cluster.is_none())
    {
        grants.grant_for(host)?;
    }

    let target = in_cluster.unwrap_or(request.path());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let path = if path.is_empty() { "/" } else { path };
    let headers: Vec<_> = request
        .headers
        .iter()
        .map(|(name, value)| (name.clone(), value.clone().into_bytes()))
        .collect();
    let body = request
        .body_file
        .is_none()
        .then(|| request.body.as_deref().unwrap_or_default());
    let request = HttpRequest {
        method: &request.method,
        host,
        path,
        query,
        headers: &headers,
        body,
    };

    request.check_sendable()?;
    request.aws_scope(&call.permissions.grants)?;
    if !call.allows(Mutation::Request) {
        request.check_read(&call.permissions.grants)?;
    }
    request.check_listed(&call.permissions.grants)
}

/// A test server's responses are never decoded.
pub(crate) use send as send_encoded;

pub(crate) fn send_all(requests: Vec<Request>) -> Vec<Result<Response>> {
    requests.into_iter().map(send).collect()
}

pub(crate) fn peer_certificates(url: &str, _verify: bool) -> Result<Vec<Vec<u8>>> {
    Err(Error::new(
        ErrorCode::Tls,
        format!("{url}: the server of a native test has no certificates"),
    ))
}

pub(crate) fn peer_certificates_via(_proxy: &str, url: &str, verify: bool) -> Result<Vec<Vec<u8>>> {
    peer_certificates(url, verify)
}

pub(crate) fn current_cluster() -> Option<Cluster> {
    CLUSTER.with_borrow(Clone::clone)
}
