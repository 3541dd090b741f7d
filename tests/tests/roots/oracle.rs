//! Applies generated repositories with `./...`, and compares that with applying their roots one by
//! one, in order. `PRAVO_ROOTS_SEEDS` sets the number of repositories.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::{Value as Json, json};

use super::{json_lines, remote_state, settings_for, write_cue};

const DEFAULT_SEEDS: u64 = 8;
const ROOTS: usize = 4;
const EDITS: usize = 3;

/// A root with an updated resource, a replaced one and a loop, all of which use its inputs.
struct GeneratedRoot {
    /// The names are in the opposite order of the dependencies.
    name: String,
    is_terraform: bool,
    /// A number that edits raise. It is in the input of `updated` and in the output `fixed`.
    text: u8,
    /// The elements of the output `names`.
    names: Vec<&'static str>,
    /// Whether the `names` pass through a resource, so that a plan may not know them.
    computes_names: bool,
    inputs: Vec<Input>,
}

/// What a root reads from another root.
struct Input {
    /// The index of the root that is read.
    publisher: usize,
    /// The path of the output that is used.
    output: &'static str,
    /// Whether the root also has a resource for each of the publisher's `names`.
    has_loop: bool,
}

impl GeneratedRoot {
    fn new(index: usize, random: &mut Rng) -> Self {
        let mut root = Self {
            name: format!("r{}", ROOTS - index),
            is_terraform: random.bool(),
            text: 0,
            names: vec!["a"],
            computes_names: random.bool(),
            inputs: Vec::new(),
        };
        root.choose_inputs(index, random);
        root
    }

    fn choose_inputs(&mut self, index: usize, random: &mut Rng) {
        self.inputs.clear();
        for publisher in 0..index {
            if random.u8(..3) > 0 {
                self.inputs.push(Input {
                    publisher,
                    output: ["fixed", "computed", "nested.computed", "nested.fixed"]
                        [random.usize(..4)],
                    has_loop: random.u8(..3) == 0,
                });
            }
        }
    }

    fn edit(&mut self, index: usize, random: &mut Rng) {
        match random.u8(..4) {
            0 => self.choose_inputs(index, random),
            1 => {
                self.names = ["a", "b", "c"]
                    .into_iter()
                    .filter(|_| random.bool())
                    .collect()
            }
            _ => self.text += 1,
        }
    }

    fn write_as_cue(&self, all: &[Self], repository: &Sandbox) {
        let mut used = String::new();
        let mut code = String::new();
        let mut publishers = Vec::new();
        for input in &self.inputs {
            let publisher = all[input.publisher].name.as_str();
            publishers.push(publisher);
            used += &format!("-\\($roots.{publisher}.{})", input.output);
            if input.has_loop {
                code += &format!(
                    "for name in $roots.{publisher}.names {{{publisher}: (name): #Data}}\n"
                );
            }
        }

        let Self { text, names, .. } = self;
        let output = if self.computes_names {
            "output"
        } else {
            "input"
        };
        code += &format!(
            r#"updated: #Data & {{input: "{text}{used}"}}
replaced: #Data & {{input: "x{used}", triggers_replace: "x{used}"}}
list: #Data & {{input: {names:?}}}
$publish: {{
    fixed: "{text}", computed: updated.output, names: list.{output}
    nested: {{fixed: "same", computed: replaced.output}}
}}"#
        );
        write_cue(repository, &self.name, &publishers, &code);
    }

    fn write_as_terraform(&self, all: &[Self], repository: &Sandbox) {
        let mut used = String::new();
        let mut code = String::new();
        let mut cue_publishers = Vec::new();
        for input in &self.inputs {
            let publisher = all[input.publisher].name.as_str();
            if all[input.publisher].is_terraform {
                code += &remote_state(publisher);
            } else {
                cue_publishers.push(publisher);
                code += &format!(
                    "data \"terraform_remote_state\" \"{publisher}\" {{\n  backend = \"pravo\"\n  \
                     config = {{ root = \"{publisher}\" }}\n}}\n"
                );
            }

            let outputs = format!("data.terraform_remote_state.{publisher}.outputs");
            used += &format!("-${{{outputs}.{}}}", input.output);
            if input.has_loop {
                code += &format!(
                    "resource \"terraform_data\" \"{publisher}\" {{ for_each = toset({outputs}.names) }}\n"
                );
            }
        }

        let Self { text, names, .. } = self;
        let output = if self.computes_names {
            "output"
        } else {
            "input"
        };
        code += &format!(
            r#"resource "terraform_data" "updated" {{ input = "{text}{used}" }}
resource "terraform_data" "replaced" {{
  input            = "x{used}"
  triggers_replace = "x{used}"
}}
resource "terraform_data" "list" {{ input = {names:?} }}
output "fixed" {{ value = "{text}" }}
output "computed" {{ value = terraform_data.updated.output }}
output "names" {{ value = terraform_data.list.{output} }}
output "nested" {{ value = {{ fixed = "same", computed = terraform_data.replaced.output }} }}
"#
        );
        repository.write(&format!("{}/main.tf", self.name), code);
        let settings = format!(
            "package root\n$terraform: {{}}\n{}",
            settings_for(&cue_publishers)
        );
        repository.write(&format!("{}/settings.cue", self.name), settings);
    }
}

/// A copy of the generated repository.
struct Checkout {
    sandbox: Sandbox,
    /// On its own, a project can read another one's Terraform state only if that is synced.
    is_synced: bool,
}

impl Checkout {
    fn pravo(&self, line: &str) -> Ran {
        let mut command = self.sandbox.command(line);
        command.env("PRAVO_SYNC_TFSTATE", self.is_synced.to_string());
        command.output().expect("pravo can be started").into()
    }

    fn write(&self, roots: &[GeneratedRoot]) {
        for root in roots {
            if root.is_terraform {
                root.write_as_terraform(roots, &self.sandbox);
            } else {
                root.write_as_cue(roots, &self.sandbox);
            }
        }
    }

    /// The objects of a root by address, without their random IDs.
    fn objects(&self, root: &str) -> BTreeMap<String, Json> {
        let state = &json_lines(&self.pravo(&format!("-C {root} show --json")).exits(0))[0];
        let resources = items(&state["resources"]).filter(|record| record["kind"] == "resource");
        let object = |record: &Json| {
            let values = &record["values"];
            let object = json!([
                values["input"],
                values["output"],
                values["triggers_replace"]
            ]);
            (record["address"].to_string(), object)
        };
        resources.map(object).collect()
    }

    /// Applies all roots, and returns the lines of each attempt, starting with its reviewed plan.
    fn apply_together(&self, is_saved: bool) -> Vec<Vec<Json>> {
        if !is_saved {
            let applied = self.pravo("apply ./... --auto-approve --json").exits(0);
            return vec![json_lines(&applied)];
        }

        // Each saved plan gets at least one postponed root further.
        let mut attempts = Vec::new();
        for _ in 0..ROOTS {
            let planned = self.pravo("plan ./... --out all.plan --json").exits(0);
            let applied = self.pravo("apply all.plan --json");
            attempts.push([json_lines(&planned), json_lines(&applied)].concat());
            if applied.code == 0 {
                return attempts;
            }
        }
        panic!("the saved plans have not finished the job: {attempts:?}");
    }
}

fn items(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().expect("it is a list").iter()
}

/// Checks that an apply has started only operations that it had shown before, and that it has shown
/// a further plan only for postponed roots. Adds the kinds of change to `covered`.
fn check_against_review(lines: &[Json], covered: &mut BTreeSet<String>) {
    let review = &lines[0];
    let mut plans = BTreeMap::new();
    for root in items(&review["roots"]) {
        covered.insert(root["status"].to_string());
        if root["status"] != "postponed" {
            plans.insert(root["root"].to_string(), &root["plan"]);
        }
    }

    for line in &lines[1..] {
        let root = line["root"].to_string();
        if line["type"] == "plan" {
            assert!(plans.insert(root, line).is_none(), "{line}\nafter {review}");
        } else if line["event"] == "started" && line["operation"] != "read" {
            let mut changes = items(&plans[&root]["changes"]);
            let shown = changes.find(|change| change["address"] == line["address"]);
            let action = shown.map_or(&Json::Null, |change| &change["action"]);
            assert!(
                *action == line["operation"] || action == "replace",
                "{line}\nafter {review}"
            );
            covered.insert(action.to_string());
        }
    }
}

#[test]
fn applying_together_equals_applying_one_by_one() {
    let seeds = std::env::var("PRAVO_ROOTS_SEEDS");
    let seeds = seeds.map_or(DEFAULT_SEEDS, |count| {
        count.parse().expect("it is a number")
    });
    let mut covered = BTreeSet::new();

    for seed in 0..seeds {
        let mut random = Rng::with_seed(seed);
        let mut roots: Vec<_> = (0..ROOTS)
            .map(|index| GeneratedRoot::new(index, &mut random))
            .collect();
        let [together, oracle] = [seed % 2 == 0, true].map(|is_synced| Checkout {
            sandbox: Sandbox::new(),
            is_synced,
        });
        for checkout in [&together, &oracle] {
            checkout.write(&roots);
            checkout.pravo("init ./... --approve").exits(0);
        }

        for step in 0..=EDITS {
            println!("seed {seed}, step {step}");
            for lines in together.apply_together(random.bool()) {
                check_against_review(&lines, &mut covered);
            }
            for GeneratedRoot { name, .. } in &roots {
                let applied = oracle.pravo(&format!("-C {name} apply --auto-approve"));
                applied.exits(0);
                let objects = together.objects(name);
                assert!(objects.len() >= 3, "{objects:?}");
                assert_eq!(objects, oracle.objects(name), "{name}");
            }
            together.pravo("plan ./... --detailed-exitcode").exits(0);

            for index in [random.usize(..2), random.usize(..ROOTS)] {
                roots[index].edit(index, &mut random);
            }
            together.write(&roots);
            oracle.write(&roots);
        }

        together.pravo("destroy ./... --auto-approve").exits(0);
        assert!(
            roots
                .iter()
                .all(|root| together.objects(&root.name).is_empty())
        );
    }

    for kind in [
        "create",
        "update",
        "replace",
        "delete",
        "postponed",
        "unchanged",
    ] {
        assert!(
            covered.contains(&json!(kind).to_string()),
            "no {kind} in {covered:?}"
        );
    }
}
