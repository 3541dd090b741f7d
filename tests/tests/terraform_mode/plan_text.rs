//! The text of a plan, which review tools parse, is that of Terraform and OpenTofu.
//!
//! `PRAVO_PLAN_TEXT_SEEDS=100..200` compares other generated projects.

mod generator;

use std::ops::Range;
use std::path::PathBuf;

use pravo_tests::support::parts;
use regex::Regex;
use serde_json::Value as Json;

use super::*;

const QUEUES: &str = r#"
variable "owner" { default = "shop" }
resource "terraform_data" "queue" {
  count = 6
  input = { owner = var.owner }
}"#;

const RANDOM: &str = r#"
terraform {
  required_providers {
    random = { source = "registry.terraform.io/hashicorp/random" }
  }
}"#;

/// What dflook's actions keep of a plan, and compare before an apply.
fn captured(stdout: &str) -> &str {
    let start = Regex::new(
        r"(?m)^(\w+ used the selected|\w+ will perform|No changes|Changes to Outputs:|Note: Objects)",
    );
    let start = start.unwrap().find(stdout);
    &stdout[start
        .unwrap_or_else(|| panic!("no plan in:\n{stdout}"))
        .start()..]
}

#[test]
fn review_tools_find_every_change_and_the_same_text_each_time() {
    let checkout = Checkout::with(QUEUES);
    checkout.ok("init");
    checkout.ok(APPLY);
    let plan = checkout.ok("plan -no-color -var owner=mail -out tfplan");

    // tfcmt takes the lines from this sentence up to a horizontal line.
    let (_, actions) = plan
        .split_once("\nTerraform will perform the following actions:\n")
        .unwrap();
    let (actions, _) = actions.split_once("\n─────").unwrap();
    assert_eq!(actions.matches(r#"~ owner = "shop" -> "mail""#).count(), 6);
    assert!(actions.ends_with("\nPlan: 0 to add, 6 to change, 0 to destroy.\n"));

    // terraform-plan-comment looks up each address of the JSON in the text.
    let shown = checkout.ok("show -no-color tfplan");
    let document: Json = serde_json::from_str(&checkout.ok("show -json tfplan")).unwrap();
    let changes = document["resource_changes"].as_array().unwrap();
    assert_eq!(changes.len(), 6);
    for change in changes {
        let header = format!("\n  # {} will be", change["address"].as_str().unwrap());
        assert!(shown.contains(&header), "{shown}");
    }
    assert!(plan.contains(&shown), "{plan}\n{shown}");

    // What a plan has read is not part of the captured text.
    for option in ["", "-minimal-refresh", "-refresh=false"] {
        let again = checkout.ok(&format!(
            "plan -no-color -var owner=mail -out tfplan {option}"
        ));
        assert_eq!(captured(&again), captured(&plan));
        assert!(again.contains("Graph: ") && !captured(&again).contains("Graph: "));
    }
}

#[test]
fn secrets_are_hidden_and_commands_for_terminals_and_runners_are_escaped() {
    let checkout = Checkout::with(
        r###"
variable "token" {
  default   = "correct-horse"
  sensitive = true
}
resource "terraform_data" "secrets" {
  input = { list = ["a", var.token], document = jsonencode({ key = var.token }) }
}
resource "terraform_data" "hostile" {
  for_each = toset(["##[error]\u001b[2J"])
  input    = { (each.key) = each.key, lines = "a\n::notice::b\n\u001b[2J\r##vso[c]" }
}
output "token" {
  value     = { inner = var.token }
  sensitive = true
}"###,
    );
    checkout.ok("init");
    for line in [
        "plan -out saved",
        "show saved",
        APPLY,
        "plan -var token=correct-horses",
        "plan -destroy",
    ] {
        let text = checkout.ok(line);
        assert!(text.contains("(sensitive value)"), "{text}");
        for forbidden in [
            "correct-horse",
            "\u{1b}",
            "\r",
            "##[",
            "##vso[",
            " ::notice::",
        ] {
            assert!(!text.contains(forbidden), "{line}: {forbidden:?} in {text}");
        }
    }
}

#[test]
fn a_saved_plan_shows_its_sensitive_changes_without_its_state() {
    let checkout = Checkout::with(
        r#"
variable "token" { sensitive = true }
resource "terraform_data" "a" { input = { same = 1, token = var.token } }"#,
    );
    checkout.ok("init");
    checkout.ok("apply -auto-approve -var token=correct");
    checkout.ok("plan -var token=horse -out saved");
    let with_state = checkout.ok("show saved");
    assert!(
        with_state.contains("~ token = (sensitive value)"),
        "{with_state}"
    );

    checkout
        .shell("mkdir other && cp main.tf pravo.lock saved other")
        .exits(0);
    assert_eq!(checkout.ok("-chdir=other show saved"), with_state);
}

#[test]
fn the_advice_after_a_plan_is_left_out_in_automation() {
    let checkout = Checkout::with(QUEUES);
    checkout.ok("init");
    assert!(
        checkout
            .ok("plan -out saved")
            .ends_with("    terraform apply \"saved\"\n")
    );
    let automated = checkout
        .shell("TF_IN_AUTOMATION=1 bin/terraform plan")
        .exits(0);
    assert!(automated.stdout.ends_with("0 to destroy.\n"));
}

/// A project that the real program has applied, and whose state pravo syncs with.
struct SharedProject {
    checkout: Checkout,
    program: &'static str,
    mirror: PathBuf,
}

impl SharedProject {
    /// `None` if the program or the providers are missing.
    fn applied(program: &'static str, files: &[(&str, &str)]) -> Option<Self> {
        let mirror = parts::program(program).and(parts::original_provider_directory())?;
        let checkout = Checkout::new();
        checkout.0.pravo("link bin/tofu").exits(0);
        for (name, text) in files {
            checkout.0.write(name, text);
        }

        let project = Self {
            checkout,
            program,
            mirror,
        };
        project.real(&project.init());
        project.real(APPLY);
        Some(project)
    }

    fn init(&self) -> String {
        format!("init -plugin-dir={}", self.mirror.display())
    }

    /// Replaces `main.tf`, and initialises both programs.
    fn edit(&self, main: &str) {
        self.checkout.0.write("main.tf", main);
        self.real(&self.init());
        self.ours(&self.init());
    }

    #[track_caller]
    fn real(&self, line: &str) -> String {
        let line = format!(
            "TF_IN_AUTOMATION= TF_CLI_ARGS=-no-color {} {line}",
            self.program
        );
        self.checkout.shell(&line).exits(0).stdout
    }

    #[track_caller]
    fn ours(&self, line: &str) -> String {
        let variables = "TF_IN_AUTOMATION= PRAVO_SYNC_TFSTATE=true PRAVO_INIT_APPROVE=true";
        let line = format!("{variables} bin/{} {line}", self.program);
        self.checkout.shell(&line).exits(0).stdout
    }

    /// Compares the texts of `plan` and of `show`, and returns the number of their entries.
    #[track_caller]
    fn compare_plans(&self, options: &str) -> usize {
        let plan = format!("plan -out=saved {options}");
        let expected = self.real(&plan);
        let expected_show = self.real("show saved");
        std::fs::remove_file(self.checkout.0.path().join("saved")).unwrap();

        assert_same_text(captured(&self.ours(&plan)), captured(&expected));
        assert_same_text(&self.ours("show saved"), &expected_show);
        let entries = Regex::new(r#"(?m)^.{2,3} (resource|data) "|^  [-+~] \w+ += "#).unwrap();
        entries.find_iter(&expected_show).count()
    }
}

/// Removes the warnings, which the real programs print on stdout and pravo on stderr.
fn without_warnings(text: &str) -> String {
    let warnings = Regex::new(r"(?s)\nWarning: .*?(\n─|\z)").unwrap();
    warnings.replace(text, "$1").into_owned()
}

#[track_caller]
fn assert_same_text(ours: &str, expected: &str) {
    let expected = without_warnings(expected);
    let our_lines: Vec<&str> = ours.split('\n').collect();
    let expected_lines: Vec<&str> = expected.split('\n').collect();
    let mut indexes = 0..our_lines.len().max(expected_lines.len());
    if let Some(index) = indexes.find(|at| our_lines.get(*at) != expected_lines.get(*at)) {
        let around = |lines: &[&str]| {
            lines[index.saturating_sub(15)..lines.len().min(index + 10)].join("\n")
        };
        panic!(
            "line {index} differs.\n=== pravo:\n{}\n=== expected:\n{}",
            around(&our_lines),
            around(&expected_lines)
        );
    }
}

fn seeds() -> Range<u64> {
    let range = std::env::var("PRAVO_PLAN_TEXT_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let (first, end) = range.split_once("..").expect("the seeds are FIRST..END");
    first.parse().unwrap()..end.parse().unwrap()
}

fn compare_generated_plans(program: &'static str) {
    for seed in seeds() {
        let [before, after] = generator::project(seed);
        let files = [("providers.tf", RANDOM), ("main.tf", &before)];
        let Some(project) = SharedProject::applied(program, &files) else {
            return;
        };
        project.edit(&after);

        println!("seed {seed}");
        let entries = project.compare_plans("");
        println!("{entries} entries are the same");
        assert!(entries >= generator::VALUES_OF_EACH_KIND);
    }
}

fn compare_every_section(program: &'static str) {
    let child = "variable \"size\" {}\nresource \"terraform_data\" \"inner\" { input = var.size }";
    let files = [
        ("common.tf", include_str!("plan_text/common.tf")),
        ("main.tf", include_str!("plan_text/before.tf")),
        ("child/main.tf", child),
    ];
    let Some(project) = SharedProject::applied(program, &files) else {
        return;
    };
    let compare =
        |line: &str| assert_same_text(captured(&project.ours(line)), captured(&project.real(line)));

    project.edit(include_str!("plan_text/before.tf"));
    compare("plan");
    compare("plan -refresh-only");
    project.compare_plans("-destroy");
    project.edit(concat!(
        include_str!("plan_text/before.tf"),
        "output \"only\" { value = 1 }"
    ));
    project.compare_plans("");

    project
        .checkout
        .shell("rm out/read.txt out/unread.txt")
        .exits(0);
    project.real("taint terraform_data.tainted");
    project.edit(include_str!("plan_text/after.tf"));
    project.compare_plans("-replace=terraform_data.requested");

    // The real program cannot apply the same plan, so it only shows the outputs.
    let applied = project.ours("apply saved");
    let (_, closing) = applied
        .split_once("\n\nApply complete! Resources: 3 imported, ")
        .unwrap();
    let (counts, outputs) = closing.split_once("\n\nOutputs:\n\n").unwrap();
    assert_eq!(
        counts.ends_with(" destroyed, 1 forgotten."),
        program == "tofu",
        "{counts}"
    );
    assert_eq!(outputs, project.real("output"));

    let destroyed = project.ours("destroy -auto-approve");
    assert!(
        Regex::new(r"\n\nDestroy complete! Resources: \d+ destroyed\.\n$")
            .unwrap()
            .is_match(&destroyed)
    );
    compare("destroy -auto-approve");
    compare("apply -destroy -auto-approve");
}

#[test]
fn generated_plans_agree_with_terraform() {
    compare_generated_plans("terraform");
}

#[test]
fn generated_plans_agree_with_opentofu() {
    compare_generated_plans("tofu");
}

#[test]
fn all_sections_agree_with_terraform() {
    compare_every_section("terraform");
}

#[test]
fn all_sections_agree_with_opentofu() {
    compare_every_section("tofu");
}
