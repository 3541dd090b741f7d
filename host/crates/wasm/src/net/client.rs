//! Clients with their kept-alive connections. Requests share one only where all terms of the connection are equal.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use pravo_model::capability::Host;
use reqwest::{Client, Request};
use rustls::pki_types::ServerName;

use super::address::Resolver;
use super::error::Error;
use super::lock;
use super::proxy::Proxy;
use super::tls::{Probe, Settings};

/// Bounds of the headers of a request or a response.
pub(super) const MAX_HEADERS: usize = 256;
pub(super) const MAX_HEADER_BYTES: u32 = 128 << 10;

/// These two bound the idle connections of the process.
pub(super) const MAX_CLIENTS: usize = 24;
const MAX_IDLE: usize = 16;

/// An HTTP/2 connection that is silent this long gets a ping: if it is dead, all requests to its host hang with it.
const PING_AFTER: Duration = Duration::from_secs(30);

const CONNECT_TIME: Duration = Duration::from_secs(10);

/// The terms of a connection.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Connector {
    pub(super) host: Host,
    pub(super) private: bool,
    pub(super) proxy: Option<Proxy>,
    pub(super) tls: Settings,
}

impl Connector {
    /// The name that the handshake announces in place of the URL's. The client takes it from the URL, so it cannot differ from what a proxy is asked for.
    fn announced_name(&self) -> Option<&str> {
        match &self.tls.server_name {
            Some(ServerName::DnsName(name)) if self.proxy.is_none() && name.as_ref() != self.host.name() => Some(name.as_ref()),
            _ => None,
        }
    }

    /// Puts the announced name into the URL. The resolver and the header `Host` keep the request on its way to the server.
    pub(super) fn announce(&self, request: &mut Request) {
        if let Some(name) = self.announced_name()
            && let Ok(server) = request.url().authority().parse()
            && request.url_mut().set_host(Some(name)).is_ok()
        {
            request.headers_mut().insert(http::header::HOST, server);
        }
    }

    /// An error of the client, with the proxy named where it may be the cause.
    pub(super) fn explain(&self, error: reqwest::Error) -> Error {
        let proxy = self.proxy.as_ref().filter(|_| error.is_connect());
        proxy.into_iter().fold(error.into(), |error, proxy| error.about(&format!("through the proxy {}", proxy.host)))
    }

    pub(super) fn client(&self, probe: Option<Arc<Probe>>) -> Result<Client, Error> {
        let resolver = match &self.proxy {
            Some(proxy) => Resolver { host: proxy.host.clone(), private: true },
            None => Resolver { host: self.host.clone(), private: self.private },
        };
        let mut tls = self.tls.config(probe)?;
        // HTTP/2 takes the server from the URL alone.
        tls.alpn_protocols = self.announced_name().is_none().then(|| b"h2".to_vec()).into_iter().chain([b"http/1.1".to_vec()]).collect();
        let mut builder = Client::builder()
            .tls_backend_preconfigured(tls)
            .dns_resolver(resolver)
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .user_agent(concat!("pravo/", env!("CARGO_PKG_VERSION")))
            .connect_timeout(CONNECT_TIME)
            .pool_max_idle_per_host(MAX_IDLE)
            .http2_keep_alive_interval(PING_AFTER)
            .http1_max_headers(MAX_HEADERS)
            .http2_max_header_list_size(MAX_HEADER_BYTES);
        if let Some(proxy) = &self.proxy {
            builder = builder.proxy(proxy.for_client()?);
        }
        Ok(builder.build()?)
    }
}

/// The clients that were used last, the latest at the end.
#[derive(Default)]
pub(super) struct Clients(pub(super) Mutex<Vec<(Connector, Client)>>);

impl Clients {
    pub(super) fn get(&self, connector: &Connector) -> Result<Client, Error> {
        let mut clients = lock(&self.0);
        let client = match clients.iter().rposition(|(known, _)| known == connector) {
            Some(at) => clients.remove(at).1,
            None => connector.client(None)?,
        };
        if clients.len() == MAX_CLIENTS {
            clients.remove(0);
        }
        clients.push((connector.clone(), client.clone()));
        Ok(client)
    }
}
