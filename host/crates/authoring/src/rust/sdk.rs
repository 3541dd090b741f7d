//! The Rust SDK as crates that build outside pravo's workspace.
//!
//! The copy keeps the layout of the repository, because the SDK finds the WIT files by a relative
//! path.

use pravo_diag::Diagnostic;
use toml::{Table, Value};

use crate::embedded::{self, File};

/// The SDK and the crates that its manifest names.
const CRATES: [&str; 4] = ["sdk", "sdk/macros", "host/crates/model", "host/crates/diag"];

pub(super) fn files() -> Result<Vec<File>, Diagnostic> {
    let broken = |path: &str| {
        Diagnostic::error(
            "provider.sdk",
            format!("the embedded {path} cannot be used; this is a bug in pravo"),
        )
    };
    let workspace = manifest("Cargo.toml")
        .and_then(|mut root| root.remove("workspace"))
        .ok_or_else(|| broken("Cargo.toml"))?;
    let mut files: Vec<File> = embedded::below("wit")
        .map(|file| file.moved_into("wit"))
        .collect();
    for directory in CRATES {
        let (path, source) = (
            format!("{directory}/Cargo.toml"),
            format!("{directory}/src"),
        );
        let standalone = manifest(&path)
            .and_then(|manifest| standalone(manifest, &workspace, directory))
            .ok_or_else(|| broken(&path))?;
        files.push(File::new(path, standalone.to_string()));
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
        let manifests: Vec<&File> = files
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
        assert!(
            files
                .iter()
                .any(|file| file.path == "wit/provider/v0_2/deps/v0_1/types.wit")
        );
    }
}
