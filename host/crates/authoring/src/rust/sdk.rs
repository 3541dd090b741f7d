//! The Rust SDK as crates that build outside pravo's workspace.
//!
//! The copy keeps the repository's layout, because projects refer to the crates by their paths.
//! The build script has already left out the host's code and the crates' own tests.

use pravo_diag::Diagnostic;
use toml::{Table, Value};

use crate::embedded::{self, ProjectFile};
use crate::wit;

/// The SDK and the crates that it is built from.
const CRATES: [&str; 3] = ["sdk", "sdk/macros", MODEL];

/// The crate that the SDK shares with the host.
const MODEL: &str = "host/crates/model";

/// Returns the files of the Rust SDK's copy: the WIT files, and each crate's manifest and sources.
pub(super) fn files() -> Result<Vec<ProjectFile>, Diagnostic> {
    let broken = |path: &str| {
        Diagnostic::error(
            "provider.sdk",
            format!("the embedded {path} cannot be used; this is a bug in pravo"),
        )
    };
    let workspace = manifest("Cargo.toml")
        .and_then(|mut root| root.remove("workspace"))
        .ok_or_else(|| broken("Cargo.toml"))?;
    let mut files: Vec<ProjectFile> = wit::newest()
        .ok_or_else(|| broken("wit"))?
        .into_iter()
        .map(|file| file.moved_into("sdk/wit"))
        .collect();
    for directory in CRATES {
        let path = format!("{directory}/Cargo.toml");
        let source = format!("{directory}/src");
        let standalone = manifest(&path)
            .and_then(|manifest| standalone(manifest, &workspace, directory))
            .ok_or_else(|| broken(&path))?;
        files.push(ProjectFile::new(path, standalone.to_string()));
        files.extend(embedded::below(&source).map(|file| file.moved_into(&source)));
    }
    Ok(files)
}

fn manifest(path: &str) -> Option<Table> {
    embedded::file(path)?.text().parse().ok()
}

/// Fills in what a manifest inherits from the workspace, and removes what only pravo's own tests
/// and lints need.
fn standalone(mut manifest: Table, workspace: &Value, directory: &str) -> Option<Table> {
    manifest.remove("lints");
    manifest.remove("dev-dependencies");
    if directory == MODEL {
        remove_optional_dependencies(&mut manifest)?;
    }
    for (key, value) in manifest
        .get_mut("package")?
        .as_table_mut()?
        .iter_mut()
        .filter(|(_, value)| is_inherited(value))
    {
        *value = workspace.get("package")?.get(key)?.clone();
    }
    inherit_dependencies(&mut manifest, workspace, directory)?;
    for (_, target) in manifest
        .get_mut("target")
        .and_then(Value::as_table_mut)
        .into_iter()
        .flatten()
    {
        inherit_dependencies(target.as_table_mut()?, workspace, directory)?;
    }
    Some(manifest)
}

/// Removes the optional dependencies, which only the host's code uses, and empties the features.
/// The features stay declared, because `cfg` attributes name them.
fn remove_optional_dependencies(manifest: &mut Table) -> Option<()> {
    let features = manifest.get_mut("features").and_then(Value::as_table_mut);
    for (_, enabled) in features.into_iter().flatten() {
        enabled.as_array_mut()?.clear();
    }
    manifest
        .get_mut("dependencies")?
        .as_table_mut()?
        .retain(|_, dependency| dependency.get("optional").is_none());
    Some(())
}

/// Replaces `workspace = true` in the dependencies of `section` with the workspace's entry. Paths
/// become relative to `directory`, which is the crate's place in the repository.
fn inherit_dependencies(section: &mut Table, workspace: &Value, directory: &str) -> Option<()> {
    let dependencies = section
        .get_mut("dependencies")
        .and_then(Value::as_table_mut)
        .into_iter()
        .flatten();
    for (name, dependency) in dependencies.filter(|(_, dependency)| is_inherited(dependency)) {
        let own = dependency.as_table_mut()?;
        own.remove("workspace");
        match workspace.get("dependencies")?.get(name)? {
            Value::Table(inherited) => own.extend(inherited.clone()),
            version => own.extend([("version".to_owned(), version.clone())]),
        }
        if let Some(Value::String(path)) = own.get_mut("path") {
            path.insert_str(0, &"../".repeat(directory.split('/').count()));
        }
    }
    Some(())
}

fn is_inherited(value: &Value) -> bool {
    value.get("workspace").is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_does_not_refer_to_the_workspace() {
        let files = files().unwrap();
        let manifests: Vec<&ProjectFile> = files
            .iter()
            .filter(|file| file.path.ends_with("Cargo.toml"))
            .collect();
        assert_eq!(manifests.len(), CRATES.len());
        assert!(
            manifests
                .iter()
                .all(|manifest| !manifest.text().contains("workspace"))
        );
        assert!(manifests[0].text().contains(r#"path = "../sdk/macros""#));
        assert!(manifests[0].text().contains(r#"url = ["dep:url"]"#));
        assert!(
            files
                .iter()
                .any(|file| file.path == "sdk/wit/deps/v0_1/types.wit")
        );
    }

    #[test]
    fn the_copy_has_neither_the_host_nor_tests() {
        for file in files().unwrap() {
            for unwanted in [
                "#[test]",
                "#[cfg(test)]",
                "#[cfg(feature = \"host\")]",
                "pravo_diag",
                "async_trait",
            ] {
                assert!(
                    !file.text().contains(unwanted),
                    "{} has {unwanted}",
                    file.path
                );
            }
        }
    }
}
