//! Every rule and limit of the network, against servers on loopback that the tests start.

mod connections;
mod credentials;
mod encodings;
mod grants;
mod kubeconfig;
mod server;
mod transfer;

use std::sync::Arc;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::send::Sender;
use super::{Network, Proxies};
use crate::bindings::http::{Body, Error, ErrorCode, Request, Response};
use crate::files::Files;
use crate::guest::{Call, Phase, Shared};
use crate::{Limit, Limits};
pub use server::{Answer, Server};

/// A provider without a guest.
struct Client {
    root: TempDir,
    shared: Shared,
}

impl Client {
    fn new(grants: Value) -> Self {
        Self::behind("", grants)
    }

    fn behind(proxy: &str, grants: Value) -> Self {
        let root = tempfile::tempdir().unwrap();
        let grants = serde_json::from_value(grants).unwrap();
        let files = Files::new(root.path(), &grants);
        let network = Arc::new(Network::new(root.path(), Proxies::from_variables(|name| (name == "ALL_PROXY").then(|| proxy.to_owned()))));
        Self { shared: Shared::new("test/guest", grants, Limits::default(), files, network), root }
    }

    /// May reach a server, and write in its root directory.
    fn of(server: &Server) -> Self {
        Self::new(json!({"net": [server.grant()], "fs": [{"path": ".", "access": "write"}]}))
    }

    fn limit(mut self, limit: Limit, value: u64) -> Self {
        self.shared.limits = self.shared.limits.with(limit, value);
        self
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        std::fs::write(self.root.path().join(name), contents).unwrap();
    }

    fn sender(&self, phase: Phase) -> Sender<'_> {
        Sender::new(&self.shared, &Call { phase, ..Call::default() })
    }

    async fn plan(&self, request: Request) -> Result<Response, Error> {
        self.sender(Phase::Plan).send(request).await
    }

    async fn apply(&self, request: Request) -> Result<Response, Error> {
        self.sender(Phase::Apply).send(request).await
    }
}

impl Request {
    fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.into()));
        self
    }
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(outcome: Result<T, Error>, code: ErrorCode, words: &str) {
    let error = outcome.unwrap_err();
    assert!(error.code == code && error.message.contains(words), "{error:?}");
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    std::io::Write::write_all(&mut encoder, bytes).unwrap();
    encoder.finish().unwrap()
}
