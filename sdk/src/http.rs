//! HTTP requests to the hosts that the operator granted.
//!
//! The host makes the connection, adds the operator's credentials, limits the request rate, and
//! retries if that is safe. It does not follow redirects. Outside `create`, `update` and `delete`,
//! it only sends `GET`, `HEAD`, `OPTIONS` and requests that were approved as reads. In native
//! tests, requests go to [`crate::testing::with_server`].
//!
//! ```
//! use pravo_sdk::http::Request;
//! use pravo_sdk::serde_json::{Value, json};
//!
//! fn create_zone(name: &str) -> pravo_sdk::Result<Value> {
//!     Ok(Request::post("https://dns.example/zones").json(&json!({"name": name})).send()?.error_for_status()?.json()?)
//! }
//! ```

#[cfg(feature = "http")]
mod convert;
mod error;
mod json;
#[cfg(not(target_arch = "wasm32"))]
pub(crate) mod native;
mod request;
mod response;
#[cfg(target_arch = "wasm32")]
pub(crate) mod wit;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

#[cfg(feature = "http")]
pub use convert::send;
pub use error::{Error, ErrorCode, Result};
#[cfg(not(target_arch = "wasm32"))]
use native as backend;
pub use request::{Identity, Request, Tls};
pub use response::Response;
#[cfg(target_arch = "wasm32")]
use wit as backend;

/// The Kubernetes cluster that the provider's configuration selects, without its secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// The URL of the API server, without a trailing slash.
    pub server: String,
    /// The context's namespace.
    pub namespace: Option<String>,
}

/// Sends requests concurrently. The results are in the same order, and share one size limit.
pub fn send_all(requests: Vec<Request>) -> Vec<Result<Response>> {
    // A request whose body could not be encoded is not sent. Its error takes its place in the
    // results.
    let labels: Vec<_> = requests.iter().map(Request::checked_label).collect();
    let valid = requests
        .into_iter()
        .zip(&labels)
        .filter(|(_, label)| label.is_ok())
        .map(|(request, _)| request);

    let mut results = backend::send_all(valid.collect()).into_iter();
    let mut next = |label: String| match results.next() {
        Some(result) => result.map(|response| response.with_request_label(label)),
        None => Err(Error::new(
            ErrorCode::Other,
            format!("{label}: the host returned no result"),
        )),
    };
    labels.into_iter().map(|label| next(label?)).collect()
}

/// Returns the certificates that the server of an `https` URL presents, in DER, with the server's
/// own first. No request is sent.
///
/// # Errors
/// Fails if the host is not granted or the handshake fails.
pub fn peer_certificates(url: &str, verify: bool) -> Result<Vec<Vec<u8>>> {
    backend::peer_certificates(url, verify)
}

/// Like [`peer_certificates`], but through a proxy. `proxy` is an `http`, `https` or `socks5` URL,
/// and may include a user name and password.
///
/// # Errors
/// As [`peer_certificates`], and if the operator has not approved the proxy.
pub fn peer_certificates_via(proxy: &str, url: &str, verify: bool) -> Result<Vec<Vec<u8>>> {
    backend::peer_certificates_via(proxy, url, verify)
}

/// For a provider that needs `kubeconfig`: the cluster that its `kubeconfig` and `context`
/// attributes select, once they are known.
pub fn current_cluster() -> Option<Cluster> {
    backend::current_cluster()
}

/// Percent-encodes a string for use as a path segment or query value. `.` and `..` stay special as
/// segments, however they are encoded.
pub fn escape(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

fn find_header<'h>(headers: &'h [(String, String)], name: &str) -> Option<&'h str> {
    headers
        .iter()
        .find(|(other, _)| other.eq_ignore_ascii_case(name))
        .map(|(_, value)| value.as_str())
}
