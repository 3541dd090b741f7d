//! Conversions between the types of the WIT interface `http` and those of `pravo_net`.

use std::time::Duration;

use pravo_net::egress::{Body, Error, ErrorCode, Identity, Request, Response, TlsOptions};

use crate::bindings::http;

pub(super) fn request(from: http::Request) -> Request {
    let mut request = Request::new(from.method, from.url);
    request.headers = from.headers;
    match from.body {
        Some(http::Body::Bytes(bytes)) => request.body = Body::Bytes(bytes.into()),
        Some(http::Body::File(path)) => request.body = Body::File(path),
        None => {}
    }
    request.timeout = from.timeout_ms.map(Duration::from_millis);
    request.retry = from.retry;
    request.save_to = from.save_to;
    request.tls = tls(from.tls);
    request
}

pub(super) fn tls(from: Option<http::TlsOptions>) -> TlsOptions {
    let mut options = TlsOptions::default();
    if let Some(from) = from {
        options.roots = from.roots;
        options.insecure = from.insecure;
        options.identity = from
            .identity
            .map(|identity| Identity::new(&identity.certificate, &identity.key));
    }
    options
}

pub(super) fn outcome(from: Result<Response, Error>) -> Result<http::Response, http::Error> {
    let response = from.map_err(error)?;
    Ok(http::Response {
        status: response.status,
        headers: response.headers,
        body: response.body,
    })
}

pub(super) fn error(from: Error) -> http::Error {
    let code = match from.code {
        ErrorCode::Denied => http::ErrorCode::Denied,
        ErrorCode::Invalid => http::ErrorCode::Invalid,
        ErrorCode::Credential => http::ErrorCode::Credential,
        ErrorCode::Connect => http::ErrorCode::Connect,
        ErrorCode::Tls => http::ErrorCode::Tls,
        ErrorCode::Timeout => http::ErrorCode::Timeout,
        ErrorCode::Lost => http::ErrorCode::Lost,
        ErrorCode::Incomplete => http::ErrorCode::Incomplete,
        ErrorCode::TooLarge => http::ErrorCode::TooLarge,
        ErrorCode::File => http::ErrorCode::File,
        ErrorCode::Cancelled => http::ErrorCode::Cancelled,
        _ => http::ErrorCode::Other,
    };
    http::Error {
        code,
        message: from.message,
    }
}
