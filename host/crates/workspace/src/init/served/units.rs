//! Which installation a unit of Terragrunt uses: its own, or one that it shares with a whole tree.
//!
//! That decides the lock file and the cache. The component's root is still the copy in which
//! Terraform runs.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use pravo_protected::{contents, roots, terragrunt};
use pravo_registry::{LockFile, Package};

/// The directory whose `pravo.lock` applies when Terraform runs in `root`.
///
/// Terragrunt's copy of a unit has a copy of its lock file, but not its cache, and relative paths
/// lead elsewhere from there. So that lock file is used only if it has come with the module.
pub(crate) fn installation_for<'a>(root: &'a Path, package: &Package) -> &'a Path {
    let Some(unit) = terragrunt::unit_of(root) else {
        return root;
    };
    [unit, root]
        .into_iter()
        .chain(tree_above(unit))
        .find(|directory| serves(directory, package))
        .unwrap_or(unit)
}

/// The units below a directory that would use an installation there.
pub(super) fn sharing(directory: &Path, package: &Package) -> Vec<PathBuf> {
    let shares = |unit: &PathBuf| {
        terragrunt::is_unit(unit)
            && !serves(unit, package)
            && tree_above(unit).find(|above| *above == directory || serves(above, package))
                == Some(directory)
    };
    roots::directories(directory).filter(shares).collect()
}

/// What a unit with its own launchers needs so that other units can read its outputs.
pub(super) fn dependency_note(unit: &Path) -> Option<String> {
    let mut files = roots::Code::of(unit).files;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "hcl"));
    let texts: Vec<_> = files
        .iter()
        .filter_map(|file| contents::text(file))
        .collect();
    let has_line = |start| {
        texts
            .iter()
            .flat_map(|text| text.lines())
            .any(|line| line.trim_start().starts_with(start))
    };
    (has_line("remote_state") && !has_line("disable_dependency_optimization")).then(|| {
        "If other units depend on this one, add disable_dependency_optimization = true to remote_state. \
         Otherwise Terragrunt reads its outputs in a directory without terraform.d."
            .to_owned()
    })
}

/// The directories above a unit, up to the top of its repository. Like Git, this stops at a
/// directory that belongs to somebody else, or that is shared, such as `/tmp`.
fn tree_above(unit: &Path) -> impl Iterator<Item = &Path> {
    const STICKY: u32 = 0o1000;
    let owner = unit.metadata().map(|found| found.uid()).ok();
    unit.ancestors()
        .take_while(|directory| !directory.join(".git").exists())
        .filter_map(Path::parent)
        .take_while(move |above| {
            (above.metadata())
                .is_ok_and(|found| Some(found.uid()) == owner && found.mode() & STICKY == 0)
        })
}

/// Whether the lock file in `directory` has `package` as a served provider. A lock file that cannot
/// be read counts too, so that it is reported and no other lock file takes its place.
fn serves(directory: &Path, package: &Package) -> bool {
    LockFile::read(directory).map_or(true, |lock| {
        lock.is_some_and(|lock| lock.served().contains_key(package))
    })
}
