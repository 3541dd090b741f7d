//! `enabled` in a `lifecycle` block, compared with OpenTofu.

use serde_json::{Value, json};

use super::team::Team;
use crate::terraform_mode::{APPLY, IS_CURRENT};

const MODULE: &str = r#"
resource "terraform_data" "inner" { input = "inside" }
output "text" { value = terraform_data.inner.input }
"#;
const ENABLED: &str = "lifecycle { enabled = var.on }";

fn project(repetition: &str) -> String {
    format!(
        r#"
variable "on" {{ default = true }}
resource "terraform_data" "a" {{
  input = "a"
  {repetition}
}}
module "m" {{
  source = "./m"
  {repetition}
}}
data "terraform_remote_state" "d" {{
  backend = "local"
  config  = {{ path = "other.json" }}
  {repetition}
}}
resource "terraform_data" "reader" {{
  input      = [try(terraform_data.a.input, "none"), try(module.m.text, "none")]
  depends_on = [terraform_data.a, module.m]
}}
output "absent" {{ value = [terraform_data.a == null, module.m == null, data.terraform_remote_state.d == null] }}
output "splat" {{ value = [terraform_data.a[*].input, module.m[*].text] }}
"#
    )
}

fn team(main: &str) -> Option<Team> {
    let team = Team::using("tofu", main)?;
    team.write("m/main.tf", MODULE);
    let other = json!({"version": 4, "serial": 1, "lineage": "l", "outputs": {}, "resources": []});
    team.write("other.json", &other.to_string());
    Some(team)
}

/// The changes of managed resources in a plan's JSON.
fn changes(json: &str) -> Vec<String> {
    let plan: Value = json.parse().unwrap();
    let all = plan["resource_changes"].as_array().unwrap().iter();
    let mut lines = Vec::from_iter(all.filter(|one| one["mode"] == "managed").map(|one| {
        let change = &one["change"];
        json!([
            one["address"],
            one["previous_address"],
            change["actions"],
            change["after"]["input"]
        ])
        .to_string()
    }));
    lines.sort();
    lines
}

#[test]
fn blocks_come_go_and_move_as_in_opentofu() {
    let counted = project("count = 1")
        .replace("terraform_data.a.input", "terraform_data.a[0].input")
        .replace("module.m.text", "module.m[0].text");
    let Some(team) = team(&counted) else {
        return;
    };
    team.join();
    for (main, options) in [
        (project(ENABLED), ""),
        (project(ENABLED), "-var on=false"),
        (project(ENABLED), "-var on=true"),
        (project(""), ""),
        (project(ENABLED), "-var on=false"),
        (project(ENABLED), ""),
        (counted, ""),
    ] {
        team.write("main.tf", &main);
        team.colleague(&format!("plan -out=theirs {options}"))
            .exits(0);
        team.ours(&format!("plan -minimal-refresh -out=ours {options}"))
            .exits(0);
        assert_eq!(
            changes(&team.ours("show -json ours").exits(0).stdout),
            changes(&team.colleague("show -json theirs").exits(0).stdout),
            "{main} {options}"
        );
        team.ours("apply ours").exits(0);
        team.colleague(&format!("{IS_CURRENT} {options}")).exits(0);
        team.ours(&format!("{IS_CURRENT} {options}")).exits(0);
    }
    team.write("main.tf", &project(ENABLED));
    team.ours("validate").exits(0);
    team.colleague(&format!("{APPLY} -var on=false")).exits(0);
    team.ours(&format!("{IS_CURRENT} -var on=false")).exits(0);

    // OpenTofu's plans have null too, but its console takes a disabled resource for unknown.
    team.write(
        "input",
        "[terraform_data.a, module.m, data.terraform_remote_state.d]\n",
    );
    assert_eq!(
        team.ours("console -var on=false < input").exits(0).stdout,
        "[\n  null,\n  null,\n  null,\n]\n"
    );
}

#[test]
fn the_same_code_is_refused_as_by_opentofu() {
    let Some(team) = team(&project("")) else {
        return;
    };
    team.colleague("init").exits(0);
    team.ours("init").exits(0);
    let block = |name: &str, value: &str, more: &str| {
        format!(
            "resource \"terraform_data\" \"{name}\" {{\nlifecycle {{ enabled = {value} }}\n{more}\n}}\n"
        )
    };
    let output = |value: &str| format!("output \"o\" {{ value = {value} }}");
    for (code, reason) in [
        (block("b", "null", ""), "not null"),
        (block("b", "1", ""), "bool"),
        (block("b", "sensitive(true)", ""), "sensitive or ephemeral"),
        (
            block("b", "terraform_data.a.id == \"\"", ""),
            "known only after an apply",
        ),
        (block("b", "true", "count = 1"), "cannot have `count`"),
        (block("b", "true", "input = count.index"), "count"),
        (
            block("b", "false", "") + &output("terraform_data.b.id"),
            "null",
        ),
        (
            block("b", "true", "") + &output("terraform_data.b[0].id"),
            "terraform_data.b[0]",
        ),
    ] {
        team.write("more.tf", &code);
        team.colleague("plan").exits(1);
        team.ours("plan").exits(1).says(&[reason]);
    }
    // A string is converted, and an override has no effect.
    team.write("more.tf", &block("b", "\"true\"", ""));
    team.write("override.tf", &block("b", "false", ""));
    team.colleague("plan -no-color").prints(&["4 to add"]);
    team.ours("plan -no-color").prints(&["4 to add"]);
}
