//! `tls_public_key`, as a data source and as an ephemeral.

use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine as _};
use md5::Md5;
use pravo_sdk::{Attr, Attributes, DataSource, Diagnostics, Ephemeral, Opened, Result};
use sha2::{Digest, Sha256};
use x509_cert::der::Encode;

use crate::encoding::{Fallible, failure, id_of, text, to_pem};
use crate::key::{Key, openssh};
use crate::{Context, Settings, validate};

/// A public key in its usual forms.
#[derive(Attributes)]
pub struct PublicForms {
    /// The public key in PEM format.
    #[pravo(computed)]
    public_key_pem: Attr<String>,
    /// The public key as a line of `authorized_keys`. Empty for the curve P224.
    #[pravo(computed)]
    public_key_openssh: Attr<String>,
    /// OpenSSH's MD5 fingerprint, `aa:bb:…`. Empty for the curve P224.
    #[pravo(computed)]
    public_key_fingerprint_md5: Attr<String>,
    /// OpenSSH's fingerprint, `SHA256:…`. Empty for the curve P224.
    #[pravo(computed)]
    public_key_fingerprint_sha256: Attr<String>,
}

impl PublicForms {
    /// The forms, and the key's id.
    pub fn of(key: &Key) -> Fallible<(Self, Attr<String>)> {
        let der = key.public()?.to_der()?;
        let ssh = openssh::public(key).map(|(name, blob)| {
            [
                format!("{name} {}\n", BASE64_STANDARD.encode(&blob)),
                Md5::digest(&blob)
                    .chunks(1)
                    .map(hex::encode)
                    .collect::<Vec<_>>()
                    .join(":"),
                format!(
                    "SHA256:{}",
                    BASE64_STANDARD_NO_PAD.encode(Sha256::digest(&blob))
                ),
            ]
        });
        let [
            public_key_openssh,
            public_key_fingerprint_md5,
            public_key_fingerprint_sha256,
        ] = ssh.unwrap_or_default().map(Attr::Known);
        let public_key_pem = to_pem("PUBLIC KEY", &der).into();
        Ok((
            Self {
                public_key_pem,
                public_key_openssh,
                public_key_fingerprint_md5,
                public_key_fingerprint_sha256,
            },
            id_of(&der).into(),
        ))
    }
}

/// Derives the public key from a private key, which is given in either PEM or OpenSSH format.
#[derive(DataSource)]
#[pravo(name = "tls_public_key")]
pub struct PublicKey {
    /// The private key in PEM format.
    #[pravo(optional, sensitive)]
    private_key_pem: Attr<String>,
    /// The private key in OpenSSH format.
    #[pravo(optional, sensitive)]
    private_key_openssh: Attr<String>,
    /// `RSA`, `ECDSA` or `ED25519`.
    #[pravo(computed)]
    algorithm: Attr<String>,
    /// The SHA-1 hash of the public key.
    #[pravo(computed)]
    id: Attr<String>,
    #[pravo(flatten)]
    public: PublicForms,
}

impl DataSource for PublicKey {
    type Configuration = Settings;

    const PURE: bool = true;

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        validate::either(
            [
                ("private_key_pem", &config.private_key_pem),
                ("private_key_openssh", &config.private_key_openssh),
            ],
            diagnostics,
        );
    }

    fn read(config: Self, _: &Context<'_>) -> Result<Self> {
        let key = config.private_key_pem.known().map_or_else(
            || openssh::read(text(&config.private_key_openssh)),
            |pem| Key::from_pem(pem),
        );
        let key = key.map_err(failure("Unable to parse private key"))?;
        let (public, id) = PublicForms::of(&key).map_err(failure("Unable to encode public key"))?;
        Ok(Self {
            algorithm: key.algorithm().into(),
            id,
            public,
            ..config
        })
    }
}

impl Ephemeral for PublicKey {
    type Configuration = Settings;

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        DataSource::validate(config, diagnostics);
    }

    fn open(config: Self, context: &Context<'_>) -> Result<Opened<Self>> {
        Self::read(config, context).map(Opened::from)
    }
}
