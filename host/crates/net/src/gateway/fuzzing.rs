//! Entry points for `tests/fuzz`. They read bytes in memory, and open no socket.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use pravo_model::capability::Host;
use url::Url;

use super::dns;
use super::names::Names;
use super::proxy::{ProxyLogin, ProxyRequest};

/// The gateway's table of names and their addresses.
pub struct NameTable(Names);

impl NameTable {
    /// A table for a machine whose system files have these contents.
    pub fn new(resolv_conf: &str, hosts: &str, hostname: &str) -> Self {
        Self(Names::new(resolv_conf, hosts, hostname))
    }

    /// The address that the gateway hands out for `name`, unless the table is full.
    pub fn address(&self, name: &str) -> Option<Ipv4Addr> {
        self.0.address(name).ok()
    }

    /// The hosts that a process may mean by connecting to `address`.
    pub fn http_hosts(&self, address: SocketAddr) -> Vec<Host> {
        self.0.destination(address).http_hosts().collect()
    }
}

/// The reply to a DNS query, or `None` if the query is malformed.
pub fn answer_dns(
    query: &[u8],
    is_unknown: impl FnOnce(&str) -> bool,
    address_of: impl FnOnce(&str) -> Option<Ipv4Addr>,
) -> Option<Vec<u8>> {
    dns::answer(query, is_unknown, address_of)
}

/// Serves a DNS connection on which the client sends `input`, and discards the replies.
pub async fn serve_dns(input: &[u8], reply_to: impl Fn(&[u8]) -> Option<Vec<u8>>) {
    let client = tokio::io::join(input, tokio::io::sink());
    // The end of the input is an error too.
    let _: io::Result<()> = dns::serve(client, reply_to).await;
}

/// Reads the first request of a client that sends `input` to a proxy with this `password`.
///
/// Returns `None` if the client is turned away. Otherwise, returns the hosts that a valid `CONNECT`
/// asks for, and no hosts for any other request.
pub async fn admit_proxy_client(input: &[u8], password: &str) -> Option<Vec<Host>> {
    let mut client = tokio::io::join(input, tokio::io::sink());
    let login = ProxyLogin::with_password(password.to_owned());
    match login.admit(&mut client).await? {
        ProxyRequest::Connect(destination) => Some(destination.http_hosts().collect()),
        ProxyRequest::Http { .. } | ProxyRequest::InvalidConnect => Some(Vec::new()),
    }
}

/// The host name and port of a URL, as the policy sees them.
pub fn host_of(url: &Url) -> Option<Host> {
    crate::connection::address::host_of(url)
}
