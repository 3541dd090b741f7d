//! The certificate authority of one gateway. Its key never leaves memory, and only that gateway's
//! process trusts it.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::server::NoServerSessionStorage;
use rustls::{NamedGroup, ServerConfig};

use crate::connection::tls::{CRYPTO, HTTP1};
use crate::error::{Error, ErrorCode};
use crate::lock;

/// If there are more certificates than this, all are forgotten.
const MAX_CERTIFICATES: usize = 1_024;

pub(super) struct CertificateAuthority {
    issuer: Issuer<'static, KeyPair>,
    pem: String,
    /// The key of all server certificates.
    server_key: KeyPair,
    servers: Mutex<HashMap<String, Arc<ServerConfig>>>,
}

impl CertificateAuthority {
    pub(super) fn new() -> Result<Self, Error> {
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name = subject("pravo gateway authority");
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let generate = || KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(failed);
        let key = generate()?;
        let pem = parameters.self_signed(&key).map_err(failed)?.pem();
        Ok(Self {
            issuer: Issuer::new(parameters, key),
            pem,
            server_key: generate()?,
            servers: Mutex::default(),
        })
    }

    pub(super) fn pem(&self) -> &str {
        &self.pem
    }

    /// The TLS settings of a server with this name or address.
    pub(super) fn server(&self, name: &str) -> Result<Arc<ServerConfig>, Error> {
        if let Some(known) = lock(&self.servers).get(name) {
            return Ok(known.clone());
        }
        let server = Arc::new(self.issue(name)?);
        let mut servers = lock(&self.servers);
        if servers.len() >= MAX_CERTIFICATES {
            servers.clear();
        }
        servers.insert(name.to_owned(), server.clone());
        Ok(server)
    }

    fn issue(&self, name: &str) -> Result<ServerConfig, Error> {
        let mut parameters =
            CertificateParams::new([name.trim_matches(['[', ']']).to_owned()]).map_err(failed)?;
        parameters.distinguished_name = subject("pravo gateway");
        parameters.serial_number = Some(fastrand::u64(1..).into());
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        parameters.use_authority_key_identifier_extension = true;
        let certificate = parameters
            .signed_by(&self.server_key, &self.issuer)
            .map_err(failed)?;
        let key = PrivatePkcs8KeyDer::from(self.server_key.serialize_der());

        // rustls would prefer P-384 to the key that a client has sent. That takes another round,
        // and older releases of Go then need tens of milliseconds for each connection.
        let mut crypto = CryptoProvider::clone(&CRYPTO);
        crypto
            .kx_groups
            .retain(|group| group.name() != NamedGroup::secp384r1);
        let builder = ServerConfig::builder_with_provider(crypto.into())
            .with_safe_default_protocol_versions()
            .map_err(failed)?;
        let mut config = builder
            .with_no_client_auth()
            .with_single_cert(vec![certificate.into()], key.into())
            .map_err(failed)?;
        config.alpn_protocols = vec![HTTP1.to_vec()];
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(config)
    }
}

fn subject(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common_name);
    name
}

fn failed(error: impl std::fmt::Display) -> Error {
    ErrorCode::Other.because(format!("the gateway cannot create a certificate: {error}"))
}

#[cfg(test)]
mod tests {
    use rustls::crypto::aws_lc_rs::kx_group::{SECP256R1, SECP384R1, X25519};
    use rustls::{ClientConfig, ClientConnection, HandshakeKind, RootCertStore, ServerConnection};

    use super::*;

    #[test]
    fn the_first_key_of_an_older_client_is_accepted() {
        let crypto = CryptoProvider {
            kx_groups: vec![X25519, SECP256R1, SECP384R1],
            ..CryptoProvider::clone(&CRYPTO)
        };
        let config = ClientConfig::builder_with_provider(crypto.into())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth();
        let mut client =
            ClientConnection::new(config.into(), "a.test".try_into().unwrap()).unwrap();
        let mut server = ServerConnection::new(
            CertificateAuthority::new()
                .unwrap()
                .server("a.test")
                .unwrap(),
        )
        .unwrap();
        let mut hello = Vec::new();
        client.write_tls(&mut hello).unwrap();
        server.read_tls(&mut hello.as_slice()).unwrap();
        server.process_new_packets().unwrap();
        assert_eq!(server.handshake_kind(), Some(HandshakeKind::Full));
    }
}
