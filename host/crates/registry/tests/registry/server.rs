//! An HTTPS server that gives prepared answers and remembers the requests.

use std::collections::HashMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, LazyLock, Mutex};

use rcgen::{CertifiedKey, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};

pub static CERTIFICATE: LazyLock<CertifiedKey<KeyPair>> =
    LazyLock::new(|| rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap());

#[derive(Clone)]
pub enum Answer {
    /// A status, header lines and a body.
    Whole(u16, String, Vec<u8>),
    /// Announces a body of this length, and hangs up within it.
    Cut(u64),
    /// Begins a body, and waits until the client gives up.
    Stalled,
}

pub fn ok(body: impl Into<Vec<u8>>) -> Answer {
    Answer::Whole(200, String::new(), body.into())
}

pub fn status(code: u16) -> Answer {
    Answer::Whole(code, String::new(), Vec::new())
}

pub fn redirect(to: &str) -> Answer {
    Answer::Whole(302, format!("Location: {to}\r\n"), Vec::new())
}

#[derive(Default)]
struct State {
    /// By path. The last answer is repeated.
    answers: HashMap<String, Vec<Answer>>,
    /// Paths with their bearer tokens or logins.
    requests: Vec<(String, Option<String>)>,
    /// The first line of each request.
    request_lines: Vec<String>,
}

pub struct Server {
    pub host: String,
    state: Arc<Mutex<State>>,
}

impl Server {
    pub fn start() -> Self {
        let key = PrivateKeyDer::Pkcs8(CERTIFICATE.signing_key.serialize_der().into());
        let builder = ServerConfig::builder_with_provider(
            rustls::crypto::aws_lc_rs::default_provider().into(),
        )
        .with_safe_default_protocol_versions();
        let config = Arc::new(
            builder
                .unwrap()
                .with_no_client_auth()
                .with_single_cert(vec![CERTIFICATE.cert.der().clone()], key)
                .unwrap(),
        );
        Self::listen(move |socket, state| {
            let mut stream =
                StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), socket);
            serve(&mut stream, state)?;
            stream.conn.send_close_notify();
            stream.flush()
        })
    }

    pub fn without_tls() -> Self {
        Self::listen(|mut socket, state| serve(&mut socket, state))
    }

    fn listen(
        connection: impl Fn(TcpStream, &Mutex<State>) -> io::Result<()> + Clone + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Self {
            host: listener.local_addr().unwrap().to_string(),
            state: Arc::default(),
        };
        let state = server.state.clone();
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (connection, state) = (connection.clone(), state.clone());
                std::thread::spawn(move || connection(socket, &state));
            }
        });
        server
    }

    pub fn set(&self, path: &str, answer: Answer) {
        self.state
            .lock()
            .unwrap()
            .answers
            .insert(path.to_owned(), vec![answer]);
    }

    /// Gives an answer once, before those that are set.
    pub fn first(&self, path: &str, answer: Answer) {
        self.state
            .lock()
            .unwrap()
            .answers
            .get_mut(path)
            .unwrap()
            .insert(0, answer);
    }

    /// The first line of each request, which has the query.
    pub fn request_lines(&self) -> Vec<String> {
        self.state.lock().unwrap().request_lines.clone()
    }

    /// The token of each request whose path has a prefix.
    pub fn requests(&self, prefix: &str) -> Vec<Option<String>> {
        self.state
            .lock()
            .unwrap()
            .requests
            .iter()
            .filter(|(path, _)| path.starts_with(prefix))
            .map(|(_, token)| token.clone())
            .collect()
    }
}

fn serve(mut stream: impl Read + Write, state: &Mutex<State>) -> io::Result<()> {
    let head: Vec<String> = BufReader::new(&mut stream)
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let Some(path) = head.first().and_then(|line| line.split([' ', '?']).nth(1)) else {
        return Ok(());
    };
    let token = head
        .iter()
        .find_map(|line| line.strip_prefix("authorization: "))
        .map(|value| value.trim_start_matches("Bearer "));
    state
        .lock()
        .unwrap()
        .requests
        .push((path.to_owned(), token.map(str::to_owned)));
    state.lock().unwrap().request_lines.push(head[0].clone());
    let answer = match state.lock().unwrap().answers.get_mut(path) {
        Some(answers) if answers.len() > 1 => answers.remove(0),
        Some(answers) => answers[0].clone(),
        None => status(404),
    };
    let (code, headers, length, body) = match &answer {
        Answer::Whole(code, headers, body) => {
            (*code, headers.as_str(), body.len() as u64, body.as_slice())
        }
        Answer::Cut(length) => (200, "", *length, &b"{"[..]),
        Answer::Stalled => (200, "", 2, &b"{"[..]),
    };
    stream.write_all(
        &[
            format!(
                "HTTP/1.1 {code} X\r\nConnection: close\r\nContent-Length: \
                 {length}\r\n{headers}\r\n"
            )
            .as_bytes(),
            body,
        ]
        .concat(),
    )?;
    if matches!(answer, Answer::Stalled) {
        io::copy(&mut stream, &mut io::sink())?;
    }
    Ok(())
}
