//! Offers the gateway as an HTTP proxy on the machine's loopback interface. Anyone can connect there, so it asks for a password.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use rustix::io::Errno;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

use super::link::Delivery;

const USER: &str = "pravo";

/// The limits on the size of the first request's head, and on the time until it is complete.
const MAX_HEAD: usize = 64 << 10;
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// How often an incomplete head is looked at again.
const HEAD_INTERVAL: Duration = Duration::from_millis(5);

const CHALLENGE: &[u8] = b"HTTP/1.1 407 Proxy Authentication Required\r\nProxy-Authenticate: Basic\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

pub(super) struct Proxy {
    listener: TcpListener,
    port: u16,
    password: String,
}

impl Proxy {
    pub(super) fn bind() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let mut random = [0; 24];
        rustls::crypto::aws_lc_rs::default_provider().secure_random.fill(&mut random).map_err(|_| Errno::IO)?;
        Ok(Self { port: listener.local_addr()?.port(), listener, password: BASE64_URL_SAFE_NO_PAD.encode(random) })
    }

    pub(super) fn variables(&self) -> [(&'static str, String); 4] {
        let url = format!("http://{USER}:{}@127.0.0.1:{}", self.password, self.port);
        ["HTTPS_PROXY", "HTTP_PROXY", "https_proxy", "http_proxy"].map(|name| (name, url.clone()))
    }

    /// Starts to serve, and returns the port.
    pub(super) fn serve(self, delivery: &Delivery) -> io::Result<u16> {
        // Hashes are compared in constant time.
        let expected = blake3::hash(BASE64_STANDARD.encode(format!("{USER}:{}", self.password)).as_bytes());
        delivery.accept(tokio::net::TcpListener::from_std(self.listener)?, move |delivery, stream| {
            delivery.spawn(admit(stream, expected, delivery.clone()));
        });
        Ok(self.port)
    }
}

async fn admit(mut stream: TcpStream, expected: blake3::Hash, delivery: Delivery) {
    if tokio::time::timeout(HEAD_TIMEOUT, password_hash(&stream)).await != Ok(Some(expected)) {
        let _ = stream.write_all(CHALLENGE).await;
        return;
    }
    match delivery.count_socket() {
        Ok(_counted) => Arc::clone(&delivery.gateway).serve_proxy(stream).await,
        Err(error) => delivery.fail(&error),
    }
}

/// The hash of the credentials in the first request, which stays in the stream for the gateway.
async fn password_hash(stream: &TcpStream) -> Option<blake3::Hash> {
    let mut buffer = vec![0; MAX_HEAD];
    loop {
        let length = stream.peek(&mut buffer).await.ok().filter(|length| *length > 0)?;
        if let Some((head, _)) = String::from_utf8_lossy(buffer.get(..length)?).split_once("\r\n\r\n") {
            let (_, value) =
                head.lines().filter_map(|line| line.split_once(':')).find(|(name, _)| name.eq_ignore_ascii_case("proxy-authorization"))?;
            return Some(blake3::hash(value.split_whitespace().nth(1)?.as_bytes()));
        }
        tokio::time::sleep(HEAD_INTERVAL).await;
    }
}
