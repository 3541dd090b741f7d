//! Terragrunt's units. It copies a unit and its module to a cache, and runs Terraform there.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_model::reserved::fold;

use crate::contents;

const CACHE: &str = ".terragrunt-cache";
const UNIT_FILES: [&str; 2] = ["terragrunt.hcl", "terragrunt.hcl.json"];

pub fn is_unit(directory: &Path) -> bool {
    UNIT_FILES.iter().any(|name| directory.join(name).is_file())
}

/// The unit for which Terraform runs in this directory.
pub fn unit_of(directory: &Path) -> Option<&Path> {
    match directory.ancestors().find(|above| above.ends_with(CACHE)) {
        Some(cache) => cache.parent(),
        None => is_unit(directory).then_some(directory),
    }
}

/// The configuration files that a unit reads.
///
/// Their paths come from functions, as in `find_in_parent_folders("root.hcl")`, which all start at
/// the unit or above it. So each literal path is tried in every such directory.
#[derive(Default)]
pub(crate) struct IncludedFiles {
    /// The real paths of those that exist.
    pub(crate) files: BTreeSet<PathBuf>,
    /// Their folded names. A new file of such a name could be found first.
    pub(crate) names: BTreeSet<String>,
}

impl IncludedFiles {
    /// Finds the files that a unit includes, directly or through other files. A directory that is
    /// no unit has none.
    pub(crate) fn by(unit: &Path) -> Self {
        let mut included = Self::default();
        if !is_unit(unit) {
            return included;
        }

        let mut pending = Vec::from(UNIT_FILES.map(PathBuf::from));
        while let Some(path) = pending.pop() {
            included.names.extend(path.file_name().map(fold));
            for above in unit.ancestors() {
                if let Ok(file) = above.join(&path).canonicalize()
                    && included.files.insert(file.clone())
                {
                    pending.extend(named_files(&contents::text(&file).unwrap_or_default()));
                }
            }
        }
        included
    }
}

/// The literal paths in a configuration that end in `.hcl`.
fn named_files(text: &str) -> impl Iterator<Item = PathBuf> {
    text.split(['"', '}'])
        .filter(|part| part.ends_with(".hcl"))
        .map(|path| path.trim_start_matches('/').into())
}
