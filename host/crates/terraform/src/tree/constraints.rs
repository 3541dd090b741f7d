//! Reads only the version constraints of a module, for a project that Terraform or OpenTofu runs.
//! Its other code may be anything that they accept.

use std::collections::BTreeMap;
use std::path::Path;

use pravo_files::Scope;

use super::backend::blocks;
use super::directory::{self, ModuleLocation};
use super::walk::MAXIMUM_BYTES;
use super::{Options, TreeReader};
use crate::config::{Constants, requirement};

/// The constraints on a package in the `required_providers` of a directory. What cannot be read is
/// left for the project's own tool to report.
pub fn version_constraints(directory: &Path, scope: &Scope, package: &str) -> Vec<String> {
    let mut reader = TreeReader {
        root: directory,
        scope,
        downloads: None,
        options: &Options {
            reads_tofu_files: true,
            ..Options::default()
        },
        sources: &mut Default::default(),
        inputs: &mut Vec::new(),
        warnings: &mut Vec::new(),
    };
    let place = ModuleLocation {
        directory: directory.to_owned(),
        path: ".".into(),
        download: None,
    };

    let mut files = Vec::new();
    let mut bytes_left = MAXIMUM_BYTES;
    let names = directory::names(directory).unwrap_or_default();
    for name in directory::without_twins(&names, true) {
        if bytes_left > 0 {
            files.extend(reader.file(&place, name, &mut bytes_left));
        }
    }

    // Overrides come last, so that their entries replace the originals in the map.
    files.sort_by_key(|file| file.is_override);
    let entries = files
        .iter()
        .flat_map(|file| blocks(&file.body, "terraform", 0).unwrap_or_default())
        .flat_map(|block| blocks(&block.body, "required_providers", 0).unwrap_or_default())
        .flat_map(|block| block.body.attributes().unwrap_or_default());
    let by_name: BTreeMap<_, _> = entries
        .map(|entry| (entry.name.text.clone(), entry))
        .collect();
    let constants = Constants::default();
    by_name
        .values()
        .filter_map(|entry| requirement(entry, &constants).ok())
        .filter(|required| required.package == package)
        .flat_map(|required| required.versions)
        .map(|(constraint, _)| constraint)
        .collect()
}
