//! `tls_private_key`, as a resource and as an ephemeral.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{
    Attr, Attributes, Diagnostic, DiagnosticExt, Ephemeral, Json, Object, Opened, Resource, Result,
    Value, serde_json,
};

use crate::encoding::{Fallible, failure, text};
use crate::key::{Key, openssh};
use crate::public_key::PublicForms;
use crate::validate::choice;
use crate::{Context, Settings};

/// A new private key that is never stored.
#[derive(Attributes)]
#[pravo(name = "tls_private_key")]
pub struct KeyPair {
    /// `RSA`, `ECDSA` or `ED25519`.
    #[pravo(required, replace, validate = choice(&["RSA", "ECDSA", "ED25519"]))]
    algorithm: Attr<String>,
    /// The size of an RSA key, in bits.
    #[pravo(optional, default = 2048, replace)]
    rsa_bits: Attr<i64>,
    /// The curve of an ECDSA key: `P224` (the default), `P256`, `P384` or `P521`.
    #[pravo(optional, default = "P224", replace, validate = choice(&["P224", "P256", "P384", "P521"]))]
    ecdsa_curve: Attr<String>,
    /// The key in PEM: PKCS #1 for RSA, SEC 1 for ECDSA, PKCS #8 for Ed25519.
    #[pravo(computed, sensitive)]
    private_key_pem: Attr<String>,
    /// The key in PKCS #8.
    #[pravo(computed, sensitive)]
    private_key_pem_pkcs8: Attr<String>,
    /// The key in OpenSSH format. Empty for the curve P224.
    #[pravo(computed, sensitive)]
    private_key_openssh: Attr<String>,
    #[pravo(flatten)]
    public: PublicForms,
}

/// A private key. It is stored in the state.
#[derive(Resource)]
#[pravo(name = "tls_private_key", version = 1, repeatable, timeout = "30m")]
pub struct PrivateKey {
    #[pravo(flatten)]
    pair: KeyPair,
    /// The SHA-1 hash of the public key.
    #[pravo(computed)]
    id: Attr<String>,
}

impl KeyPair {
    fn generate(self) -> Result<PrivateKey> {
        let key = Key::generate(
            text(&self.algorithm),
            self.rsa_bits.known().copied().unwrap_or_default(),
            text(&self.ecdsa_curve),
        );
        Ok(key
            .and_then(|key| self.with_key(&key))
            .map_err(failure("Unable to generate Key from configuration"))?)
    }

    fn with_key(self, key: &Key) -> Fallible<PrivateKey> {
        let (public, id) = PublicForms::of(key)?;
        let [private_key_pem, private_key_pem_pkcs8, private_key_openssh] =
            [key.to_pem()?, key.to_pkcs8()?, openssh::write(key)?].map(Attr::Known);
        Ok(PrivateKey {
            pair: Self {
                private_key_pem,
                private_key_pem_pkcs8,
                private_key_openssh,
                public,
                ..self
            },
            id,
        })
    }
}

impl Ephemeral for KeyPair {
    type Configuration = Settings;

    fn open(config: Self, _: &Context<'_>) -> Result<Opened<Self>> {
        Ok(config.generate()?.pair.into())
    }
}

impl Resource for PrivateKey {
    type Configuration = Settings;

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn create(planned: Self, _: &Context<'_>) -> Result<Self> {
        planned.pair.generate()
    }

    /// Version 0 lacked some forms of the key.
    fn upgrade(version: u64, stored: serde_json::Value) -> Result<serde_json::Value> {
        if version != 0 {
            return Err(Diagnostic::error(
                "Unable to Upgrade Resource State",
                format!("Version {version} is newer than this provider."),
            )
            .into());
        }
        let pair = KeyPair::from_value(&Value::from_json(&stored)?)?;
        let pem = pair.private_key_pem.clone();
        let mut upgraded = Key::from_pem(text(&pem))
            .and_then(|key| pair.with_key(&key))
            .map_err(failure("Unable to parse key from state"))?;
        upgraded.pair.private_key_pem = pem;
        if upgraded
            .pair
            .private_key_openssh
            .known()
            .is_some_and(String::is_empty)
        {
            upgraded.pair.private_key_openssh = Attr::Null;
        }
        Ok(upgraded.to_value().to_json()?)
    }
}
