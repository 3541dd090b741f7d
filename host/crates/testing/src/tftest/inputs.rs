//! What a run is loaded with. A test with real objects stores this for its clean-up.

use std::path::{Path, PathBuf};

use pravo_model::Path as ValuePath;
use pravo_terraform::hcl::types::Type;
use pravo_terraform::hcl::value::{Entries, Value};
use pravo_terraform::test_run::Selection;
use pravo_terraform::values::{MarkedPaths, from_model, to_model};
use pravo_workspace::values::{from_json, to_json};
use pravo_workspace::{Error, Loader};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::TfTestFile;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct RunInputs {
    path: String,
    text: String,
    index: usize,
    earlier: Outputs,
    /// Relative to the root.
    pub(crate) variable_files: Vec<PathBuf>,
    #[serde(skip)]
    pub(super) unchecked: Vec<usize>,
}

/// The outputs of earlier runs. They are stored without their types, which is enough to configure
/// the providers of a clean-up.
#[derive(Clone, Debug)]
struct Outputs(Entries);

impl Outputs {
    fn json(&self) -> serde_json::Value {
        let value = Value::object(self.0.clone());
        let value = to_model(&value, &mut ValuePath::root(), &mut MarkedPaths::default());
        to_json(&value.unwrap_or_default())
    }
}

impl PartialEq for Outputs {
    fn eq(&self, other: &Self) -> bool {
        self.json() == other.json()
    }
}

impl Serialize for Outputs {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Outputs {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = from_json(&serde_json::Value::deserialize(deserializer)?);
        let value = from_model(&value, &Type::Dynamic, &[]);
        Ok(Self(value.as_mapping().cloned().unwrap_or_default()))
    }
}

impl RunInputs {
    pub(super) fn new(file: &TfTestFile, index: usize, earlier: &Entries) -> Self {
        Self {
            path: file.path.clone(),
            text: file.text.clone(),
            index,
            earlier: Outputs(earlier.clone()),
            variable_files: file.variable_files.clone(),
            unchecked: Vec::new(),
        }
    }

    pub(crate) fn selection(&self) -> Selection {
        Selection {
            path: self.path.clone(),
            text: self.text.as_str().into(),
            index: self.index,
            earlier: self.earlier.0.clone(),
            unchecked: self.unchecked.clone(),
        }
    }
}

/// Lists the `.tfvars` files next to a test file that are read without being named, in ascending
/// order of precedence. There are none for a test file in the root directory.
pub(super) fn variable_files(root: &Loader, test: &Path) -> Result<Vec<PathBuf>, Error> {
    let Some(directory) = test
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty())
    else {
        return Ok(Vec::new());
    };
    let unreadable = |error| Error::file("read", directory, &error);
    let mut ranked = Vec::new();
    for entry in root
        .directory()
        .join(directory)
        .read_dir()
        .map_err(unreadable)?
    {
        let path = directory.join(entry.map_err(unreadable)?.file_name());
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let name = name.trim_end_matches(".json");
        let is_automatic = name.ends_with(".auto.tfvars");
        if is_automatic || name == "terraform.tfvars" {
            root.scope()
                .check(&root.directory().join(&path))
                .map_err(unreadable)?;
            ranked.push((is_automatic, path));
        }
    }
    ranked.sort();
    Ok(ranked.into_iter().map(|(_, path)| path).collect())
}
