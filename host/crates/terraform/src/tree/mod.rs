//! A module with all the modules that it calls.
//!
//! | Question | Module |
//! |---|---|
//! | Where does a call lead, and when is a tree too large? | `walk` |
//! | Which source and version does a call have? | `sources` |
//! | Which values do a backend and `prevent_destroy` have, if they use variables? | `early` |
//! | How is the project encrypted? | `encryption` |
//! | Which files of a directory are read? | `directory`, `options` |
//! | Can the backend of a project with errors select a workspace? | `backend` |
//! | Which versions does a project allow, if pravo does not run it? | `constraints` |
//! | Does a call fit the module that it calls? | `calls` |
//! | Is everything declared that an expression refers to? | `references` |
//! | Which deprecated outputs are used? | `deprecations` |
//! | Do the `moved` and `removed` blocks agree with the rest? | `refactoring` |

mod backend;
mod calls;
mod constraints;
mod deprecations;
mod directory;
mod early;
mod encryption;
mod named_files;
mod options;
mod refactoring;
mod references;
mod sources;
#[cfg(test)]
mod tests;
mod walk;

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_files::Scope;
use pravo_hcl::value::{Name, Value};
use pravo_model::specification::Input;

pub use self::constraints::version_constraints;
pub use self::directory::is_source_name;
pub use self::early::EarlyProtection;
pub use self::named_files::NamedFiles;
pub use self::options::{Options, VariableSources};
pub(crate) use self::references::check_all as check_all_references;
use self::walk::TreeWalk;
use crate::address::{InstancePath, ResourceName};
use crate::config::{
    AddressPart, Module, Protection, ProviderName, Repetition, RequiredProvider, Resource,
};
use crate::moves::Moves;
use crate::test_run::TestRun;

#[derive(Debug)]
pub struct Tree {
    /// Shared by all calls of one directory.
    pub module: Arc<Module>,
    /// `path.module`: relative to the root, with `/` as its separator.
    pub path: String,
    /// The top directory of the download that the module is in. `None` for the user's own code.
    pub download: Option<PathBuf>,
    /// One for each of the module's calls, unless [`Options::skips_unreadable`] is set.
    pub children: BTreeMap<Name, Arc<Tree>>,
    /// Where each of the children comes from.
    pub origins: BTreeMap<Name, Origin>,
    /// The values of the variables that have chosen the modules below it, or what is protected.
    pub chosen_by: BTreeMap<Name, Value>,
    /// The value of each `prevent_destroy` that is not a constant.
    pub protections: BTreeMap<ResourceName, EarlyProtection>,
    /// Set for the top module in a run of a test.
    pub test: Option<Arc<TestRun>>,
}

/// The values of `source` and `version` in a call.
#[derive(Clone, Debug)]
pub struct Origin {
    pub source: String,
    pub version: Option<String>,
}

/// A call of a module.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The names of the calls that lead to it, as in Terraform's `.terraform/modules`: `eks.kms`.
    /// For a mount in CUE, the caller chooses the first.
    pub key: &'a str,
    pub source: &'a str,
    /// A constraint in Terraform's syntax.
    pub version: Option<&'a str>,
    pub span: Span,
}

/// Where a module from a registry, a repository or an archive is.
#[derive(Clone, Debug)]
pub struct Download {
    /// The absolute path of the whole download.
    pub top: PathBuf,
    /// The absolute path of the module, which is `top` unless the source names a subdirectory.
    pub directory: PathBuf,
    /// The same directory as `path.module` gives it.
    pub path: PathBuf,
}

/// Supplies the modules whose source is not a local path, and has checked them against the lock
/// file.
pub trait Downloads: Send + Sync + std::fmt::Debug {
    fn find(&self, request: &Request<'_>) -> Result<Download, Diagnostic>;
}

/// Reads the modules of one root.
pub struct TreeReader<'a> {
    /// The absolute path of the root.
    pub root: &'a Path,
    pub scope: &'a Scope,
    /// Without it, only local paths can be called.
    pub downloads: Option<&'a dyn Downloads>,
    pub options: &'a Options,
    pub sources: &'a mut SourceMap,
    /// Receives every file of the user's own that is read. The lock file stands for those in
    /// downloads.
    pub inputs: &'a mut Vec<Input>,
    pub warnings: &'a mut Vec<Diagnostic>,
}

/// Whether a directory has `.tf` or `.tf.json` files, or OpenTofu's counterparts.
pub fn is_project(directory: &Path) -> bool {
    directory::names(directory).is_ok_and(|names| !names.is_empty())
}

impl TreeReader<'_> {
    /// Reads the root's own files.
    pub fn project(&mut self) -> Result<Arc<Tree>, Vec<Diagnostic>> {
        TreeWalk::read(self, None)
    }

    /// Reads a module that CUE calls. A local path is relative to the root.
    pub fn module(&mut self, request: &Request<'_>) -> Result<Arc<Tree>, Vec<Diagnostic>> {
        TreeWalk::read(self, Some(request))
    }
}

impl Tree {
    /// The requirements of all modules. A package occurs once for each module that names it.
    pub fn required_providers(&self) -> Vec<&RequiredProvider> {
        self.modules()
            .flat_map(|module| module.required_providers.values())
            .collect()
    }

    /// What the top module calls a provider. If only the modules below it use the provider, that is
    /// the provider's own name, with its namespace if another provider has the name too.
    pub fn provider_label(&self, package: &str) -> Name {
        let own = &self.module.required_providers;
        if let Some((local, _)) = own.iter().find(|(_, required)| required.package == package) {
            return local.clone();
        }
        let mut parts = package.rsplit('/');
        let name = parts.next().unwrap_or_default();
        let namespace = parts.next().unwrap_or_default();
        let comes_first = |other: &&RequiredProvider| {
            other.package.as_str() < package
                && other.package.rsplit('/').next() == Some(name)
                && own
                    .values()
                    .all(|required| required.package != other.package)
        };
        if own.contains_key(name) || self.required_providers().iter().any(comes_first) {
            format!("{namespace}/{name}").into()
        } else {
            name.into()
        }
    }

    /// Whether a module calls a function, or renders a template, which can call any.
    pub fn may_call(&self, function: &str) -> bool {
        self.modules()
            .flat_map(|module| &module.files)
            .any(|file| file.may_call(&[function, "templatefile", "templatestring"]))
    }

    /// Whether any block has OpenTofu's `enabled`.
    pub(crate) fn uses_enabled(&self) -> bool {
        self.modules().any(|module| {
            let resources = module.resources.values().map(|one| &one.repetition);
            let calls = module.calls.values().map(|one| &one.repetition);
            resources
                .chain(calls)
                .any(|one| matches!(one, Repetition::Enabled(_)))
        })
    }

    /// Whether the directory of any module has `.tofu` files.
    pub fn has_tofu_files(&self) -> bool {
        self.modules().any(|module| module.has_tofu_files)
    }

    /// Whether any module has a `check` block.
    pub fn has_checks(&self) -> bool {
        self.modules().any(|module| !module.checks.is_empty())
    }

    /// Each module once, however often it is called.
    fn modules(&self) -> impl Iterator<Item = &Arc<Module>> {
        let mut seen = HashSet::new();
        self.all()
            .into_iter()
            .map(|(_, tree)| &tree.module)
            .filter(move |module| seen.insert(Arc::as_ptr(module)))
    }

    /// The configurations that a caller can pass, with their packages. They include the default
    /// ones that only nested modules use.
    pub fn provider_slots(&self) -> BTreeMap<ProviderName, String> {
        calls::slots(self)
    }

    /// The directories of the modules that are the user's own code, relative to the root.
    pub fn local_directories(&self) -> impl Iterator<Item = &str> {
        self.all()
            .into_iter()
            .filter(|(_, tree)| tree.download.is_none())
            .map(|(_, tree)| tree.path.as_str())
    }

    /// The header of a resource that has `prevent_destroy`, in any of the modules.
    pub fn protected_resource(&self) -> Option<Span> {
        self.all()
            .into_iter()
            .find_map(|(_, tree)| {
                let mut resources = tree.module.resources.values();
                resources.find(|resource| tree.protects(resource))
            })
            .map(|resource| resource.span)
    }

    /// Whether `prevent_destroy` protects one of this module's resources.
    pub(crate) fn protects(&self, resource: &Resource) -> bool {
        match resource.lifecycle.prevent_destroy {
            None => false,
            Some(Protection::Always) => true,
            Some(Protection::Conditional(_)) => {
                self.protections.get(&resource.name) != Some(&EarlyProtection::Off)
            }
        }
    }

    /// The headers of the destroy-time provisioners other than `local-exec`, in all modules.
    pub fn unsupported_destroy_provisioners(&self) -> impl Iterator<Item = Span> {
        self.all()
            .into_iter()
            .flat_map(|(_, tree)| crate::pins::blocks(&tree.module))
            .flat_map(|(_, provisioners)| provisioners)
            .filter(|one| one.is_for_destroy && !one.is_local())
            .map(|one| one.span)
    }

    /// This module and those below it, each with the calls that lead to it. A caller comes before
    /// what it calls.
    pub fn all(&self) -> Vec<(Vec<Name>, &Self)> {
        let mut all = Vec::new();
        let mut pending = vec![(Vec::new(), self)];
        while let Some((calls, tree)) = pending.pop() {
            pending.extend(tree.children.iter().rev().map(|(name, child)| {
                ([&calls[..], std::slice::from_ref(name)].concat(), &**child)
            }));
            all.push((calls, tree));
        }
        all
    }

    /// The `moved` blocks of all modules.
    pub fn moves(&self) -> Moves {
        let mut moves = Moves::default();
        for (calls, tree) in self.all() {
            for moved in &tree.module.moves {
                moves.add(&calls, moved);
            }
        }
        moves
    }

    /// How the block of an instance is repeated, if it is in the configuration.
    pub fn repetition(&self, instance: &InstancePath) -> Option<&Repetition> {
        let mut tree = self;
        for (call, _) in &instance.module.0 {
            tree = tree.children.get(call)?;
        }
        Some(&tree.module.resources.get(&instance.resource)?.repetition)
    }

    /// Whether the module call or the resource at the end of a path is in the configuration.
    pub(crate) fn declares<'a>(&'a self, path: impl IntoIterator<Item = &'a AddressPart>) -> bool {
        let step = |tree: &'a Self, part: &AddressPart| match part {
            AddressPart::Call(name) => tree.children.get(name).map(|child| &**child),
            AddressPart::Resource(name) => tree.module.resources.contains_key(name).then_some(tree),
        };
        path.into_iter().try_fold(self, step).is_some()
    }
}
