//! Plays the provider's process, against servers that the tests start on the loopback interface.

mod connections;
mod credentials;
mod lookups;
mod masks;
mod requests;
mod streams;

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use ::http::{Request, Response};
use bytes::Bytes;
use futures::channel::mpsc;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::client::conn::http1::SendRequest;
use hyper_util::rt::TokioIo;
use pravo_files::Environment;
use pravo_model::limits::{Limit, Limits};
use serde_json::{Value, json};
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, Question, TYPE};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

use super::dns::DnsAnswer;
use super::{Gateway, Names};
use crate::connection::client::RequestBody;
use crate::connection::stream::{Duplex, Stream};
use crate::connection::tls::{HTTP1, HTTP2, SystemRoots, TlsSettings, Trust};
use crate::egress::tests::gzip;
use crate::egress::tests::server::{Answer, Server, certified};
use crate::egress::{Egress, Network, Recording, RecordingSession};

const TOKEN: &str = "the-operators-real-token";

struct Process {
    root: TempDir,
    network: Arc<Network>,
    gateway: Arc<Gateway>,
}

impl Process {
    fn new(net: Value) -> Self {
        Self::with(net, Limits::default(), Names::new("", "", ""))
    }

    fn with(net: Value, limits: Limits, names: Names) -> Self {
        let root = tempfile::tempdir().unwrap();
        let variables = [
            ("TOKEN", TOKEN),
            ("AWS_ACCESS_KEY_ID", "AKIAREAL"),
            ("AWS_SECRET_ACCESS_KEY", "real"),
        ];
        let network = Arc::new(Network::new(
            root.path(),
            &Environment::from_iter(variables),
        ));
        let egress = Egress::new(
            network.clone(),
            "test/binary",
            serde_json::from_value(json!({"net": net})).unwrap(),
            limits,
        );
        Self {
            root,
            network,
            gateway: Gateway::with_names(egress, names, name_service).unwrap(),
        }
    }

    /// A process that may reach a port on the loopback interface, with these further terms.
    fn granted(port: u16, terms: Value) -> Self {
        Self::new(json!([grant(port, terms)]))
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        std::fs::write(self.root.path().join(name), contents).unwrap();
    }

    async fn resolve(&self, name: &str, port: u16) -> SocketAddr {
        let reply = self.gateway.answer(&query(name, TYPE::A)).await.unwrap();
        let RData::A(record) = &Packet::parse(&reply).unwrap().answers[0].rdata else {
            panic!("no address")
        };
        (Ipv4Addr::from(record.address), port).into()
    }

    async fn connect(&self, destination: SocketAddr) -> TcpStream {
        let (ours, theirs) = socket_pair().await;
        tokio::spawn(self.gateway.clone().serve(theirs, destination));
        ours
    }

    async fn connect_to_proxy(&self) -> TcpStream {
        self.connect(super::PROXY_ADDRESS).await
    }

    /// Starts TLS as a client that trusts the gateway.
    async fn tls(&self, stream: TcpStream, name: &str) -> Stream {
        handshake(stream, name, self.gateway.authority(), &[HTTP2, HTTP1])
            .await
            .unwrap()
    }

    /// Sends a request over a new connection without TLS, and returns when the response begins.
    async fn begin(
        &self,
        port: u16,
        request: Request<RequestBody>,
    ) -> hyper::Result<Response<Incoming>> {
        client(self.connect(local(port)).await)
            .await
            .send_request(request)
            .await
    }

    async fn send(&self, port: u16, request: Request<RequestBody>) -> Response<Bytes> {
        whole(self.begin(port, request).await.unwrap()).await
    }

    #[track_caller]
    fn assert_refused(&self, words: &str) {
        let refusals = self.gateway.gate().refusals();
        assert!(
            refusals.last().is_some_and(|last| last.contains(words)),
            "{refusals:#?}"
        );
    }

    #[track_caller]
    fn assert_nothing_refused(&self) {
        assert_eq!(self.gateway.gate().refusals(), [""; 0]);
    }
}

/// A name service that asks no server. Only the gateway's lookups use it, and not the dialer.
fn name_service(name: String) -> BoxFuture<'static, DnsAnswer> {
    let addresses = |list: &str| {
        DnsAnswer::Addresses(list.split(' ').map(|one| one.parse().unwrap()).collect())
    };
    let answer = match name.trim_end_matches('.') {
        "a.invalid" => addresses("192.0.2.1 2001:db8::1"),
        "db.two.invalid" => addresses("192.0.2.2"),
        "mixed.invalid" => addresses("127.0.0.1 192.0.2.3"),
        "private.invalid" | "alias.invalid" => addresses("127.0.0.1"),
        "multicast.invalid" => addresses("224.0.0.1"),
        "many.invalid" => {
            DnsAnswer::Addresses((1..100).map(|last| [192, 0, 2, last].into()).collect())
        }
        "down.invalid" => DnsAnswer::Failure,
        name if name.contains("secret") => panic!("{name} has reached the name service"),
        _ => DnsAnswer::NoSuchName,
    };
    std::future::ready(answer).boxed()
}

fn grant(port: u16, mut terms: Value) -> Value {
    (terms["host"], terms["private"]) = (local(port).to_string().into(), true.into());
    terms
}

fn local(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

async fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind(local(0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

async fn socket_pair() -> (TcpStream, TcpStream) {
    let (listener, port) = listen().await;
    (
        TcpStream::connect(local(port)).await.unwrap(),
        listener.accept().await.unwrap().0,
    )
}

fn query(name: &str, kind: TYPE) -> Vec<u8> {
    let mut packet = Packet::new_query(7);
    packet.questions.push(Question::new(
        Name::new_unchecked(name),
        kind.into(),
        CLASS::IN.into(),
        false,
    ));
    packet.build_bytes_vec().unwrap()
}

async fn handshake(
    stream: TcpStream,
    name: &str,
    authority: &str,
    protocols: &'static [&'static [u8]],
) -> io::Result<Stream> {
    let settings = TlsSettings {
        authority_advice: "trust the gateway",
        trust: Trust::Only(authority.into()),
        identity: None,
        server_name: None,
        protocols,
    };
    let connector = settings
        .connector(&Arc::new(SystemRoots::new(&Environment::default())), None)
        .unwrap();
    Ok(Box::new(
        connector
            .connect(name.to_owned().try_into().unwrap(), stream)
            .await?,
    ))
}

async fn client(stream: impl Duplex + 'static) -> SendRequest<RequestBody> {
    let (sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream))
        .await
        .unwrap();
    tokio::spawn(connection);
    sender
}

/// Sends text as it is, and returns all that comes back.
async fn raw(mut stream: impl Duplex, text: &str) -> String {
    stream.write_all(text.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer).await;
    String::from_utf8_lossy(&answer).into_owned()
}

fn get(host: impl std::fmt::Display, target: &str) -> String {
    format!("GET {target} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")
}

/// A request such as `GET /` to a port on the loopback interface.
fn request(
    port: u16,
    line: &str,
    headers: &[(&str, &str)],
    body: RequestBody,
) -> Request<RequestBody> {
    let (method, target) = line.split_once(' ').unwrap();
    let start = Request::builder()
        .method(method)
        .uri(target)
        .header("host", local(port).to_string());
    headers
        .iter()
        .fold(start, |request, (name, value)| {
            request.header(*name, *value)
        })
        .body(body)
        .unwrap()
}

fn full(bytes: impl Into<Bytes>) -> RequestBody {
    Full::new(bytes.into())
        .map_err(|never| match never {})
        .boxed()
}

fn empty() -> RequestBody {
    full("")
}

/// A body of unknown length, which ends when the sender is dropped.
fn piped() -> (mpsc::UnboundedSender<Bytes>, RequestBody) {
    let (sender, chunks) = mpsc::unbounded();
    (
        sender,
        BodyExt::boxed(StreamBody::new(chunks.map(|chunk| Ok(Frame::data(chunk))))),
    )
}

async fn whole(response: Response<Incoming>) -> Response<Bytes> {
    let (head, body) = response.into_parts();
    Response::from_parts(head, body.collect().await.unwrap().to_bytes())
}

/// A server whose requests the test takes and answers one by one.
struct Manual {
    port: u16,
    requests: mpsc::UnboundedReceiver<(Request<Incoming>, oneshot::Sender<Response<RequestBody>>)>,
}

impl Manual {
    async fn start() -> Self {
        let ((listener, port), (arrived, requests)) = (listen().await, mpsc::unbounded());
        let service = hyper::service::service_fn(move |request| {
            let (answer, answered) = oneshot::channel();
            arrived.unbounded_send((request, answer)).unwrap();
            answered.map(|response| Ok::<_, Infallible>(response.unwrap_or_default()))
        });
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(
                    hyper::server::conn::http1::Builder::new()
                        .serve_connection(TokioIo::new(stream), service.clone()),
                );
            }
        });
        Self { port, requests }
    }

    async fn next(&mut self) -> (Request<Incoming>, oneshot::Sender<Response<RequestBody>>) {
        self.requests.next().await.unwrap()
    }

    /// Reads all of the next request, and answers it with an empty body.
    async fn accept(&mut self) -> Request<Bytes> {
        let (request, _answer) = self.next().await;
        let (head, body) = request.into_parts();
        Request::from_parts(head, body.collect().await.unwrap().to_bytes())
    }
}
