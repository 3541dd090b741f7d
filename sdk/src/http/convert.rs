//! Converts requests and responses to and from the types of the `http` crate.

use std::fmt::Display;

use ::http::HeaderMap;

use super::{Error, ErrorCode, Request, Response, Result};

/// Sends a request of the `http` crate. This is the transport for an API client that lets you
/// choose one. Any status counts as a successful response.
///
/// # Errors
/// Fails if a header is not UTF-8, the request is denied, or no complete response arrives.
pub fn send<B: AsRef<[u8]>>(request: ::http::Request<B>) -> Result<::http::Response<Vec<u8>>> {
    Request::try_from(request)?.send()?.try_into()
}

/// An empty body becomes no body.
impl<B: AsRef<[u8]>> TryFrom<::http::Request<B>> for Request {
    type Error = Error;

    fn try_from(request: ::http::Request<B>) -> Result<Self> {
        let mut converted = Self::new(request.method().as_str(), request.uri().to_string());
        converted.headers = header_list(request.headers(), ErrorCode::Invalid)?;

        let body = request.body().as_ref();
        if body.is_empty() {
            Ok(converted)
        } else {
            Ok(converted.body(body))
        }
    }
}

/// Fails for a request with a file or with TLS settings, because `http` cannot express those. The
/// timeout and the choice to retry are left behind.
impl TryFrom<Request> for ::http::Request<Vec<u8>> {
    type Error = Error;

    fn try_from(request: Request) -> Result<Self> {
        let label = request.checked_label()?;
        let invalid =
            |reason: &dyn Display| Error::new(ErrorCode::Invalid, format!("{label}: {reason}"));
        if request.body_file.is_some() || request.save_to.is_some() || request.tls.is_some() {
            return Err(invalid(
                &"a request with a file or with TLS settings cannot become an http::Request",
            ));
        }

        let mut builder = ::http::Request::builder()
            .method(request.method.as_str())
            .uri(request.url);
        for (name, value) in request.headers {
            builder = builder.header(name, value.into_bytes());
        }
        builder
            .body(request.body.unwrap_or_default())
            .map_err(|error| invalid(&error))
    }
}

impl TryFrom<Response> for ::http::Response<Vec<u8>> {
    type Error = Error;

    fn try_from(response: Response) -> Result<Self> {
        let mut builder = ::http::Response::builder().status(response.status);
        for (name, value) in response.headers {
            builder = builder.header(name, value.into_bytes());
        }
        builder.body(response.body).map_err(|error| {
            Error::new(
                ErrorCode::Decode,
                format!("the response is not valid HTTP: {error}"),
            )
        })
    }
}

impl<B: AsRef<[u8]>> TryFrom<::http::Response<B>> for Response {
    type Error = Error;

    fn try_from(response: ::http::Response<B>) -> Result<Self> {
        let mut converted = Self::new(response.status().as_u16());
        converted.headers = header_list(response.headers(), ErrorCode::Decode)?;
        Ok(converted.with_body(response.body().as_ref()))
    }
}

/// Lists headers as text. Fails with `code` if a value is not UTF-8.
fn header_list(headers: &HeaderMap, code: ErrorCode) -> Result<Vec<(String, String)>> {
    let mut list = Vec::with_capacity(headers.len());
    for (name, value) in headers {
        let value = std::str::from_utf8(value.as_bytes())
            .map_err(|_| Error::new(code, format!("the header {name} is not UTF-8")))?;
        list.push((name.to_string(), value.to_owned()));
    }
    Ok(list)
}
