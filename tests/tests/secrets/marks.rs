//! What the engine hides in an object stays hidden in the code that reads it.

use serde_json::{Value, json};

use super::planted::{Planted, kinds_in};
use crate::terraform::simple::Project;

fn database(password: &str) -> String {
    format!(
        r#"resource "terraform_data" "db" {{
  triggers_replace = {password}
  lifecycle {{ ignore_changes = [triggers_replace] }}
}}
"#
    )
}

/// A project whose record has a mark that its block has dropped.
fn with_dropped_mark(more: &str) -> Project {
    let project = Project::applied(&[("main.tf", &database(r#"sensitive("correct-horse")"#))]);
    project.write("main.tf", database(r#""elsewhere""#) + more);
    project
}

#[test]
fn a_recorded_mark_reaches_readers_and_exports() {
    let project = with_dropped_mark(
        r#"resource "terraform_data" "user" { input = "app:${terraform_data.db.triggers_replace}" }
output "password" { value = terraform_data.db.triggers_replace }"#,
    );
    for line in ["plan", "apply --auto-approve", "show", "output"] {
        let shown = project.pravo(line).exits(0).prints(&["sensitive"]).stdout;
        assert!(!shown.contains("correct-horse"), "{shown}");
    }
    project.pravo("plan --detailed-exitcode").exits(0);
    project.pravo("state export-tfstate out.json").exits(0);
    let exported: Value = serde_json::from_str(&project.read("out.json").unwrap()).unwrap();
    assert_eq!(
        exported["outputs"]["password"],
        json!({"value": "correct-horse", "type": "string", "sensitive": true})
    );
    assert_eq!(
        exported["resources"][0]["instances"][0]["sensitive_attributes"],
        json!([[{"type": "get_attr", "value": "triggers_replace"}]])
    );
}

#[test]
fn a_hidden_copy_can_be_used_as_in_terraform() {
    let main = r#"resource "terraform_data" "a" { input = sensitive("example.test") }
"#;
    let project = Project::applied(&[("main.tf", main)]);
    let readers = r#"resource "terraform_data" "b" {
  for_each = toset([substr(terraform_data.a.output, 0, 2)])
  input    = nonsensitive(terraform_data.a.output)
}"#;
    project.write("readers.tf", readers);
    project
        .pravo("plan")
        .exits(0)
        .prints(&["1 to add", "example.test"]);
}

#[test]
fn messages_and_logs_keep_all_but_the_secrets() {
    for language in ["cue", "hcl"] {
        let planted = Planted::new(language);
        planted.pravo("init --approve").exits(0);
        planted.pravo("apply --auto-approve").exits(0).says(&[
            "logging in with (sensitive value)",
            "sending (sensitive value)/(sensitive value)/",
        ]);
        planted.add("call");
        let failed = planted
            .pravo("plan")
            .exits(1)
            .says(&["rejected (sensitive value)"]);
        assert_eq!(kinds_in(&failed.stderr), ".......");
    }
}

#[test]
fn a_deferred_read_does_not_show_the_last_result() {
    let main = r#"resource "terraform_data" "a" {}
data "local_file" "token" {
  filename   = "token"
  depends_on = [terraform_data.a]
}"#;
    let project = Project::applied(&[("main.tf", main), ("token", "correct-horse")]);
    for format in ["--full", "--json"] {
        let ran = project.pravo(&format!("plan --replace terraform_data.a {format}"));
        let shown = ran.exits(0).prints(&["local_file"]).stdout;
        assert!(!shown.contains("correct-horse"), "{shown}");
    }
}

#[test]
fn a_field_that_waits_for_a_provider_passes_its_mark_on() {
    let main = r#"package demo
import "pravo.dev/providers/hashicorp/local"
$local: local.#Provider
file:   $local.#Data.local_file & {filename: "token"}
_plain: file.content @sensitive()
joined: "a \(file.content)" @sensitive()
alias:  file @sensitive()
readers: [_plain, joined, alias.content]"#;
    let project = Project::applied(&[("main.cue", main), ("token", "correct-horse")]);
    let shown = project.pravo("output readers").exits(0).stdout;
    assert_eq!(shown.matches("(sensitive value)").count(), 3, "{shown}");
}
