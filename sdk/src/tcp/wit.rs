//! Connections through the host.

use std::time::Duration;

use crate::http::wit::{failure, milliseconds, tls_options};
use crate::http::{Result, Tls};
use crate::world::added::pravo::provider0_2_2::tcp;

pub(super) struct Stream(tcp::Connection);

impl Stream {
    pub(super) fn open(host: &str, port: u16) -> Result<Self> {
        tcp::Connection::open(host, port).map(Self).map_err(failure)
    }

    pub(super) fn start_tls(&mut self, tls: Option<Tls>) -> Result<()> {
        self.0
            .start_tls(tls.map(tls_options).as_ref())
            .map_err(failure)
    }

    pub(super) fn peer_certificates(&self) -> Vec<Vec<u8>> {
        self.0.peer_certificates()
    }

    pub(super) fn read(&mut self, most: usize, timeout: Option<Duration>) -> Result<Vec<u8>> {
        self.0
            .read(
                most.try_into().unwrap_or(u32::MAX),
                timeout.map(milliseconds),
            )
            .map_err(failure)
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.0.write(bytes).map_err(failure)
    }
}
