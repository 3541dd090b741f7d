//! The plugin's side of the handshake, its socket, and the end of its process.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use pravo_files::Environment;
use rustix::process::getppid;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tempfile::TempDir;
use tokio::net::{UnixListener, UnixStream};
use tokio_rustls::TlsAcceptor;

use super::service::PluginService;
use super::{Hosted, router};
use crate::plugin::{MAGIC_COOKIE, Stream, TlsIdentity};
use crate::supervisor::private_directory;

/// How often the server checks that the client is still running.
const CLIENT_CHECK: Duration = Duration::from_secs(1);
/// How long calls may continue once nobody waits for their results.
const LAST_CALLS: Duration = Duration::from_secs(10);

/// A socket that only the client that started this process can use.
pub struct Listener {
    socket: UnixListener,
    tls: Option<TlsAcceptor>,
    handshake: String,
    _directory: TempDir,
}

impl Listener {
    /// Opens the socket, with what the client has passed in the environment.
    ///
    /// # Errors
    /// If no client has started this process, or the socket cannot be opened.
    pub fn open(environment: &Environment) -> Result<Self, String> {
        if environment.text("TF_PLUGIN_MAGIC_COOKIE") != Some(MAGIC_COOKIE) {
            return Err("it is a plugin, which Terraform or OpenTofu has to start".to_owned());
        }
        let versions = environment.text("PLUGIN_PROTOCOL_VERSIONS").unwrap_or("6");
        if !versions.split(',').any(|version| version.trim() == "6") {
            return Err("it speaks plugin protocol 6, which needs Terraform 1.0".to_owned());
        }
        let client = environment
            .text("PLUGIN_CLIENT_CERT")
            .filter(|pem| !pem.is_empty());
        let (tls, certificate) = client.map(mutual_tls).transpose()?.unzip();
        let directory = private_directory(environment)?;
        let path = directory.path().join("socket");
        let socket = UnixListener::bind(&path)
            .map_err(|error| format!("it cannot listen on {}: {error}", path.display()))?;
        let certificate = certificate.unwrap_or_default();
        Ok(Self {
            socket,
            tls,
            handshake: format!("1|6|unix|{}|grpc|{certificate}", path.display()),
            _directory: directory,
        })
    }

    /// The line that the client expects on standard output.
    pub fn handshake(&self) -> &str {
        &self.handshake
    }

    /// Answers calls until the client says that it is done, or has gone.
    pub async fn serve(self, hosted: Arc<dyn Hosted>) {
        let service = Arc::new(PluginService::new(hosted));
        let accept = async {
            while let Ok((stream, _)) = self.socket.accept().await {
                tokio::spawn(serve_connection(
                    stream,
                    self.tls.clone(),
                    Arc::clone(&service),
                ));
            }
        };
        tokio::select! {
            () = accept => {}
            () = service.shutdown.notified() => {}
            () = client_gone() => {}
        }
        let _ = tokio::time::timeout(LAST_CALLS, service.finish()).await;
    }
}

/// Returns an acceptor for this client alone, and the certificate for the handshake.
fn mutual_tls(client: &str) -> Result<(TlsAcceptor, String), String> {
    let client = CertificateDer::from_pem_slice(client.as_bytes())
        .map_err(|error| format!("PLUGIN_CLIENT_CERT is not a certificate: {error}"))?;
    let identity = TlsIdentity::generate()?;
    let acceptor = identity
        .acceptor(client.to_vec())
        .map_err(|error| format!("it cannot set up TLS: {error}"))?;
    Ok((acceptor, STANDARD_NO_PAD.encode(identity.der())))
}

/// Waits until the parent process has ended. A closed connection would prove nothing, because gRPC
/// closes idle connections and connects again.
async fn client_gone() {
    let parent = getppid();
    while getppid() == parent {
        tokio::time::sleep(CLIENT_CHECK).await;
    }
}

/// Answers the calls on one connection, after the TLS handshake if there is an acceptor.
async fn serve_connection(
    stream: UnixStream,
    tls: Option<TlsAcceptor>,
    service: Arc<PluginService>,
) {
    let stream: Box<dyn Stream> = match tls {
        None => Box::new(stream),
        Some(tls) => match tls.accept(stream).await {
            Ok(stream) => Box::new(stream),
            Err(error) => return tracing::warn!(%error, "refused a connection"),
        },
    };
    let route = service_fn(move |request| {
        let service = Arc::clone(&service);
        async move { Ok::<_, Infallible>(router::route(service, request).await) }
    });
    // The client limits the number of its calls with `-parallelism`.
    let served = http2::Builder::new(TokioExecutor::new())
        .max_concurrent_streams(None)
        .serve_connection(TokioIo::new(stream), route)
        .await;
    if let Err(error) = served {
        tracing::debug!(%error, "a connection has ended");
    }
}
