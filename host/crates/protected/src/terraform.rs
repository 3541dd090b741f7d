//! The files that Terraform or OpenTofu uses because a setting or an option names them.

use std::path::{Path, PathBuf};

use pravo_files::Environment;
use serde_json::Value as Json;

use crate::{Kind, contents, names, roots};

/// Where `terraform init` installs the modules and providers of a root.
pub fn data_directory(root: &Path, environment: &Environment) -> PathBuf {
    let name = environment.path("TF_DATA_DIR");
    let directory = root.join(name.unwrap_or(Path::new(".terraform")));
    directory.components().collect()
}

/// The directories of the modules that `terraform init` has found.
pub fn installed_modules(root: &Path, data: &Path) -> Vec<PathBuf> {
    let manifest = read_json(&data.join("modules/modules.json"));
    let modules = manifest.get("Modules").and_then(Json::as_array);
    let directories = modules.into_iter().flatten();
    directories
        .filter_map(|module| Some(root.join(module.get("Dir")?.as_str()?)))
        .collect()
}

/// Parses a JSON file. The result is null if the file is missing or invalid.
fn read_json(path: &Path) -> Json {
    contents::text(path)
        .and_then(|text| text.parse().ok())
        .unwrap_or_default()
}

/// What a run of Terraform in a root depends on. Each `main.tf` stands for its whole module.
pub fn in_use(root: &Path, environment: &Environment) -> Vec<PathBuf> {
    let usual = [
        "main.tf",
        names::TERRAFORM_LOCK,
        "terraform.d",
        "terraform.tfstate",
        "terraform.tfstate.backup",
        "terraform.tfstate.d",
        "errored.tfstate",
    ];
    let data = data_directory(root, environment);
    let is_state = |path: &PathBuf| {
        path.extension()
            .is_some_and(|extension| extension == "tfstate")
    };
    let modules = installed_modules(root, &data).into_iter();
    modules
        .map(|module| module.join("main.tf"))
        .chain(usual.map(|name| root.join(name)))
        .chain(roots::entries(root).filter(is_state))
        .chain([data])
        .collect()
}

/// The files and directories that a root's backend and the environment name.
pub(crate) fn named_by_settings(root: &Path, environment: &Environment) -> Vec<(PathBuf, Kind)> {
    let data = data_directory(root, environment);
    let mut named = vec![(data.join("pravo-init.json"), Kind::State)];
    let installed = ["providers", "pravo", "environment", "modules/modules.json"];
    named.extend(installed.map(|name| (data.join(name), Kind::Plugin)));
    for variable in ["TF_CLI_CONFIG_FILE", "TF_PLUGIN_CACHE_DIR"] {
        if let Some(path) = environment.path(variable) {
            named.push((root.join(path), Kind::Plugin));
        }
    }

    let initialised = read_json(&data.join("terraform.tfstate"));
    let setting = |pointer| initialised.pointer(pointer).and_then(Json::as_str);
    if setting("/backend/type") == Some("local")
        && let Some(path) = setting("/backend/config/path").filter(|path| !path.is_empty())
    {
        named.extend(["", ".backup"].map(|end| (root.join(format!("{path}{end}")), Kind::State)));
    }

    let options = environment
        .variables()
        .filter(|(name, _)| name.to_string_lossy().starts_with("TF_CLI_ARGS"))
        .filter_map(|(_, value)| value.to_str())
        .flat_map(str::split_whitespace);
    named.extend(named_by_options(root, options));
    named
}

/// The files that the options of a command line name.
pub fn named_by_options<'a>(
    root: &Path,
    mut words: impl Iterator<Item = &'a str>,
) -> Vec<(PathBuf, Kind)> {
    let mut named = Vec::new();
    while let Some(word) = words.next() {
        let Some(option) = word.strip_prefix('-') else {
            continue;
        };
        let mut parts = option.trim_start_matches('-').splitn(2, '=');
        let kind = match parts.next() {
            Some("var-file") => Kind::Variables,
            Some("state" | "state-out" | "backup") => Kind::State,
            _ => continue,
        };
        let value = parts.next().or_else(|| words.next()).unwrap_or_default();
        let path = root.join(value.trim_matches(['"', '\'']));
        if !path.is_dir() {
            named.push((path, kind));
        }
    }
    named
}
