//! Verifies a server's certificate against the authorities that the user configured. It accepts
//! what OpenSSL-based tools accept.

mod certificate;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, RootCertStore, SignatureScheme};

use self::certificate::Certificate;

/// Which properties of the server's certificate are verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    Nothing,
    Authority,
    /// The authority and the host name.
    Full,
}

#[derive(Debug)]
pub struct Verifier {
    check: Check,
    roots: RootCertStore,
    /// The authorities that the user configured. Only these can sign the kinds of certificate that
    /// OpenSSL accepts and browsers do not.
    own_authorities: Vec<Certificate>,
    algorithms: WebPkiSupportedAlgorithms,
}

type Verdict<T> = Result<T, rustls::Error>;

impl Verifier {
    pub fn new(
        check: Check,
        own: Vec<CertificateDer<'static>>,
        system: Vec<CertificateDer<'static>>,
        provider: &CryptoProvider,
    ) -> Self {
        let own_authorities = own.iter().filter_map(Certificate::parse).collect();
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(own.into_iter().chain(system));
        Self {
            check,
            roots,
            own_authorities,
            algorithms: provider.signature_verification_algorithms,
        }
    }

    /// Verifies a handshake that is signed with the key of a version 1 certificate. Returns `None`
    /// for other certificates.
    fn version_1_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Option<Verdict<HandshakeSignatureValid>> {
        let certificate = Certificate::parse(by).filter(Certificate::is_version_1)?;
        let algorithms = self
            .algorithms
            .mapping
            .iter()
            .filter(|(scheme, _)| *scheme == signed.scheme)
            .flat_map(|(_, algorithms)| *algorithms);
        let is_valid = certificate.has_signed(message, signed.signature(), algorithms);
        Some(
            is_valid
                .then(HandshakeSignatureValid::assertion)
                .ok_or_else(|| CertificateError::BadSignature.into()),
        )
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Verdict<ServerCertVerified> {
        if self.check == Check::Nothing {
            return Ok(ServerCertVerified::assertion());
        }

        let strictly = ParsedCertificate::try_from(own).and_then(|own| {
            verify_server_cert_signed_by_trust_anchor(
                &own,
                &self.roots,
                chain,
                now,
                self.algorithms.all,
            )?;
            if self.check == Check::Full {
                verify_server_name(&own, name)
            } else {
                Ok(())
            }
        });

        // A certificate that webpki rejects gets a second chance if it is of a kind that OpenSSL
        // accepts, but only against the authorities that the user configured.
        let informal = Certificate::parse(own)
            .filter(|own| own.is_informal() && !self.own_authorities.is_empty());
        match (strictly, informal) {
            (Err(_), Some(own)) => {
                let chain: Vec<Certificate> = chain.iter().filter_map(Certificate::parse).collect();
                own.verify(&chain, &self.own_authorities, now, self.algorithms.all)?;
                if self.check == Check::Full && !own.is_valid_for_name(name) {
                    return Err(CertificateError::NotValidForName.into());
                }
            }
            (verdict, _) => verdict?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        self.version_1_signature(message, by, signed)
            .unwrap_or_else(|| verify_tls12_signature(message, by, signed, &self.algorithms))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Verdict<HandshakeSignatureValid> {
        self.version_1_signature(message, by, signed)
            .unwrap_or_else(|| verify_tls13_signature(message, by, signed, &self.algorithms))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
