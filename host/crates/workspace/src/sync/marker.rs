//! The mark on a Terraform state that pravo keeps current.
//!
//! It is the build metadata of `terraform_version`: `1.0.0+pravo.TRANSACTION.BEGUN`. Terraform accepts
//! that, and replaces it whenever it writes the state itself. A reader that may read nothing but the
//! state can see it too.

use pravo_model::state::{StateError, StateView, TransactionRecord};
use serde::Deserialize;

use super::SyncSetting;
use crate::tfstate::format::TERRAFORM_VERSION;

/// The version for an export of the state after this transaction.
pub(super) fn version(transaction: &TransactionRecord) -> String {
    format!(
        "{TERRAFORM_VERSION}+pravo.{}.{}",
        transaction.id, transaction.begun
    )
}

fn marked_version(text: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Header {
        terraform_version: String,
    }

    let Header { terraform_version } = serde_json::from_str(text).ok()?;
    terraform_version
        .contains("+pravo.")
        .then_some(terraform_version)
}

/// Whether pravo has written this state, and writes it again with each change.
pub(crate) fn is_kept_current(text: &str) -> bool {
    marked_version(text).is_some()
}

/// Whether it was written from one of the transactions in `view` since the last recorded write. That
/// is not so if either state was restored from a backup.
pub(crate) fn is_written_from(text: &str, view: &dyn StateView) -> Result<bool, StateError> {
    let Some(marked) = marked_version(text) else {
        return Ok(false);
    };
    let recorded = SyncSetting::read(view)?.map_or(0, |setting| setting.transaction);
    Ok(view
        .transactions()?
        .iter()
        .any(|transaction| transaction.id >= recorded && version(transaction) == marked))
}

/// The same state without the mark, if it has one.
pub(super) fn removed(text: &str) -> Option<String> {
    Some(text.replacen(&marked_version(text)?, TERRAFORM_VERSION, 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_written_and_removed() {
        let transaction = TransactionRecord {
            id: 4,
            begun: 1_798_000_000,
            ..TransactionRecord::default()
        };
        let text = r#"{"terraform_version": "1.0.0+pravo.4.1798000000"}"#;
        assert_eq!(marked_version(text), Some(version(&transaction)));
        let plain = removed(text).unwrap();
        assert_eq!(plain, r#"{"terraform_version": "1.0.0"}"#);
        assert!(!is_kept_current(&plain));
    }
}
