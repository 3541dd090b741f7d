//! Two plans are saved at the same time, and applied one after the other.

use serde_json::json;

use super::simple::Project;

const MAIN: &str = r#"
variable "values" {
  type    = map(string)
  default = { a = "old", b = "old" }
}
resource "terraform_data" "all" {
  for_each = var.values
  input    = each.value
}
output "results" { value = { for key, one in terraform_data.all : key => one.output } }
output "secrets" { value = sensitive(var.values) }
output "b" { value = lookup(var.values, "b", "gone") }
"#;

/// Saves a plan for each set of values, under the names `0`, `1` and so on.
fn planned(main: &str, branches: &[&str]) -> Project {
    let project = Project::applied(&[("main.tf", main)]);
    for (name, values) in branches.iter().enumerate() {
        project
            .pravo(&format!("plan -var values={values} --out {name}"))
            .exits(0);
    }
    project
}

#[test]
fn unrelated_plans_apply_in_either_order_and_keep_each_others_outputs() {
    for order in [["0", "1"], ["1", "0"]] {
        let project = planned(MAIN, &[r#"{a="new",b="old"}"#, r#"{a="old",b="new"}"#]);
        for plan in order {
            project
                .pravo(&format!("apply --wait 1m {plan}"))
                .exits(0)
                .prints(&["1 changed"]);
        }
        assert_eq!(project.output("results"), json!({"a": "new", "b": "new"}));
        assert_eq!(project.output("b"), "new");
        project
            .pravo(r#"plan --detailed-exitcode -var values={a="new",b="new"}"#)
            .exits(0);
    }
}

#[test]
fn a_plan_that_adds_an_instance_and_one_that_removes_one_need_their_merge() {
    for [first, second] in [["0", "1"], ["1", "0"]] {
        let project = planned(MAIN, &[r#"{a="old",b="old",c="new"}"#, r#"{a="old"}"#]);
        project.pravo(&format!("apply {first}")).exits(0);
        project
            .pravo(&format!("apply {second}"))
            .exits(1)
            .says(&["the plan is stale", "other code"]);
        project
            .pravo(r#"apply --auto-approve -var values={a="old",c="new"}"#)
            .exits(0);
        assert_eq!(project.output("results"), json!({"a": "old", "c": "new"}));
        project
            .pravo(r#"plan --detailed-exitcode -var values={a="old",c="new"}"#)
            .exits(0);
    }
}

#[test]
fn a_plan_relies_only_on_the_attributes_that_it_uses() {
    for (attribute, code) in [("id", 0), ("output", 1)] {
        let main = format!(
            r#"variable "values" {{
  type    = map(string)
  default = {{ a = "old" }}
}}
resource "terraform_data" "a" {{ input = var.values.a }}
resource "terraform_data" "user" {{
  count = can(var.values.user) ? 1 : 0
  input = terraform_data.a.{attribute}
}}
"#
        );
        let project = planned(&main, &[r#"{a="new"}"#, r#"{a="old",user=""}"#]);
        project.pravo("apply 0").exits(0);
        let applied = project.pravo("apply 1").exits(code);
        if code == 1 {
            applied.says(&[
                "the plan is stale: a value that terraform_data.user[0] uses has changed",
                "Other runs have changed terraform_data.a since.",
            ]);
        }
    }
}

#[test]
fn an_output_that_mixes_both_changes_makes_the_second_plan_stale() {
    let main = format!("{MAIN}output \"joined\" {{ value = join(\",\", values(var.values)) }}\n");
    let project = planned(&main, &[r#"{a="new",b="old"}"#, r#"{a="old",b="new"}"#]);
    project.pravo("apply 0").exits(0);
    project
        .pravo("apply 1")
        .exits(1)
        .says(&["the outputs changed, and it changes joined too"]);
    assert_eq!(project.output("joined"), "new,old");
}
