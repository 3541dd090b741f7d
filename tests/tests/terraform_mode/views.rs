//! Plans, states and outputs in Terraform's formats.

use std::process::Command;

use pravo_tests::support::parts;
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};
use regex::RegexSet;
use serde_json::{Value, json};

use crate::terraform::differential::json::Fields;

#[derive(Default)]
struct Project(Sandbox);

impl Project {
    fn with(files: &[(&str, &str)]) -> Self {
        let project = Self::default();
        files
            .iter()
            .for_each(|(name, text)| project.0.write(name, text));
        project.pravo("init --approve");
        project
    }

    #[track_caller]
    fn pravo(&self, line: &str) {
        self.0.pravo(line).exits(0);
    }

    /// Runs pravo as Terraform.
    fn view(&self, line: &str) -> Ran {
        let mut command = self.0.command(line);
        command
            .env("PRAVO_AS_TERRAFORM", "1")
            .output()
            .unwrap()
            .into()
    }

    #[track_caller]
    fn text(&self, line: &str) -> String {
        self.view(line).exits(0).stdout
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.text(line)).unwrap()
    }

    #[track_caller]
    fn refuses(&self, line: &str, message: &str) {
        assert_eq!(self.view(line).exits(1).says(&[message]).stdout, "");
    }

    #[track_caller]
    fn terraform(&self, line: &str) -> String {
        let output = Command::new("terraform")
            .args(line.split(' '))
            .current_dir(self.0.path())
            .env("CHECKPOINT_DISABLE", "1")
            .env("TF_CLI_CONFIG_FILE", repository().join("tests/terraformrc"))
            .env("TF_CLI_ARGS", "-no-color")
            .output();
        Ran::from(output.unwrap()).exits(0).stdout
    }

    #[track_caller]
    fn compare_plans(&self, options: &str, ignored: &[&str]) {
        self.terraform(&format!("plan -out=theirs {options}"));
        self.pravo(&format!("plan --refresh all --out ours {options}"));
        let ignored = RegexSet::new(ignored).unwrap();
        let [ours, theirs] = [
            self.text("show -json ours"),
            self.terraform("show -json theirs"),
        ]
        .map(|text| Fields::parse(&text).without(&ignored));
        ours.assert_agrees_with(&theirs, options);
    }
}

#[test]
fn every_view_agrees_with_terraform() {
    let Some(originals) = parts::program("terraform").and(parts::original_provider_directory())
    else {
        return;
    };
    let project = Project::with(&[
        ("main.tf", include_str!("views/main.tf")),
        ("edited.tf", include_str!("views/before.tf")),
        ("child/main.tf", include_str!("views/child/main.tf")),
        // Otherwise pravo would follow Terraform's lock file to a newer version.
        (
            "bundled.cue",
            "package site\n$terraform: $source: tls: \"bundled\"\n",
        ),
    ]);
    project.terraform(&format!("init -plugin-dir={}", originals.display()));
    project.compare_plans("-var=stage=one", &[]);
    project.terraform("apply theirs");
    spoil(&project.0, "spoilt");
    project.pravo("state import-tfstate --no-plan -var=stage=one");

    for line in ["show -json", "output -json", "output -json token"] {
        let theirs = Fields::parse(&project.terraform(line));
        Fields::parse(&project.text(line)).assert_agrees_with(&theirs, line);
    }
    for line in [
        "output",
        "output token",
        "output -raw text",
        "state list",
        "state list module.child terraform_data.updated",
        "state show terraform_data.kept",
        "state show tls_cert_request.request",
        r#"state show module.child["one"].random_integer.number"#,
    ] {
        assert_eq!(project.text(line), project.terraform(line), "{line}");
    }

    project.compare_plans("-var=stage=one -destroy", &[r"^/prior_state/.*/data\."]);
    project.compare_plans("-var=stage=two -target=terraform_data.replaced", &[]);
    project.0.write("edited.tf", include_str!("views/after.tf"));
    project.compare_plans("-var=stage=two", &[]);
}

/// Taints a resource in Terraform's state, and gives it a deposed object.
fn spoil(sandbox: &Sandbox, name: &str) {
    let mut state: Value =
        serde_json::from_str(&sandbox.read("terraform.tfstate").unwrap()).unwrap();
    let mut resources = state["resources"].as_array_mut().unwrap().iter_mut();
    let instances = &mut resources.find(|one| one["name"] == name).unwrap()["instances"];
    *instances = json!([instances[0], instances[0]]);
    instances[0]["status"] = "tainted".into();
    instances[1]["deposed"] = "00000001".into();
    instances[1]["attributes"]["id"] = "older".into();
    sandbox.write("terraform.tfstate", state.to_string());
}

const ONE: &str = "resource \"terraform_data\" \"one\" {}\n";

#[test]
fn outputs_need_only_the_state() {
    let code = "resource \"random_pet\" \"pet\" {}\noutput \"zones\" { value = toset([\"a\"]) }";
    let project = Project::with(&[("main.tf", code)]);
    assert_eq!(project.text("output -json"), "{}\n");
    assert_eq!(project.json("show -json"), json!({"format_version": "1.0"}));
    assert_eq!(project.text("state pull"), "");
    project.pravo("apply --auto-approve");
    assert_eq!(project.json("state pull")["resources"][0]["name"], "pet");

    let bare = Project::default();
    bare.0.write("backend.tf", "terraform {}");
    bare.0.write(
        "pravo.state",
        std::fs::read(project.0.path().join("pravo.state")).unwrap(),
    );
    let zones = json!({"sensitive": false, "type": ["set", "string"], "value": ["a"]});
    assert_eq!(bare.json("output -json"), json!({"zones": zones}));
    assert_eq!(bare.text("state list"), "random_pet.pet\n");
    bare.refuses("output -json other", "the state has no output \"other\"");
    bare.refuses("output -raw zones", "zones is a list or a struct");
    bare.refuses("state list module.other", "no object at module.other");
    bare.refuses("state show random_pet.pet", "is not available");
}

#[test]
fn a_state_that_is_not_imported_does_not_look_empty() {
    let (original, project) = (
        Project::with(&[("main.tf", ONE)]),
        Project::with(&[("main.tf", ONE)]),
    );
    original.pravo("apply --auto-approve");
    project
        .0
        .write("terraform.tfstate", original.text("state pull"));
    for line in ["output -json", "show -json", "state list", "state pull"] {
        project.refuses(line, "has not been imported");
    }
}

#[test]
fn the_objects_of_removed_modules_keep_their_addresses() {
    let calls = r#"
        module "keyed" {
          source   = "./outer/inner"
          for_each = { inner = 1 }
        }
        module "outer" { source = "./outer" }"#;
    let project = Project::with(&[
        ("main.tf", calls),
        ("outer/main.tf", r#"module "inner" { source = "./inner" }"#),
        ("outer/inner/main.tf", ONE),
    ]);
    project.pravo("apply --auto-approve");
    project.0.write("main.tf", "terraform {}");
    project.pravo("plan --out plan");
    let changes = &project.json("show -json plan")["resource_changes"];
    assert_eq!(changes[0]["module_address"], r#"module.keyed["inner"]"#);
    assert_eq!(changes[1]["module_address"], "module.outer.module.inner");
}

#[test]
fn sensitive_values_are_hidden_in_text() {
    let code =
        r#"resource "terraform_data" "one" { input = { key = [sensitive("open-sesame")] } }"#;
    let project = Project::with(&[("main.tf", code)]);
    project.pravo("apply --auto-approve");
    let text = project.text("state show terraform_data.one");
    assert!(
        text.contains("(sensitive value)") && !text.contains("open-sesame"),
        "{text}"
    );
}

#[test]
fn a_stale_plan_is_not_shown() {
    let project = Project::with(&[("main.tf", ONE)]);
    project.pravo("plan --out plan");
    project.0.write("main.tf", ONE.replace("one", "other"));
    project.refuses("show -json plan", "main.tf changed");
}

#[test]
fn a_plan_that_holds_changes_back_is_not_shown() {
    let project = Project::with(&[("main.tf", include_str!("views/rounds.tf"))]);
    project.pravo("apply --auto-approve");
    project.pravo("plan --refresh all --replace terraform_data.login --out plan");
    project.refuses(
        "show -json plan",
        "tls_private_key.key can only be planned after",
    );
}

#[test]
fn what_is_declared_in_cue_is_not_left_out() {
    let cue = "package main\nimport \"pravo.dev/providers/hashicorp/random\"\n$random: random.#Provider\npet: $random.#Resource.random_pet\n";
    for (files, message) in [
        (&[("main.cue", cue)][..], "no .tf files"),
        (
            &[
                ("main.cue", &format!("{cue}$terraform: {{}}")),
                ("main.tf", ONE),
            ],
            "no .tf file declares pet",
        ),
    ] {
        let project = Project::with(files);
        project.pravo("plan --out plan");
        project.refuses("show -json plan", message);
    }
}
