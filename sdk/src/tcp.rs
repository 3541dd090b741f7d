//! TCP connections to the hosts that the operator granted with `tcp: true`, for protocols other
//! than HTTP.
//!
//! The host makes the connection and provides TLS. It cannot tell reads from writes, so the
//! provider itself must change nothing outside `create`, `update` and `delete`. In native tests,
//! connections go to [`crate::testing::with_tcp_server`].
//!
//! ```
//! use pravo_sdk::tcp::Connection;
//!
//! /// PostgreSQL agrees on TLS before the handshake.
//! fn connect(host: &str) -> pravo_sdk::Result<Option<Connection>> {
//!     let mut connection = Connection::open(host, 5432)?;
//!     connection.send(&[0, 0, 0, 8, 4, 210, 22, 47])?;
//!     if connection.receive(1)? != b"S" {
//!         return Ok(None);
//!     }
//!     connection.start_tls()?;
//!     Ok(Some(connection))
//! }
//! ```

#[cfg(not(target_arch = "wasm32"))]
pub(crate) mod native;
#[cfg(target_arch = "wasm32")]
mod wit;

use std::time::Duration;
use std::{fmt, io};

#[cfg(not(target_arch = "wasm32"))]
use native as backend;
#[cfg(target_arch = "wasm32")]
use wit as backend;

use crate::http::{Error, ErrorCode, Result, Tls};

/// An open connection, which is closed when it is dropped. It also implements [`io::Read`] and
/// [`io::Write`], without a buffer.
pub struct Connection {
    stream: backend::Stream,
    /// The destination, for messages.
    label: String,
    timeout: Option<Duration>,
}

impl Connection {
    /// Connects without TLS. `host` is a name or an IP address.
    ///
    /// # Errors
    /// Fails if the host is not granted for TCP, or cannot be reached.
    pub fn open(host: &str, port: u16) -> Result<Self> {
        Ok(Self {
            stream: backend::Stream::open(host, port)?,
            label: label(host, port),
            timeout: None,
        })
    }

    /// Performs a TLS handshake, either at once or after the protocol has agreed on it. The host
    /// verifies the server's certificate with the operator's authorities, and presents the
    /// operator's client certificate.
    ///
    /// # Errors
    /// Fails if the handshake does. That closes the connection.
    pub fn start_tls(&mut self) -> Result<()> {
        self.stream.start_tls(None)
    }

    /// Like [`Connection::start_tls`], with the provider's own settings.
    ///
    /// # Errors
    /// Also fails if the operator has configured a credential or an authority for the host.
    pub fn start_tls_with(&mut self, tls: Tls) -> Result<()> {
        self.stream.start_tls(Some(tls))
    }

    /// The certificates that the server has presented, in DER, with the server's own first. There
    /// are none without TLS.
    pub fn peer_certificates(&self) -> Vec<Vec<u8>> {
        self.stream.peer_certificates()
    }

    /// Limits how long each read waits for data. By default, only the time limit of the call
    /// applies.
    pub fn set_read_timeout(&mut self, timeout: Option<Duration>) {
        self.timeout = timeout;
    }

    /// Sends all of `bytes`.
    ///
    /// # Errors
    /// Fails if the connection is lost.
    pub fn send(&mut self, bytes: &[u8]) -> Result<()> {
        bytes
            .chunks(CHUNK)
            .try_for_each(|chunk| self.stream.write(chunk))
    }

    /// Receives exactly `length` bytes.
    ///
    /// # Errors
    /// Fails if the connection ends before that, or a read times out.
    pub fn receive(&mut self, length: usize) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        while bytes.len() < length {
            match self.read_chunk(length - bytes.len())? {
                more if more.is_empty() => {
                    return Err(Error::new(
                        ErrorCode::Lost,
                        format!("{}: the server closed the connection", self.label),
                    ));
                }
                more => bytes.extend(more),
            }
        }
        Ok(bytes)
    }

    fn read_chunk(&mut self, max_bytes: usize) -> Result<Vec<u8>> {
        self.stream.read(max_bytes.min(CHUNK), self.timeout)
    }
}

/// How many bytes cross the sandbox's boundary at a time.
const CHUNK: usize = 64 << 10;

fn label(host: &str, port: u16) -> String {
    format!("TCP {host}:{port}")
}

fn io_error(error: Error) -> io::Error {
    let kind = match error.code {
        ErrorCode::Timeout => io::ErrorKind::TimedOut,
        ErrorCode::Lost => io::ErrorKind::ConnectionReset,
        _ => io::ErrorKind::Other,
    };
    io::Error::new(kind, error)
}

impl io::Read for Connection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.read_chunk(buffer.len())
            .map_err(io_error)?
            .as_slice()
            .read(buffer)
    }
}

impl io::Write for Connection {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.send(bytes).map(|()| bytes.len()).map_err(io_error)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Connection").field(&self.label).finish()
    }
}
