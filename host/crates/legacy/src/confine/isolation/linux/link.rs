//! Passes the connections of a process to its gateway, for as long as the process runs.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use pravo_net::gateway::Gateway;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use super::monitor::Monitor;

pub(super) const DNS: u16 = 53;

/// How many sockets a process can make pravo hold at once.
const MAX_SOCKETS: usize = 1024;

/// The ports on which connections are accepted. The gateway can name a refused request to the usual ports even if they are not granted.
pub(super) fn served_ports(granted: BTreeSet<u16>) -> BTreeSet<u16> {
    granted.into_iter().chain([DNS, 80, 443]).collect()
}

/// Keeps a process connected to its gateway until it is closed or dropped.
pub(crate) struct Link {
    closed: watch::Sender<()>,
    pub(super) monitor: Option<Arc<Monitor>>,
}

impl Link {
    pub(super) fn new(gateway: &Arc<Gateway>) -> (Self, Delivery) {
        let (closed, is_closed) = watch::channel(());
        let delivery = Delivery {
            gateway: Arc::clone(gateway),
            ports: served_ports(gateway.ports()),
            is_dns_granted: gateway.ports().contains(&DNS),
            runtime: Handle::current(),
            sockets: Arc::new(Semaphore::new(MAX_SOCKETS)),
            is_closed,
        };
        (Self { closed, monitor: None }, delivery)
    }

    /// Notes every refusal whose effect the process can have seen so far.
    pub(crate) fn flush(&self) {
        self.monitor.iter().for_each(|monitor| monitor.drain());
    }

    /// Ends all connections, including those of children that the process has left behind.
    pub(crate) fn close(&self) {
        self.closed.send_replace(());
    }
}

/// What the modes need to serve a process.
#[derive(Clone)]
pub(super) struct Delivery {
    pub(super) gateway: Arc<Gateway>,
    pub(super) ports: BTreeSet<u16>,
    is_dns_granted: bool,
    runtime: Handle,
    sockets: Arc<Semaphore>,
    is_closed: watch::Receiver<()>,
}

impl Delivery {
    /// Runs a task until it ends or the link is closed.
    pub(super) fn spawn<T>(&self, task: impl Future<Output = T> + Send + 'static) {
        let mut is_closed = self.is_closed.clone();
        self.runtime.spawn(async move {
            tokio::select! {
                _ = is_closed.changed() => {}
                _ = task => {}
            }
        });
    }

    /// Counts a socket against the limit until the result is dropped.
    pub(super) fn count_socket(&self) -> io::Result<OwnedSemaphorePermit> {
        Arc::clone(&self.sockets).try_acquire_owned().map_err(|_| io::Error::other(format!("the provider has {MAX_SOCKETS} sockets open")))
    }

    /// Notes that pravo could not take a connection. The provider must not mistake that for an answer of the service.
    pub(super) fn fail(&self, error: &io::Error) {
        self.gateway.gate().refuse(format!("a new connection: {}", pravo_diag::reason(error)));
    }

    pub(super) fn refuse_datagram(&self, destination: Option<SocketAddr>) {
        let request = destination.map_or_else(|| "UDP".to_owned(), |destination| format!("UDP {destination}"));
        self.gateway.gate().refuse(format!("{request}: the gateway answers DNS queries, and no grant allows other uses of UDP"));
    }

    /// Passes each connection of a listener to `serve`.
    pub(super) fn accept(&self, listener: TcpListener, serve: impl Fn(&Self, TcpStream) + Send + 'static) {
        let delivery = self.clone();
        self.spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => serve(&delivery, stream),
                    Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
                    Err(error) => return delivery.fail(&error),
                }
            }
        });
    }

    /// Serves a connection that the process has made to `destination`, which is on one of the served ports.
    pub(super) fn connect(&self, stream: TcpStream, destination: SocketAddr, counted: OwnedSemaphorePermit) {
        let gateway = Arc::clone(&self.gateway);
        let is_dns = destination.port() == DNS && !self.is_dns_granted;
        // This only affects latency.
        let _ = stream.set_nodelay(true);
        self.spawn(async move {
            if is_dns {
                answer_queries(&gateway, stream, destination).await;
            } else {
                gateway.serve(stream, destination).await;
            }
            drop(counted);
        });
    }
}

/// DNS over TCP, where each message follows its length.
async fn answer_queries(gateway: &Gateway, mut stream: TcpStream, destination: SocketAddr) -> Option<()> {
    loop {
        let mut query = vec![0; stream.read_u16().await.ok()?.into()];
        stream.read_exact(&mut query).await.ok()?;
        let Some(answer) = gateway.answer(&query) else {
            gateway.refuse_connection(destination);
            return None;
        };
        stream.write_all(&[&u16::try_from(answer.len()).ok()?.to_be_bytes(), answer.as_slice()].concat()).await.ok()?;
    }
}

/// An IPv4 address as such, even if an IPv6 socket reports it.
pub(super) fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}
