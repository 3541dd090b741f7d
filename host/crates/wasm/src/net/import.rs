//! The imports that world 0.2 adds.

use std::time::Duration;

use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};

use super::send::Sender;
use super::{Cassette, lock};
use crate::bindings::http::{self, Cluster, Error, Request, Response};
use crate::bindings::{project, transport, wait};
use crate::guest::Guest;
use crate::limits::Limit;

type Outcome<T> = wasmtime::Result<Result<T, Error>>;

impl Guest {
    /// Runs the requests of one host call, and charges them to the guest's call.
    async fn with_sender<T>(&mut self, run: impl for<'s> FnOnce(&'s Sender<'s>) -> BoxFuture<'s, T>) -> wasmtime::Result<T> {
        let sender = Sender::new(&self.shared, &self.call);
        let outcome = run(&sender).await;
        sender.account(&mut self.call);
        Ok(outcome)
    }
}

impl http::Host for Guest {
    async fn send(&mut self, request: Request) -> Outcome<Response> {
        self.with_sender(|sender| sender.send(request).boxed()).await
    }

    async fn send_all(&mut self, requests: Vec<Request>) -> wasmtime::Result<Vec<Result<Response, Error>>> {
        let at_once = self.shared.limits.size(Limit::Requests);
        self.with_sender(|sender| futures::stream::iter(requests).map(|request| sender.send(request).boxed()).buffered(at_once).collect().boxed())
            .await
    }

    async fn peer_certificates(&mut self, url: String, verify: bool) -> Outcome<Vec<Vec<u8>>> {
        self.with_sender(|sender| sender.peer_certificates(url, verify, None).boxed()).await
    }

    async fn current_cluster(&mut self) -> wasmtime::Result<Option<Cluster>> {
        let route = lock(&self.shared.egress.cluster);
        let context = route.as_ref().and_then(|route| route.cluster.as_ref());
        Ok(context.map(|context| Cluster { server: context.cluster().server.clone(), namespace: context.namespace.clone() }))
    }
}

impl transport::Host for Guest {
    async fn send_encoded(&mut self, request: Request) -> Outcome<Response> {
        self.with_sender(|sender| sender.send_encoded(request).boxed()).await
    }

    async fn peer_certificates_via(&mut self, proxy: String, url: String, verify: bool) -> Outcome<Vec<Vec<u8>>> {
        self.with_sender(|sender| async move { sender.peer_certificates(url, verify, Some(&proxy)).await }.boxed()).await
    }
}

impl project::Host for Guest {
    async fn id(&mut self) -> wasmtime::Result<Option<String>> {
        let network = &self.shared.egress.network;
        // A recording is played back with another state, and must get the same requests.
        Ok(if network.cassette.get().is_some() { Some("recorded".to_owned()) } else { lock(&network.project).clone() })
    }
}

impl wait::Host for Guest {
    async fn sleep(&mut self, milliseconds: u64) -> wasmtime::Result<bool> {
        self.note_sleep(milliseconds.saturating_mul(1_000_000));
        let is_playing = self.shared.egress.network.cassette.get().is_some_and(Cassette::is_playing);
        Ok(self.shared.sleep(Duration::from_millis(if is_playing { 0 } else { milliseconds })).await)
    }
}
