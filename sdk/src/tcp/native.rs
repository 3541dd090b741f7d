//! TCP in native tests. Destinations are checked against the grants, and the test supplies the
//! other end of each connection.

use std::cell::RefCell;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use pravo_model::capability::Host;

use crate::http::{Error, ErrorCode, Result, Tls};
use crate::testing::sandbox::{explain_denial, with_current_call, with_thread_local};

/// The server's end of a connection in a native test. The provider's reads and writes call these
/// methods, with decrypted bytes.
pub trait Peer: Read + Write {
    /// Stands in for the TLS handshake.
    fn start_tls(&mut self) -> io::Result<()>;

    /// Limits how long a read may block.
    fn set_read_timeout(&mut self, _timeout: Option<Duration>) -> io::Result<()> {
        Ok(())
    }
}

/// A real server, which has to accept connections without TLS.
impl Peer for TcpStream {
    fn start_tls(&mut self) -> io::Result<()> {
        Err(io::Error::other(
            "native tests have no TLS; test it with a scenario",
        ))
    }

    fn set_read_timeout(&mut self, timeout: Option<Duration>) -> io::Result<()> {
        TcpStream::set_read_timeout(self, timeout)
    }
}

type Acceptor = Box<dyn FnMut(&str, u16) -> io::Result<Box<dyn Peer>>>;

thread_local! {
    static SERVER: RefCell<Option<Acceptor>> = const { RefCell::new(None) };
}

/// Runs `operation` with a function that takes a host and a port, and returns the other end of the
/// connection: a [`Dialogue`](crate::testing::Dialogue), a [`TcpStream`], or any other [`Peer`].
pub fn with_tcp_server<P: Peer + 'static, T>(
    mut accept: impl FnMut(&str, u16) -> io::Result<P> + 'static,
    operation: impl FnOnce() -> T,
) -> T {
    let acceptor: Acceptor = Box::new(move |host, port| Ok(Box::new(accept(host, port)?)));
    with_thread_local(&SERVER, Some(acceptor), operation)
}

pub(super) struct Stream {
    /// `None` after a failure that closes the connection.
    peer: Option<Box<dyn Peer>>,
    label: String,
    has_tls: bool,
    /// Whether the operator has set an authority or a client certificate.
    has_operator_tls: bool,
}

impl Stream {
    pub(super) fn open(name: &str, port: u16) -> Result<Self> {
        let label = super::label(name, port);
        let host = Host::tcp(name, port)
            .map_err(|error| failure(&label, ErrorCode::Invalid, error.reason))?;
        let granted = with_current_call(|call| {
            call.permissions
                .stated()
                .map(|grants| grants.grant_for(&host).cloned())
                .transpose()
        });
        let granted = granted
            .map_err(|denial| failure(&label, ErrorCode::Denied, explain_denial(&denial)))?;
        let accepted =
            SERVER.with_borrow_mut(|server| server.as_mut().map(|accept| accept(name, port)));
        let accepted = accepted.ok_or_else(|| {
            failure(
                &label,
                ErrorCode::Denied,
                "the test has no server; use testing::with_tcp_server",
            )
        })?;
        let peer = accepted.map_err(|error| failure(&label, ErrorCode::Connect, error))?;
        let has_operator_tls =
            granted.is_some_and(|grant| grant.terms().sources().next().is_some());
        Ok(Self {
            peer: Some(peer),
            label,
            has_tls: false,
            has_operator_tls,
        })
    }

    pub(super) fn start_tls(&mut self, tls: Option<Tls>) -> Result<()> {
        if std::mem::replace(&mut self.has_tls, true) {
            return Err(failure(
                &self.label,
                ErrorCode::Invalid,
                "TLS has already been started",
            ));
        }
        if self.has_operator_tls && tls.is_some_and(|tls| tls != Tls::default()) {
            self.peer = None;
            return Err(failure(
                &self.label,
                ErrorCode::Denied,
                "a provider cannot change the TLS settings of a host that has a credential or an \
                 authority",
            ));
        }
        self.closing_on_error(ErrorCode::Tls, |peer| peer.start_tls())
    }

    pub(super) fn peer_certificates(&self) -> Vec<Vec<u8>> {
        Vec::new()
    }

    pub(super) fn read(&mut self, max_bytes: usize, timeout: Option<Duration>) -> Result<Vec<u8>> {
        let peer = self.peer.as_mut().ok_or_else(|| closed(&self.label))?;
        let mut bytes = vec![0; max_bytes];
        let length = peer
            .set_read_timeout(timeout)
            .and_then(|()| peer.read(&mut bytes))
            .map_err(|error| {
                let code = match error.kind() {
                    io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock => ErrorCode::Timeout,
                    _ => ErrorCode::Lost,
                };
                failure(&self.label, code, error)
            })?;
        bytes.truncate(length);
        Ok(bytes)
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.closing_on_error(ErrorCode::Lost, |peer| peer.write_all(bytes))
    }

    fn closing_on_error(
        &mut self,
        code: ErrorCode,
        step: impl FnOnce(&mut dyn Peer) -> io::Result<()>,
    ) -> Result<()> {
        let mut peer = self.peer.take().ok_or_else(|| closed(&self.label))?;
        step(&mut *peer).map_err(|error| failure(&self.label, code, error))?;
        self.peer = Some(peer);
        Ok(())
    }
}

fn failure(label: &str, code: ErrorCode, reason: impl std::fmt::Display) -> Error {
    Error::new(code, format!("{label}: {reason}"))
}

fn closed(label: &str) -> Error {
    failure(
        label,
        ErrorCode::Lost,
        "the connection was closed after an earlier error",
    )
}
