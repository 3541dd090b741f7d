//! The import that world 0.2.2 adds: TCP connections. `pravo_net` checks and opens them.

use std::time::Duration;

use pravo_net::egress::{Effect, Phase, Sender, TcpConnection, Usage};
use wasmtime::component::Resource;
use wasmtime_wasi::WasiView;

use super::{Outcome, convert};
use crate::bindings::http::TlsOptions;
use crate::bindings::tcp;
use crate::guest::Guest;

impl Guest {
    fn connection(
        &mut self,
        handle: &Resource<TcpConnection>,
    ) -> wasmtime::Result<&mut TcpConnection> {
        self.call.clock_usage.note_io();
        Ok(self.ctx().table.get_mut(handle)?)
    }
}

impl tcp::Host for Guest {}

impl tcp::HostConnection for Guest {
    async fn open(&mut self, host: String, port: u16) -> Outcome<Resource<TcpConnection>> {
        let opened = Sender::new(
            &self.shared.egress,
            self.call.caller.clone(),
            Usage::default(),
        )
        .connect(&host, port)
        .await;
        self.call.clock_usage.note_io();
        match opened {
            Ok(connection) => Ok(Ok(self.ctx().table.push(connection)?)),
            Err(error) => Ok(Err(convert::error(error))),
        }
    }

    async fn start_tls(
        &mut self,
        handle: Resource<TcpConnection>,
        options: Option<TlsOptions>,
    ) -> Outcome<()> {
        let shared = self.shared.clone();
        let sender = Sender::new(&shared.egress, self.call.caller.clone(), Usage::default());
        Ok(sender
            .start_tls(self.connection(&handle)?, convert::tls(options))
            .await
            .map_err(convert::error))
    }

    async fn read(
        &mut self,
        handle: Resource<TcpConnection>,
        max: u32,
        timeout_ms: Option<u64>,
    ) -> Outcome<Vec<u8>> {
        if max == 0 {
            return Ok(Ok(Vec::new()));
        }
        let outcome = self
            .connection(&handle)?
            .read(max as usize, timeout_ms.map(Duration::from_millis))
            .await;

        Ok(outcome.map_err(convert::error))
    }

    async fn write(&mut self, handle: Resource<TcpConnection>, bytes: Vec<u8>) -> Outcome<()> {
        // Any bytes that are sent during an apply may change something.
        if self.call.caller.phase == Phase::Apply {
            self.call.effect = self.call.effect.max(Effect::Possible);
        }
        let shared = self.shared.clone();
        let sender = Sender::new(&shared.egress, self.call.caller.clone(), Usage::default());
        let outcome = self.connection(&handle)?.write(&sender, &bytes).await;
        Ok(outcome.map_err(convert::error))
    }

    async fn peer_certificates(
        &mut self,
        handle: Resource<TcpConnection>,
    ) -> wasmtime::Result<Vec<Vec<u8>>> {
        Ok(self.connection(&handle)?.peer_certificates())
    }

    async fn drop(&mut self, handle: Resource<TcpConnection>) -> wasmtime::Result<()> {
        self.ctx().table.delete(handle)?;
        Ok(())
    }
}
