//! The components that are built into pravo, as a source.

use std::fmt;

use semver::Version;

use super::{ComponentOffer, Origin, Source, SourceError, VersionList};
use crate::binaries::Platform;
use crate::{Component, Package, bundled};

pub(super) struct Bundle<'s> {
    pub package: &'s Package,
}

impl Bundle<'_> {
    fn component(&self) -> Option<Component> {
        bundled::get(self.package).map(Component::Bundled)
    }
}

impl Source<ComponentOffer> for Bundle<'_> {
    fn versions(&self) -> Result<VersionList, SourceError> {
        Ok(bundled::manifest(self.package)?
            .into_iter()
            .map(|manifest| manifest.version)
            .collect())
    }

    fn fetch(&self, _: &Version, _: &Platform) -> Result<Option<ComponentOffer>, SourceError> {
        Ok(self.component().map(|component| ComponentOffer {
            component,
            origin: Origin::Bundled,
            from: self.to_string(),
            manifest: None,
        }))
    }

    fn is_single(&self) -> bool {
        true
    }
}

impl fmt::Display for Bundle<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(bundled::NAME)
    }
}
