//! The connection to a plugin. With AutoMTLS, each side creates a certificate for one process and
//! accepts only the other side's.

use std::io;
use std::sync::Arc;

use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls12_signature,
    verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    ClientConfig, DigitallySignedStruct, DistinguishedName, ServerConfig, SignatureScheme,
};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tonic::transport::{Channel, Endpoint};

use super::handshake::PluginAddress;

const HOST: &str = "localhost";

/// The key and certificate of one side.
pub(crate) struct TlsIdentity(rcgen::CertifiedKey<rcgen::KeyPair>);

impl TlsIdentity {
    pub(crate) fn generate() -> Result<Self, String> {
        rcgen::generate_simple_self_signed([HOST.to_owned()])
            .map(Self)
            .map_err(|error| format!("cannot create a certificate: {error}"))
    }

    pub(super) fn pem(&self) -> String {
        self.0.cert.pem()
    }

    pub(crate) fn der(&self) -> &CertificateDer<'static> {
        self.0.cert.der()
    }

    fn key(&self) -> PrivateKeyDer<'static> {
        PrivateKeyDer::Pkcs8(self.0.signing_key.serialize_der().into())
    }

    /// A TLS client that presents this identity, and accepts only the certificate `server`.
    pub(super) fn connector(&self, server: Vec<u8>) -> Result<TlsConnector, rustls::Error> {
        let mut config = ClientConfig::builder_with_provider(Arc::new(crypto()))
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(PinnedCertificate::new(server))
            .with_client_auth_cert(vec![self.der().clone()], self.key())?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Arc::new(config).into())
    }

    /// A TLS server that presents this identity, and accepts only the certificate `client`.
    pub(crate) fn acceptor(&self, client: Vec<u8>) -> Result<TlsAcceptor, rustls::Error> {
        let mut config = ServerConfig::builder_with_provider(Arc::new(crypto()))
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(PinnedCertificate::new(client))
            .with_single_cert(vec![self.der().clone()], self.key())?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Arc::new(config).into())
    }
}

/// The cryptography for TLS. Terraform and its plugins sign with P-521, which ring does not have.
fn crypto() -> CryptoProvider {
    aws_lc_rs::default_provider()
}

/// Accepts one certificate, byte for byte. Path validation would refuse it, because it is marked as
/// an authority.
#[derive(Debug)]
struct PinnedCertificate {
    certificate: Vec<u8>,
    algorithms: WebPkiSupportedAlgorithms,
}

type Verified<T> = Result<T, rustls::Error>;

impl PinnedCertificate {
    fn new(certificate: Vec<u8>) -> Arc<Self> {
        Arc::new(Self {
            certificate,
            algorithms: crypto().signature_verification_algorithms,
        })
    }

    fn check(&self, leaf: &CertificateDer<'_>) -> Verified<()> {
        if leaf.as_ref() != self.certificate {
            return Err(rustls::Error::General(
                "its certificate does not match the one in its handshake".into(),
            ));
        }
        Ok(())
    }
}

impl ClientCertVerifier for PinnedCertificate {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Verified<ClientCertVerified> {
        self.check(leaf).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verified<HandshakeSignatureValid> {
        ServerCertVerifier::verify_tls12_signature(self, message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verified<HandshakeSignatureValid> {
        ServerCertVerifier::verify_tls13_signature(self, message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ServerCertVerifier for PinnedCertificate {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Verified<ServerCertVerified> {
        self.check(leaf).map(|()| ServerCertVerified::assertion())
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

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(super) async fn connect(
    address: PluginAddress,
    tls: Option<TlsConnector>,
) -> Result<Channel, String> {
    let connector = tower::service_fn(move |_: http::Uri| open(address.clone(), tls.clone()));
    let connected = Endpoint::from_static("http://localhost")
        .connect_with_connector(connector)
        .await;
    connected.map_err(|error| format!("connecting to it failed: {}", root_cause(&error)))
}

async fn open(
    address: PluginAddress,
    tls: Option<TlsConnector>,
) -> io::Result<TokioIo<Box<dyn Stream>>> {
    let mut stream: Box<dyn Stream> = match address {
        PluginAddress::Unix(path) => Box::new(UnixStream::connect(path).await?),
        PluginAddress::Tcp(address) => {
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

/// The message of the innermost source of an error.
pub(super) fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_server_accepts_only_the_client_that_started_it() {
        let [server, client, stranger] = [(); 3].map(|()| TlsIdentity::generate().unwrap());
        let acceptor = server.acceptor(client.der().to_vec()).unwrap();
        for (caller, is_accepted) in [(&client, true), (&stranger, false)] {
            let (near, far) = tokio::io::duplex(1 << 16);
            let connector = caller.connector(server.der().to_vec()).unwrap();
            let connect = connector.connect(HOST.try_into().unwrap(), near);
            let (_, accepted) = tokio::join!(connect, acceptor.accept(far));
            assert_eq!(accepted.is_ok(), is_accepted);
        }
    }
}
