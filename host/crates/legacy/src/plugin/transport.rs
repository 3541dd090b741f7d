//! The connection to a plugin. With AutoMTLS, each side creates a certificate for one process and
//! accepts only the other side's.

use std::io;
use std::sync::Arc;

use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};

use super::handshake::Address;

const HOST: &str = "localhost";

/// The client's key and certificate.
pub(super) struct Identity(rcgen::CertifiedKey<rcgen::KeyPair>);

impl Identity {
    pub(super) fn generate() -> Result<Self, String> {
        rcgen::generate_simple_self_signed([HOST.to_owned()])
            .map(Self)
            .map_err(|error| format!("cannot create a certificate: {error}"))
    }

    pub(super) fn pem(&self) -> String {
        self.0.cert.pem()
    }

    pub(super) fn connector(&self, server: Vec<u8>) -> Result<TlsConnector, rustls::Error> {
        // Plugins sign with P-521, which ring does not have.
        let crypto = aws_lc_rs::default_provider();
        let pinned = Pinned {
            certificate: server,
            algorithms: crypto.signature_verification_algorithms,
        };
        let mut config = ClientConfig::builder_with_provider(Arc::new(crypto))
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(pinned))
            .with_client_auth_cert(
                vec![self.0.cert.der().clone()],
                PrivateKeyDer::Pkcs8(self.0.signing_key.serialize_der().into()),
            )?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Arc::new(config).into())
    }
}

/// Accepts one certificate, byte for byte. Path validation would refuse it, because it is marked as
/// an authority.
#[derive(Debug)]
struct Pinned {
    certificate: Vec<u8>,
    algorithms: WebPkiSupportedAlgorithms,
}

type Verified<T> = Result<T, rustls::Error>;

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Verified<ServerCertVerified> {
        if leaf.as_ref() != self.certificate {
            return Err(rustls::Error::General(
                "its certificate does not match the one in its handshake".into(),
            ));
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verified<HandshakeSignatureValid> {
        verify_tls12_signature(message, leaf, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verified<HandshakeSignatureValid> {
        verify_tls13_signature(message, leaf, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(super) async fn connect(
    address: Address,
    tls: Option<TlsConnector>,
) -> Result<Channel, String> {
    let connector = tower::service_fn(move |_: http::Uri| open(address.clone(), tls.clone()));
    let connected = Endpoint::from_static("http://localhost")
        .connect_with_connector(connector)
        .await;
    connected.map_err(|error| format!("connecting to it failed: {}", root_cause(&error)))
}

async fn open(address: Address, tls: Option<TlsConnector>) -> io::Result<TokioIo<Box<dyn Stream>>> {
    let mut stream: Box<dyn Stream> = match address {
        Address::Unix(path) => Box::new(UnixStream::connect(path).await?),
        Address::Tcp(address) => {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            Box::new(stream)
        }
    };
    if let Some(tls) = tls {
        stream = Box::new(
            tls.connect(HOST.try_into().map_err(io::Error::other)?, stream)
                .await?,
        );
    }
    Ok(TokioIo::new(stream))
}

pub(super) fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}
