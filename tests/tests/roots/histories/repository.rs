//! A generated repository with stages and shared roots, and what its states hold.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use fastrand::Rng;
use pravo_tests::support::sandbox::{Ran, Sandbox};

use crate::roots::{CUE_HEAD, copy_contents, json_lines};

pub(super) const STAGES: [&str; 2] = ["dev", "prod"];
const ROOTS: usize = 4;

/// The outputs of every root. A failed apply changes `early`, but not `late`, and so half of `both`.
const OUTPUTS: [&str; 3] = ["early", "late", "both"];

/// A stage, or `None` for the roots without stages.
pub(super) type Stage = Option<&'static str>;

/// A root whose resources are applied in the order `early`, `gate`, `late`. `early` takes the
/// outputs of other roots, and the gate is a file whose creation can be made to fail.
pub(super) struct GeneratedRoot {
    pub(super) name: String,
    is_terraform: bool,
    pub(super) has_stages: bool,
    /// A number that edits raise.
    pub(super) release: u32,
    /// The indexes of the roots that it reads, each with the output that it uses.
    pub(super) inputs: Vec<(usize, &'static str)>,
    /// Whether it has the one resource that moves between roots.
    pub(super) has_spare: bool,
    /// A line of CUE with further settings.
    pub(super) setting: Option<String>,
}

pub(super) struct GeneratedRepository {
    pub(super) sandbox: Sandbox,
    pub(super) roots: Vec<GeneratedRoot>,
    is_synced: bool,
}

/// The contents of files by their paths.
pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

impl GeneratedRoot {
    pub(super) fn is_in(&self, stage: Stage) -> bool {
        self.has_stages == stage.is_some()
    }

    /// The stage in which a run in `stage` reads this root.
    pub(super) fn stage_for(&self, stage: Stage) -> Stage {
        stage.filter(|_| self.has_stages)
    }

    fn as_cue(&self, all: &[Self]) -> String {
        let import = "import \"pravo.dev/providers/hashicorp/local\"\n$core:";
        let mut code = CUE_HEAD.replacen("$core:", import, 1);
        code += if self.has_stages {
            "$settings: stages: [\"dev\", \"prod\"]\nstage: string @tag(stage)\n"
        } else {
            "stage: \"all\"\n"
        };

        let mut used = String::new();
        for (publisher, output) in &self.inputs {
            let Self {
                name, has_stages, ..
            } = &all[*publisher];
            let of_stage = if *has_stages { ", of_stage: stage" } else { "" };
            code += &format!(
                "$settings: roots: {name}: {{redb: path: \"../{name}/pravo.state\"{of_stage}}}\n\
                 $roots: {name}: {output}: string\n"
            );
            used += &format!("(\\($roots.{name}.{output}))");
        }

        let release = self.release;
        code + &format!(
            r#"$local: local.#Provider
first: #Data & {{input: "\(stage){release}{used}"}}
gate: $local.#Resource.local_file & {{filename: "gates/\(stage){release}/open", content: first.output}}
last: #Data & {{input: "\(gate.content)!", triggers_replace: gate.id}}
$publish: {{early: first.output, late: last.output, both: "\(first.output)+\(last.output)"}}
"#
        )
    }

    fn as_terraform(&self, all: &[Self]) -> String {
        let mut code = String::new();
        let mut used = String::new();
        for (publisher, output) in &self.inputs {
            let Self {
                name, has_stages, ..
            } = &all[*publisher];
            let workspace = if *has_stages {
                "terraform.workspace"
            } else {
                "\"default\""
            };
            code += &format!(
                r#"data "terraform_remote_state" "{name}" {{
  backend   = "local"
  workspace = {workspace}
  config    = {{ path = "../{name}/terraform.tfstate", workspace_dir = "../{name}/terraform.tfstate.d" }}
}}
"#
            );
            used += &format!("(${{data.terraform_remote_state.{name}.outputs.{output}}})");
        }

        let stage = if self.has_stages {
            "${terraform.workspace}"
        } else {
            "all"
        };
        let release = self.release;
        code + &format!(
            r#"resource "terraform_data" "first" {{ input = "{stage}{release}{used}" }}
resource "local_file" "gate" {{
  filename = "gates/{stage}{release}/open"
  content  = terraform_data.first.output
}}
resource "terraform_data" "last" {{
  input            = "${{local_file.gate.content}}!"
  triggers_replace = local_file.gate.id
}}
output "early" {{ value = terraform_data.first.output }}
output "late" {{ value = terraform_data.last.output }}
output "both" {{ value = "${{terraform_data.first.output}}+${{terraform_data.last.output}}" }}
"#
        )
    }

    pub(super) fn spare_address(&self) -> &'static str {
        if self.is_terraform {
            "terraform_data.spare"
        } else {
            "spare"
        }
    }

    /// The address of the resource that is applied first.
    pub(super) fn first_resource(&self) -> &'static str {
        if self.is_terraform {
            "terraform_data.first"
        } else {
            "first"
        }
    }
}

impl GeneratedRepository {
    /// An initialised repository in which every stage exists, and nothing has been applied.
    pub(super) fn new(random: &mut Rng) -> Self {
        let shared = random.usize(1..3);
        let mut roots: Vec<GeneratedRoot> = Vec::new();
        for index in 0..ROOTS {
            let is_terraform = random.bool();
            let mut inputs = Vec::new();
            for (publisher, other) in roots.iter().enumerate() {
                // A project of `.tf` files alone cannot name the state of a root in CUE.
                if (other.is_terraform || !is_terraform) && random.u8(..4) > 0 {
                    inputs.push((publisher, OUTPUTS[random.usize(..OUTPUTS.len())]));
                }
            }
            roots.push(GeneratedRoot {
                // The names are in the opposite order of the dependencies.
                name: format!("r{}", ROOTS - index),
                is_terraform,
                has_stages: index >= shared,
                release: 0,
                inputs,
                has_spare: index == ROOTS - 1,
                setting: None,
            });
        }

        let repository = Self {
            sandbox: Sandbox::new(),
            roots,
            is_synced: random.bool(),
        };
        repository.write();
        repository.pravo("init ./... --approve", None).exits(0);
        for root in repository
            .roots
            .iter()
            .filter(|root| root.has_stages && root.is_terraform)
        {
            for stage in STAGES {
                let create = format!("-C {} state create", root.name);
                repository.pravo(&create, Some(stage)).exits(0);
            }
        }
        repository
    }

    pub(super) fn write(&self) {
        for root in &self.roots {
            let (file, mut code, spare, mount) = if root.is_terraform {
                let spare = "resource \"terraform_data\" \"spare\" {}\n";
                (
                    "main.tf",
                    root.as_terraform(&self.roots),
                    spare,
                    "$terraform: {}\n",
                )
            } else {
                ("main.cue", root.as_cue(&self.roots), "spare: #Data\n", "")
            };
            if root.has_spare {
                code += spare;
            }
            self.sandbox.write(&format!("{}/{file}", root.name), code);

            let settings = format!("{}/settings.cue", root.name);
            match &root.setting {
                Some(line) => self
                    .sandbox
                    .write(&settings, format!("package root\n{mount}{line}\n")),
                None => _ = fs::remove_file(self.sandbox.path().join(settings)),
            }
        }
    }

    /// The files of the states of a stage, whether they exist or not.
    pub(super) fn state_files(&self, stage: &str) -> Vec<PathBuf> {
        let directories = self
            .roots
            .iter()
            .map(|root| self.sandbox.path().join(&root.name));
        directories
            .map(|directory| directory.join(format!("pravo.state@{stage}")))
            .collect()
    }

    pub(super) fn command(&self, line: &str, stage: Stage) -> Command {
        let mut command = self.sandbox.command(line);
        command.env("PRAVO_SYNC_TFSTATE", self.is_synced.to_string());
        command.args(stage.into_iter().flat_map(|stage| ["--stage", stage]));
        command
    }

    pub(super) fn pravo(&self, line: &str, stage: Stage) -> Ran {
        let output = self.command(line, stage).output();
        let ran: Ran = output.expect("pravo can be started").into();
        println!("pravo {line} in {stage:?}: {}", ran.code);
        ran
    }

    /// Runs a command with a pattern in one stage, or in the shared roots.
    pub(super) fn pravo_in_roots(&self, line: &str, stage: Stage) -> Ran {
        match stage {
            Some(_) => self.pravo(line, stage),
            None => self.pravo(&format!("{line} --no-stage"), None),
        }
    }

    /// The directory of the gate of a root's current release.
    pub(super) fn gate(&self, root: &GeneratedRoot, stage: Stage) -> PathBuf {
        let name = format!("{}{}", stage.unwrap_or("all"), root.release);
        self.sandbox
            .path()
            .join(&root.name)
            .join("gates")
            .join(name)
    }

    /// What a root's outputs have to be according to its records. An output is missing if one of
    /// its resources is.
    pub(super) fn recorded_outputs(
        &self,
        root: &GeneratedRoot,
        stage: Stage,
    ) -> BTreeMap<&'static str, String> {
        let shown = self.pravo(&format!("-C {} show --json", root.name), stage);
        let state = json_lines(&shown.exits(0)).remove(0);
        let output_of = |name: &str| {
            let mut records = state["resources"].as_array()?.iter();
            let record = records.find(|record| {
                record["address"]
                    .as_str()
                    .is_some_and(|address| address.ends_with(name))
            })?;
            Some(record["values"]["output"].as_str()?.to_owned())
        };

        let early = output_of("first");
        let late = output_of("last");
        let both = early
            .as_ref()
            .zip(late.as_ref())
            .map(|(early, late)| format!("{early}+{late}"));
        let outputs = OUTPUTS.into_iter().zip([early, late, both]);
        outputs
            .filter_map(|(name, value)| Some((name, value?)))
            .collect()
    }

    /// The states and the gates that do not belong to `stage`.
    pub(super) fn files_of_other_stages(&self, stage: Stage) -> Files {
        let mut files = Files::new();
        for (path, contents) in self.sandbox.files() {
            let relative = path
                .strip_prefix(self.sandbox.path())
                .expect("it is inside");
            let text = relative.to_string_lossy();
            let is_stored = text.contains("state") || text.contains("gates");
            if is_stored && STAGES.into_iter().find(|name| text.contains(name)) != stage {
                files.insert(path, contents);
            }
        }
        files
    }

    /// Runs `work`, and then puts every file back, including what the checkout remembers.
    pub(super) fn without_consequences<T>(&self, work: impl FnOnce() -> T) -> T {
        let backup = Sandbox::new();
        copy_contents(self.sandbox.path(), backup.path());
        let result = work();
        fs::remove_dir_all(self.sandbox.path()).expect("the repository can be removed");
        copy_contents(backup.path(), self.sandbox.path());
        result
    }
}
