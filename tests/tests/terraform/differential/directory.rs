//! Where a tool runs, and the common form of its plans and results.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::LazyLock;

use pravo_tests::support::sandbox::Sandbox;
use regex::{Captures, Regex};
use serde_json::Value;

use super::text::Files;

static ID: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}").unwrap());
static BLOCK: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\bb[0-9]+\b").unwrap());

pub const STATE: &str = "terraform.tfstate";
/// Takes the place of an unknown value.
pub const UNKNOWN: &str = "?";

/// Descriptions, by name or by address in pravo's spelling.
pub type Entries = BTreeMap<String, String>;
/// Pairs of blocks in the root of which the first comes after the second, directly or not.
pub type Dependencies = BTreeSet<(String, String)>;

#[derive(Debug, PartialEq)]
pub struct Change {
    pub action: String,
    pub previous_address: Option<String>,
    /// The planned attributes of an object that is created, updated or replaced.
    pub after: Option<String>,
}

impl Change {
    pub fn is_removal(&self) -> bool {
        self.action == "delete" || self.action == "forget"
    }
}

pub struct Plan {
    pub changes: BTreeMap<String, Change>,
    /// The new value of each output that changes.
    pub outputs: Entries,
    /// What `show -json` prints for it, with names for the ids.
    pub json: String,
}

pub struct Applied {
    pub objects: Entries,
    /// Those that are not null.
    pub outputs: Entries,
    /// What `local_file` has left on the disk.
    pub files: Entries,
    pub dependencies: Dependencies,
}

/// A directory, with names for the random ids that a tool has generated there: the address and the
/// step at which each first appeared.
#[derive(Default)]
pub struct Directory {
    pub sandbox: Sandbox,
    ids: HashMap<String, String>,
}

/// The attributes to compare, starting with the one that identifies the object. The others of a
/// file are hashes of random ids.
fn compared(values: &Value) -> &'static [&'static str] {
    match values.get("filename") {
        Some(_) => &["filename", "content"],
        None => &["id", "input", "output", "triggers_replace", "keepers"],
    }
}

impl Directory {
    pub fn write(&self, files: &Files) {
        for (name, text) in files {
            self.sandbox.write(name, text);
        }
    }

    /// The paths and contents of the files of `local_file`.
    fn managed_files(&self) -> Files {
        let entries = std::fs::read_dir(self.sandbox.path().join("files"));
        Vec::from_iter(entries.into_iter().flatten().map(|entry| {
            let path = format!("files/{}", entry.unwrap().file_name().display());
            let text = self.sandbox.read(&path).unwrap();
            (path, text)
        }))
    }

    pub fn files(&self) -> Entries {
        let files = self.managed_files();
        files
            .iter()
            .map(|(path, text)| (self.named(path), self.named(text)))
            .collect()
    }

    /// Overwrites or removes one of [`Self::files`].
    pub fn set_file(&self, name: &str, text: Option<&str>) {
        let mut paths = self.managed_files().into_iter().map(|(path, _)| path);
        let path = paths.find(|path| self.named(path) == name).unwrap();
        match text {
            Some(text) => self.sandbox.write(&path, text),
            None => std::fs::remove_file(self.sandbox.path().join(path)).unwrap(),
        }
    }

    /// Terraform's state and the files of `local_file`.
    pub fn snapshot(&self) -> Files {
        let mut files = self.managed_files();
        files.sort();
        files.extend(self.sandbox.read(STATE).map(|text| (STATE.into(), text)));
        files
    }

    pub fn restore(&self, snapshot: &Files) {
        for (path, _) in self.managed_files() {
            std::fs::remove_file(self.sandbox.path().join(path)).unwrap();
        }
        self.write(snapshot);
    }

    /// Takes the peer's state and objects in place of those that are here.
    pub fn copy_from(&mut self, peer: &Self) {
        self.restore(&peer.snapshot());
        self.ids.clone_from(&peer.ids);
    }

    pub fn named(&self, text: &impl ToString) -> String {
        let name = |id: &Captures<'_>| {
            self.ids
                .get(&id[0])
                .map_or(&id[0], String::as_str)
                .to_owned()
        };
        ID.replace_all(&text.to_string(), name).into_owned()
    }

    pub fn describe(&self, mut value: Value) -> String {
        value.sort_all_objects();
        self.named(&value)
    }

    fn attributes(&self, values: &Value) -> String {
        self.describe(
            compared(values)
                .iter()
                .map(|name| values[name].clone())
                .collect(),
        )
    }

    pub fn change(&self, action: &str, previous: Option<&str>, after: &Value) -> Change {
        let (previous, after) = match action {
            "delete" | "forget" | "read" => (None, None),
            "move" => (previous, None),
            _ => (previous, Some(self.attributes(after))),
        };
        Change {
            action: action.to_owned(),
            previous_address: previous.map(str::to_owned),
            after,
        }
    }

    pub fn applied(
        &mut self,
        step: usize,
        objects: &BTreeMap<String, Value>,
        outputs: &Value,
        dependencies: Dependencies,
    ) -> Applied {
        for (address, values) in objects {
            let id = ID.find(string(&values[compared(values)[0]])).unwrap();
            self.ids
                .entry(id.as_str().to_owned())
                .or_insert_with(|| format!("<{} in step {step}>", address.replace('"', "")));
        }
        Applied {
            objects: objects
                .iter()
                .map(|(address, values)| (address.clone(), self.attributes(values)))
                .collect(),
            outputs: fields(outputs)
                .filter(|(_, value)| !value.is_null())
                .map(|(name, output)| (name.clone(), self.describe(output.clone())))
                .collect(),
            files: self.files(),
            dependencies,
        }
    }
}

pub fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

pub fn string(value: &Value) -> &str {
    value
        .as_str()
        .unwrap_or_else(|| panic!("{value} is not a string"))
}

/// Tells a deposed object in a plan or a state from the current one at its address.
pub fn key(address: &str, entry: &Value) -> String {
    match entry["deposed"] {
        Value::Null => address.to_owned(),
        _ => format!("{address} (deposed)"),
    }
}

/// The name of the root's block that an address is in.
pub fn block(address: &str) -> String {
    BLOCK.find(address).unwrap().as_str().to_owned()
}
