//! `keepers`: arbitrary strings that trigger a new result when they change.

use std::collections::BTreeMap;

use pravo_sdk::{Attr, Change};

/// Strings by name.
pub type Keepers = Attr<BTreeMap<String, Attr<String>>>;

/// Whether a change triggers a new result. Changing or removing a value does; adding a null does
/// not.
pub fn replaces(change: Change<'_>) -> bool {
    change.alters_entries()
}

#[cfg(test)]
mod tests {
    use pravo_sdk::Value;

    use super::*;

    #[test]
    fn only_real_changes_replace() {
        let map = |entries: &[(&str, Value)]| Value::object(entries.iter().cloned());
        let (null, text) = (Value::Null, Value::from("x"));
        for (prior, config, expected) in [
            (Value::Null, map(&[]), false),
            (Value::Null, map(&[("a", null.clone())]), false),
            (Value::Null, map(&[("a", text.clone())]), true),
            (Value::Null, Value::Unknown, false),
            (map(&[]), Value::Unknown, false),
            (map(&[("a", text.clone())]), Value::Unknown, true),
            (
                map(&[("a", text.clone())]),
                map(&[("a", text.clone()), ("b", null.clone())]),
                false,
            ),
            (
                map(&[("a", text.clone())]),
                map(&[("a", Value::Unknown)]),
                true,
            ),
            (map(&[("a", null)]), map(&[]), true),
            (map(&[("a", text)]), Value::Null, true),
        ] {
            assert_eq!(
                replaces(Change {
                    prior: &prior,
                    config: &config,
                    planned: &config
                }),
                expected,
                "{prior:?} {config:?}"
            );
        }
    }
}
