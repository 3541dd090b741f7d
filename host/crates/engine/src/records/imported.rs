//! Where the provider instances pointed when another program's state was imported.
//!
//! The records of an import have no location until they are read, because the import may run with
//! other settings than any apply. This only shows that nothing has changed since then, so that a
//! missing object is drift.

use std::collections::BTreeMap;

use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use pravo_model::{Address, Location};
use serde::{Deserialize, Serialize};

use super::location::ProviderSite;

/// The value of [`AnnotationKey::ImportedLocations`].
#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct ImportedLocations {
    pub(crate) by_instance: BTreeMap<Address, Location>,
}

/// Whether the state follows Terraform's. Its records lose their location whenever Terraform
/// changes them, so one without a location is taken to be where the code points, as it is by
/// Terraform.
pub(crate) fn is_synced(state: &dyn StateView) -> Result<bool, StateError> {
    Ok(AnnotationKey::TerraformSync.read(state)?.is_some())
}

impl ImportedLocations {
    pub(crate) fn read(state: &dyn StateView) -> Result<Self, StateError> {
        let stored = AnnotationKey::ImportedLocations.read_json(state)?;
        Ok(stored.unwrap_or_default())
    }

    /// Whether the running provider of an instance points where it did at the import.
    pub(crate) fn is_unchanged(&self, instance: &Address, site: &ProviderSite) -> bool {
        self.by_instance
            .get(instance)
            .is_some_and(|imported| site.check(imported).is_ok())
    }

    /// The annotation that stores these locations. `None` if there are none.
    pub(crate) fn annotation(&self) -> Option<Annotation> {
        (!self.by_instance.is_empty()).then(|| AnnotationKey::ImportedLocations.set_json(self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/imported-locations-1.json");
        let imported: ImportedLocations = serde_json::from_str(fixture).unwrap();
        let location = &imported.by_instance[&"$db".parse::<Address>().unwrap()];
        assert_eq!(location.address["port"], "5432");
        assert_eq!(serde_json::to_string(&imported).unwrap(), fixture);
    }
}
