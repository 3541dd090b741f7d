//! The server that stands in for the whole network of one Terraform provider process.
//!
//! It looks up granted names for the process, ends its TLS connections with certificates of its own, and
//! passes each request to an [`Egress`]. So the policy, the dialer and the signer are the ones that
//! components use. How the process's traffic gets here is up to the caller.
//!
//! | Question | Module |
//! |---|---|
//! | Which names may be looked up, and what is the answer? | `lookup`, with `records` and the messages in `dns` |
//! | Which hosts does an address stand for? | `names`, `shared_address` |
//! | Which names have turned out not to exist? | `unknown` |
//! | Is a connection a tunnel, TLS, HTTP or none of them? | `connection` |
//! | What does the process get of a cloud's metadata service? | `metadata` |
//! | Which certificate does the process see? | `authority` |
//! | Which URL is a request for, and what does the process see if it fails? | `http` |
//! | How does it use the gateway as a proxy? | `proxy` |
//! | Do writes pass, and what has been refused? | `gate` |
//! | Which call has sent an unlisted request? | `hold` |

mod authority;
mod connection;
mod dns;
pub mod fuzzing;
mod gate;
mod hold;
mod http;
mod lookup;
mod metadata;
mod names;
mod proxy;
mod records;
mod shared_address;
#[cfg(test)]
mod tests;
mod unknown;

use std::collections::{BTreeSet, HashSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, OnceLock};

use pravo_model::capability::{Host, Needs};
use pravo_model::provider::CallKind;
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use self::authority::CertificateAuthority;
use self::dns::DnsTransport;
pub use self::gate::{Gate, WritePermit};
pub use self::hold::{Senders, TrafficGuard};
use self::lookup::{Lookups, NameService};
pub use self::metadata::MetadataRelay;
use self::names::Names;
use self::unknown::UnknownHosts;
use crate::activity::{Caller, MissingApproval, Recorder};
use crate::egress::{BodyBuffers, Egress, Error};

/// How many connections one process may have open. Each may take two of pravo's file descriptors,
/// of which there are often 1,024.
const MAX_CONNECTIONS: usize = 256;

/// Beyond this many, connections are closed after their response, so that idle ones never reach the
/// limit.
const MAX_KEPT_ALIVE: usize = 128;

const DNS_PORT: u16 = 53;

/// Where a process finds the gateway as its HTTP proxy, if all its connections end at the gateway.
/// The address is far from those that local services use.
const PROXY_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 128, 0, 1)), 80);

/// The gateway of one process.
pub struct Gateway {
    egress: Arc<Egress>,
    gate: Arc<Gate>,
    authority: CertificateAuthority,
    names: Names,
    lookups: Lookups,
    unknown: UnknownHosts,
    metadata: OnceLock<MetadataRelay>,
    buffers: BodyBuffers,
    connections: Semaphore,
    /// The hosts that the process has sent HTTP requests to.
    http_hosts: Mutex<HashSet<Host>>,
    closed: CancellationToken,
}

impl Gateway {
    /// A gateway that lets through what `egress` may send.
    ///
    /// # Errors
    /// If its certificate authority cannot be created.
    pub fn new(egress: Egress) -> Result<Arc<Self>, Error> {
        Self::with_names(egress, Names::of_system(), lookup::system_name_service)
    }

    fn with_names(
        egress: Egress,
        names: Names,
        name_service: NameService,
    ) -> Result<Arc<Self>, Error> {
        Ok(Arc::new(Self {
            egress: Arc::new(egress.behind_gateway()),
            gate: Arc::default(),
            authority: CertificateAuthority::new()?,
            names,
            lookups: Lookups::new(name_service),
            unknown: UnknownHosts::default(),
            metadata: OnceLock::new(),
            buffers: BodyBuffers::default(),
            connections: Semaphore::new(MAX_CONNECTIONS),
            http_hosts: Mutex::default(),
            closed: CancellationToken::new(),
        }))
    }

    /// Whether writes pass, and what has been refused.
    pub fn gate(&self) -> &Arc<Gate> {
        &self.gate
    }

    /// How many concurrent calls the services of the process can take at the moment. `None` unless
    /// the gateway has seen all of their responses.
    pub fn concurrency(&self, kind: CallKind) -> Option<usize> {
        self.egress.concurrency(kind)
    }

    /// Records the activity of the process from now on.
    pub fn record_to(&self, recorder: Arc<Recorder>) {
        self.egress.record_to(recorder);
    }

    /// Stands in for the metadata service from now on. Only the first call has an effect.
    pub fn relay_metadata(&self, relay: MetadataRelay) {
        self.metadata.get_or_init(|| relay);
    }

    /// Lets through those of `needs` that the egress has as approvals on demand.
    pub fn grant_on_demand(&self, needs: &Needs) {
        self.egress.grant_on_demand(needs);
    }

    /// Lets through what the caller knows to be approved.
    pub fn grant(&self, approved: &Needs) {
        self.egress.grant(approved);
    }

    /// A URL of STS at `endpoint` that logs in to a cluster of EKS, signed with the real key.
    pub async fn presign_eks_login(
        &self,
        endpoint: &url::Url,
        region: &str,
        cluster: &str,
    ) -> Result<String, Error> {
        self.egress
            .presign_eks_login(endpoint, region, cluster)
            .await
    }

    fn caller(&self) -> Caller {
        self.egress.current_caller(self.gate.apply_calls().phase())
    }

    /// The certificate that the process has to trust, in PEM.
    pub fn authority(&self) -> &str {
        self.authority.pem()
    }

    /// The TCP ports of all granted hosts.
    pub fn ports(&self) -> BTreeSet<u16> {
        let mut ports = self.egress.ports();
        if let Some(relay) = self.metadata.get() {
            ports.extend(relay.servers().filter_map(|server| server.port()));
        }
        ports
    }

    /// Answers a DNS query that has arrived over UDP. Returns `None` if the message is malformed.
    pub async fn answer(&self, query: &[u8]) -> Option<Vec<u8>> {
        self.reply_to_query(query, DnsTransport::Udp).await
    }

    /// Whether a message is a DNS query that [`Gateway::answer`] accepts.
    pub fn is_query(message: &[u8]) -> bool {
        dns::DnsQuery::parse(message).is_some()
    }

    /// The names that the process has just tried to reach, and that do not exist.
    pub fn unknown_hosts(&self) -> Vec<String> {
        self.unknown.names()
    }

    fn note_failure(&self, error: &Error) {
        if let Some(name) = error.unknown_host() {
            self.unknown.add(name);
        }
    }

    /// Serves a connection that the process believes to have opened to `destination`.
    pub async fn serve(self: Arc<Self>, stream: TcpStream, destination: SocketAddr) {
        let _ = stream.set_nodelay(true);
        let client = BufReader::new(stream);
        let serving = async {
            if SocketAddr::new(destination.ip().to_canonical(), destination.port()) == PROXY_ADDRESS
            {
                self.serve_proxy_client(client).await;
            } else {
                self.serve_destination(client, &self.names.destination(destination))
                    .await;
            }
        };
        self.closed.run_until_cancelled(serving).await;
    }

    /// The variables that make a process use the gateway as its HTTP proxy, if all its connections
    /// are passed to [`Gateway::serve`]. There are none unless a granted host is behind a proxy,
    /// or no host is granted yet.
    ///
    /// Perhaps only that proxy can resolve the host's name. A program that is told about a proxy
    /// leaves the name to it, so the gateway does not have to make up an address.
    pub fn proxy_variables(&self) -> Vec<(&'static str, String)> {
        // A provider's built-in server would otherwise be refused at its lookup, which shows neither
        // the port nor where the provider sends its token.
        let proxies_requests = self.egress.uses_proxy() || self.egress.awaits_first_server();
        let (proxied, direct): (Vec<_>, Vec<_>) = self
            .egress
            .tunnel_grants()
            .into_iter()
            .partition(|tunnel| self.egress.is_behind_proxy(tunnel));

        // A client opens a tunnel through a proxy only for HTTPS.
        let names: &[&'static str] = if proxies_requests {
            &["HTTPS_PROXY", "HTTP_PROXY", "https_proxy", "http_proxy"]
        } else if !proxied.is_empty() {
            &["HTTPS_PROXY", "https_proxy"]
        } else {
            return Vec::new();
        };

        let url = format!("http://{PROXY_ADDRESS}");
        let direct: Vec<_> = direct.iter().map(Host::to_string).collect();
        let proxies = names.iter().map(|name| (*name, url.clone()));
        let exceptions = ["NO_PROXY", "no_proxy"].map(|name| (name, direct.join(",")));
        proxies.chain(exceptions).collect()
    }

    /// Notes an attempt to connect that never reached the gateway, because its port is not granted.
    pub fn refuse_connection(&self, destination: SocketAddr) {
        self.refuse_ungranted(&self.names.destination(destination));
    }

    /// Ends all connections, and any that are served later. Call this when the process is gone.
    pub fn close(&self) {
        self.closed.cancel();
    }

    /// Keeps what is `missing` although the gateway has refused nothing, so that the user can be
    /// asked. Returns the `message` about that with the advice.
    pub fn note_missing(&self, message: String, missing: MissingApproval) -> String {
        self.egress.with_next_step(message, Some(missing))
    }

    /// Logs and notes a refusal that the policy knows nothing about.
    pub fn refuse(&self, what: &str, reason: &str) {
        self.refuse_missing(what, reason, None);
    }

    /// Like [`Gateway::refuse`], and keeps what is `missing` so that the user can be asked.
    fn refuse_missing(&self, what: &str, reason: &str, missing: Option<MissingApproval>) {
        self.egress.log_refusal(what, reason);
        self.egress.record_refusal(&self.caller(), what, reason);
        let message = pravo_model::text::one_line(&format!("{what}: {reason}"), 4_000);
        self.gate
            .refuse(self.egress.with_next_step(message, missing));
    }
}
