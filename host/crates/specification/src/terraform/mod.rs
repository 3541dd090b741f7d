//! The Terraform code that a root mounts, read before anything is evaluated: its own `.tf` files,
//! and the modules that CUE calls.

mod calls;
mod grants;
mod project;
mod providers;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_cue::session::Limits;
use pravo_diag::{Diagnostic, Span};
use pravo_terraform::files::{Files, Paths};
use pravo_terraform::hcl;
use pravo_terraform::hcl::value::{Name, Value};
use pravo_terraform::inventory::SharedInventory;
use pravo_terraform::memory::Memory;
use pravo_terraform::mount::console::Entry;
use pravo_terraform::tree::Tree;

pub(crate) use self::calls::{CalledModule, MODULES, definition_holder};
pub(crate) use self::grants::default_slot;
pub(crate) use self::project::{PROJECT, PROJECT_PACKAGE, Project, implied_package};
pub(crate) use self::providers::slots;
use crate::imports::Imports;
use crate::load::{Package, Reader};
use crate::requirements::Requirements;

/// The Terraform code of a root, and the settings that it is evaluated with.
#[derive(Clone)]
pub(crate) struct Terraform {
    pub(crate) project: Option<Project>,
    /// One for each combination of import path, `$source` and `$version`.
    pub(crate) called: Vec<CalledModule>,
    pub(crate) warnings: Vec<Diagnostic>,
    /// The values of the project's variables that come from outside the specification.
    pub(crate) variables: BTreeMap<Name, (Value, Option<Span>)>,
    pub(crate) workspace: String,
    pub(crate) files: Arc<Files>,
    pub(crate) memory: Arc<Memory>,
    /// `path.cwd`, if that is not the root.
    pub(crate) started_in: Option<String>,
    pub(crate) limits: hcl::limits::Limits,
    /// Set for one conversation, which fills it in.
    pub(crate) inventory: Option<SharedInventory>,
    /// Set for the conversation of `pravo validate`.
    pub(crate) is_validation: bool,
    /// Set for the conversation of one entry of the console.
    pub(crate) console: Option<Arc<Entry>>,
    /// Whether the resources that only an `import` block names are evaluated.
    pub(crate) generates_blocks: bool,
}

impl Terraform {
    /// Reads all that the packages mount, if anything, and adds the providers that it needs.
    pub(crate) fn read(
        reader: &mut Reader,
        root: &mut Package,
        imports: &mut Imports,
        requirements: &mut Requirements,
        limits: &Limits,
    ) -> Result<Option<Self>, Vec<Diagnostic>> {
        let mut warnings = Vec::new();
        let called = calls::read(reader, root, imports, &mut warnings)?;
        let project = Project::read(reader, root, imports, &mut warnings)?;
        if project.is_none() && called.is_empty() {
            return Ok(None);
        }
        providers::require(requirements, project.as_ref(), &called)?;
        let files = files(reader, project.as_ref(), &called, None, Vec::new());
        Ok(Some(Self {
            project,
            called,
            warnings,
            variables: BTreeMap::new(),
            workspace: "default".to_owned(),
            files,
            memory: Arc::default(),
            started_in: None,
            limits: scaled(limits),
            inventory: None,
            is_validation: false,
            console: None,
            generates_blocks: false,
        }))
    }

    /// The module with this index in `called`, or the project.
    pub(crate) fn tree(&self, called: Option<usize>) -> Option<&Arc<Tree>> {
        match called {
            Some(index) => Some(&self.called.get(index)?.tree),
            None => Some(&self.project.as_ref()?.tree),
        }
    }

    pub(crate) fn may_call(&self, function: &str) -> bool {
        trees(self.project.as_ref(), &self.called).any(|tree| tree.may_call(function))
    }

    pub(crate) fn set_paths(&mut self, reader: &Reader, home: Option<&Path>, secret: Vec<PathBuf>) {
        self.files = files(reader, self.project.as_ref(), &self.called, home, secret);
    }
}

pub(crate) fn trees<'t>(
    project: Option<&'t Project>,
    called: &'t [CalledModule],
) -> impl Iterator<Item = &'t Arc<Tree>> {
    project
        .map(|project| &project.tree)
        .into_iter()
        .chain(called.iter().map(|called| &called.tree))
}

/// Sets up the file access of Terraform's functions, with the directories of the modules, the paths
/// in `$read`, and the `secret` files that no module may read.
fn files(
    reader: &Reader,
    project: Option<&Project>,
    called: &[CalledModule],
    home: Option<&Path>,
    secret: Vec<PathBuf>,
) -> Arc<Files> {
    let resolve = |path: &String| match path.strip_prefix("~/").zip(home) {
        Some((below, home)) => home.join(below),
        None => reader.directory().join(path),
    };
    let granted = project
        .iter()
        .flat_map(|project| &project.readable)
        .map(resolve)
        .collect();
    let modules = trees(project, called)
        .flat_map(|tree| tree.local_directories())
        .map(|directory| reader.directory().join(directory))
        .collect();
    Arc::new(Files::new(
        reader.directory(),
        home,
        Paths {
            scope: reader.scope().clone(),
            modules,
            granted,
            secret,
        },
    ))
}

/// HCL's limits rise and fall in proportion to CUE's.
fn scaled(limits: &Limits) -> hcl::limits::Limits {
    let cue = Limits::default();
    let hcl = hcl::limits::Limits::default();
    let scale = |limit: usize, given: u128, default: u128| {
        usize::try_from(limit as u128 * given / default).unwrap_or(usize::MAX)
    };
    hcl::limits::Limits {
        work: scale(hcl.work, limits.steps.into(), cue.steps.into()),
        size: scale(hcl.size, limits.bytes as u128, cue.bytes as u128),
    }
}
