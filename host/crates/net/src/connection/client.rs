//! HTTP clients and their connection pools. Requests share a connection only if all of its settings
//! are the same.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::tls::SystemRoots;
use bytes::Bytes;
use http::header::PROXY_AUTHORIZATION;
use http::{Request, Response, Uri};
use http_body_util::combinators::BoxBody;
use hyper::body::Incoming;
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::capture_connection;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::sync::Semaphore;
use tower::util::BoxCloneSyncService;

use super::dial::{ConnectionSettings, Dialer};
use super::proxy::Proxy;
use super::stream::Connection;
use crate::error::{Error, is_unprocessed};
use crate::lock;

/// Limits on the headers of a request or a response.
pub(crate) const MAX_HEADERS: usize = 256;
pub(crate) const MAX_HEADER_BYTES: u32 = 128 << 10;

/// Together with [`MAX_IDLE`], this limits the number of idle connections.
pub(crate) const MAX_CLIENTS: usize = 24;

/// With fewer, a refresh at its highest concurrency would keep opening new connections.
const MAX_IDLE: usize = 64;

/// An HTTP/2 connection is pinged after this much silence, because a dead one would block all
/// requests to its host.
const PING_AFTER: Duration = Duration::from_secs(30);

/// Each HTTP/2 response buffers up to 2 MiB. A few that their provider does not read must not block
/// all others on the connection.
const CONNECTION_WINDOW: u32 = 64 << 20;

/// How long requests wait for a host's first connection, which they can all share if it uses
/// HTTP/2, before they open their own.
const FIRST_CONNECTION: Duration = Duration::from_secs(2);

/// How many times a request is resent immediately if the server says that it did not process it.
const MAX_RESENDS: usize = 2;

pub(crate) type RequestBody = BoxBody<Bytes, std::io::Error>;

pub(crate) struct Client {
    dialer: Arc<Dialer>,
    pool: legacy::Client<BoxCloneSyncService<Uri, TokioIo<Connection>, Error>, RequestBody>,
    /// Held by the request that opens the first connection, and closed once that has succeeded or
    /// failed.
    first_connection: Semaphore,
}

impl Client {
    fn new(connector: ConnectionSettings, roots: Arc<SystemRoots>) -> Result<Self, Error> {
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
            .http2_initial_connection_window_size(CONNECTION_WINDOW)
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_max_headers(MAX_HEADERS)
            .http2_max_header_list_size(MAX_HEADER_BYTES)
            .build(BoxCloneSyncService::new(dial));
        Ok(Self {
            dialer,
            pool,
            first_connection: Semaphore::new(1),
        })
    }

    /// Sends the request that `build` returns, and waits for the response headers.
    pub(crate) async fn send<F: Future<Output = Result<Request<RequestBody>, Error>>>(
        &self,
        build: impl Fn() -> F,
    ) -> Result<Response<Incoming>, Error> {
        let mut resends = 0;
        loop {
            let mut request = build().await?;
            if let Some(login) = self
                .dialer
                .forwarder(request.uri())
                .and_then(Proxy::authorization)
            {
                request.headers_mut().insert(PROXY_AUTHORIZATION, login);
            }
            match self.request(request).await {
                Err(error) if resends < MAX_RESENDS && is_unprocessed(&error) => resends += 1,
                outcome => return outcome.map_err(Error::sending),
            }
        }
    }

    /// Sends a request, but lets only one request open the first connection to a host that may use
    /// HTTP/2. The pool does not know a host's protocol before it has connected, so it would open a
    /// connection for each of the first requests.
    async fn request(
        &self,
        mut request: Request<RequestBody>,
    ) -> Result<Response<Incoming>, legacy::Error> {
        let turn = if self.dialer.may_multiplex(request.uri()) {
            tokio::time::timeout(FIRST_CONNECTION, self.first_connection.acquire())
                .await
                .ok()
                .and_then(Result::ok)
        } else {
            None
        };
        if turn.is_none() {
            return self.pool.request(request).await;
        }
        let mut connection = capture_connection(&mut request);
        let release = async {
            drop(connection.wait_for_connection_metadata().await);
            self.first_connection.close();
        };
        tokio::join!(self.pool.request(request), release).0
    }
}

/// The most recently used clients, with the latest at the end.
#[derive(Default)]
pub(crate) struct Clients(pub(crate) Mutex<Vec<Arc<Client>>>);

impl Clients {
    pub(crate) fn get(
        &self,
        connector: &ConnectionSettings,
        roots: &Arc<SystemRoots>,
    ) -> Result<Arc<Client>, Error> {
        let mut clients = lock(&self.0);
        let client = match clients
            .iter()
            .rposition(|known| known.dialer.settings == *connector)
        {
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
