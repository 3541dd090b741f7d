//! A project that needs no provider but the built-in one.

use std::ops::Deref;

use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value;

pub struct Project(Sandbox);

impl Deref for Project {
    type Target = Sandbox;

    fn deref(&self) -> &Sandbox {
        &self.0
    }
}

impl Project {
    pub fn new(files: &[(&str, &str)]) -> Self {
        let project = Self(Sandbox::new());
        files
            .iter()
            .for_each(|(name, text)| project.write(name, text));
        project
    }

    pub fn applied(files: &[(&str, &str)]) -> Self {
        let project = Self::new(files);
        project.pravo("init --approve").exits(0);
        project.apply();
        project
    }

    #[track_caller]
    pub fn apply(&self) {
        self.pravo("apply --auto-approve").exits(0);
    }

    /// The changes of a plan with these options, as `ACTION ADDRESS` or
    /// `ACTION ADDRESS from PREVIOUS`.
    #[track_caller]
    pub fn changes(&self, options: &str) -> Vec<String> {
        let plan: Value = serde_json::from_str(
            &self
                .pravo(format!("plan --json {options}").trim())
                .exits(0)
                .stdout,
        )
        .unwrap();
        let line = |change: &Value| {
            let from = change["previous_address"]
                .as_str()
                .map(|previous| format!(" from {previous}"))
                .unwrap_or_default();
            format!(
                "{} {}{from}",
                change["action"].as_str().unwrap(),
                change["address"].as_str().unwrap()
            )
            .replace("terraform_data.", "")
        };
        plan["changes"]
            .as_array()
            .unwrap()
            .iter()
            .map(line)
            .collect()
    }

    #[track_caller]
    pub fn output(&self, name: &str) -> Value {
        serde_json::from_str(&self.pravo(&format!("output --json {name}")).exits(0).stdout).unwrap()
    }
}

/// A `terraform_data` block.
pub fn data(name: &str, body: &str) -> String {
    format!("resource \"terraform_data\" \"{name}\" {{\n{body}\n}}\n")
}

/// A call of the module in `./m`.
pub fn call(name: &str, body: &str) -> String {
    format!("module \"{name}\" {{\nsource = \"./m\"\n{body}\n}}\n")
}
