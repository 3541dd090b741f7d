//! Runs Terraform and pravo, and brings their plans and objects into one form.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::process::Command;
use std::sync::LazyLock;

use pravo_tests::support::sandbox::{Ran, Sandbox};
use regex::{Captures, Regex};
use serde_json::{Value, json};

use super::project::Files;

static ID: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}").unwrap());
static BLOCK: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\bb[0-9]+\b").unwrap());
const ATTRIBUTES: [&str; 4] = ["id", "input", "output", "triggers_replace"];

/// For each address in pravo's spelling: the action, the previous address and the planned
/// attributes.
pub type Plan = BTreeMap<String, String>;

pub struct Applied {
    pub objects: BTreeMap<String, String>,
    pub outputs: String,
    /// Pairs of blocks in the root of which the first comes after the second, directly or not.
    pub dependencies: BTreeSet<(String, String)>,
}

/// A directory, with names for the random ids that a tool has generated there: the address and the
/// step at which each first appeared.
#[derive(Default)]
struct Directory {
    sandbox: Sandbox,
    ids: HashMap<String, String>,
}

/// An object in a state.
struct Object {
    address: String,
    values: Value,
}

impl Directory {
    fn write(&self, files: &Files) {
        files
            .iter()
            .for_each(|(name, text)| self.sandbox.write(name, text));
    }

    fn named(&self, value: &Value) -> String {
        ID.replace_all(&value.to_string(), |id: &Captures<'_>| {
            self.ids
                .get(&id[0])
                .cloned()
                .unwrap_or_else(|| id[0].to_owned())
        })
        .into_owned()
    }

    fn attributes(&self, values: &Value, is_unknown: impl Fn(&str) -> bool) -> String {
        self.named(&Value::from_iter(ATTRIBUTES.map(|name| {
            if is_unknown(name) {
                json!("?")
            } else {
                values[name].clone()
            }
        })))
    }

    fn change(
        &self,
        action: &str,
        previous: Option<String>,
        values: &Value,
        is_unknown: impl Fn(&str) -> bool,
    ) -> String {
        match action {
            "delete" | "forget" | "read" => action.to_owned(),
            "move" => format!("move from {previous:?}"),
            _ => format!(
                "{action} from {previous:?} to {}",
                self.attributes(values, is_unknown)
            ),
        }
    }

    fn applied(
        &mut self,
        step: usize,
        objects: &[Object],
        output: &Value,
        dependencies: BTreeSet<(String, String)>,
    ) -> Applied {
        for Object { address, values } in objects {
            self.ids
                .entry(string(&values["id"]))
                .or_insert_with(|| format!("<{} in step {step}>", address.replace('"', "")));
        }
        let objects = objects
            .iter()
            .map(|object| {
                (
                    object.address.clone(),
                    self.attributes(&object.values, |_| false),
                )
            })
            .collect();
        Applied {
            objects,
            outputs: self.named(output),
            dependencies,
        }
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn string(value: &Value) -> String {
    value
        .as_str()
        .unwrap_or_else(|| panic!("{value} is not a string"))
        .to_owned()
}

/// The name of the root's block that an address is in.
fn block(address: &str) -> String {
    BLOCK.find(address).unwrap().as_str().to_owned()
}

fn respelled(address: &Value) -> String {
    string(address)
        .replace("module.", "")
        .replace("[\"a\"]", ".a")
        .replace("[\"", ".\"")
        .replace("\"]", "\"")
}

pub struct Terraform(Directory);

impl Terraform {
    pub fn new() -> Self {
        Self(Directory::default())
    }

    fn run(&self, line: &str) -> Ran {
        let mut command = Command::new("terraform");
        command
            .args(line.split(' '))
            .current_dir(self.0.sandbox.path())
            .env("CHECKPOINT_DISABLE", "1")
            .env("TF_CLI_CONFIG_FILE", "/dev/null");
        command.output().unwrap().into()
    }

    /// `None` if Terraform refuses the project.
    pub fn plan(&mut self, files: &Files) -> Option<Plan> {
        self.0.write(files);
        if self.run("get").code != 0 || self.run("plan -input=false -out=plan").code != 0 {
            return None;
        }
        let plan: Value =
            serde_json::from_str(&self.run("show -json plan").exits(0).stdout).unwrap();
        let changes = list(&plan["resource_changes"]).filter_map(|entry| {
            let (change, previous) = (
                &entry["change"],
                entry.get("previous_address").map(respelled),
            );
            let action = match list(&change["actions"])
                .map(string)
                .collect::<Vec<_>>()
                .join(" ")
            {
                none if none == "no-op" => previous.as_ref().map(|_| "move".to_owned())?,
                action => action,
            };
            // Terraform moves a record even if it then removes it, whereas pravo leaves it at its
            // address.
            let address = previous
                .clone()
                .filter(|_| action == "delete" || action == "forget")
                .unwrap_or_else(|| respelled(&entry["address"]));
            Some((
                address,
                self.0.change(&action, previous, &change["after"], |name| {
                    change["after_unknown"][name] == true
                }),
            ))
        });
        Some(changes.collect())
    }

    pub fn apply(&mut self, step: usize) -> Applied {
        self.run("apply -input=false plan").exits(0);
        let shown: Value = serde_json::from_str(&self.run("show -json").exits(0).stdout).unwrap();
        let root = &shown["values"]["root_module"];
        let resources = [root]
            .into_iter()
            .chain(list(&root["child_modules"]))
            .flat_map(|module| list(&module["resources"]));
        let managed: Vec<&Value> = resources
            .filter(|resource| resource["mode"] == "managed")
            .collect();
        let objects = Vec::from_iter(managed.iter().map(|one| Object {
            address: respelled(&one["address"]),
            values: one["values"].clone(),
        }));
        // Terraform also lists blocks without instances, and has one list for all instances of a
        // module.
        let is_in_root = |address: &str| {
            address.starts_with("terraform_data.")
                && objects
                    .iter()
                    .any(|one| block(&one.address) == block(address))
        };
        let pairs = managed.iter().flat_map(|one| {
            list(&one["depends_on"]).map(|other| (string(&one["address"]), string(other)))
        });
        let dependencies = pairs
            .filter(|(one, other)| is_in_root(one) && is_in_root(other))
            .map(|(one, other)| (block(&one), block(&other)));
        self.0.applied(
            step,
            &objects,
            &shown["values"]["outputs"]["value"]["value"],
            dependencies.collect(),
        )
    }
}

pub struct Pravo(Directory);

impl Pravo {
    pub fn new() -> Self {
        Self(Directory::default())
    }

    fn run(&self, line: &str, history: &str) -> String {
        let ran = self.0.sandbox.pravo(line);
        assert_eq!(
            ran.code, 0,
            "pravo {line} fails:\n{}{}\n{history}",
            ran.stdout, ran.stderr
        );
        ran.stdout
    }

    fn document(&self, line: &str, history: &str) -> Value {
        serde_json::from_str(&self.run(line, history)).unwrap()
    }

    pub fn plan(&mut self, files: &Files, history: &str) -> Plan {
        self.0.write(files);
        self.run("init --approve", history);
        let plan = self.document("plan --json --out plan", history);
        let changes = list(&plan["changes"])
            .filter(|change| change["kind"] == "resource" || change["action"] == "read")
            .map(|change| {
                let action = match string(&change["action"]) {
                    replace if replace == "replace" && change["create_before_destroy"] == true => {
                        "create delete".to_owned()
                    }
                    replace if replace == "replace" => "delete create".to_owned(),
                    action => action,
                };
                let is_unknown =
                    |name: &str| list(&change["after_unknown"]).any(|path| *path == json!([name]));
                (
                    string(&change["address"]),
                    self.0.change(
                        &action,
                        change["previous_address"].as_str().map(str::to_owned),
                        &change["after"],
                        is_unknown,
                    ),
                )
            });
        changes.collect()
    }

    pub fn apply(&mut self, step: usize, history: &str) -> Applied {
        self.run(
            if step.is_multiple_of(2) {
                "apply --auto-approve"
            } else {
                "apply plan"
            },
            history,
        );
        let shown = self.document("show --json", history);
        let managed = list(&shown["resources"]).filter(|record| record["kind"] == "resource");
        let objects = Vec::from_iter(managed.map(|one| Object {
            address: string(&one["address"]),
            values: one["values"].clone(),
        }));
        let edges: HashMap<String, Vec<String>> = list(&shown["resources"])
            .map(|record| {
                (
                    string(&record["address"]),
                    list(&record["depends_on"]).map(string).collect(),
                )
            })
            .collect();
        let mut dependencies = BTreeSet::new();
        for (address, direct) in &edges {
            let (mut open, mut seen) = (Vec::from_iter(direct), BTreeSet::new());
            while let Some(other) = open.pop() {
                dependencies.insert((block(address), block(other)));
                open.extend(
                    edges
                        .get(other)
                        .into_iter()
                        .flatten()
                        .filter(|next| seen.insert(*next)),
                );
            }
        }
        let outputs = self.document("output --json", history);
        self.0
            .applied(step, &objects, &outputs["value"], dependencies)
    }
}
