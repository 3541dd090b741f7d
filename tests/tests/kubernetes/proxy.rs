//! A gateway in front of the API server that fails on demand.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use pravo_tests::support::parts::{Server, reserve_port};

use super::cluster::Cluster;

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    Hang,
    Reset,
    /// Forwards the request, and only part of the response.
    Half,
    /// Forwards the request, but not the response.
    Lose,
    /// Responds without forwarding, with a status, a content type and a body.
    Answer(u16, &'static str, &'static str),
    /// Forwards the request, and responds with this status and an HTML page.
    Garble(u16),
}

/// Chooses the fault by the first line of a request.
type Rule = Box<dyn FnMut(&str) -> Option<Fault> + Send>;

pub struct Proxy {
    pub url: String,
    rule: Arc<Mutex<Rule>>,
    /// `kubectl proxy`, which adds TLS and the credential.
    _upstream: Server,
}

impl Proxy {
    pub fn start(cluster: &Cluster) -> Self {
        let port = reserve_port();
        let upstream = Server::start(
            &mut cluster.kubectl_command(&format!("proxy --address=127.0.0.1 --port={port}")),
            port,
        );
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        let url = format!("http://{}", listener.local_addr().expect("it listens"));
        let rule: Arc<Mutex<Rule>> = Arc::new(Mutex::new(Box::new(|_| None)));
        let shared = Arc::clone(&rule);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let rule = Arc::clone(&shared);
                std::thread::spawn(move || serve(client, port, &rule));
            }
        });
        Self {
            url,
            rule,
            _upstream: upstream,
        }
    }

    pub fn kubeconfig(&self) -> String {
        format!(
            "current-context: a\ncontexts: [{{name: a, context: {{cluster: a}}}}]\nclusters: \
             [{{name: a, cluster: {{server: {:?}}}}}]",
            self.url
        )
    }

    pub fn fail(&self, rule: impl FnMut(&str) -> Option<Fault> + Send + 'static) {
        *self.rule.lock().expect("no rule panics") = Box::new(rule);
    }
}

/// Serves one request per connection.
fn serve(mut client: TcpStream, upstream: u16, rule: &Mutex<Rule>) -> io::Result<()> {
    let mut start = [0; 1024];
    let length = client.peek(&mut start)?;
    let fault = rule.lock().expect("no rule panics")(
        String::from_utf8_lossy(&start[..length])
            .lines()
            .next()
            .unwrap_or_default(),
    );
    match fault {
        // Closing a socket with unread data resets the connection.
        Some(Fault::Reset) => Ok(()),
        Some(Fault::Hang) => io::copy(&mut client, &mut io::sink()).map(drop),
        Some(Fault::Answer(status, kind, body)) => {
            request(&client)?;
            write!(
                client,
                "HTTP/1.1 {status} No\r\nconnection: close\r\ncontent-type: \
                 {kind}\r\ncontent-length: {}\r\n\r\n{body}",
                body.len()
            )
        }
        Some(Fault::Garble(status)) => forward(&client, upstream)
            .and_then(|_| write!(client, "HTTP/1.0 {status} No\r\n\r\n<html>")),
        Some(Fault::Lose) => forward(&client, upstream).map(drop),
        Some(Fault::Half) => forward(&client, upstream)
            .and_then(|answer| client.write_all(&answer[..answer.len().saturating_sub(100)])),
        None => forward(&client, upstream).and_then(|answer| client.write_all(&answer)),
    }
}

fn request(client: &TcpStream) -> io::Result<Vec<u8>> {
    let mut reader = BufReader::new(client);
    let head: Vec<_> = reader
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let length = head
        .iter()
        .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut request = format!("{}\r\nconnection: close\r\n\r\n", head.join("\r\n")).into_bytes();
    reader.take(length.unwrap_or(0)).read_to_end(&mut request)?;
    Ok(request)
}

fn forward(client: &TcpStream, upstream: u16) -> io::Result<Vec<u8>> {
    let (mut server, mut answer) = (
        TcpStream::connect((Ipv4Addr::LOCALHOST, upstream))?,
        Vec::new(),
    );
    server.write_all(&request(client)?)?;
    server.read_to_end(&mut answer)?;
    Ok(answer)
}
