//! Objects as they were when they were imported. The history keeps only the last version that a transaction wrote, so it loses them if the
//! same apply goes on to update them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Address;
use crate::state::{Object, TransactionId};

const PREFIX: &str = "imported objects 1 of transaction ";

/// Format 1: JSON in an annotation per transaction. Addresses are those that the records have after the transaction's moves.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedObjects(pub BTreeMap<Address, Object>);

impl ImportedObjects {
    /// The store drops an annotation whose name ends with a transaction's number when it prunes that transaction.
    pub fn annotation_name(transaction: TransactionId) -> String {
        format!("{PREFIX}{transaction}")
    }

    /// Whether an annotation has this format.
    pub fn is_annotation(name: &str) -> bool {
        name.starts_with(PREFIX)
    }

    /// `None` if the bytes are not in this format.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok()
    }

    /// `None` if the attributes of an object are not text.
    pub fn encode(&self) -> Option<Vec<u8>> {
        serde_json::to_vec(self).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let stored = br#"{"app.\"a-b\"":{"attributes":"{\"id\":\"x\"}","schema_version":2}}"#;
        let object = Object { attributes: br#"{"id":"x"}"#.to_vec(), schema_version: 2, private: Vec::new(), sensitive: Vec::new() };
        let objects = ImportedObjects([(r#"app."a-b""#.parse().unwrap(), object)].into());
        assert_eq!(objects.encode().unwrap(), stored);
        assert_eq!(ImportedObjects::decode(stored), Some(objects));
        assert_eq!(ImportedObjects::annotation_name(TransactionId(7)), "imported objects 1 of transaction 7");
    }
}
