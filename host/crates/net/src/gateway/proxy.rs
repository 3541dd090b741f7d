//! Serves a process that uses the gateway as its HTTP proxy. Any user of the machine can connect to
//! the port, so a connection counts for nothing, not even as a refusal, until it has given the
//! password.

use std::io::Cursor;
use std::net::SocketAddr;
use std::time::Duration;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use url::Url;

use super::connection::Client;
use super::http::Origin;
use super::names::Destination;
use super::{Gateway, MAX_CONNECTIONS};
use crate::connection::address::host_of;
use crate::connection::client::MAX_HEADER_BYTES;
use crate::credential::resolved::basic_token;
use crate::error::{Error, ErrorCode};

const USER: &str = "pravo";

/// How long a connection may take to give the password. It is longer than clients keep a spare
/// connection.
const LOGIN_TIME: Duration = Duration::from_secs(120);

const ESTABLISHED: &[u8] = b"HTTP/1.1 200 Connection established\r\n\r\n";
const LOGIN_REQUIRED: &[u8] =
    b"HTTP/1.1 407 Proxy Authentication Required\r\nproxy-authenticate: Basic realm=\"pravo\"\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";

/// The first request of a connection that has given the password.
pub(super) enum ProxyRequest {
    /// A request other than `CONNECT`, whose head has already been read from the connection.
    Http {
        head: Vec<u8>,
    },
    Connect(Destination),
    /// A `CONNECT` that does not name a valid host.
    InvalidConnect,
}

impl ProxyRequest {
    fn parse(head: Vec<u8>) -> Self {
        let Some(rest) = head.strip_prefix(b"CONNECT ") else {
            return Self::Http { head };
        };
        let authority =
            String::from_utf8_lossy(rest.split(|byte| *byte == b' ').next().unwrap_or_default());
        let host = Url::parse(&format!("https://{authority}"))
            .ok()
            .as_ref()
            .and_then(host_of);
        if let Some(host) = host
            && let Some(port) = host.port()
        {
            Self::Connect(Destination::named(host.name(), port))
        } else {
            Self::InvalidConnect
        }
    }
}

pub(super) struct ProxyLogin {
    password: String,
    /// Limits the connections that have not given the password yet.
    strangers: Semaphore,
}

impl ProxyLogin {
    pub(super) fn new() -> Result<Self, Error> {
        let mut bytes = [0; 24];
        aws_lc_rs::rand::fill(&mut bytes)
            .map_err(|_| ErrorCode::Other.because("the system has no random numbers"))?;
        Ok(Self::with_password(BASE64_URL_SAFE_NO_PAD.encode(bytes)))
    }

    pub(super) fn with_password(password: String) -> Self {
        Self {
            password,
            strangers: Semaphore::new(MAX_CONNECTIONS),
        }
    }

    pub(super) fn url(&self, address: SocketAddr) -> String {
        format!("http://{USER}:{}@{address}", self.password)
    }

    /// Reads the head of the first request, and returns the request if it has the password.
    pub(super) async fn admit(
        &self,
        client: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    ) -> Option<ProxyRequest> {
        let _slot = self.strangers.try_acquire().ok()?;
        let head = timeout(LOGIN_TIME, read_head(client)).await.ok()??;
        if self.has_password(&String::from_utf8_lossy(&head)) {
            return Some(ProxyRequest::parse(head));
        }
        let _ = client.write_all(LOGIN_REQUIRED).await;
        None
    }

    fn has_password(&self, head: &str) -> bool {
        let value = head
            .lines()
            .filter_map(|line| line.split_once(':'))
            .find(|(name, _)| name.eq_ignore_ascii_case("proxy-authorization"));
        let token = value
            .and_then(|(_, value)| value.split_whitespace().nth(1))
            .unwrap_or_default();
        verify_slices_are_equal(
            token.as_bytes(),
            basic_token(USER, &self.password).as_bytes(),
        )
        .is_ok()
    }
}

async fn read_head(client: &mut (impl AsyncBufRead + Unpin)) -> Option<Vec<u8>> {
    let mut limited = client.take(MAX_HEADER_BYTES.into());
    let mut head = Vec::new();
    while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
        let length = limited.read_until(b'\n', &mut head).await.ok()?;
        if length == 0 {
            return None;
        }
    }
    Some(head)
}

impl Gateway {
    pub(super) async fn serve_proxy_client(&self, mut client: Client) {
        let Some(request) = self.proxy.admit(&mut client).await else {
            return;
        };
        match request {
            ProxyRequest::Http { head } => {
                let Some(_slot) = self.admit("a connection to the proxy") else {
                    return;
                };
                // The HTTP server also needs the head that has already been read.
                let (reader, writer) = tokio::io::split(client);
                let client = tokio::io::join(Cursor::new(head).chain(reader), writer);
                self.serve_http(client, Origin::Proxy).await;
            }
            ProxyRequest::Connect(destination) => {
                if client.write_all(ESTABLISHED).await.is_ok() {
                    self.serve_destination(client, &destination).await;
                }
            }
            ProxyRequest::InvalidConnect => {
                self.refuse("CONNECT", "the request does not name a valid host");
            }
        }
    }
}
