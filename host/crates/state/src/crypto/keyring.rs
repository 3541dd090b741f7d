//! Data keys, encrypted once for each of the user's secrets.

use argon2::{Algorithm, Argon2, Params, Version};
use pravo_model::state::StateError;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{Key, Seal, Seals, failed, random};
use crate::codec::{Decoder, Encoder};

/// The Argon2id parameters that OWASP recommends. They are part of the format.
const MEMORY_KIB: u32 = 19 * 1024;
const PASSES: u32 = 2;

const CONTEXT: &str = "pravo keyring 1";

/// A state's data keys. Each slot has all of them, encrypted with one of the user's secrets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Keyring {
    salt: [u8; 16],
    slots: Vec<Vec<u8>>,
}

impl Keyring {
    pub(super) fn new(seals: &Seals, secrets: &[&[u8]]) -> Result<Self, StateError> {
        let mut encoder = Encoder::default();
        encoder.list(&seals.all().collect::<Vec<_>>(), |encoder, seal| {
            let key = match seal {
                Seal::Encryption(key) => Some(**key),
                Seal::Checksum => None,
            };
            encoder.option(key, Encoder::array);
        });
        let plain = Zeroizing::new(encoder.finish());

        let salt = random()?;
        let slots = secrets
            .iter()
            .map(|secret| derive(secret, &salt)?.seal(CONTEXT, &plain))
            .collect::<Result<_, _>>()?;
        Ok(Self { salt, slots })
    }

    /// Derives the key that opens a secret's slot. This is deliberately slow.
    pub(super) fn stretch(&self, secret: &[u8]) -> Result<Seal, StateError> {
        derive(secret, &self.salt)
    }

    pub(super) fn slots(&self) -> usize {
        self.slots.len()
    }

    /// Counts the slots that none of the stretched secrets in `seals` opens.
    pub(super) fn slots_beyond(&self, seals: &[Seal]) -> usize {
        self.slots
            .iter()
            .filter(|slot| {
                seals
                    .iter()
                    .all(|seal| seal.open(CONTEXT, slot).map(Zeroizing::new).is_none())
            })
            .count()
    }

    /// Decrypts the data keys with a stretched secret. Returns `None` if it opens none of the
    /// slots.
    pub(super) fn open(&self, seal: &Seal) -> Result<Option<Seals>, StateError> {
        let Some(plain) = self
            .slots
            .iter()
            .find_map(|slot| seal.open(CONTEXT, slot))
            .map(Zeroizing::new)
        else {
            return Ok(None);
        };

        let keys = Decoder::new(&plain)
            .list(|decoder| decoder.option(|decoder| decoder.array().map(Zeroizing::new)))
            .map_err(failed)?;
        let mut seals = keys
            .into_iter()
            .map(|key| key.map_or(Seal::Checksum, Seal::Encryption));
        Ok(seals.next().map(|current| Seals {
            current,
            earlier: seals.collect(),
        }))
    }
}

fn derive(secret: &[u8], salt: &[u8; 16]) -> Result<Seal, StateError> {
    let mut key = Key::default();
    let params = Params::new(MEMORY_KIB, PASSES, 1, None).map_err(failed)?;
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
        .hash_password_into(secret, salt, key.as_mut())
        .map_err(failed)?;
    Ok(Seal::Encryption(key))
}
