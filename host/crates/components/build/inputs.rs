//! Lists the files that a component is built from. Only a change in one of these files runs the
//! build script again, which also recompiles every crate that embeds the components.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The sources that cargo lists in the dep-info file next to `component`, and the manifests and the
/// lock file, which it does not list.
pub fn of(component: &Path, workspace: &Path, target: &Path) -> Result<BTreeSet<PathBuf>, String> {
    let dep_info = component.with_extension("d");
    let rule = fs::read_to_string(&dep_info)
        .map_err(|error| format!("cannot read {}: {error}", dep_info.display()))?;
    let (_, sources) = rule
        .trim_end()
        .split_once(": ")
        .ok_or_else(|| format!("{} lists no sources", dep_info.display()))?;

    let mut inputs = BTreeSet::from([workspace.join("Cargo.lock")]);
    // Spaces separate the paths, unless they are escaped.
    for source in sources.replace("\\ ", "\0").split(' ') {
        let source = workspace.join(source.replace('\0', " "));
        // A generated file is newer than the start of this script, so it would count as changed.
        if source.starts_with(target) {
            continue;
        }
        let manifests = source
            .ancestors()
            .take_while(|directory| directory.starts_with(workspace))
            .map(|directory| directory.join("Cargo.toml"));
        inputs.extend(manifests.filter(|manifest| manifest.exists()));
        inputs.insert(source);
    }
    Ok(inputs)
}
