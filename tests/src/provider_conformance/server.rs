//! The server of a case, on a loopback port. It writes exactly the recorded bytes, even if they are
//! not valid HTTP.

use std::error::Error;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Map, Value as Json, json};
use tokio::net::TcpSocket;

/// A running server. It stops when it is dropped.
pub struct Server {
    /// Where it listens.
    pub address: SocketAddr,
    /// A port that it reserves without listening on it.
    pub closed: SocketAddr,
    scheme: &'static str,
    state: Arc<Mutex<State>>,
    _reserved: TcpSocket,
}

#[derive(Default)]
struct State {
    answers: Vec<Json>,
    requests: Vec<Json>,
    is_ended: bool,
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Server {
    /// Starts the server that a case describes.
    ///
    /// # Errors
    /// If it cannot listen, or a certificate or key cannot be read.
    pub fn start(description: &Json) -> Result<Self, Box<dyn Error>> {
        let (listener, reserved) = (
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?,
            TcpSocket::new_v4()?,
        );
        reserved.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        let tls = description.get("tls").map(tls_config).transpose()?;
        let (scheme, state) = (if tls.is_some() { "https" } else { "http" }, Arc::default());
        let server = Self {
            address: listener.local_addr()?,
            closed: reserved.local_addr()?,
            scheme,
            state: Arc::clone(&state),
            _reserved: reserved,
        };
        lock(&state).answers =
            serde_json::from_str(&server.fill_in(&description["answers"].to_string()))
                .unwrap_or_default();
        thread::spawn(move || {
            for stream in listener
                .incoming()
                .flatten()
                .take_while(|_| !lock(&state).is_ended)
            {
                let (state, tls) = (Arc::clone(&state), tls.clone());
                thread::spawn(move || match tls {
                    Some(tls) => serve(
                        StreamOwned::new(
                            ServerConnection::new(tls).map_err(io::Error::other)?,
                            stream,
                        ),
                        &state,
                    ),
                    None => serve(stream, &state),
                });
            }
        });
        Ok(server)
    }

    /// Replaces `{server}`, `{host}` and `{closed}` with this server's addresses.
    pub fn fill_in(&self, text: &str) -> String {
        let text = text.replace("{server}", &format!("{}://{{host}}", self.scheme));
        text.replace("{host}", &self.address.to_string())
            .replace("{closed}", &self.closed.to_string())
    }

    /// Takes the requests so far, with `authorization` and the headers that are named in `set`.
    pub fn take_requests(&self, set: Option<&Map<String, Json>>) -> Json {
        let is_told = |name: &str| {
            name == "authorization"
                || set.is_some_and(|set| set.keys().any(|key| key.eq_ignore_ascii_case(name)))
        };
        let mut requests = std::mem::take(&mut lock(&self.state).requests);
        for request in requests.iter_mut().filter_map(Json::as_object_mut) {
            if let Some(Json::Object(headers)) = request.get_mut("headers") {
                headers.retain(|name, _| is_told(name));
            }
            request.retain(|_, part| *part != json!({}) && *part != "");
        }
        requests.into()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        lock(&self.state).is_ended = true;
        // Wakes the thread that accepts.
        let _ = TcpStream::connect(self.address);
    }
}

fn tls_config(tls: &Json) -> Result<Arc<ServerConfig>, Box<dyn Error>> {
    let pem = |name: &str| tls[name].as_str().unwrap_or_default().as_bytes();
    let certificates =
        |name| CertificateDer::pem_slice_iter(pem(name)).collect::<Result<Vec<_>, _>>();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates("client_authority")?);
    let crypto = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let clients = if roots.is_empty() {
        WebPkiClientVerifier::no_client_auth()
    } else {
        WebPkiClientVerifier::builder_with_provider(roots.into(), crypto.clone()).build()?
    };
    let builder = ServerConfig::builder_with_provider(crypto)
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(clients);
    Ok(builder
        .with_single_cert(
            certificates("certificate")?,
            PrivateKeyDer::from_pem_slice(pem("key"))?,
        )?
        .into())
}

fn serve(stream: impl Read + Write, state: &Mutex<State>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    while let Some(first) = stream.fill_buf()?.first() {
        if !first.is_ascii_alphabetic() {
            return stream
                .get_mut()
                .write_all(b"this port speaks plain HTTP\r\n");
        }
        let request = read_request(&mut stream)?;
        let answer = lock(state).answer(&request);
        thread::sleep(Duration::from_millis(
            answer["delay_ms"].as_u64().unwrap_or(0),
        ));
        if answer["drop"] == true
            || !write_answer(stream.get_mut(), &answer, request["method"] == "HEAD")?
        {
            break;
        }
    }
    Ok(())
}

fn read_request(stream: &mut impl BufRead) -> io::Result<Json> {
    let mut lines = stream
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty());
    let start = lines.next().unwrap_or_default();
    let headers: Json = lines
        .filter_map(|line| {
            line.split_once(':')
                .map(|(name, value)| (name.to_lowercase(), value.trim().to_owned()))
        })
        .collect();
    let mut body = String::new();
    stream
        .take(
            headers["content-length"]
                .as_str()
                .and_then(|length| length.parse().ok())
                .unwrap_or(0),
        )
        .read_to_string(&mut body)?;
    Ok(
        json!({"method": start.split(' ').next(), "path": start.split(' ').nth(1), "headers": headers, "body": body}),
    )
}

impl State {
    /// Matching responses are used in turn, and the last one is repeated.
    fn answer(&mut self, request: &Json) -> Json {
        self.requests.push(request.clone());
        let fits = |answer: &Json| {
            answer["path"] == request["path"]
                && answer
                    .get("method")
                    .is_none_or(|method| *method == request["method"])
        };
        match (0..self.answers.len())
            .filter(|index| fits(&self.answers[*index]))
            .collect::<Vec<_>>()[..]
        {
            [] => json!({"status": 404}),
            [last] => self.answers[last].clone(),
            [next, ..] => self.answers.remove(next),
        }
    }
}

/// Whether the connection stays open.
fn write_answer(stream: &mut impl Write, answer: &Json, is_head: bool) -> io::Result<bool> {
    let body = match answer["body_base64"].as_str() {
        Some(text) => BASE64_STANDARD.decode(text).map_err(io::Error::other)?,
        None => super::source::expand(&answer["body"], "".as_ref())
            .as_str()
            .unwrap_or_default()
            .into(),
    };
    let mut head = format!(
        "HTTP/1.1 {} Recorded\r\n",
        answer["status"].as_u64().unwrap_or(200)
    );
    for (name, values) in answer["headers"].as_object().into_iter().flatten() {
        for value in values
            .as_array()
            .map_or(std::slice::from_ref(values), Vec::as_slice)
        {
            head += &format!("{name}: {}\r\n", value.as_str().unwrap_or_default());
        }
    }
    let stays_open = !head.to_lowercase().contains("\ncontent-length:");
    if stays_open {
        head += &format!("Content-Length: {}\r\n", body.len());
    }
    stream.write_all(&[head.as_bytes(), b"\r\n", if is_head { &[] } else { &body }].concat())?;
    stream.flush().map(|()| stays_open)
}
