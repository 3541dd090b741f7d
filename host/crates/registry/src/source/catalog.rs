//! Which sources are asked for a provider, and in which order.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::directory::ProviderDirectories;
use super::{BinaryOffer, ComponentOffer, Origin, ProviderSearch, SearchPlace};
use crate::binaries::config::{InstallLocation, implied_mirrors};
use crate::binaries::names::ProviderNames;
use crate::binaries::{ProviderAddress, TerraformSetup};
use crate::oci::{Client, RepositoryName};
use crate::{Error, Inventory, OciSettings, Package, bundled};

/// Supplies the sources of each provider. The resolver knows sources only through this trait.
pub(crate) trait Catalog {
    /// Whether a package without a `$source` is available as a component.
    fn has_component(&self, package: &Package) -> Result<bool, Error>;

    /// Whether such a package would come from the bundle.
    fn is_bundled(&self, _package: &Package) -> Result<bool, Error> {
        Ok(false)
    }

    /// The sources of a component. `origin` is the one that `$source` or the lock file names.
    fn components<'s>(
        &'s self,
        package: &'s Package,
        origin: Option<&Origin>,
        oci: &'s Client,
    ) -> Result<ProviderSearch<'s, ComponentOffer>, Error>;

    /// The sources that the user has configured for a component, whatever the lock file names.
    fn mirrors(&self, _package: &Package) -> Result<Vec<Origin>, Error> {
        Ok(Vec::new())
    }

    /// The sources of a binary.
    fn binaries<'s>(
        &'s self,
        package: &'s Package,
        names: &'s ProviderNames,
        terraform: &'s TerraformSetup,
        oci: &'s Client,
    ) -> Result<ProviderSearch<'s, BinaryOffer>, Error>;
}

/// The sources that the user's options and configuration files select.
pub(crate) struct ConfiguredCatalog {
    pub inventory: Inventory,
    pub provider_dirs: Vec<PathBuf>,
    pub oci: OciSettings,
    /// The repositories in the lock file, so that an upgrade also works for a user who has not
    /// mapped their namespaces.
    pub locked_repositories: BTreeMap<Package, RepositoryName>,
}

impl ConfiguredCatalog {
    /// Where a component without a `$source` comes from, unless that is the bundle. The provider
    /// directories take precedence over a mapped namespace, and a mapped namespace over the locked
    /// repository.
    fn default_origin(&self, package: &Package) -> Result<Option<Origin>, Error> {
        if ProviderDirectories::new(package, self).has_provider()? {
            return Ok(Some(Origin::Directory));
        }
        Ok(self
            .oci
            .repository(package)?
            .or_else(|| self.locked_repositories.get(package).cloned())
            .map(Origin::Oci))
    }
}

impl Catalog for ConfiguredCatalog {
    fn has_component(&self, package: &Package) -> Result<bool, Error> {
        Ok(bundled::hash(package).is_some() || self.default_origin(package)?.is_some())
    }

    fn is_bundled(&self, package: &Package) -> Result<bool, Error> {
        Ok(bundled::hash(package).is_some() && self.default_origin(package)?.is_none())
    }

    fn mirrors(&self, package: &Package) -> Result<Vec<Origin>, Error> {
        let mapped = self.oci.repository(package)?.map(Origin::Oci);
        Ok([Origin::Directory].into_iter().chain(mapped).collect())
    }

    /// Unless a source is named, the bundle comes last.
    fn components<'s>(
        &'s self,
        package: &'s Package,
        origin: Option<&Origin>,
        oci: &'s Client,
    ) -> Result<ProviderSearch<'s, ComponentOffer>, Error> {
        let origin = match origin {
            Some(origin) => origin.clone(),
            None => self.default_origin(package)?.unwrap_or(Origin::Bundled),
        };
        Ok(ProviderSearch::of(package, origin.open(package, self, oci)))
    }

    /// The provider directories come first. They are followed by the configured installation
    /// methods or, if there are none, by the implied mirrors and the registry. The search ends at a
    /// provider directory or an implied mirror that has the provider, so that a public provider of
    /// the same name cannot take its place.
    fn binaries<'s>(
        &'s self,
        package: &'s Package,
        names: &'s ProviderNames,
        terraform: &'s TerraformSetup,
        oci: &'s Client,
    ) -> Result<ProviderSearch<'s, BinaryOffer>, Error> {
        let config = &terraform.config;
        let all = names.all().collect::<Vec<_>>();
        let open = |location: &InstallLocation, addresses: &[&'s ProviderAddress]| {
            SearchPlace(
                addresses
                    .iter()
                    .map(|address| {
                        super::terraform::open(
                            location.clone(),
                            address,
                            config,
                            &terraform.http,
                            oci,
                        )
                    })
                    .collect(),
            )
        };
        let mirrors = |directories: Vec<PathBuf>| {
            directories
                .into_iter()
                .map(|directory| open(&InstallLocation::FilesystemMirror(directory), &all))
        };

        let mut search = ProviderSearch {
            package,
            places: mirrors(self.provider_dirs.clone()).collect(),
            remark: None,
        };
        if search.has_provider()? {
            return Ok(search);
        }

        if let Some((file, methods)) = &config.installation {
            let default_host = &terraform.default_host;
            let exclusion = config.overruled_exclusion(&all, default_host);

            // The remark is withdrawn below if a `direct` method serves the provider.
            search.remark = Some(format!(
                "{} allows no registry for it",
                exclusion.unwrap_or(file).display()
            ));
            for method in methods {
                let is_direct = method.location == InstallLocation::Direct;
                let serves_own =
                    method.serves(&all, default_host) && !(is_direct && exclusion.is_some());
                let own = serves_own.then_some(&names.address);
                let alias = names
                    .alias
                    .as_ref()
                    .filter(|alias| !is_direct && method.serves(&[alias], default_host));
                let addresses: Vec<_> = own.into_iter().chain(alias).collect();
                if !addresses.is_empty() {
                    if is_direct {
                        search.remark = None;
                    }
                    search.places.push(open(&method.location, &addresses));
                }
            }
            return Ok(search);
        }

        search.places.extend(mirrors(implied_mirrors(
            &self.inventory.environment,
            &self.inventory.root,
        )));
        // The missing file may be the one that keeps this machine away from public registries.
        if let Some((variable, file)) = &config.missing {
            search.remark = Some(format!(
                "no registry was asked because {variable} names {}, which does not exist",
                file.display()
            ));
        } else if !search.has_provider()? {
            search
                .places
                .push(open(&InstallLocation::Direct, &[&names.address]));
        }
        Ok(search)
    }
}
