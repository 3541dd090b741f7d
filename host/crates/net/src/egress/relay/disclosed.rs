//! Tracks the credentials that pravo has given to a process as part of other values. Masking such a
//! credential would protect nothing, and would corrupt the values.

use std::collections::{HashMap, HashSet};
use std::sync::Mutex;

use pravo_secrets::spellings;

use crate::credential::resolved::MIN_HIDDEN;
use crate::lock;

/// The texts that a process has been given. They are kept because credentials are obtained on
/// demand and renewed, so a text may contain a credential that pravo learns only later.
#[derive(Default)]
pub(crate) struct DisclosedSecrets(Mutex<Disclosures>);

#[derive(Default)]
struct Disclosures {
    texts: HashSet<String>,
    /// Whether each secret is in one of the texts.
    secrets: HashMap<String, bool>,
}

impl DisclosedSecrets {
    /// Notes a text that the process is given.
    pub(crate) fn add(&self, text: &str) {
        let mut known = lock(&self.0);
        if text.len() >= MIN_HIDDEN && !known.texts.contains(text) {
            for (secret, is_disclosed) in &mut known.secrets {
                *is_disclosed |= text.contains(secret);
            }
            known.texts.insert(text.to_owned());
        }
    }

    /// Whether any of the texts is known to contain a secret.
    pub(crate) fn has_secret(&self) -> bool {
        lock(&self.0)
            .secrets
            .values()
            .any(|is_disclosed| *is_disclosed)
    }

    /// The secrets that the process has been given in full, in all their spellings.
    pub(super) fn among(&self, secrets: &[String]) -> Vec<String> {
        let Disclosures {
            texts,
            secrets: known,
        } = &mut *lock(&self.0);
        let is_disclosed = |secret: &&String| {
            *known
                .entry((*secret).clone())
                .or_insert_with(|| texts.iter().any(|text| text.contains(*secret)))
        };
        secrets
            .iter()
            .filter(is_disclosed)
            .flat_map(|secret| spellings(secret))
            .collect()
    }
}
