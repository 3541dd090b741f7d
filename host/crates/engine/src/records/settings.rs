//! Digests of the providers' settings at the last apply.
//!
//! They only let a plan name the setting that makes it read more, and decide nothing. They cover no
//! secrets, so they need no key.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::{Address, Value};
use serde::{Deserialize, Serialize};

use super::fingerprint::digest;

/// The name under which a provider's code counts as a setting.
pub(crate) const VERSION: &str = "the provider's version";

/// The value of `AnnotationKey::ProviderSettings`, by provider instance.
pub(crate) type ProviderSettings = BTreeMap<Address, Digests>;

/// The digests of one instance, by the names of its settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Digests(BTreeMap<String, u32>);

impl Digests {
    /// Mixes `value` into the digest of the setting `name`. A setting may be added several times.
    pub(crate) fn add(&mut self, name: &str, value: &Value) {
        let entry = self.0.entry(name.to_owned()).or_default();
        let [a, b, c, d, ..] = digest(&[0; 32], &[&entry.to_le_bytes()], [value]);
        *entry = u32::from_le_bytes([a, b, c, d]);
    }

    /// The names of the settings that differ.
    pub(crate) fn differences<'a>(&'a self, other: &'a Self) -> BTreeSet<&'a str> {
        let names = self.0.keys().chain(other.0.keys()).map(String::as_str);
        names
            .filter(|name| self.0.get(*name) != other.0.get(*name))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/provider-settings-1.json");
        let mut digests = Digests::default();
        digests.add("region", &"eu-west-1".into());
        let settings = ProviderSettings::from([("$aws".parse().unwrap(), digests)]);
        assert_eq!(serde_json::to_string(&settings).unwrap(), fixture);
        assert_eq!(serde_json::from_str(fixture).ok(), Some(settings));
    }
}
