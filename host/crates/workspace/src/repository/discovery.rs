//! Finds the roots below a directory, and tells them from the modules and packages that they use.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_diag::SourceMap;
use pravo_protected::terragrunt::is_unit;
use pravo_specification::Root;
use pravo_specification::load::has_package_file_name;
use pravo_terraform::tree::is_project;

use super::schedule::in_parallel;
use super::{RepositoryRoot, no_roots};
use crate::loader::project::is_initialised;
use crate::run::plan::provenance::relative_to;
use crate::tfstate::backend::STATE_FILE;
use crate::{DEFAULT_STATE, Error, Loader};

const WILDCARD: &str = "...";
const MOST_DIRECTORIES: usize = 100_000;

/// The folder in which Terraform's standard layout keeps modules.
const MODULES: &str = "modules";

/// Whether an argument stands for a directory and all below it.
pub fn is_pattern(argument: &str) -> bool {
    argument.rsplit('/').next() == Some(WILDCARD)
}

/// The arguments that select the roots of `patterns` in an advised command.
pub fn pattern_arguments(patterns: &[String]) -> String {
    let argument = |pattern: &String| {
        if is_pattern(pattern) {
            pattern.clone()
        } else {
            format!("--roots {pattern}")
        }
    };
    let arguments: Vec<String> = patterns.iter().map(argument).collect();
    arguments.join(" ")
}

/// Whether a package has `$settings`, or has both regular fields and providers or Terraform code.
pub fn looks_like_root(root: &Root) -> bool {
    let fields = root.field_names();
    let has_providers = !root.requirements().is_empty();
    let is_regular = |name: &String| !name.starts_with(['#', '_']);
    fields.contains("$settings")
        || (has_providers || root.has_terraform()) && fields.iter().any(is_regular)
}

#[derive(Default)]
pub(super) struct FoundRoots {
    pub(super) roots: Vec<RepositoryRoot>,
    /// See [`super::Repository::left_out`].
    pub(super) left_out: Vec<String>,
}

/// A directory with code, and the evidence for whether it is a root.
struct Candidate {
    root: RepositoryRoot,
    /// Whether it has a lock file or a state, which only a root has.
    has_run: bool,
    looks_like_root: bool,
    /// Whether it has `.tf` files without a backend, like any module.
    may_be_module: bool,
    /// The other directories whose files it imports, calls or inherits.
    uses: BTreeSet<PathBuf>,
}

/// Finds the roots that the patterns match. An argument without `...` names one root.
pub(super) fn find(
    base: &Loader,
    patterns: &[String],
    parallelism: usize,
) -> Result<FoundRoots, Error> {
    let mut found = FoundRoots::default();
    let mut names = BTreeSet::new();
    for pattern in patterns {
        let roots = match pattern.strip_suffix(WILDCARD) {
            Some(top) if is_pattern(pattern) => {
                roots_below(base, Path::new(top), parallelism, &mut found.left_out)?
            }
            _ => vec![root_at(base, &base.directory().join(pattern))?],
        };
        if roots.is_empty() {
            return Err(no_roots(pattern));
        }
        let new = roots
            .into_iter()
            .filter(|root| names.insert(root.name.clone()));
        found.roots.extend(new);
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

/// The roots in and below `top`. Terragrunt's units are added to `left_out`.
///
/// A directory with a lock file or a state is always a root. Any other has to look like one, and
/// must not be used by another directory that was found here.
fn roots_below(
    base: &Loader,
    top: &Path,
    parallelism: usize,
    left_out: &mut Vec<String>,
) -> Result<Vec<RepositoryRoot>, Error> {
    let (units, directories): (Vec<_>, Vec<_>) =
        directories_with_code(&base.directory().join(top))?
            .into_iter()
            .partition(|directory| is_unit(directory));
    for unit in &units {
        let name = root_at(base, unit)?.name;
        left_out.push(format!("{name} is left out, because Terragrunt runs it."));
    }

    let candidates = in_parallel(&directories, parallelism, |directory| {
        root_at(base, directory).map(Candidate::examine)
    })?;
    let candidates: Vec<Candidate> = candidates.into_iter().collect::<Result<_, _>>()?;
    let used: BTreeSet<PathBuf> = candidates
        .iter()
        .flat_map(|candidate| candidate.uses.iter().cloned())
        .collect();

    let is_root = |candidate: &Candidate| {
        // A module that no root calls yet, or that only Terragrunt calls, looks just like a root.
        // Applying a module by mistake is worse than leaving out a root.
        let is_among_modules = candidate.root.name.split('/').any(|name| name == MODULES);
        let is_idle_module = candidate.may_be_module && (is_among_modules || !units.is_empty());
        let is_used = used.contains(candidate.root.loader.directory());
        candidate.has_run || candidate.looks_like_root && !is_used && !is_idle_module
    };
    let roots = candidates.into_iter().filter(is_root);
    Ok(roots.map(|candidate| candidate.root).collect())
}

/// The directories in and below `top` that have code. Links are not followed.
pub(super) fn directories_with_code(top: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut found = Vec::new();
    let mut open = vec![top.to_owned()];
    let mut visited = 0;
    while let Some(directory) = open.pop() {
        visited += 1;
        if visited > MOST_DIRECTORIES {
            let summary = format!("the pattern covers more than {MOST_DIRECTORIES} directories");
            return Err(Error::message("roots.limit", summary));
        }

        let unreadable = |error| Error::file("read", &directory, &error);
        let mut has_cue = false;
        for entry in directory.read_dir().map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            if !entry.file_type().map_err(unreadable)?.is_dir() {
                has_cue |= has_package_file_name(&entry.path());
            } else if !is_skipped(&entry.file_name().to_string_lossy()) {
                open.push(entry.path());
            }
        }
        if has_cue || is_project(&directory) || is_unit(&directory) {
            found.push(directory);
        }
    }
    found.sort();
    Ok(found)
}

/// Whether patterns skip directories with this name, as those of `cue` and `go` do.
fn is_skipped(name: &str) -> bool {
    name.starts_with(['.', '_']) || matches!(name, "cue.mod" | "testdata")
}

impl Candidate {
    fn examine(root: RepositoryRoot) -> Self {
        let directory = root.loader.directory().to_owned();
        let has_state = [DEFAULT_STATE, STATE_FILE]
            .iter()
            .any(|name| directory.join(name).exists());
        let has_tf_files = is_project(&directory);

        let parsed = parse_leniently(&root.loader.clone().without_stage());
        let (looks_like_root, sources) = match &parsed {
            Ok(parsed) => {
                let publishes = parsed.field_names().contains(pravo_engine::PUBLISH);
                (publishes || looks_like_root(parsed), parsed.sources())
            }
            // A root with an error must fail the command, and not vanish from it.
            Err(error) => (
                has_tf_files || has_meta_field(&error.sources),
                &error.sources,
            ),
        };
        let project = parsed.as_ref().ok().and_then(Root::project);
        let has_backend = project.is_some_and(|tree| tree.module.backend.is_some());

        let mut uses: BTreeSet<PathBuf> = sources
            .iter()
            .filter_map(|(_, source)| directory.join(source.path().parent()?).canonicalize().ok())
            .collect();
        uses.remove(&directory);
        Self {
            root,
            has_run: has_state || is_initialised(&directory),
            looks_like_root,
            may_be_module: has_tf_files && !has_backend,
            uses,
        }
    }
}

/// Parses as much of a root as can be read before its modules are installed, whichever tags it has.
pub(super) fn parse_leniently(loader: &Loader) -> Result<Root, Error> {
    loader.parse_sharing_tags().or_else(|error| {
        let without_tags = loader.retaining_tags(|_| false)?;
        without_tags.parse_for_settings().or(Err(error))
    })
}

/// Whether CUE that cannot be parsed seems to have a top-level field such as `$settings`.
fn has_meta_field(sources: &SourceMap) -> bool {
    let mut lines = sources.iter().flat_map(|(_, source)| source.text().lines());
    lines.any(|line| line.starts_with('$'))
}
