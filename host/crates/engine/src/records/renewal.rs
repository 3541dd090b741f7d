//! Types whose objects become due as time passes, such as certificates and leases. Every plan reads
//! them.
//!
//! Components declare this in their schema. Binary providers cannot, so their types are recognised
//! by `hints::renewal`. Any type also counts once it has planned a change when neither the
//! configuration nor the object had changed.

use std::collections::BTreeSet;

use pravo_model::state::{AnnotationKey, StateError, StateView};

/// The types that were seen to renew, as provider package and type name.
pub(crate) type RenewingTypes = BTreeSet<(String, String)>;

/// Reads the types that earlier plans have seen to renew.
pub(crate) fn observed(state: &dyn StateView) -> Result<RenewingTypes, StateError> {
    Ok(AnnotationKey::RenewingTypes
        .read_json(state)?
        .unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_annotation_is_read_and_written() {
        let fixture = r#"[["pravo.dev/providers/hashicorp/vault","vault_token"]]"#;
        let value: RenewingTypes = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&value).unwrap(), fixture);
    }
}
