//! A server that speaks HTTP and HTTPS on one port, and is its own proxy.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, LazyLock, Mutex};

use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};

/// Connections to this host get a certificate that is marked as an authority.
pub const SELF_SIGNED: &str = "self-signed.invalid";

const HOSTS: [&str; 10] = [
    SELF_SIGNED,
    "iamcredentials.googleapis.com",
    "*.eu-west-1.amazonaws.com",
    "*.cn-north-1.amazonaws.com.cn",
    "*.eusc-de-east-1.amazonaws.eu",
    "s3.dualstack.eu-west-1.amazonaws.com",
    "infra.s3-fips.us-gov-west-1.amazonaws.com",
    "login.microsoftonline.us",
    "management.usgovcloudapi.net",
    "shop.blob.core.usgovcloudapi.net",
];

pub fn certificate(is_authority: bool) -> &'static (Certificate, KeyPair) {
    static BOTH: LazyLock<[(Certificate, KeyPair); 2]> = LazyLock::new(|| {
        [IsCa::NoCa, IsCa::Ca(BasicConstraints::Unconstrained)].map(|is_ca| {
            let (mut parameters, key) = (
                CertificateParams::new(HOSTS.map(str::to_owned)).unwrap(),
                KeyPair::generate().unwrap(),
            );
            parameters.is_ca = is_ca;
            (parameters.self_signed(&key).unwrap(), key)
        })
    });
    &BOTH[usize::from(is_authority)]
}

#[derive(Clone, Debug)]
pub struct Request {
    pub method: String,
    /// With the query.
    pub path: String,
    headers: BTreeMap<String, String>,
    pub body: Vec<u8>,
}

impl Request {
    /// Empty if there is none.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    /// A field of the query or of the form, as it was sent; empty if there is none.
    pub fn field(&self, name: &str) -> String {
        let all = format!("{}&{}", self.path, String::from_utf8_lossy(&self.body));
        all.split(['?', '&'])
            .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
            .unwrap_or_default()
            .to_owned()
    }

    pub fn is_for_store(&self) -> bool {
        self.path.starts_with("/infra") || self.header("host").starts_with("infra.")
    }

    /// The access key, the token, or the kind of signature.
    pub fn identity(&self) -> String {
        match self.header("authorization").split_once(' ') {
            Some(("Bearer", token)) => token.to_owned(),
            Some(("AWS4-HMAC-SHA256", rest)) => rest
                .trim_start_matches("Credential=")
                .split('/')
                .next()
                .unwrap()
                .to_owned(),
            Some((scheme, _)) => scheme.to_owned(),
            None => format!("SAS {}", self.field("sig")),
        }
    }
}

/// The status, further header lines, and the body.
pub struct Answer(pub u16, pub String, pub Vec<u8>);

impl Answer {
    pub fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self(status, String::new(), body.into())
    }

    pub fn refusal(status: u16, code: &str, message: &str) -> Self {
        Self::new(
            status,
            format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>"),
        )
    }

    pub fn token(token: &str) -> Self {
        Self::new(
            200,
            format!(
                r#"{{"access_token": "{token}", "token_type": "Bearer", "expires_in": 3600, "expires_on": "4000000000"}}"#
            ),
        )
    }

    pub fn with(self, name: &str, value: &str) -> Self {
        Self(self.0, format!("{}{name}: {value}\r\n", self.1), self.2)
    }
}

type Services = dyn Fn(&Request) -> Option<Answer> + Send + Sync;

pub struct Mock {
    pub port: u16,
    shared: Arc<Shared>,
}

struct Shared {
    services: Box<Services>,
    requests: Mutex<Vec<Request>>,
    /// The bytes and the tag of each object.
    objects: Mutex<BTreeMap<String, (Vec<u8>, String)>>,
}

impl Mock {
    pub fn start(services: impl Fn(&Request) -> Option<Answer> + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let shared = Arc::new(Shared {
            services: Box::new(services),
            requests: Mutex::default(),
            objects: Mutex::default(),
        });
        let mock = Self {
            port: listener.local_addr().unwrap().port(),
            shared: shared.clone(),
        };
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let shared = shared.clone();
                std::thread::spawn(move || shared.serve(stream));
            }
        });
        mock
    }

    /// Stores an object as if it had been uploaded.
    pub fn put(&self, name: &str, text: &str) {
        let mut objects = self.shared.objects.lock().unwrap();
        objects.insert(name.to_owned(), (text.into(), "\"put\"".to_owned()));
    }

    pub fn requests(&self) -> Vec<Request> {
        self.shared.requests.lock().unwrap().clone()
    }

    pub fn take_requests(&self) -> Vec<Request> {
        std::mem::take(&mut self.shared.requests.lock().unwrap())
    }
}

impl Shared {
    fn serve(&self, mut stream: TcpStream) -> io::Result<()> {
        let request = read(&mut stream)?;
        if request.method != "CONNECT" {
            return self.answer(&mut stream, request);
        }
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
        let (certificate, key) = certificate(request.path.starts_with(SELF_SIGNED));
        let config = ServerConfig::builder_with_provider(
            rustls::crypto::aws_lc_rs::default_provider().into(),
        );
        let config = config
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth();
        let config = config
            .with_single_cert(
                vec![certificate.der().clone()],
                PrivateKeyDer::Pkcs8(key.serialize_der().into()),
            )
            .unwrap();
        let mut stream = StreamOwned::new(ServerConnection::new(config.into()).unwrap(), stream);
        let request = read(&mut stream)?;
        self.answer(&mut stream, request)
    }

    fn answer(&self, stream: &mut impl Write, request: Request) -> io::Result<()> {
        let Answer(status, headers, body) =
            (self.services)(&request).unwrap_or_else(|| self.store(&request));
        self.requests.lock().unwrap().push(request);
        write!(
            stream,
            "HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}\r\n{headers}\r\n",
            body.len()
        )?;
        stream.write_all(&body)?;
        stream.flush()
    }

    fn store(&self, request: &Request) -> Answer {
        let mut objects = self.objects.lock().unwrap();
        if !request.is_for_store() {
            return Answer::new(404, "");
        }
        if request.path.contains("prefix=") {
            let [prefix, after] =
                ["prefix", "start-after"].map(|name| request.field(name).replace("%2F", "/"));
            let row = |name| {
                format!(
                    "<Contents><Key>{name}</Key><Size>1</Size><LastModified>2020-01-01T00:00:00Z</\
                     LastModified></Contents>"
                )
            };
            let rows: String = objects
                .keys()
                .filter(|name| name.starts_with(&prefix) && **name > after)
                .map(row)
                .collect();
            return Answer::new(
                200,
                format!("<ListBucketResult>{rows}<Blobs/></ListBucketResult>"),
            );
        }
        let name = request.path.trim_start_matches("/infra/");
        let is_expected = |tag: &str| {
            request.header("if-none-match").is_empty()
                && ["", tag].contains(&request.header("if-match"))
        };
        match (request.method.as_str(), objects.get(name).cloned()) {
            ("PUT", Some((_, tag))) if !is_expected(&tag) => {
                Answer::refusal(412, "PreconditionFailed", "")
            }
            ("PUT", _) => {
                let tag = format!("\"{}\"", fastrand::u64(..));
                objects.insert(name.to_owned(), (request.body.clone(), tag.clone()));
                Answer::new(200, "").with("ETag", &tag)
            }
            ("DELETE", _) => {
                objects.remove(name);
                Answer::new(204, "")
            }
            (_, Some((bytes, tag))) => Answer::new(200, bytes).with("ETag", &tag),
            (_, None) => Answer::refusal(404, "NoSuchKey", ""),
        }
    }
}

fn read(stream: &mut impl Read) -> io::Result<Request> {
    let mut reader = BufReader::new(stream);
    let lines: Vec<String> = reader
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let [method, path, ..] = lines
        .first()
        .ok_or(io::ErrorKind::UnexpectedEof)?
        .split(' ')
        .collect::<Vec<_>>()[..]
    else {
        return Err(io::ErrorKind::InvalidData.into());
    };
    let headers = lines
        .iter()
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| (name.to_lowercase(), value.to_owned()))
        .collect();
    let mut request = Request {
        method: method.to_owned(),
        path: path.to_owned(),
        headers,
        body: Vec::new(),
    };
    request.body = vec![0; request.header("content-length").parse().unwrap_or(0)];
    reader.read_exact(&mut request.body)?;
    Ok(request)
}
