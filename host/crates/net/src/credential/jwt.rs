//! Signs the JSON Web Tokens that are exchanged for access tokens.

use std::time::SystemTime;

use aws_lc_rs::rand::{self, SystemRandom};
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, RSA_PKCS1_SHA256, RsaKeyPair,
};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::connection::tls::private_key;

/// In seconds. Some servers accept no more than three minutes.
const LIFETIME: u64 = 180;

/// The JSON key of a Google service account. Its `token_uri` is ignored, because only the approved
/// endpoint counts.
#[derive(Deserialize)]
struct ServiceAccount {
    client_email: String,
    private_key: String,
    private_key_id: Option<String>,
}

enum KeyPair {
    Rsa(RsaKeyPair),
    P256(EcdsaKeyPair),
}

pub(super) struct SigningKey {
    pair: KeyPair,
    pub(super) id: Option<String>,
    /// The address of the service account that the key belongs to.
    account: Option<String>,
}

impl SigningKey {
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        if !text.trim_start().starts_with('{') {
            return Ok(Self {
                pair: KeyPair::parse(text)?,
                id: None,
                account: None,
            });
        }
        let account: ServiceAccount = serde_json::from_str(text)
            .map_err(|_| "it is not JSON with client_email and private_key")?;
        Ok(Self {
            pair: KeyPair::parse(&account.private_key)?,
            id: account.private_key_id,
            account: Some(account.client_email),
        })
    }

    pub(super) fn is_service_account(&self) -> bool {
        self.account.is_some()
    }

    /// Completes the claims, and returns the signed token.
    pub(super) fn sign(
        &self,
        mut claims: Map<String, Value>,
        now: SystemTime,
    ) -> Result<String, &'static str> {
        match (&self.account, claims.get("iss").cloned()) {
            // For Google, a subject is a user to impersonate. RFC 7523 requires one.
            (Some(account), _) => claims.entry("iss").or_insert(account.as_str().into()),
            (None, Some(issuer)) => claims.entry("sub").or_insert(issuer),
            (None, None) => return Err("the JWT has no issuer; set claims: iss"),
        };

        let now = now
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs();
        let mut nonce = [0; 16];
        rand::fill(&mut nonce).map_err(|_| "the system has no randomness")?;
        claims.extend(
            [
                ("iat", json!(now)),
                ("exp", json!(now + LIFETIME)),
                ("jti", json!(base64(nonce))),
            ]
            .map(|(name, value)| (name.into(), value)),
        );

        let header = [
            ("alg", Some(self.pair.algorithm())),
            ("typ", Some("JWT")),
            ("kid", self.id.as_deref()),
        ];
        let header: Value = header
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
            .collect();
        let signed = format!(
            "{}.{}",
            base64(header.to_string()),
            base64(Value::Object(claims).to_string())
        );
        let signature = self.pair.sign(signed.as_bytes()).ok_or("signing failed")?;
        Ok(format!("{signed}.{}", base64(signature)))
    }
}

impl KeyPair {
    fn parse(pem: &str) -> Result<Self, &'static str> {
        let pair = private_key(pem).and_then(|key| {
            let der = key.secret_der();
            let rsa = RsaKeyPair::from_pkcs8(der)
                .or_else(|_| RsaKeyPair::from_der(der))
                .map(Self::Rsa);
            rsa.or_else(|_| {
                EcdsaKeyPair::from_private_key_der(&ECDSA_P256_SHA256_FIXED_SIGNING, der)
                    .map(Self::P256)
            })
            .ok()
        });
        pair.ok_or(
            "it is not an unencrypted key in PEM, either RSA with at least 2048 bits or ECDSA \
             with P-256",
        )
    }

    fn algorithm(&self) -> &'static str {
        match self {
            Self::Rsa(_) => "RS256",
            Self::P256(_) => "ES256",
        }
    }

    fn sign(&self, message: &[u8]) -> Option<Vec<u8>> {
        match self {
            Self::Rsa(pair) => {
                let mut signature = vec![0; pair.public_modulus_len()];
                pair.sign(
                    &RSA_PKCS1_SHA256,
                    &SystemRandom::new(),
                    message,
                    &mut signature,
                )
                .ok()
                .map(|()| signature)
            }
            Self::P256(pair) => pair
                .sign(&SystemRandom::new(), message)
                .ok()
                .map(|signature| signature.as_ref().to_vec()),
        }
    }
}

fn base64(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}
