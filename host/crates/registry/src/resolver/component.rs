//! Verifying a component against the lock file and against its own manifest.

use pravo_model::capability::Grants;
use semver::Version;

use super::version::{self, Preference};
use super::{Context, Installer, VerifiedComponent};
use crate::binary::Platform;
use crate::error::listed;
use crate::requirement::Wanted;
use crate::source::{ComponentOffer, Search};
use crate::{Artifact, Component, Entry, Error, LockedComponent, Origin};

pub(crate) struct ComponentInstaller<'i> {
    context: &'i Context,
    wanted: &'i Wanted,
    /// The entry in the lock file, unless `$source` has changed since.
    locked: Option<&'i LockedComponent>,
}

impl<'i> ComponentInstaller<'i> {
    pub fn new(context: &'i Context, wanted: &'i Wanted) -> Self {
        let locked = context.lock.component(&wanted.package).filter(|locked| wanted.origin.as_ref().is_none_or(|origin| *origin == locked.source));
        Self { context, wanted, locked }
    }

    /// Fetches a version. If the source no longer has the pinned one, the copy in the root's cache is used.
    fn fetch(&self, search: &Search<'_, ComponentOffer>, version: &Version, pinned: Option<&LockedComponent>) -> Result<ComponentOffer, Error> {
        if let Some(offer) = search.offers(version, &Platform::current()).next() {
            return offer;
        }
        let Some(locked) = pinned.filter(|_| !search.is_single()) else { return Err(self.not_found(search)) };
        let inventory = &self.context.inventory;
        let cached = inventory.cache().component_path(locked.hash);
        if !cached.is_file() {
            let found = version::newest(&search.versions(|_| false)?.available);
            return Err(self.wanted.no_version(&listed(&search.places), &format!("{found} but no longer {version}, which pravo.lock pins")));
        }
        let component = Component::read(&locked.package, &cached, inventory.component_limit)?;
        Ok(ComponentOffer { component, origin: locked.source.clone(), from: cached.display().to_string() })
    }
}

impl Installer for ComponentInstaller<'_> {
    type Offer = ComponentOffer;

    const PREFERENCE: Preference = Preference::Highest;

    fn previous(&self) -> Option<Entry> {
        self.context.lock.component(&self.wanted.package).cloned().map(Entry::Component)
    }

    fn locked_version(&self) -> Option<&Version> {
        self.locked.map(|locked| &locked.version)
    }

    fn search(&self, is_pinned: bool) -> Result<Search<'_, ComponentOffer>, Error> {
        let pinned = self.locked.filter(|_| is_pinned).map(|locked| &locked.source);
        self.context.catalog.components(&self.wanted.package, self.wanted.origin.as_ref().or(pinned))
    }

    fn not_found(&self, _: &Search<'_, ComponentOffer>) -> Error {
        Error::unknown(&self.wanted.package, &self.context.options.provider_dirs)
    }

    fn install(
        &self,
        search: &Search<'_, ComponentOffer>,
        version: &Version,
        is_pinned: bool,
        _: &mut Vec<String>,
    ) -> Result<Artifact<VerifiedComponent>, Error> {
        let (package, pinned) = (self.wanted.package.clone(), self.locked.filter(|_| is_pinned));
        let ComponentOffer { component, origin, from } = self.fetch(search, version, pinned)?;
        let hash = component.hash();
        // The hash is checked before the manifest is trusted. Bundled components are exempt, because they change with pravo's releases.
        if let Some(locked) = pinned.filter(|locked| locked.hash != hash && origin != Origin::Bundled) {
            return Err(locked.tampered(from, hash));
        }
        let manifest = component.manifest(&package, &from)?;
        if !search.is_single() && manifest.version.cmp_precedence(version).is_ne() {
            return Err(Error::Mismatch { package, from, found: format!("version {}", manifest.version), expected: version.to_string() });
        }
        if !self.wanted.fits(&manifest.version) {
            return Err(self.wanted.no_version(&from, &manifest.version.to_string()));
        }
        let locked = LockedComponent { package, source: origin, version: manifest.version, hash, needs: manifest.needs, approved: Grants::default() };
        Ok(Artifact::Component(VerifiedComponent { locked, component, from, cache: self.context.inventory.cache() }))
    }
}
