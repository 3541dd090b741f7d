//! Docker's registry on loopback, with TLS and a token service.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use rcgen::{CertificateParams, KeyPair, PKCS_RSA_SHA256, SigningKey as _};
use serde_json::json;

use super::parts::{Server, program, reserve_port};
use super::sandbox::Sandbox;

/// A registry in which only those who have logged in can pull, and only the user `publisher` can
/// push. The password of `publisher` and of `reader` is `secret`, and the identity token
/// `refresh-secret` is a reader's.
#[derive(Debug)]
pub struct Registry {
    server: Server,
    directory: Sandbox,
}

impl Registry {
    /// Starts an empty registry, or skips the test.
    ///
    /// # Panics
    /// If it does not start.
    pub fn start() -> Option<Self> {
        let (program, directory) = (program("docker-registry")?, Sandbox::new());
        let key = KeyPair::generate_for(&PKCS_RSA_SHA256).expect("a key can be generated");
        let certificate = CertificateParams::new(["127.0.0.1".to_owned()])
            .and_then(|names| names.self_signed(&key))
            .expect("it can be signed");
        directory.write("key.pem", key.serialize_pem());
        directory.write("certificate.pem", certificate.pem());
        let realm = TokenService {
            key,
            certificate: STANDARD.encode(certificate.der()),
        }
        .start();
        let port = reserve_port();
        let config = json!({
            "version": "0.1",
            "storage": {"filesystem": {"rootdirectory": directory.path()}, "delete": {"enabled": true}},
            "http": {"addr": format!("127.0.0.1:{port}"), "tls": {"certificate": "certificate.pem", "key": "key.pem"}},
            "auth": {"token": {"realm": realm, "service": "test", "issuer": "test", "rootcertbundle": "certificate.pem"}},
        });
        directory.write("config.yml", config.to_string());
        let login = json!({"auths": {format!("127.0.0.1:{port}"): {"auth": STANDARD.encode("publisher:secret")}}});
        directory.write("publisher/config.json", login.to_string());
        let server = Server::start(
            Command::new(program)
                .args(["serve", "config.yml"])
                .env_clear()
                .current_dir(directory.path()),
            port,
        );
        Some(Self { server, directory })
    }

    /// The variables with which pravo, oras and cosign trust the registry and log in as
    /// `publisher`. `REGISTRY` is its host, and `REGISTRY_BLOBS` the directory in which it stores
    /// blobs.
    pub fn variables(&self) -> Vec<(String, String)> {
        let paths = [
            ("SSL_CERT_FILE", "certificate.pem"),
            ("DOCKER_CONFIG", "publisher"),
            ("REGISTRY_BLOBS", "docker/registry/v2/blobs/sha256"),
        ];
        let paths = paths.map(|(name, path)| {
            (
                name.to_owned(),
                self.directory.path().join(path).display().to_string(),
            )
        });
        paths
            .into_iter()
            .chain([(
                "REGISTRY".to_owned(),
                format!("127.0.0.1:{}", self.server.port),
            )])
            .collect()
    }
}

struct TokenService {
    key: KeyPair,
    /// In base64.
    certificate: String,
}

impl TokenService {
    /// Serves until the process ends, and returns the URL.
    fn start(self) -> String {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        let url = format!(
            "http://{}/token",
            listener.local_addr().expect("it has an address")
        );
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .for_each(|stream| _ = self.answer(stream))
        });
        url
    }

    fn answer(&self, mut stream: TcpStream) -> std::io::Result<()> {
        let mut reader = BufReader::new(&stream);
        let head: Vec<String> = (&mut reader)
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty())
            .collect();
        let header = |name: &str| {
            head.iter()
                .filter_map(|line| line.split_once(": "))
                .find(|(key, _)| key.eq_ignore_ascii_case(name))
                .map(|(_, value)| value)
        };
        let mut form = head
            .first()
            .and_then(|line| line.split([' ', '?']).nth(2))
            .unwrap_or_default()
            .to_owned()
            + "&";
        reader
            .take(
                header("content-length")
                    .and_then(|length| length.parse().ok())
                    .unwrap_or(0),
            )
            .read_to_string(&mut form)?;
        let login = header("authorization")
            .and_then(|value| STANDARD.decode(value.strip_prefix("Basic ")?).ok());
        let actions: Option<&[&str]> = match login.as_deref() {
            Some(b"publisher:secret") => Some(&["pull", "push", "delete"]),
            Some(b"reader:secret") => Some(&["pull"]),
            Some(_) => None,
            None if form.contains("grant_type=refresh_token&refresh_token=refresh-secret&") => {
                Some(&["pull"])
            }
            None => Some(&[]),
        };
        let (status, body) = actions.map_or((401, String::new()), |actions| {
            (
                200,
                json!({"access_token": self.token(&form, actions)}).to_string(),
            )
        });
        write!(
            stream,
            "HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
    }

    /// A token for those of the requested actions that are allowed.
    fn token(&self, form: &str, allowed: &[&str]) -> String {
        let form = form.replace("%3A", ":").replace("%2F", "/");
        let scopes = form
            .split('&')
            .filter_map(|field| field.strip_prefix("scope=repository:")?.split_once(':'));
        let granted = |asked: &str| {
            allowed
                .iter()
                .filter(|action| asked.contains(**action))
                .collect::<Vec<_>>()
        };
        let access: Vec<_> = scopes.map(|(name, asked)| json!({"type": "repository", "name": name, "actions": granted(asked)})).collect();
        let expiry = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .expect("the clock is set")
            .as_secs()
            + 3600;
        let parts = [
            json!({"alg": "RS256", "x5c": [self.certificate]}),
            json!({"iss": "test", "aud": "test", "exp": expiry, "access": access}),
        ];
        let message = parts
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        format!(
            "{message}.{}",
            URL_SAFE_NO_PAD.encode(self.key.sign(message.as_bytes()).expect("it can be signed"))
        )
    }
}
