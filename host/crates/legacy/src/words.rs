//! Classifies settings by the words in their names, because providers do not declare what their
//! settings mean.

use pravo_secrets::classifier::concerns_credential;

/// Words in the names of settings that change from one login to the next.
const TRANSIENT: &str = "identity metadata msi oidc session";

/// Whether a word is in a list that is separated by spaces, ignoring case.
pub(crate) fn is_among(word: &str, list: &str) -> bool {
    list.split_whitespace()
        .any(|known| known.eq_ignore_ascii_case(word))
}

/// Whether a name such as `api_url` or `assume_role.role_arn` contains one of the words in a list.
pub(crate) fn has_word(name: &str, list: &str) -> bool {
    name.split(['_', '.']).any(|word| is_among(word, list))
}

pub(crate) fn is_secret_or_transient(name: &str) -> bool {
    concerns_credential(name) || has_word(name, TRANSIENT)
}
