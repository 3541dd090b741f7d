//! Encrypts and decrypts states in OpenTofu's format.
//!
//! An encrypted state is a JSON object. `encrypted_data` has a nonce followed by the state in
//! AES-GCM, and `meta` has the parameters with which each key provider has derived its key. The
//! serial and the lineage are repeated in plain text, because some backends read them.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Mutex, MutexGuard, PoisonError};

use aws_lc_rs::aead::{self, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::pbkdf2;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_terraform::encryption::{AesGcm, HashFunction, Method, Pbkdf2};
use serde::{Deserialize, Serialize};

use crate::format::origin::TfstateVersion;

const VERSION: &str = "v0";

/// The methods of one block, such as `state`, with the keys that have been derived for them. The
/// default has no methods, and leaves every text as it is.
#[derive(Default)]
pub struct StateCipher {
    methods: Vec<Method>,
    /// Deriving a key is deliberately slow, and a command reads and writes its state many times.
    keys: Mutex<Vec<DerivedKey>>,
}

struct DerivedKey {
    passphrase: String,
    parameters: KeyParameters,
    key: Vec<u8>,
}

/// The metadata of the key provider `pbkdf2`.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct KeyParameters {
    /// In base64.
    salt: String,
    iterations: NonZeroU32,
    hash_function: HashFunction,
    key_length: usize,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct EncryptedFile {
    serial: Option<u64>,
    lineage: String,
    /// Each value is JSON in base64.
    meta: BTreeMap<String, String>,
    encrypted_data: String,
    encryption_version: String,
}

/// A state in plain text.
pub(crate) struct Decrypted {
    pub(crate) text: String,
    /// Whether it was stored with the first method. Otherwise, the next apply has to write it.
    pub(crate) is_current: bool,
}

/// Why a stored state cannot be read.
pub(crate) enum DecryptionFailure {
    /// It is in plain text, which no method allows.
    NotEncrypted,
    /// It is neither a plain state nor an encrypted one.
    Damaged,
    /// No method fits, or the file was modified.
    WrongKey,
    UnknownVersion,
}

impl StateCipher {
    /// The first of `methods` encrypts, and any may decrypt.
    pub fn new(methods: Vec<Method>) -> Self {
        Self {
            methods,
            keys: Mutex::default(),
        }
    }

    /// Whether new states are encrypted.
    pub fn encrypts(&self) -> bool {
        matches!(self.methods.first(), Some(Method::AesGcm(_)))
    }

    /// Whether there is a method that only decrypts.
    pub fn has_fallback(&self) -> bool {
        self.methods.len() > 1
    }

    /// Whether there is any method, if only `unencrypted`.
    pub fn is_configured(&self) -> bool {
        !self.methods.is_empty()
    }

    pub(crate) fn decrypt(&self, stored: &str) -> Result<Decrypted, DecryptionFailure> {
        let is_plain = |method: &Method| matches!(method, Method::Unencrypted);
        let allows_plain_text = self.methods.iter().any(is_plain);
        let file: EncryptedFile = match serde_json::from_str(stored) {
            Ok(file) => file,
            // Whoever parses the plain text reports the damage.
            Err(_) if allows_plain_text => EncryptedFile::default(),
            Err(_) => return Err(DecryptionFailure::Damaged),
        };
        if file.encryption_version.is_empty() {
            if !allows_plain_text {
                return Err(DecryptionFailure::NotEncrypted);
            }
            return Ok(Decrypted {
                text: stored.to_owned(),
                is_current: !self.encrypts(),
            });
        }
        if file.encryption_version != VERSION {
            return Err(DecryptionFailure::UnknownVersion);
        }

        for (index, method) in self.methods.iter().enumerate() {
            if let Method::AesGcm(method) = method
                && let Some(text) = self.open(&file, method)
            {
                return Ok(Decrypted {
                    text,
                    is_current: index == 0,
                });
            }
        }
        Err(DecryptionFailure::WrongKey)
    }

    /// `None` unless `file` was encrypted with `method`, and has not been modified.
    fn open(&self, file: &EncryptedFile, method: &AesGcm) -> Option<String> {
        let metadata = STANDARD
            .decode(file.meta.get(&method.key.metadata_name)?)
            .ok()?;
        let key = self.key(
            &method.key.passphrase,
            &serde_json::from_slice(&metadata).ok()?,
        )?;

        let mut data = STANDARD.decode(&file.encrypted_data).ok()?;
        let (nonce, sealed) = data.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let plain = key
            .open_in_place(nonce, Aad::from(&method.aad), sealed)
            .ok()?;
        let text = String::from_utf8(plain.to_vec()).ok()?;

        // The copies of the serial and the lineage are not authenticated.
        let agrees = TfstateVersion::of_text(&text).is_none_or(|version| {
            file.serial.is_none_or(|serial| serial == version.serial)
                && (file.lineage.is_empty() || file.lineage == version.lineage)
        });
        agrees.then_some(text)
    }

    /// The text to store for a state. `None` if the system has no source of randomness.
    pub(crate) fn encrypt(&self, text: &str) -> Option<String> {
        // An empty file stands for no state.
        let (Some(Method::AesGcm(method)), false) = (self.methods.first(), text.is_empty()) else {
            return Some(text.to_owned());
        };
        let parameters = self.parameters_for_writing(&method.key)?;
        let key = self.key(&method.key.passphrase, &parameters)?;

        let mut nonce = [0; NONCE_LEN];
        getrandom::fill(&mut nonce).ok()?;
        let mut sealed = text.as_bytes().to_vec();
        let unique = Nonce::assume_unique_for_key(nonce);
        key.seal_in_place_append_tag(unique, Aad::from(&method.aad), &mut sealed)
            .ok()?;

        let version = TfstateVersion::of_text(text);
        let metadata = STANDARD.encode(serde_json::to_vec(&parameters).ok()?);
        let file = EncryptedFile {
            serial: version.as_ref().map(|version| version.serial),
            lineage: version.map(|version| version.lineage).unwrap_or_default(),
            meta: BTreeMap::from([(method.key.metadata_name.clone(), metadata)]),
            encrypted_data: STANDARD.encode([&nonce[..], &sealed].concat()),
            encryption_version: VERSION.to_owned(),
        };
        serde_json::to_string(&file).ok()
    }

    /// The parameters of a key that has been derived as `provider` says, or else a new salt. Random
    /// nonces let one key encrypt billions of files.
    fn parameters_for_writing(&self, provider: &Pbkdf2) -> Option<KeyParameters> {
        let mut salt = vec![0; provider.salt_length];
        getrandom::fill(&mut salt).ok()?;
        let new = KeyParameters {
            salt: STANDARD.encode(salt),
            iterations: provider.iterations,
            hash_function: provider.hash_function,
            key_length: provider.key_length,
        };

        let keys = self.keys();
        let known = keys.iter().find(|known| {
            let salt = known.parameters.salt.clone();
            known.passphrase == provider.passphrase
                && salt.len() == new.salt.len()
                && known.parameters
                    == KeyParameters {
                        salt,
                        ..new.clone()
                    }
        });
        Some(known.map_or(new.clone(), |known| known.parameters.clone()))
    }

    /// Derives a key. `None` if the parameters, which may come from a stored file, are not valid.
    fn key(&self, passphrase: &str, parameters: &KeyParameters) -> Option<LessSafeKey> {
        let algorithm = match parameters.key_length {
            16 => &aead::AES_128_GCM,
            24 => &aead::AES_192_GCM,
            32 => &aead::AES_256_GCM,
            _ => return None,
        };
        if parameters.iterations.get() > Pbkdf2::MAXIMUM_ITERATIONS {
            return None;
        }

        let mut keys = self.keys();
        let is_wanted =
            |known: &DerivedKey| known.passphrase == passphrase && known.parameters == *parameters;
        if !keys.iter().any(is_wanted) {
            let hash = match parameters.hash_function {
                HashFunction::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
                HashFunction::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
            };
            let salt = STANDARD.decode(&parameters.salt).ok()?;
            let mut key = vec![0; parameters.key_length];
            let secret = passphrase.as_bytes();
            pbkdf2::derive(hash, parameters.iterations, &salt, secret, &mut key);
            keys.push(DerivedKey {
                passphrase: passphrase.to_owned(),
                parameters: parameters.clone(),
                key,
            });
        }
        let derived = keys.iter().find(|known| is_wanted(known))?;
        UnboundKey::new(algorithm, &derived.key)
            .ok()
            .map(LessSafeKey::new)
    }

    fn keys(&self) -> MutexGuard<'_, Vec<DerivedKey>> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
