//! Who has signed a component.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sigstore_verify::crypto::{SigningScheme, VerificationKey};
use sigstore_verify::types::{DerPublicKey, SignatureBytes};

use crate::ContentHash;
use crate::binaries::error::printable;

/// A signer, as the lock file pins it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "a signer must have a valid key, or an identity and an issuer"
)]
pub enum Signer {
    /// The holder of a key.
    Key {
        /// The whole key, so that whoever has the lock file can verify with it.
        key: PublicKey,
    },
    /// Whoever had a certificate for an identity.
    Keyless {
        /// An email address, or the URL of a workflow.
        identity: String,
        /// The OpenID Connect provider that vouched for it.
        issuer: String,
    },
}

impl fmt::Display for Signer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key { key } => write!(f, "the key {}", ContentHash::of(&key.der)),
            Self::Keyless { identity, issuer } => {
                write!(f, "{} (issuer {})", printable(identity), printable(issuer))
            }
        }
    }
}

/// A public key of a supported algorithm. It is stored as its `SubjectPublicKeyInfo` in base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PublicKey {
    der: Vec<u8>,
}

impl PublicKey {
    pub(super) fn from_pem(text: &str) -> Result<Self, String> {
        // The parser's message is left out, because the file may be the private key.
        Self::new(
            &DerPublicKey::from_pem(text)
                .map_err(|_| "it is not a public key in PEM format, such as cosign.pub")?,
        )
    }

    fn new(key: &DerPublicKey) -> Result<Self, String> {
        VerificationKey::from_spki(key).map_err(|error| error.to_string())?;
        Ok(Self {
            der: key.as_bytes().to_vec(),
        })
    }

    /// Whether `signature` is a valid signature of `message` by this key, in any scheme that cosign
    /// uses.
    pub(super) fn has_signed(&self, message: &[u8], signature: &SignatureBytes) -> bool {
        let key = DerPublicKey::new(self.der.clone());
        // Depending on its version and options, cosign uses these instead of the usual scheme of
        // such a key.
        let others = [SigningScheme::Ed25519Ph, SigningScheme::EcdsaP384Sha256]
            .map(|scheme| VerificationKey::from_spki_with_scheme(&key, scheme));
        [VerificationKey::from_spki(&key)]
            .into_iter()
            .chain(others)
            .flatten()
            .any(|key| key.verify(message, signature).is_ok())
    }
}

impl TryFrom<String> for PublicKey {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::new(&DerPublicKey::new(
            STANDARD.decode(text).map_err(|error| error.to_string())?,
        ))
    }
}

impl From<PublicKey> for String {
    fn from(key: PublicKey) -> Self {
        STANDARD.encode(key.der)
    }
}
