//! How OpenTofu encrypts a project's state and plans, with all values known.
//!
//! `config::encryption` reads the block, and `tree::encryption` evaluates it. The cryptography is in
//! the crate `pravo-tfstate`. None of these types implements `Debug`, because they hold passphrases.

use std::num::NonZeroU32;

/// The variable that adds to the `encryption` block, or takes its place.
pub const VARIABLE: &str = "TF_ENCRYPTION";

/// The code of the errors about encryption.
pub const CODE: &str = "terraform.encryption";

/// In each list, the first method encrypts, and any method may decrypt. An empty list means that
/// nothing is configured.
#[derive(Clone, Default)]
pub struct Encryption {
    pub state: Vec<Method>,
    pub plan: Vec<Method>,
    /// The methods of all blocks in `remote_state_data_sources`.
    pub remote_states: Vec<Method>,
}

#[derive(Clone)]
pub enum Method {
    Unencrypted,
    AesGcm(AesGcm),
}

/// The method `aes_gcm`.
#[derive(Clone)]
pub struct AesGcm {
    pub key: Pbkdf2,
    /// Additional data that is authenticated, but not stored.
    pub aad: Vec<u8>,
}

/// The key provider `pbkdf2`.
#[derive(Clone)]
pub struct Pbkdf2 {
    /// The name under which an encrypted file stores the salt and the other parameters.
    pub metadata_name: String,
    pub passphrase: String,
    pub iterations: NonZeroU32,
    pub key_length: usize,
    pub salt_length: usize,
    pub hash_function: HashFunction,
}

#[derive(Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum HashFunction {
    Sha256,
    Sha512,
}

impl Method {
    /// `None` for the method `unencrypted`.
    pub fn passphrase(&self) -> Option<&str> {
        match self {
            Self::Unencrypted => None,
            Self::AesGcm(method) => Some(&method.key.passphrase),
        }
    }
}

impl Pbkdf2 {
    /// The most iterations that a block or a stored file may ask for, which take about a minute.
    pub const MAXIMUM_ITERATIONS: u32 = 100_000_000;
    /// The lengths of AES keys, in bytes.
    pub const KEY_LENGTHS: [usize; 3] = [16, 24, 32];
}
