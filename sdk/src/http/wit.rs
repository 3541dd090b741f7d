//! Requests through the host.

use std::time::Duration;

use super::{Cluster, Error, ErrorCode, Identity, Request, Response, Result, Tls};
use crate::world::added::pravo::provider0_2_0::http as host;
use crate::world::added::pravo::provider0_2_1::transport;

pub(crate) fn failure(error: host::Error) -> Error {
    let code = match error.code {
        host::ErrorCode::Denied => ErrorCode::Denied,
        host::ErrorCode::Invalid => ErrorCode::Invalid,
        host::ErrorCode::Credential => ErrorCode::Credential,
        host::ErrorCode::Connect => ErrorCode::Connect,
        host::ErrorCode::Tls => ErrorCode::Tls,
        host::ErrorCode::Timeout => ErrorCode::Timeout,
        host::ErrorCode::Lost => ErrorCode::Lost,
        host::ErrorCode::Incomplete => ErrorCode::Incomplete,
        host::ErrorCode::TooLarge => ErrorCode::TooLarge,
        host::ErrorCode::File => ErrorCode::File,
        host::ErrorCode::Cancelled => ErrorCode::Cancelled,
        host::ErrorCode::Other => ErrorCode::Other,
    };
    Error::new(code, error.message)
}

pub(crate) fn tls_options(tls: Tls) -> host::TlsOptions {
    let identity = |Identity { certificate, key }| host::Identity { certificate, key };
    host::TlsOptions {
        roots: tls.roots,
        insecure: tls.insecure,
        identity: tls.identity.map(identity),
    }
}

pub(crate) fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn lower(request: Request) -> host::Request {
    host::Request {
        method: request.method,
        url: request.url,
        headers: request
            .headers
            .into_iter()
            .map(|(name, value)| (name, value.into_bytes()))
            .collect(),
        body: request
            .body
            .map(host::Body::Bytes)
            .or(request.body_file.map(host::Body::File)),
        timeout_ms: request.timeout.map(milliseconds),
        retry: request.retry,
        save_to: request.save_to,
        tls: request.tls.map(tls_options),
    }
}

fn lift(result: std::result::Result<host::Response, host::Error>) -> Result<Response> {
    let host::Response {
        status,
        headers,
        body,
    } = result.map_err(failure)?;
    let response = Response::new(status).with_body(body);
    Ok(headers
        .into_iter()
        .fold(response, |response, (name, value)| {
            response.with_header(&name, String::from_utf8_lossy(&value))
        }))
}

pub fn send(request: Request) -> Result<Response> {
    lift(host::send(&lower(request)))
}

pub fn send_encoded(request: Request) -> Result<Response> {
    lift(transport::send_encoded(&lower(request)))
}

pub fn send_all(requests: Vec<Request>) -> Vec<Result<Response>> {
    host::send_all(&requests.into_iter().map(lower).collect::<Vec<_>>())
        .into_iter()
        .map(lift)
        .collect()
}

pub fn peer_certificates(url: &str, verify: bool) -> Result<Vec<Vec<u8>>> {
    host::peer_certificates(url, verify).map_err(failure)
}

pub fn peer_certificates_via(proxy: &str, url: &str, verify: bool) -> Result<Vec<Vec<u8>>> {
    transport::peer_certificates_via(proxy, url, verify).map_err(failure)
}

pub fn current_cluster() -> Option<Cluster> {
    host::current_cluster().map(|host::Cluster { server, namespace }| Cluster { server, namespace })
}
