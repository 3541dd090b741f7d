//! Tests of the resolver with a source that is defined only here.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::{fmt, fs};

use pravo_files::Environment;
use pravo_model::schema::{ProviderSchema, SCHEMA_FORMAT};
use tempfile::TempDir;

use super::*;
use crate::binaries::names::ProviderNames;
use crate::binaries::{BinaryError, ProviderAddress};
use crate::manifest::MAX_COMPONENT;
use crate::manifest::tests::{component, custom};
use crate::source::{BinaryOffer, ComponentOffer, PackageFiles, Source, SourceError, VersionList};
use crate::{Component, ManifestError, Origin};

const COMPONENT: &str = "pravo.dev/providers/acme/widget";
const BINARY: &str = "pravo.dev/providers/acme/gadget";

/// Holds both providers in the same versions, and records the calls that it gets.
#[derive(Clone)]
struct Shelf {
    /// The contents of each version.
    releases: Arc<Mutex<BTreeMap<Version, String>>>,
    calls: Arc<Mutex<Vec<String>>>,
    directory: PathBuf,
}

impl Shelf {
    fn list(&self, kind: &str) -> Result<VersionList, SourceError> {
        self.calls.lock().unwrap().push(format!("list {kind}"));
        Ok(self.releases.lock().unwrap().keys().cloned().collect())
    }

    fn contents(&self, kind: &str, version: &Version) -> Option<String> {
        self.calls
            .lock()
            .unwrap()
            .push(format!("fetch {kind} {version}"));
        self.releases.lock().unwrap().get(version).cloned()
    }
}

impl fmt::Display for Shelf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the shelf")
    }
}

fn widget(version: &str, contents: &str) -> Vec<u8> {
    let manifest = format!(
        r#"{{"world":"0.1","name":"acme/widget","version":"{version}","needs":{{"random":true}}}}"#
    );
    component(&[
        custom(crate::manifest::SECTION, &manifest),
        custom("contents", contents),
    ])
}

impl Source<ComponentOffer> for Shelf {
    fn versions(&self) -> Result<VersionList, SourceError> {
        self.list("component")
    }

    fn fetch(
        &self,
        version: &Version,
        _: &Platform,
    ) -> Result<Option<ComponentOffer>, SourceError> {
        let component = self
            .contents("component", version)
            .map(|contents| Component::Read(widget(&version.to_string(), &contents).into()));
        Ok(component.map(|component| ComponentOffer {
            component,
            origin: Origin::Directory,
            from: self.to_string(),
            manifest: None,
        }))
    }
}

impl Source<BinaryOffer> for Shelf {
    fn versions(&self) -> Result<VersionList, SourceError> {
        self.list("binary")
    }

    fn fetch(&self, version: &Version, _: &Platform) -> Result<Option<BinaryOffer>, SourceError> {
        let Some(contents) = self.contents("binary", version) else {
            return Ok(None);
        };
        let directory = self.directory.join(format!("{version}-{contents}"));
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join("terraform-provider-gadget"), contents).unwrap();
        let address: ProviderAddress = "registry.opentofu.org/acme/gadget".parse().unwrap();
        Ok(Some(BinaryOffer {
            address,
            payload: PackageFiles::Directory(directory),
            hashes: BTreeMap::new(),
            signer: None,
            key_problem: None,
        }))
    }
}

impl Catalog for Shelf {
    fn has_component(&self, package: &Package) -> Result<bool, Error> {
        Ok(package.to_string() == COMPONENT)
    }

    fn components<'s>(
        &'s self,
        package: &'s Package,
        _: Option<&Origin>,
        _: &'s oci::Client,
    ) -> Result<ProviderSearch<'s, ComponentOffer>, Error> {
        Ok(ProviderSearch::of(package, Box::new(self.clone())))
    }

    fn binaries<'s>(
        &'s self,
        package: &'s Package,
        _: &'s ProviderNames,
        _: &'s TerraformSetup,
        _: &'s oci::Client,
    ) -> Result<ProviderSearch<'s, BinaryOffer>, Error> {
        Ok(ProviderSearch::of(package, Box::new(self.clone())))
    }
}

struct Root {
    directory: TempDir,
    shelf: Shelf,
    options: ResolveOptions,
    requirements: Vec<Requirement>,
}

impl Root {
    fn new(packages: &[&str], versions: &[&str]) -> Self {
        let directory = TempDir::new().unwrap();
        let shelf = Shelf {
            releases: Arc::default(),
            calls: Arc::default(),
            directory: directory.path().join("shelf"),
        };
        let requirements = packages
            .iter()
            .map(|package| Requirement {
                package: (*package).to_owned(),
                ..Requirement::default()
            })
            .collect();
        let root = Self {
            directory,
            shelf,
            options: ResolveOptions::default(),
            requirements,
        };
        versions
            .iter()
            .for_each(|version| root.publish(version, "genuine"));
        root
    }

    fn publish(&self, version: &str, contents: &str) {
        self.shelf
            .releases
            .lock()
            .unwrap()
            .insert(version.parse().unwrap(), contents.to_owned());
    }

    fn inventory(&self) -> Inventory {
        Inventory::new(self.directory.path(), &Environment::default())
    }

    fn resolver(&self) -> Resolver {
        let lock = LockFile::read(self.directory.path())
            .unwrap()
            .unwrap_or_default();
        let context = ResolveContext {
            catalog: Box::new(self.shelf.clone()),
            ..ResolveContext::new(self.inventory(), self.options.clone(), lock)
        };
        Resolver::with_context(context, &self.requirements).unwrap()
    }

    fn resolve(&self) -> Result<Resolution, Error> {
        self.resolver().resolve(&|_| {})
    }

    /// Does what `pravo init --approve` does, and returns the locked versions.
    fn init(&self) -> Vec<String> {
        let mut resolution = self.resolve().unwrap();
        resolution.approve();
        resolution
            .providers
            .iter()
            .for_each(|provider| provider.store(Some(schema())).unwrap());
        resolution.lock().write(self.directory.path()).unwrap();
        resolution
            .lock()
            .entries()
            .map(|entry| entry.version().to_string())
            .collect()
    }

    fn take_calls(&self) -> Vec<String> {
        std::mem::take(&mut self.shelf.calls.lock().unwrap())
    }
}

fn schema() -> ProviderSchema {
    ProviderSchema {
        format: SCHEMA_FORMAT,
        ..ProviderSchema::default()
    }
}

#[test]
fn both_kinds_are_resolved_and_loaded_through_a_new_source() {
    let root = Root::new(&[BINARY, COMPONENT], &["1.0.0", "1.2.0"]);
    assert_eq!(
        root.resolver()
            .binaries()
            .map(Package::to_string)
            .collect::<Vec<_>>(),
        [BINARY]
    );
    assert_eq!(root.init(), ["1.2.0", "1.2.0"]);
    // The two providers are resolved at the same time.
    let (of_component, of_binary): (Vec<_>, Vec<_>) = root
        .take_calls()
        .into_iter()
        .partition(|call| call.contains("component"));
    assert_eq!(of_component, ["list component", "fetch component 1.2.0"]);
    assert_eq!(of_binary, ["list binary", "fetch binary 1.2.0"]);
    let loaded = root.inventory().load(&root.requirements).unwrap();
    let code = |provider: crate::LoadedProvider| match provider.artifact.unwrap() {
        Artifact::Component(pinned) => pinned.component().unwrap().bytes().to_vec(),
        Artifact::Binary(binary) => fs::read(binary.executable().unwrap()).unwrap(),
    };
    assert_eq!(
        loaded.into_iter().map(code).collect::<Vec<_>>(),
        [b"genuine".to_vec(), widget("1.2.0", "genuine")]
    );
}

#[test]
fn a_locked_version_is_kept_until_an_upgrade() {
    for package in [COMPONENT, BINARY] {
        let mut root = Root::new(&[package], &["1.0.0"]);
        root.init();
        root.publish("1.1.0", "newer");
        root.publish("2.0.0", "newest");
        root.take_calls();
        assert_eq!(root.init(), ["1.0.0"]);
        assert!(
            root.take_calls()
                .iter()
                .all(|call| !call.starts_with("list")),
            "a locked version needs no list"
        );
        root.requirements
            .iter_mut()
            .for_each(|requirement| requirement.versions.push("~> 1.1".to_owned()));
        let name = package.trim_start_matches("pravo.dev/providers/");
        let advice = format!(
            "provider {package}: pravo.lock has version 1.0.0, the specification asks for \"~> \
             1.1\"; run pravo init --upgrade {name}"
        );
        assert_eq!(root.resolve().unwrap_err().to_string(), advice);
        assert_eq!(
            root.inventory()
                .load(&root.requirements)
                .unwrap_err()
                .to_string(),
            advice
        );
        root.options.upgrade = true;
        assert_eq!(root.init(), ["1.1.0"]);
        root.requirements
            .iter_mut()
            .for_each(|requirement| requirement.versions = vec!["3".to_owned()]);
        let expected = format!(
            "no version of provider {package} satisfies \"3\"; the shelf has 1.0.0, 1.1.0, 2.0.0"
        );
        assert_eq!(root.resolve().unwrap_err().to_string(), expected);
    }
}

#[test]
fn a_source_cannot_replace_what_is_locked() {
    for package in [COMPONENT, BINARY] {
        let root = Root::new(&[package], &["1.0.0"]);
        root.init();
        fs::remove_dir_all(root.inventory().cache().directory()).unwrap();
        root.publish("1.0.0", "tampered");
        match root.resolve().unwrap_err() {
            Error::Tampered { .. } => assert_eq!(package, COMPONENT),
            error => assert!(
                matches!(&error, Error::Binary { error, .. } if matches!(**error, BinaryError::Tampered { .. })),
                "{error}"
            ),
        }
    }
}

#[test]
fn approvals_carry_over_and_only_new_needs_are_asked_for() {
    for (package, at_first) in [(COMPONENT, ("random", true)), (BINARY, ("", false))] {
        let mut root = Root::new(&[package], &["1.0.0"]);
        let open = |root: &Root| {
            let provider = root.resolve().unwrap().providers.remove(0);
            (
                provider
                    .unapproved()
                    .iter()
                    .map(|capability| capability.to_string())
                    .collect::<String>(),
                provider.are_defaults_approved,
            )
        };
        assert_eq!(open(&root), (at_first.0.to_owned(), at_first.1));
        root.init();
        root.publish("2.0.0", "newer");
        root.options.upgrade = true;
        root.requirements
            .iter_mut()
            .for_each(|requirement| requirement.allows.push(r#"{"env":["TOKEN"]}"#.to_owned()));

        // What the instances of a binary ask for is approved once they have been evaluated.
        if package == BINARY {
            assert_eq!(open(&root), (String::new(), true));
            continue;
        }
        assert_eq!(open(&root), ("env TOKEN".to_owned(), true));
        assert!(matches!(
            root.resolve().unwrap().providers.remove(0).store(None),
            Err(Error::NotApproved { .. })
        ));
    }
}

#[test]
fn a_reattached_binary_keeps_its_entry_and_is_not_fetched() {
    let mut root = Root::new(&[BINARY], &["1.0.0"]);
    root.init();
    root.take_calls();
    root.options.upgrade = true;
    root.options.reattached.insert(BINARY.parse().unwrap());
    assert_eq!(
        (root.init(), root.take_calls()),
        (vec!["1.0.0".to_owned()], Vec::new())
    );
}

#[test]
fn the_size_limit_of_components_can_be_raised() {
    let root = Root::new(&[], &[]);
    fs::write(
        root.directory.path().join("large.wasm"),
        widget("1.0.0", &"x".repeat(MAX_COMPONENT)),
    )
    .unwrap();
    let requirements = [Requirement {
        package: COMPONENT.to_owned(),
        sources: vec!["file:large.wasm".to_owned()],
        ..Requirement::default()
    }];
    let resolve = |inventory| {
        Resolver::new(
            inventory,
            ResolveOptions::default(),
            &requirements,
            LockFile::default(),
        )?
        .resolve(&|_| {})
    };
    let is_too_large = |error: &Error| {
        matches!(
            error,
            Error::Manifest {
                error: ManifestError::TooLarge { .. },
                ..
            }
        )
    };
    assert!(resolve(root.inventory()).is_err_and(|error| is_too_large(&error)));

    let raised = root.inventory().with_component_limit(2 * MAX_COMPONENT);
    let mut resolution = resolve(raised.clone()).unwrap();
    resolution.approve();
    resolution
        .providers
        .iter()
        .for_each(|provider| provider.store(Some(schema())).unwrap());
    resolution.lock().write(root.directory.path()).unwrap();
    let load = |inventory: Inventory| match inventory
        .load(&requirements)
        .unwrap()
        .remove(0)
        .artifact
        .unwrap()
    {
        Artifact::Component(pinned) => pinned.component().map(drop).map_err(is_too_large),
        Artifact::Binary(_) => panic!("a component file is not a binary"),
    };
    assert_eq!((load(raised), load(root.inventory())), (Ok(()), Err(true)));
}
