//! The providers that Terraform code needs, and the configurations that CUE can pass to it.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::{Diagnostic, codes};
use pravo_terraform::config::{BUILTIN_PROVIDER, ProviderName, RequiredProvider};
use pravo_terraform::mount::Slot;
use pravo_terraform::tree::Tree;

use super::{CalledModule, Project, default_slot};
use crate::names::suggestion;
use crate::requirements::{PROVIDERS, ProviderRequirement, Requirements, Written};

/// They have the same providers, so naming one of them is like naming no host.
const PUBLIC_REGISTRIES: [&str; 2] = ["registry.terraform.io", "registry.opentofu.org"];

/// The configurations that `$providers` can set, by their names there. In a project, that includes
/// every alias that it uses.
pub(crate) fn slots(tree: &Tree, is_project: bool) -> BTreeMap<String, Slot> {
    let module = &tree.module;
    let mut packages = tree.provider_slots();
    let of_resources = module.resources.values().map(|resource| &resource.provider);
    let used = module.providers.keys().chain(of_resources).chain(
        module
            .calls
            .values()
            .flat_map(|call| call.providers.values()),
    );
    let package = |name: &ProviderName| {
        Some((
            name.clone(),
            module.required_providers.get(&name.local)?.package.clone(),
        ))
    };
    if is_project {
        packages.extend(used.filter_map(package));
    }
    packages
        .into_iter()
        .map(|(name, package)| {
            (
                name.to_string(),
                Slot {
                    package,
                    alias: name.alias,
                },
            )
        })
        .collect()
}

/// Adds the providers of the project and of the called modules.
pub(super) fn require(
    requirements: &mut Requirements,
    project: Option<&Project>,
    called: &[CalledModule],
) -> Result<(), Vec<Diagnostic>> {
    let trees: Vec<&Tree> = project
        .map(|project| &*project.tree)
        .into_iter()
        .chain(called.iter().map(|called| &*called.tree))
        .chain(
            project
                .iter()
                .flat_map(|project| &project.helpers)
                .map(|tree| &**tree),
        )
        .collect();

    let mut by_package: BTreeMap<&str, Vec<&RequiredProvider>> = BTreeMap::new();
    for required in trees
        .iter()
        .flat_map(|tree| tree.required_providers())
        .filter(|required| required.package != BUILTIN_PROVIDER)
    {
        by_package
            .entry(&required.package)
            .or_default()
            .push(required);
    }

    if let Some(project) = project {
        project.require(requirements).map_err(|error| vec![error])?;
    }
    for package in called
        .iter()
        .flat_map(|called| configured(&called.tree))
        .filter(|package| *package != BUILTIN_PROVIDER)
    {
        requirements.add_instance(package, &[], requirements.gateway);
    }

    for (package, all) in by_package {
        let requirement = requirements.entry(package);
        choose_source(requirement, &all).map_err(|error| vec![error])?;
        requirement
            .imports
            .extend(all.iter().map(|required| required.span));
        let versions = all.iter().flat_map(|required| &required.versions);
        requirement
            .versions
            .extend(versions.map(|(value, span)| Written {
                value: value.clone(),
                span: *span,
            }));
    }
    requirements.check_sources()
}

/// Sets the source of a package without `$source`, if the Terraform code requires it from a private
/// registry. All who name the package must then agree on that host, or a module could redirect the
/// providers of its caller.
fn choose_source(
    requirement: &mut ProviderRequirement,
    all: &[&RequiredProvider],
) -> Result<(), Diagnostic> {
    if !requirement.sources.is_empty() {
        return Ok(());
    }

    let hosts = all.iter().map(|required| {
        (
            required
                .host
                .as_deref()
                .filter(|host| !PUBLIC_REGISTRIES.contains(host)),
            required.span,
        )
    });
    let mut hosts = hosts.chain(requirement.imports.iter().map(|span| (None, *span)));
    let Some((host, span)) = hosts.clone().find_map(|(host, span)| Some((host?, span))) else {
        return Ok(());
    };

    let name = requirement
        .package
        .trim_start_matches(PROVIDERS)
        .trim_start_matches(&format!("{host}/"));
    if let Some((_, other)) = hosts.find(|(other, _)| *other != Some(host)) {
        return Err(Diagnostic::error(
            "specification.source",
            format!("the provider {name} is required from {host} and from another registry"),
        )
        .at(span, "")
        .at(other, "the other")
        .with_help("a provider can have only one source: choose it with $source"));
    }
    requirement.sources.push(Written {
        value: format!("terraform://{host}/{name}"),
        span,
    });
    Ok(())
}

/// The packages that have a `provider` block anywhere in a tree.
fn configured(tree: &Tree) -> BTreeSet<&str> {
    let mut packages = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut open = vec![tree];
    while let Some(Tree {
        module, children, ..
    }) = open.pop()
    {
        packages.extend(
            module.providers.keys().filter_map(|name| {
                Some(module.required_providers.get(&name.local)?.package.as_str())
            }),
        );
        open.extend(
            children
                .values()
                .map(|child| &**child)
                .filter(|child| seen.insert(std::ptr::from_ref(*child))),
        );
    }
    packages
}

impl Project {
    /// The packages of the project's providers, by their names in `$allow`, `$version` and
    /// `$source`.
    pub(crate) fn packages(&self) -> BTreeMap<String, String> {
        let of_modules = self
            .tree
            .required_providers()
            .into_iter()
            .map(|required| &required.package);
        let of_modules = of_modules.map(|package| {
            (
                package.rsplit('/').next().unwrap_or_default().to_owned(),
                package.clone(),
            )
        });
        let own = self
            .tree
            .module
            .required_providers
            .iter()
            .map(|(name, required)| (name.to_string(), required.package.clone()));
        of_modules
            .chain(own)
            .filter(|(_, package)| package != BUILTIN_PROVIDER)
            .collect()
    }

    /// Adds what `$terraform` says about providers, and an instance for each package that the
    /// project configures itself.
    fn require(&self, requirements: &mut Requirements) -> Result<(), Diagnostic> {
        let packages = self.packages();
        let package = |name: &str, span| {
            packages.get(name).ok_or_else(|| {
                let help = suggestion(name, packages.keys().map(String::as_str));
                Diagnostic::error(
                    codes::SPECIFICATION_PROVIDER,
                    format!("the .tf files have no provider {name}"),
                )
                .at(span, "")
                .with_help(help)
            })
        };
        for (name, version) in &self.versions {
            requirements
                .entry(package(name, version.span)?)
                .versions
                .push(version.clone());
        }
        for (name, source) in &self.sources {
            requirements
                .entry(package(name, source.span)?)
                .sources
                .push(source.clone());
        }

        // The project configures a package itself if it has a `provider` block for it, or if
        // `$providers` does not replace the default configuration.
        let empty = slots(&self.tree, true)
            .into_iter()
            .filter(|(name, slot)| slot.alias.is_none() && !self.replaced.contains(name));
        let own = empty
            .map(|(_, slot)| slot.package)
            .chain(configured(&self.tree).into_iter().map(str::to_owned));
        let own: BTreeSet<String> = own.filter(|package| package != BUILTIN_PROVIDER).collect();

        let entries = self.grants.entries();
        for (slot, entry) in entries {
            if !own.contains(&slot.package) {
                let summary = format!(
                    "this $allow has no effect, because $providers replaces the .tf files' \
                     configuration of {}",
                    entry.name
                );
                return Err(Diagnostic::error("specification.allow", summary)
                    .at_known(entry.literals.first().map(|literal| literal.span))
                    .with_help("move it to that instance"));
            }
            let default = self.grants.gateway(&slot.package, requirements.gateway);
            requirements.add_instance(&slot.package, &entry.literals, default);
        }
        for package in own
            .iter()
            .filter(|package| !entries.contains_key(&default_slot(package)))
        {
            requirements.add_instance(package, &[], requirements.gateway);
        }

        let of_helpers = self
            .helpers
            .iter()
            .flat_map(|tree| tree.required_providers());
        let of_helpers: BTreeSet<_> = of_helpers.map(|required| &required.package).collect();
        for package in of_helpers {
            if package != BUILTIN_PROVIDER && !own.contains(package) {
                requirements.add_instance(package, &[], requirements.gateway);
            }
        }
        Ok(())
    }
}
