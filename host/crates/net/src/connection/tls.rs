//! TLS: which servers a connection trusts, and which client certificate it presents.

use std::sync::{Arc, LazyLock, OnceLock};

use pravo_files::Environment;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{
    WantsClientCert, verify_server_cert_signed_by_trust_anchor, verify_server_name,
};
use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, InconsistentKeys,
    RootCertStore, SignatureScheme,
};
use tokio_rustls::TlsConnector;

use crate::error::{Error, ErrorCode};

pub(crate) const HTTP1: &[u8] = b"http/1.1";
pub(crate) const HTTP2: &[u8] = b"h2";

pub(crate) static CRYPTO: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| Arc::new(crypto::aws_lc_rs::default_provider()));

/// Starts the configuration of a client that trusts the servers which `verifier` accepts.
pub(crate) fn verified_by(
    verifier: impl ServerCertVerifier + 'static,
) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, rustls::Error> {
    Ok(ClientConfig::builder_with_provider(CRYPTO.clone())
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier)))
}

/// The certificate authorities of the system. They are loaded when a connection first needs them.
#[derive(Debug)]
pub(crate) struct SystemRoots {
    environment: Environment,
    loaded: OnceLock<RootCertStore>,
}

impl SystemRoots {
    pub(crate) fn new(environment: &Environment) -> Self {
        Self {
            environment: environment.clone(),
            loaded: OnceLock::new(),
        }
    }

    fn get(&self) -> &RootCertStore {
        self.loaded.get_or_init(|| {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(crate::system::authorities(&self.environment));
            roots
        })
    }
}

/// The certificate authorities that are trusted for a server. The strings are PEM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Trust {
    System,
    SystemAnd(Arc<str>),
    Only(Arc<str>),
    Unverified,
}

impl Trust {
    /// Adds the system's authorities, if only others are trusted.
    pub(crate) fn with_system(self) -> Self {
        if let Self::Only(pem) = self {
            Self::SystemAnd(pem)
        } else {
            self
        }
    }
}

/// A client certificate with its chain, and its key.
#[derive(Clone, PartialEq, Eq)]
pub struct Identity {
    certificate: Arc<str>,
    key: Arc<str>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct TlsSettings {
    pub(crate) trust: Trust,
    /// What the user should do if the server's authority is not trusted.
    pub(crate) authority_advice: &'static str,
    pub(crate) identity: Option<Identity>,
    /// The name that is sent with SNI and that the certificate must match, if it differs from the
    /// URL's.
    pub(crate) server_name: Option<ServerName<'static>>,
    /// The protocols that are offered with ALPN.
    pub(crate) protocols: &'static [&'static [u8]],
}

/// Captures the server's certificate chain, and aborts the handshake once the server's signature
/// has been accepted.
#[derive(Debug, Default)]
pub(crate) struct CertificateProbe {
    presented: OnceLock<Vec<Vec<u8>>>,
    verified: OnceLock<()>,
}

impl CertificateProbe {
    pub(crate) fn chain(&self) -> Option<Vec<Vec<u8>>> {
        self.verified.get().and(self.presented.get()).cloned()
    }
}

impl TlsSettings {
    /// What to tell the user about a server whose authority is unknown. Providers see this too, so
    /// it has no path.
    pub(crate) fn advice(&self, roots: &SystemRoots) -> &'static str {
        let trusts_system = matches!(self.trust, Trust::System | Trust::SystemAnd(_));
        if trusts_system && crate::system::check_bundle(&roots.environment).is_err() {
            "the file that SSL_CERT_FILE names is missing, unreadable or not valid PEM"
        } else {
            self.authority_advice
        }
    }

    pub(crate) fn connector(
        &self,
        roots: &Arc<SystemRoots>,
        probe: Option<Arc<CertificateProbe>>,
    ) -> Result<TlsConnector, Error> {
        let verifier = Verifier {
            authorities: Authorities::new(&self.trust, roots)?,
            probe,
        };
        let builder =
            verified_by(verifier).map_err(|error| ErrorCode::Tls.because(error.to_string()))?;
        let mut config = match &self.identity {
            Some(identity) => builder
                .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity.certified()?))),
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = self.protocols.iter().map(|name| name.to_vec()).collect();
        Ok(Arc::new(config).into())
    }
}

impl Identity {
    /// Takes both in PEM. They are parsed when a connection is opened.
    pub fn new(certificate: &str, key: &str) -> Self {
        Self {
            certificate: certificate.into(),
            key: key.into(),
        }
    }

    fn certified(&self) -> Result<CertifiedKey, Error> {
        let key =
            private_key(&self.key).and_then(|key| CRYPTO.key_provider.load_private_key(key).ok());
        let key = key.ok_or_else(|| {
            ErrorCode::Invalid
                .because("the client key is not an unencrypted RSA, ECDSA or Ed25519 key in PEM")
        })?;
        let certified =
            CertifiedKey::new(certificates(&self.certificate, "client certificate")?, key);
        // Other problems are left to the server. Many servers accept X.509 version 1, which rustls
        // cannot parse.
        if certified.keys_match() == Err(InconsistentKeys::KeyMismatch.into()) {
            return Err(ErrorCode::Invalid.because(
                "the client certificate and key do not match: private key does not match public \
                 key",
            ));
        }
        Ok(certified)
    }
}

/// Repairs PEM that comes from YAML, variables or concatenated files. It may be indented, have a
/// literal `\n` for line breaks, or lack the line break between two blocks.
fn tidy(pem: &str) -> Vec<u8> {
    let pem = pem
        .replace("\\n", "\n")
        .replace("-----BEGIN", "\n-----BEGIN");
    pem.split(['\r', '\n'])
        .map(str::trim)
        .collect::<Vec<_>>()
        .join("\n")
        .into_bytes()
}

pub(crate) fn private_key(pem: &str) -> Option<PrivateKeyDer<'static>> {
    PrivateKeyDer::from_pem_slice(&tidy(pem)).ok()
}

pub(crate) fn certificates(pem: &str, what: &str) -> Result<Vec<CertificateDer<'static>>, Error> {
    let found = CertificateDer::pem_slice_iter(&tidy(pem))
        .collect::<Result<Vec<_>, _>>()
        .ok()
        .filter(|found| !found.is_empty());
    found.ok_or_else(|| {
        ErrorCode::Invalid.because(format!("the {what} is not a certificate in PEM"))
    })
}

/// A [`Trust`], parsed.
#[derive(Debug)]
struct Authorities {
    trust: Trust,
    certificates: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    system: Arc<SystemRoots>,
}

impl Authorities {
    fn new(trust: &Trust, system: &Arc<SystemRoots>) -> Result<Self, Error> {
        let certificates = match trust {
            Trust::SystemAnd(pem) | Trust::Only(pem) => certificates(pem, "certificate authority")?,
            Trust::System | Trust::Unverified => Vec::new(),
        };
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(certificates.iter().cloned());
        Ok(Self {
            trust: trust.clone(),
            certificates,
            roots,
            system: system.clone(),
        })
    }

    /// Checks that the server's certificate `leaf` leads to a trusted authority and is valid for
    /// `name`.
    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if self.trust == Trust::Unverified {
            return Ok(ServerCertVerified::assertion());
        }

        let parsed = ParsedCertificate::try_from(leaf)?;
        let signed_by = |roots| {
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                roots,
                chain,
                now,
                CRYPTO.signature_verification_algorithms.all,
            )
        };

        // The configured authorities come first, and one of them may be the server's own
        // certificate. The system's are loaded only if they are needed.
        let outcome = match signed_by(&self.roots) {
            Err(error)
                if lacks_issuer(&error)
                    && self.certificates.iter().any(|pinned| pinned == leaf) =>
            {
                Ok(())
            }
            Err(error) if lacks_issuer(&error) && !matches!(self.trust, Trust::Only(_)) => {
                signed_by(self.system.get())
            }
            outcome => outcome,
        };
        outcome.map_err(|error| {
            if lacks_issuer(&error) {
                CertificateError::UnknownIssuer.into()
            } else {
                error
            }
        })?;

        verify_server_name(&parsed, name)?;
        Ok(ServerCertVerified::assertion())
    }
}

/// Whether verification has failed only because the certificate leads to no trusted authority.
///
/// webpki checks dates first. `Other` usually means that the server's certificate is marked as a
/// CA, which is what `openssl req -x509` does.
fn lacks_issuer(error: &rustls::Error) -> bool {
    matches!(
        error,
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer
                | CertificateError::BadSignature
                | CertificateError::Other(_)
        )
    )
}

#[derive(Debug)]
struct Verifier {
    authorities: Authorities,
    probe: Option<Arc<CertificateProbe>>,
}

type Signed = Result<HandshakeSignatureValid, rustls::Error>;

impl Verifier {
    /// Decides on the signature of a handshake. With a probe, an accepted signature ends the
    /// handshake.
    fn verified(&self, signed: Signed) -> Signed {
        // If any certificate is accepted, a signature proves nothing. Besides, signatures cannot be
        // checked for X.509 version 1 or short keys.
        let valid = if self.authorities.trust == Trust::Unverified {
            HandshakeSignatureValid::assertion()
        } else {
            signed?
        };
        let Some(probe) = &self.probe else {
            return Ok(valid);
        };
        probe.verified.get_or_init(|| ());
        Err(CertificateError::ApplicationVerificationFailure.into())
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some(probe) = &self.probe {
            probe.presented.get_or_init(|| {
                std::iter::once(leaf)
                    .chain(chain)
                    .map(|certificate| certificate.to_vec())
                    .collect()
            });
        }
        self.authorities.verify(leaf, chain, name, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Signed {
        self.verified(crypto::verify_tls12_signature(
            message,
            leaf,
            signature,
            &CRYPTO.signature_verification_algorithms,
        ))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Signed {
        self.verified(crypto::verify_tls13_signature(
            message,
            leaf,
            signature,
            &CRYPTO.signature_verification_algorithms,
        ))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        CRYPTO.signature_verification_algorithms.supported_schemes()
    }
}
