//! HTTP clients and their connection pools. Requests share a connection only if all of its settings are the same.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::tls::SystemRoots;
use bytes::Bytes;
use http::header::PROXY_AUTHORIZATION;
use http::{Request, Response, Uri};
use http_body_util::combinators::BoxBody;
use hyper::body::Incoming;
use hyper_util::client::legacy;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tower::util::BoxCloneSyncService;

use super::dial::{Connector, Dialer};
use super::proxy::Proxy;
use super::stream::Connection;
use crate::error::{Error, is_unprocessed};
use crate::lock;

/// Limits on the headers of a request or a response.
pub(crate) const MAX_HEADERS: usize = 256;
pub(crate) const MAX_HEADER_BYTES: u32 = 128 << 10;

/// Together, these two limit the number of idle connections.
pub(crate) const MAX_CLIENTS: usize = 24;
const MAX_IDLE: usize = 16;

/// An HTTP/2 connection is pinged after this much silence, because a dead one would block all requests to its host.
const PING_AFTER: Duration = Duration::from_secs(30);

/// How many times a request is resent immediately if the server says that it did not process it.
const MAX_RESENDS: usize = 2;

pub(crate) type RequestBody = BoxBody<Bytes, std::io::Error>;

pub(crate) struct Client {
    dialer: Arc<Dialer>,
    pool: legacy::Client<BoxCloneSyncService<Uri, TokioIo<Connection>, Error>, RequestBody>,
}

impl Client {
    fn new(connector: Connector, roots: Arc<SystemRoots>) -> Result<Self, Error> {
        let dialer = Arc::new(Dialer::new(connector, roots, None)?);
        let shared = dialer.clone();
        let dial = tower::service_fn(move |target| {
            let dialer = shared.clone();
            async move { dialer.dial(target).await.map(TokioIo::new) }
        });
        let pool = legacy::Client::builder(TokioExecutor::new())
            .timer(TokioTimer::new())
            .pool_timer(TokioTimer::new())
            .pool_max_idle_per_host(MAX_IDLE)
            .http2_keep_alive_interval(PING_AFTER)
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_max_headers(MAX_HEADERS)
            .http2_max_header_list_size(MAX_HEADER_BYTES)
            .build(BoxCloneSyncService::new(dial));
        Ok(Self { dialer, pool })
    }

    /// Sends the request that `build` returns, and waits for the response headers.
    pub(crate) async fn send<F: Future<Output = Result<Request<RequestBody>, Error>>>(
        &self,
        build: impl Fn() -> F,
    ) -> Result<Response<Incoming>, Error> {
        let mut resends = 0;
        loop {
            let mut request = build().await?;
            if let Some(login) = self.dialer.forwarder(request.uri()).and_then(Proxy::authorization) {
                request.headers_mut().insert(PROXY_AUTHORIZATION, login);
            }
            match self.pool.request(request).await {
                Err(error) if resends < MAX_RESENDS && is_unprocessed(&error) => resends += 1,
                outcome => return outcome.map_err(Error::sending),
            }
        }
    }
}

/// The most recently used clients, with the latest at the end.
#[derive(Default)]
pub(crate) struct Clients(pub(crate) Mutex<Vec<Arc<Client>>>);

impl Clients {
    pub(crate) fn get(&self, connector: &Connector, roots: &Arc<SystemRoots>) -> Result<Arc<Client>, Error> {
        let mut clients = lock(&self.0);
        let client = match clients.iter().rposition(|known| known.dialer.settings == *connector) {
            Some(at) => clients.remove(at),
            None => Arc::new(Client::new(connector.clone(), roots.clone())?),
        };
        if clients.len() == MAX_CLIENTS {
            clients.remove(0);
        }
        clients.push(client.clone());
        Ok(client)
    }
}
