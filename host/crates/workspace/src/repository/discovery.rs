//! Finds the roots below a directory, and tells them from the modules and packages that they use.
//! Every command that takes a pattern of roots uses this search.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use pravo_diag::SourceMap;
use pravo_protected::terragrunt::is_unit;
use pravo_specification::Root;
use pravo_specification::load::has_package_file_name;
use pravo_terraform::test_run::DEFAULT_DIRECTORY as TESTS;
use pravo_terraform::tree::is_project;
use pravo_tfstate::STATE_FILE;

use super::patterns::{RootPatterns, WILDCARD};
use super::schedule::in_parallel;
use super::{LeftOutReason, LeftOutRoot, RepositoryRoot, RepositoryTask, no_roots};
use crate::base::directories::{directories_where, has_file};
use crate::loader::project::is_initialised;
use crate::per_root::share::parse_leniently;
use crate::root::state::orphans::{check_state_without_code, is_state_file};
use crate::run::plan::provenance::relative_to;
use crate::{Error, Loader};

/// The folder in which Terraform's standard layout keeps modules.
const MODULES: &str = "modules";

/// Whether a package has `$settings`, or has both regular fields and providers or Terraform code.
fn looks_like_root(root: &Root) -> bool {
    let fields = root.field_names();
    let has_providers = !root.requirements().is_empty();
    let is_regular = |name: &String| !name.starts_with(['#', '_']);
    fields.contains("$settings")
        || (has_providers || root.has_terraform()) && fields.iter().any(is_regular)
}

#[derive(Default)]
pub(super) struct FoundRoots {
    pub(super) roots: Vec<RepositoryRoot>,
    pub(super) left_out: Vec<LeftOutRoot>,
}

/// A directory with code, which is a root, a module or a package.
pub struct CodeDirectory {
    /// The path from the directory in which the command runs.
    pub name: String,
    pub loader: Loader,
    /// Whether `plan` and `apply` run in it.
    pub is_root: bool,
    pub has_tests: bool,
    /// The other directories whose files it imports, calls or inherits.
    pub uses: BTreeSet<PathBuf>,
    /// Whether it has a state in a file, which only a root has.
    has_state: bool,
    looks_like_root: bool,
    /// Whether it has `.tf` files or tests, but neither a backend nor `$settings`, like any module.
    may_be_module: bool,
    /// Whether only its tests, and `.tf` files that leave its inputs and the settings of its
    /// providers to a caller, show that it is a module.
    is_tested_module: bool,
}

/// Finds the roots that the patterns match. An argument without `...` names one root.
pub(super) fn find(
    base: &Loader,
    patterns: &RootPatterns,
    task: RepositoryTask,
    parallelism: usize,
) -> Result<FoundRoots, Error> {
    let mut found = FoundRoots::default();
    let mut roots: BTreeMap<String, RepositoryRoot> = BTreeMap::new();
    for pattern in &patterns.included {
        let matched = if pattern.is_recursive {
            roots_below(
                base,
                &pattern.directory,
                task,
                parallelism,
                &mut found.left_out,
            )?
        } else {
            vec![root_at(base, &pattern.directory)?]
        };
        if matched.is_empty() {
            return Err(no_roots(&pattern.text));
        }
        for root in matched {
            roots.entry(root.name.clone()).or_insert(root).is_named |= !pattern.is_recursive;
        }
    }

    // Modules are told from roots before this, so that an exclusion cannot turn one into a root.
    for (name, root) in roots {
        if patterns.excludes(root.loader.directory()) {
            found
                .left_out
                .push(LeftOutRoot::new(name, LeftOutReason::Excluded));
        } else {
            found.roots.push(root);
        }
    }
    if found.roots.is_empty() {
        return Err(no_roots(&patterns.arguments));
    }
    Ok(found)
}

/// Finds the roots, modules and packages that the patterns match, for a command that opens no state.
/// An argument without `...` names one directory. Each gets the command's stage if it may have it.
///
/// # Errors
/// If a directory cannot be read, or if the command names two stages.
pub fn find_code(
    base: &Loader,
    patterns: &[PathBuf],
    parallelism: usize,
) -> Result<Vec<CodeDirectory>, Error> {
    let mut directories = Vec::new();
    for pattern in patterns {
        let path = base.directory().join(pattern);
        match path.parent() {
            Some(top) if pattern.ends_with(WILDCARD) => {
                directories.extend(directories_with_code(top)?);
                // A repository of modules may have nothing but tests at its top.
                if has_tests(top) {
                    directories.push(top.to_owned());
                }
            }
            _ => directories.push(path),
        }
    }

    let mut found = classify(base, &directories, parallelism)?;
    found.sort_by(|one, other| one.loader.directory().cmp(other.loader.directory()));
    found.dedup_by(|one, other| one.name == other.name);
    for code in &mut found {
        code.loader = code.loader.in_command_stage_if_possible()?;
    }
    Ok(found)
}

pub(super) fn root_at(base: &Loader, directory: &Path) -> Result<RepositoryRoot, Error> {
    let relative = directory
        .strip_prefix(base.directory())
        .unwrap_or(directory);
    let named = base.for_root_at(relative)?;

    // A root has one name, however the pattern has spelled its path.
    let relative = relative_to(base.directory(), named.directory());
    let name = if relative.as_os_str().is_empty() {
        ".".to_owned()
    } else {
        relative.display().to_string()
    };
    Ok(RepositoryRoot::new(name, base.for_root_at(&relative)?))
}

/// The roots in and below `top`. Terragrunt's units, and the modules that could be mistaken for
/// roots, are added to `left_out`.
fn roots_below(
    base: &Loader,
    top: &Path,
    task: RepositoryTask,
    parallelism: usize,
    left_out: &mut Vec<LeftOutRoot>,
) -> Result<Vec<RepositoryRoot>, Error> {
    let directories = directories_with_code(top)?;
    let mut roots = Vec::new();
    for code in classify(base, &directories, parallelism)? {
        // The tests of a module need its providers.
        let needs_init = code.has_tests || is_initialised(code.loader.directory());
        if is_unit(code.loader.directory()) {
            left_out.push(LeftOutRoot::new(code.name, LeftOutReason::Terragrunt));
        } else if code.is_root || task == RepositoryTask::Init && needs_init {
            roots.push(RepositoryRoot::new(code.name, code.loader));
        } else if code.is_tested_module {
            left_out.push(LeftOutRoot::new(code.name, LeftOutReason::Module));
        }
    }
    if task.covers_all_stages() {
        return Ok(roots);
    }

    // A root whose code was deleted fails the command. It must neither vanish nor be destroyed.
    let loaders: Vec<Loader> = roots.iter().map(|root| root.loader.clone()).collect();
    for directory in directories_where(top, |one| has_file(one, is_state_file))? {
        if !directories.contains(&directory) {
            let mut root = root_at(base, &directory)?;
            root.problem = check_state_without_code(&root.loader, &loaders).err();
            if root.problem.is_some() {
                roots.push(root);
            }
        }
    }
    Ok(roots)
}

/// Tells the roots among `directories` from the modules and packages.
fn classify(
    base: &Loader,
    directories: &[PathBuf],
    parallelism: usize,
) -> Result<Vec<CodeDirectory>, Error> {
    let found = in_parallel(directories, parallelism, |directory| {
        CodeDirectory::examine(root_at(base, directory)?)
    })?;
    let mut found: Vec<CodeDirectory> = found.into_iter().collect::<Result<_, _>>()?;
    let used: BTreeSet<PathBuf> = found.iter().flat_map(|code| code.uses.clone()).collect();
    let has_units = directories.iter().any(|directory| is_unit(directory));
    let tested = found.iter().filter(|code| code.has_tests);
    let of_tests: Vec<PathBuf> = tested
        .map(|code| code.loader.directory().join(TESTS))
        .collect();

    for code in &mut found {
        let directory = code.loader.directory();
        let is_unused_root = code.looks_like_root && !used.contains(directory);
        code.is_root = if code.has_state {
            true
        } else if code.may_be_module {
            // A module that no root calls yet, or that only Terragrunt or a test calls, looks just
            // like a root, and its tests need a lock file. Applying a module by mistake is worse
            // than leaving out a root.
            let is_idle_module = code.name.split('/').any(|name| name == MODULES)
                || has_units && is_project(directory)
                || of_tests.iter().any(|tests| directory.starts_with(tests));
            code.is_tested_module &= is_unused_root && !is_idle_module;
            is_unused_root && !is_idle_module && !code.is_tested_module
        } else {
            is_unused_root || is_initialised(directory)
        };
        code.is_root &= !is_unit(directory);
        code.has_tests &= !of_tests.iter().any(|tests| directory == tests);
    }
    Ok(found)
}

/// The directories in and below `top` that have code.
pub(super) fn directories_with_code(top: &Path) -> Result<Vec<PathBuf>, Error> {
    directories_where(top, has_code)
}

pub(super) fn has_code(directory: &Path) -> bool {
    has_file(directory, has_package_file_name) || is_project(directory) || is_unit(directory)
}

/// Whether a directory, or its folder for tests, has a file with tests in CUE or in HCL.
fn has_tests(directory: &Path) -> bool {
    let is_test = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.ends_with("_test.cue") || name.contains(".tftest.") || name.contains(".tofutest.")
    };
    has_file(directory, is_test) || has_file(&directory.join(TESTS), is_test)
}

impl CodeDirectory {
    /// Collects the evidence for whether a directory is a root.
    fn examine(RepositoryRoot { name, loader, .. }: RepositoryRoot) -> Result<Self, Error> {
        let directory = loader.directory().to_owned();
        let has_tf_files = is_project(&directory);
        let has_tests = has_tests(&directory);

        let parsed = parse_leniently(&loader.without_selection()?.without_stage_variable()?);
        let (looks_like_root, names_state, sources) = match &parsed {
            Ok(parsed) => {
                let fields = parsed.field_names();
                let has_backend = parsed
                    .project()
                    .is_some_and(|tree| tree.module.backend.is_some());
                (
                    fields.contains(pravo_engine::PUBLISH) || looks_like_root(parsed),
                    has_backend || fields.contains("$settings"),
                    parsed.sources(),
                )
            }
            // A root with an error must fail the command, and not vanish from it.
            Err(Error { sources, .. }) => (
                has_tf_files || has_line(sources, &["$"]),
                has_line(sources, &["$settings", "  backend \"", "  cloud {"]),
                sources,
            ),
        };

        let project = parsed.as_ref().ok().and_then(Root::project);
        let is_variable_file = |path: &Path| path.to_string_lossy().ends_with(".tfvars");
        let needs_caller = project.is_some_and(|tree| {
            tree.module.providers.is_empty()
                && !tree.module.variables.is_empty()
                && !has_file(&directory, is_variable_file)
        });

        let mut uses: BTreeSet<PathBuf> = sources
            .iter()
            .filter_map(|(_, source)| directory.join(source.path().parent()?).canonicalize().ok())
            .collect();
        uses.remove(&directory);
        Ok(Self {
            name,
            loader,
            is_root: false,
            has_tests,
            uses,
            has_state: has_file(&directory, is_state_file)
                || directory.join(STATE_FILE).exists()
                || directory.join(format!("{STATE_FILE}.d")).exists(),
            looks_like_root,
            may_be_module: (has_tf_files || has_tests) && !names_state,
            is_tested_module: has_tests && needs_caller && !names_state,
        })
    }
}

/// Whether code that cannot be parsed has a line with one of these beginnings.
fn has_line(sources: &SourceMap, starts: &[&str]) -> bool {
    let mut lines = sources.iter().flat_map(|(_, source)| source.text().lines());
    lines.any(|line| starts.iter().any(|start| line.starts_with(start)))
}
