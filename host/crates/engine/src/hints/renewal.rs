//! Recognises the types of Terraform's providers whose objects become due as time passes, by the
//! attributes that control renewal.

use pravo_model::schema::Block;
use pravo_model::{Name, Value};

/// What the schema of a type says about renewal.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Renewal {
    always: bool,
    /// Attributes and blocks that turn it on.
    switches: Vec<Name>,
}

impl Renewal {
    /// Looks for the attributes and blocks that control renewal in the schema of a type.
    pub(crate) fn of(block: &Block) -> Self {
        let configurable = block
            .attributes
            .iter()
            .filter(|(_, attribute)| attribute.optional || !attribute.computed)
            .map(|(name, _)| name);
        let switches = configurable
            .chain(block.blocks.keys())
            .filter(|name| is_switch(name))
            .cloned()
            .collect();
        let is_opt_in = block.attributes.contains_key("auto_renew");
        Self {
            always: !is_opt_in && block.attributes.keys().any(|name| tracks_a_deadline(name)),
            switches,
        }
    }

    /// Whether an object with this configuration becomes due.
    pub(crate) fn applies(&self, config: &Value) -> bool {
        self.always
            || self
                .switches
                .iter()
                .any(|name| !config.attribute(name).is_zero())
    }
}

/// Names such as `auto_renew`, `early_renewal_duration` and `rotate_before_days`. A plain
/// `rotation_period` does not count, because the service handles that itself.
fn is_switch(name: &str) -> bool {
    let has = |wanted: &[&str]| name.split('_').any(|word| wanted.contains(&word));
    has(&["renew", "renewal"])
        || has(&["rotate", "rotation"]) && has(&["before", "early", "configuration"])
}

/// Names such as `min_days_remaining`, which have a default, and attributes in which a provider
/// tracks a deadline itself.
fn tracks_a_deadline(name: &str) -> bool {
    name.starts_with("min_") && name.ends_with("_remaining")
        || ["ready_for_renewal", "rotation_rfc3339", "lease_started"].contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{computed, optional, schema};
    use pravo_model::Type;

    fn renews(configurable: &[&str], read_only: &[&str], set: &[&str]) -> bool {
        let mut block = schema([("id", computed(Type::String))]);
        block.attributes.extend(
            configurable
                .iter()
                .map(|name| ((*name).into(), optional(Type::String))),
        );
        block.attributes.extend(
            read_only
                .iter()
                .map(|name| ((*name).into(), computed(Type::String))),
        );
        Renewal::of(&block).applies(&Value::object(
            set.iter().map(|name| (*name, Value::from("1"))),
        ))
    }

    #[test]
    fn a_deadline_with_a_default_always_counts() {
        assert!(renews(&["min_days_remaining"], &[], &[]));
        assert!(renews(
            &["early_renewal_hours"],
            &["ready_for_renewal"],
            &[]
        ));
        assert!(renews(&["rotation_days", "rotation_rfc3339"], &[], &[]));
    }

    #[test]
    fn a_switch_counts_only_if_it_is_set() {
        for (configurable, switch) in [
            (&["auto_renew", "min_seconds_remaining"][..], "auto_renew"),
            (&["early_renewal_duration"], "early_renewal_duration"),
        ] {
            assert!(!renews(configurable, &["pending_renewal"], &[]));
            assert!(renews(configurable, &["pending_renewal"], &[switch]));
        }
    }

    #[test]
    fn what_the_service_rotates_does_not_count() {
        assert!(!renews(
            &["rotation_period", "enable_key_rotation"],
            &[],
            &["rotation_period", "enable_key_rotation"]
        ));
    }
}
