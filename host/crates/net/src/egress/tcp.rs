//! TCP connections on behalf of a provider. pravo checks the destination and provides TLS, but does
//! not look at the bytes, so it cannot tell whether they change something. The approval says so,
//! and unreviewed code gets no connection.

use std::net::IpAddr;
use std::time::Duration;

use pravo_model::capability::Host;
use pravo_model::limits::Limit;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::OwnedSemaphorePermit;

use super::placeholder::Scanner;
use super::policy::{self, CheckedTcp};
use super::{CHUNK, Cassette, Egress, Sender, TlsOptions, write_back};
use crate::activity::Kind;
use crate::connection::dial;
use crate::connection::stream::{Duplex, Stream};
use crate::error::{Error, ErrorCode};

/// How many connections all instances of one provider may have open.
pub(super) const MAX_CONNECTIONS: usize = 128;

/// How a tunnel reaches its host.
#[derive(Clone, Copy)]
pub(crate) enum TunnelPath {
    /// At this address of the host, or else at any.
    Direct(Option<IpAddr>),
    /// Through the operator's proxy for HTTPS, if the host has one. This is for a client that has
    /// asked a proxy, because the clients of other protocols would not use one.
    ThroughProxy,
}

/// An open connection. Dropping it closes it.
pub struct TcpConnection {
    target: CheckedTcp,
    /// `None` after a failure that leaves the stream in an unknown state.
    stream: Option<Stream>,
    /// The server's certificates, once TLS has been started.
    certificates: Option<Vec<Vec<u8>>>,
    /// Looks for masks in what is written.
    written: Scanner,
    _permit: OwnedSemaphorePermit,
}

impl Sender<'_> {
    /// Connects to a host that is granted for TCP. Proxies are not used.
    ///
    /// # Errors
    /// If the host is not granted, or no connection can be opened.
    pub async fn connect(&self, name: &str, port: u16) -> Result<TcpConnection, Error> {
        self.connect_by(name, port, TunnelPath::Direct(None)).await
    }

    async fn connect_by(
        &self,
        name: &str,
        port: u16,
        path: TunnelPath,
    ) -> Result<TcpConnection, Error> {
        let egress = self.egress;
        let shown = policy::describe_tcp(name, port);
        let mut event = self.event(&shown);
        let outcome = async {
            let target = policy::check_tcp(egress, name, port)?;
            event.admit_as(Kind::Connection, &target.route, &target.host);
            if egress.network.cassette().is_some_and(Cassette::is_playing) {
                return Err(ErrorCode::Other.because(
                    "a recording has no TCP connections; run the scenario against the real \
                     service with --record",
                ));
            }

            let too_many = |_| {
                ErrorCode::TooLarge.because(format!(
                    "a provider can have at most {MAX_CONNECTIONS} open connections"
                ))
            };
            let permit = egress
                .connections
                .clone()
                .try_acquire_owned()
                .map_err(too_many)?;

            let connecting = dial_target(egress, &target, path);
            let (connected, _) = self
                .in_turn(&target.route, &target.host, None, connecting)
                .await;
            let stream = connected?;
            Ok(TcpConnection {
                target,
                stream: Some(stream),
                certificates: None,
                written: Scanner::default(),
                _permit: permit,
            })
        };

        let outcome = outcome.await;
        let outcome = event.finish(outcome, |_| "ok".to_owned());
        tracing::info!(target: "http", provider = %egress.name, error = outcome.as_ref().err().map(|error| &error.message), "{shown}");
        outcome.map_err(|error| error.about(&shown))
    }

    /// Connects `client` to a host that is granted for TCP, until both have closed their side.
    pub(crate) async fn tunnel(
        &self,
        host: &Host,
        path: TunnelPath,
        client: &mut impl Duplex,
    ) -> Result<(), Error> {
        let egress = self.egress;
        egress.used_services.note_unseen_traffic();
        let port = host.port().unwrap_or_default();
        let route = egress.route(&egress.configured(), host)?;
        let shown = policy::describe_tcp(host.name(), port);
        if route.authenticator.is_some() || route.host.terms().authority.is_some() {
            let reason = "the provider sets up TLS on this connection itself, so pravo cannot use \
                          the host's credential or authority in $allow; remove it";
            egress.log_refusal(&shown, reason);
            egress.record_refusal(&self.caller, &shown, reason);
            return Err(ErrorCode::Denied.because(reason).about(&shown));
        }

        let mut connection = self.connect_by(host.name(), port, path).await?;
        let mut server = connection.stream.take().ok_or_else(closed)?;
        let outcome = tokio::io::copy_bidirectional(client, &mut server)
            .await
            .map(drop)
            .map_err(Error::streaming);
        outcome
            .inspect_err(|error| egress.log_failure(&shown, error))
            .map_err(|error| error.about(&shown))
    }

    /// Performs a TLS handshake, after which all bytes are encrypted. Nothing is buffered, so no
    /// earlier byte can pass for an encrypted one.
    ///
    /// # Errors
    /// If the options are denied, or the handshake fails. A failed handshake closes the connection.
    pub async fn start_tls(
        &self,
        connection: &mut TcpConnection,
        options: TlsOptions,
    ) -> Result<(), Error> {
        let outcome = async {
            if connection.certificates.is_some() {
                return Err(ErrorCode::Invalid.because("TLS has already been started"));
            }
            let target = &connection.target;
            let stream = connection.stream.take().ok_or_else(closed)?;
            let identity = self.credential(&target.route, None).await?.identity.clone();
            let settings = target.tls_settings(self.egress, identity, options).await?;
            let handshake =
                dial::upgrade(stream, &target.host, &settings, &self.egress.network.roots);
            let (stream, certificates) = within_request_time(self.egress, handshake).await?;
            connection.stream = Some(stream);
            connection.certificates = Some(certificates);
            Ok(())
        };
        let outcome = outcome.await;
        outcome.map_err(|error| self.note_failure(connection, error))
    }

    /// Adds the connection's host to an error, and records the error if it is a refusal.
    fn note_failure(&self, connection: &TcpConnection, error: Error) -> Error {
        if error.is_refusal() {
            self.egress.record_refusal(
                &self.caller,
                &format!("TCP {}", connection.target.host),
                &error.message,
            );
        }
        connection.with_host_name(error)
    }
}

impl TcpConnection {
    /// Waits for data, and returns at most `most` bytes. The result is empty if the server has
    /// closed the connection.
    ///
    /// # Errors
    /// If the connection is lost, or nothing arrives within the timeout. The connection stays
    /// usable after a timeout.
    pub async fn read(&mut self, most: usize, timeout: Option<Duration>) -> Result<Vec<u8>, Error> {
        let Some(stream) = &mut self.stream else {
            return Err(self.with_host_name(closed()));
        };
        let mut bytes = vec![0; most.min(CHUNK)];
        let timeout = timeout.unwrap_or(Duration::MAX);
        match tokio::time::timeout(timeout, stream.read(&mut bytes)).await {
            Ok(Ok(length)) => {
                bytes.truncate(length);
                Ok(bytes)
            }
            Ok(Err(error)) => Err(self.with_host_name(Error::streaming(error))),
            Err(_) => Err(self.with_host_name(ErrorCode::Timeout.because(format!(
                "nothing arrived within the provider's timeout of {timeout:?}"
            )))),
        }
    }

    /// Sends all of `bytes`.
    ///
    /// # Errors
    /// If the connection is lost, or the server does not take them within the limit `request-time`.
    /// The connection is closed then.
    pub async fn write(&mut self, sender: &Sender<'_>, bytes: &[u8]) -> Result<(), Error> {
        let Some(mut stream) = self.stream.take() else {
            return Err(self.with_host_name(closed()));
        };
        let mark = self.written.push(bytes);
        let writing = async {
            write_back::refuse(mark, "the stream")?;
            stream.write_all(bytes).await.map_err(Error::streaming)?;
            stream.flush().await.map_err(Error::streaming)
        };
        within_request_time(sender.egress, writing)
            .await
            .map_err(|error| sender.note_failure(self, error))?;
        self.stream = Some(stream);
        Ok(())
    }

    /// The certificates that the server has presented, in DER and with its own first. There are
    /// none without TLS.
    pub fn peer_certificates(&self) -> Vec<Vec<u8>> {
        self.certificates.clone().unwrap_or_default()
    }

    fn with_host_name(&self, error: Error) -> Error {
        error.about(&format!("TCP {}", self.target.host))
    }
}

async fn dial_target(
    egress: &Egress,
    target: &CheckedTcp,
    path: TunnelPath,
) -> Result<Stream, Error> {
    let network = &egress.network;
    let host = &target.host;
    let reach = target.route.reach(false);
    match path {
        TunnelPath::Direct(address) => dial::direct(host, address, reach).await,
        TunnelPath::ThroughProxy => {
            match network.proxies.approved("https", host, &egress.grants)? {
                Some(proxy) => dial::through_proxy(host, &proxy, &network.roots).await,
                None => dial::direct(host, None, reach).await,
            }
        }
    }
}

fn closed() -> Error {
    ErrorCode::Lost.because("the connection was closed after an earlier error")
}

async fn within_request_time<T>(
    egress: &Egress,
    step: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let late = |_| {
        Err(ErrorCode::Timeout.because(format!(
            "the server does not respond: {}",
            egress.limits.exceeded(Limit::RequestTime)
        )))
    };
    tokio::time::timeout(egress.limits.time(Limit::RequestTime), step)
        .await
        .unwrap_or_else(late)
}
