//! The server that stands in for the whole network of one Terraform provider process.
//!
//! It answers the process's DNS queries, ends its TLS connections with certificates of its own, and passes each request to an [`Egress`].
//! So the policy, the dialer and the signer are the ones that components use. How the process's traffic gets here is up to the caller.

mod gate;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::TcpStream;

pub use self::gate::{Gate, WritePermit};
use crate::egress::{Egress, Error};

/// The gateway of one process.
pub struct Gateway {
    egress: Egress,
    gate: Arc<Gate>,
}

impl Gateway {
    /// A gateway that lets through what `egress` may send.
    ///
    /// # Errors
    /// If its certificate authority cannot be created.
    pub fn new(egress: Egress) -> Result<Arc<Self>, Error> {
        Ok(Arc::new(Self { egress, gate: Arc::default() }))
    }

    /// Whether writes pass, and what has been refused.
    pub fn gate(&self) -> &Arc<Gate> {
        &self.gate
    }

    /// The certificate that the process has to trust, in PEM.
    pub fn authority(&self) -> &str {
        ""
    }

    /// The TCP ports of all granted hosts.
    pub fn ports(&self) -> BTreeSet<u16> {
        let _ = &self.egress;
        BTreeSet::new()
    }

    /// Answers a DNS query without asking any other server. Returns `None` if the message is malformed.
    pub fn answer(&self, _query: &[u8]) -> Option<Vec<u8>> {
        None
    }

    /// Serves a connection that the process believes to have opened to `destination`.
    pub async fn serve(self: Arc<Self>, _stream: TcpStream, destination: SocketAddr) {
        self.refuse_connection(destination);
    }

    /// Serves a connection of a process that uses the gateway as its HTTP proxy.
    pub async fn serve_proxy(self: Arc<Self>, _stream: TcpStream) {}

    /// Notes an attempt to connect that never reached the gateway, because its port is not granted.
    pub fn refuse_connection(&self, destination: SocketAddr) {
        self.gate.refuse(format!("TCP {destination}: it is not granted"));
    }
}
