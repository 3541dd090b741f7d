//! A recorded case: what it does, step by step, and what the real provider did.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::{Map, Value as Json};

/// One case.
#[derive(Clone, Debug, Deserialize)]
pub struct Case {
    /// A unique name. The part before the slash is the name of the file.
    pub name: String,
    /// `resource`, `data`, `ephemeral` or `function`.
    pub kind: String,
    /// The type, or the function's name.
    #[serde(rename = "type")]
    pub type_name: String,
    /// `core`, `quirk`, `outside`.
    #[serde(default)]
    pub tags: Vec<String>,
    /// `unprivileged`.
    #[serde(default)]
    pub needs: Vec<String>,
    /// Octal.
    #[serde(default = "default_umask")]
    pub umask: String,
    /// The server that runs during the case, or null.
    #[serde(default)]
    pub server: Json,
    /// The steps, which run in order in one directory and manage one object.
    pub steps: Vec<Step>,
    /// The name of the provider, such as `random`.
    #[serde(skip)]
    pub provider: String,
}

fn default_umask() -> String {
    "0022".to_owned()
}

/// One step of a case.
#[derive(Clone, Debug, Deserialize)]
pub struct Step {
    /// What it does.
    pub op: String,
    /// The configuration.
    #[serde(default)]
    pub config: Map<String, Json>,
    /// The arguments of a call.
    #[serde(default)]
    pub args: Vec<Json>,
    /// The id of an import.
    #[serde(default)]
    pub id: String,
    /// What is expected.
    #[serde(default)]
    pub expect: Map<String, Json>,
    /// Whether a destroy reads first.
    #[serde(default = "yes")]
    pub refresh: bool,
    /// A shell command.
    #[serde(default)]
    pub shell: String,
    /// Version of a stored object.
    #[serde(default)]
    pub schema_version: u64,
    /// Attributes of a stored object.
    #[serde(default)]
    pub attributes: Option<Map<String, Json>>,
    /// The same in the oldest form.
    #[serde(default)]
    pub attributes_flat: Option<Map<String, Json>>,
}

fn yes() -> bool {
    true
}

impl Case {
    /// Whether it has a tag.
    pub fn is(&self, tag: &str) -> bool {
        self.tags.iter().any(|one| one == tag)
    }
}

/// Reads every `*.json` below a directory, sorted by path.
///
/// # Errors
/// If a file cannot be read or is not a list of cases.
pub fn read_all(directory: &Path) -> Result<Vec<Case>, String> {
    let mut files = Vec::new();
    collect(directory, &mut files)?;
    files.sort();
    let mut cases = Vec::new();
    for file in files {
        let wrong = |error: &dyn std::fmt::Display| format!("{}: {error}", file.display());
        let text = std::fs::read_to_string(&file).map_err(|error| wrong(&error))?;
        let mut list: Vec<Case> = serde_json::from_str(&text).map_err(|error| wrong(&error))?;
        list.iter_mut()
            .for_each(|case| case.provider = provider(case).to_owned());
        cases.extend(list);
    }
    Ok(cases)
}

/// The name of a type starts with that of its provider; the name of a function does not.
fn provider(case: &Case) -> &str {
    match case.type_name.as_str() {
        "direxists" => "local",
        _ if case.kind == "function" => "time",
        name => name.split_once('_').map_or(name, |(provider, _)| provider),
    }
}

fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> Result<(), String> {
    let wrong = |error: std::io::Error| format!("{}: {error}", directory.display());
    for entry in std::fs::read_dir(directory).map_err(wrong)? {
        let path = entry.map_err(wrong)?.path();
        if path.is_dir() {
            collect(&path, files)?;
        } else if path
            .extension()
            .is_some_and(|extension| extension == "json")
        {
            files.push(path);
        }
    }
    Ok(())
}
