//! Encryption. Data is sealed with XChaCha20-Poly1305 under a random data key. A [`Keyring`] holds
//! one encrypted copy of that key for each of the user's [`Keys`]. Unencrypted data has a BLAKE3
//! checksum instead of an authentication tag.

mod keyring;
mod keys;
mod plan_key;

use chacha20poly1305::aead::{Aead as _, Payload};
use chacha20poly1305::{KeyInit as _, XChaCha20Poly1305};
use pravo_model::state::{StateError, StateErrorKind};
use zeroize::Zeroizing;

pub(crate) use keyring::Keyring;
pub use keys::{Keys, Passphrases};
pub use plan_key::PlanKey;

use crate::error::state_error;

type Key = Zeroizing<[u8; 32]>;

fn failed(error: impl std::fmt::Display) -> StateError {
    state_error(
        StateErrorKind::System,
        format!("a cryptographic operation failed: {error}"),
        "",
    )
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], StateError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(failed)?;
    Ok(bytes)
}

/// Returns a random ID of sixteen hexadecimal digits.
pub(crate) fn random_id() -> Result<String, StateError> {
    Ok(format!("{:016x}", u64::from_le_bytes(random()?)))
}

/// How bytes are protected. The context identifies the object, so one object cannot be substituted
/// for another.
#[derive(Clone)]
pub(crate) enum Seal {
    Checksum,
    Encryption(Key),
}

impl Seal {
    pub(crate) fn new_key() -> Result<Self, StateError> {
        Ok(Self::Encryption(Zeroizing::new(random()?)))
    }

    /// Returns `plain` with a checksum in front, or encrypted with a nonce in front.
    pub(crate) fn seal(&self, context: &str, plain: &[u8]) -> Result<Vec<u8>, StateError> {
        let Self::Encryption(key) = self else {
            return Ok([checksum(context, plain).as_bytes(), plain].concat());
        };
        let nonce: [u8; 24] = random()?;
        let sealed = XChaCha20Poly1305::new((&**key).into()).encrypt(
            &nonce.into(),
            Payload {
                msg: plain,
                aad: context.as_bytes(),
            },
        );
        Ok([&nonce[..], &sealed.map_err(failed)?].concat())
    }

    /// Reverses [`Self::seal`]. Returns `None` if the bytes were modified, or were sealed with
    /// another key or context.
    fn open(&self, context: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        match self {
            Self::Checksum => sealed
                .split_first_chunk()
                .filter(|(sum, plain)| checksum(context, plain) == **sum)
                .map(|(_, plain)| plain.to_vec()),
            Self::Encryption(key) => {
                let (nonce, msg) = sealed.split_first_chunk::<24>()?;
                XChaCha20Poly1305::new((&**key).into())
                    .decrypt(
                        nonce.into(),
                        Payload {
                            msg,
                            aad: context.as_bytes(),
                        },
                    )
                    .ok()
            }
        }
    }
}

fn checksum(context: &str, plain: &[u8]) -> blake3::Hash {
    blake3::keyed_hash(blake3::hash(context.as_bytes()).as_bytes(), plain)
}

/// The seal for new data, and the earlier seals that are still accepted during a key rotation.
#[derive(Clone)]
pub(crate) struct Seals {
    pub(crate) current: Seal,
    pub(crate) earlier: Vec<Seal>,
}

impl From<Seal> for Seals {
    fn from(current: Seal) -> Self {
        Self {
            current,
            earlier: Vec::new(),
        }
    }
}

impl Seals {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Seal> {
        std::iter::once(&self.current).chain(&self.earlier)
    }

    pub(crate) fn open(&self, context: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        self.all().find_map(|seal| seal.open(context, sealed))
    }
}

/// The fingerprint key for a state that does not exist yet. It is random, unless one is chosen.
#[derive(Debug)]
pub(crate) struct NewKey {
    random: [u8; 32],
    chosen: std::sync::OnceLock<[u8; 32]>,
}

impl NewKey {
    pub(crate) fn random() -> Result<Self, StateError> {
        Ok(Self {
            random: random()?,
            chosen: std::sync::OnceLock::new(),
        })
    }

    /// Uses `key` in place of the random key. Only the first choice counts.
    pub(crate) fn choose(&self, key: [u8; 32]) {
        self.chosen.get_or_init(|| key);
    }

    pub(crate) fn get(&self) -> [u8; 32] {
        *self.chosen.get().unwrap_or(&self.random)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_of_sealed_bytes_is_noticed() {
        for seal in [Seal::Checksum, Seal::new_key().unwrap()] {
            let sealed = seal.seal("one", b"value").unwrap();
            assert_eq!(seal.open("one", &sealed).unwrap(), b"value");
            assert_eq!(seal.open("another", &sealed), None);
            assert_eq!(Seal::new_key().unwrap().open("one", &sealed), None);
            for at in 0..sealed.len() {
                let mut changed = sealed.clone();
                changed[at] ^= 1;
                assert_eq!(
                    (seal.open("one", &changed), seal.open("one", &sealed[..at])),
                    (None, None)
                );
            }
        }
    }
}
