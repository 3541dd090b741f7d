//! The private bytes of an object from a binary provider, combined with its identity.
//!
//! An identity takes the same route as private bytes: from the record through read, plan and apply,
//! and back into the record. So it is stored inside them, and neither the engine nor the state has
//! to know about it. If there is nothing to add, the provider's bytes are stored unchanged.
//!
//! The types of the dynamic attributes that the provider has computed are stored in the same way.

use std::collections::BTreeMap;

use crate::{Name, Type};

/// Marks bytes that hold more than the provider's own. It is followed by the identity's version,
/// its JSON, the dynamic types as JSON, and the provider's bytes. Numbers are big-endian `u64`, and
/// each JSON document is prefixed with its length.
const MARK: &[u8] = b"\0pravo private 1\0";

/// An identity in the form in which it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredIdentity {
    /// The version of the identity schema that wrote it.
    pub version: u64,
    /// The attributes as JSON.
    pub json: Vec<u8>,
}

/// What is stored for a provider in addition to an object's attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Private {
    /// The provider's own bytes.
    pub bytes: Vec<u8>,
    /// The object's identity.
    pub identity: Option<StoredIdentity>,
    /// The types of the values that the provider computed for dynamic attributes.
    pub dynamic_types: BTreeMap<Name, Type>,
}

impl Private {
    /// The bytes that requests, plans and records hold.
    ///
    /// Without an identity or dynamic types, these are the provider's own bytes, unless those start
    /// with the mark and would be misread. Empty JSON stands for a missing identity. States hold
    /// this format, so it must stay readable.
    pub fn encode(self) -> Vec<u8> {
        let (version, json) = match self.identity {
            Some(identity) => (identity.version, identity.json),
            None if self.bytes.starts_with(MARK) || !self.dynamic_types.is_empty() => {
                (0, Vec::new())
            }
            None => return self.bytes,
        };
        let types = serde_json::to_vec(&self.dynamic_types).unwrap_or_default();
        let length = |text: &[u8]| (text.len() as u64).to_be_bytes();
        [
            MARK,
            &version.to_be_bytes(),
            &length(&json),
            &json,
            &length(&types),
            &types,
            &self.bytes,
        ]
        .concat()
    }

    /// The inverse of [`Private::encode`].
    pub fn decode(stored: &[u8]) -> Self {
        Self::decode_marked(stored).unwrap_or_else(|| Self {
            bytes: stored.to_vec(),
            ..Self::default()
        })
    }

    /// Decodes bytes in the format of [`MARK`]. `None` if they lack the mark or are truncated.
    fn decode_marked(stored: &[u8]) -> Option<Self> {
        let (version, rest) = stored.strip_prefix(MARK)?.split_first_chunk()?;
        let (json, rest) = split_text(rest)?;
        let (types, bytes) = split_text(rest)?;
        let identity = (!json.is_empty()).then(|| StoredIdentity {
            version: u64::from_be_bytes(*version),
            json: json.to_vec(),
        });
        Some(Self {
            bytes: bytes.to_vec(),
            identity,
            dynamic_types: serde_json::from_slice(types).unwrap_or_default(),
        })
    }
}

/// Splits off a document that is prefixed with its length, and returns it with the bytes that
/// follow.
fn split_text(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(usize::try_from(u64::from_be_bytes(*length)).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_come_back_with_and_without_an_identity() {
        let identity = Some(StoredIdentity {
            version: 3,
            json: br#"{"id":"a"}"#.to_vec(),
        });
        let lookalike = Private {
            bytes: b"inner".to_vec(),
            identity: identity.clone(),
            ..Private::default()
        }
        .encode();
        for bytes in [Vec::new(), b"{}".to_vec(), MARK.to_vec(), lookalike] {
            for (identity, dynamic_types) in [
                (None, [].into()),
                (identity.clone(), [].into()),
                (None, [("a".into(), Type::Bool)].into()),
            ] {
                let private = Private {
                    bytes: bytes.clone(),
                    identity,
                    dynamic_types,
                };
                assert_eq!(Private::decode(&private.clone().encode()), private);
            }
        }
    }

    #[test]
    fn bytes_without_an_identity_are_stored_unchanged() {
        assert_eq!(
            Private {
                bytes: b"{}".to_vec(),
                ..Private::default()
            }
            .encode(),
            b"{}"
        );
    }
}
