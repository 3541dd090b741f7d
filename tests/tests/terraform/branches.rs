//! Two branches save their plans. The first is applied, and then the second with its own code.

use pravo_tests::support::sandbox::Ran;

use super::simple::Project;

const NOTICE: &str = "so the merged code still has to be applied";
const STRICT: &str = "package demo\n$terraform: {}\n$settings: strict_plans: true\n";
const OTHER_STATE: &str = r#"{"version": 4, "serial": 1, "lineage": "a", "terraform_version": "1.0.0", "resources": [],
"outputs": {"size": {"type": "number", "value": 1}}}"#;

/// The branch `a` adds the lines that start with `+a`, and removes those with `-a`.
fn checkout(code: &str, branch: char) -> String {
    let lines = code
        .lines()
        .filter_map(|line| match line.split_at_checked(2) {
            Some((mark, rest)) if mark.starts_with(['+', '-']) => {
                (mark.starts_with('+') == mark.ends_with(branch)).then_some(rest)
            }
            _ => Some(line),
        });
    Vec::from_iter(lines).join("\n")
}

fn race_with(code: &str, more: &[(&str, &str)]) -> Ran {
    let main = checkout(code, ' ');
    let project =
        Project::applied(&[&[("main.tf", &*main), ("other.json", OTHER_STATE)], more].concat());
    for (branch, line) in [('b', "plan --out saved"), ('a', "apply --auto-approve")] {
        project.write("main.tf", checkout(code, branch));
        project.pravo(line).exits(0);
    }
    project.write("main.tf", checkout(code, 'b'));
    project.pravo("apply saved")
}

#[track_caller]
fn is_stale(code: &str, reason: &str) {
    race_with(code, &[])
        .exits(1)
        .says(&["the plan is stale: ", reason]);
}

const ADDS: &str = "\n+a resource \"terraform_data\" \"unrelated\" {}\n";

#[test]
fn a_deletion_survives_only_an_empty_apply_that_does_not_protect_the_object() {
    let deletes = r#"-b resource "terraform_data" "mount" {}"#;
    let reason = "it destroys terraform_data.mount, and other code or variables";
    is_stale(&format!("{deletes}{ADDS}"), reason);
    is_stale(
        &format!("{deletes}\n+a output \"new\" {{ value = 1 }}"),
        reason,
    );
    assert!(!race_with(deletes, &[]).exits(0).stderr.contains(NOTICE));
    for protects in ["+a", "-b"] {
        let code = deletes.replace(
            "{}",
            &format!("{{\n{protects} lifecycle {{ prevent_destroy = true }}\n-b }}"),
        );
        is_stale(&code, "which had prevent_destroy in a later apply");
    }
}

#[test]
fn an_object_that_only_the_merge_keeps_is_not_deleted() {
    let code = r#"
locals {
  applications = {
-b  storefront = "shop"
+a  checkout   = "shop"
  }
}
resource "terraform_data" "database" { for_each = toset(values(local.applications)) }
resource "terraform_data" "role" { for_each = local.applications }"#;
    is_stale(code, "it destroys terraform_data.database.shop");
}

#[test]
fn only_a_replacement_that_loses_nothing_and_runs_nothing_is_exempt() {
    let replaces = |more: &str| {
        format!("resource \"terraform_data\" \"key\" {{\n+b triggers_replace = 2\n{more}\n}}{ADDS}")
    };
    race_with(&replaces(""), &[]).exits(0).says(&[NOTICE]);
    for more in [
        r#"provisioner "local-exec" { command = "true" }"#,
        "provisioner \"local-exec\" {\nwhen = destroy\ncommand = \"true\"\n}",
        "+a lifecycle { prevent_destroy = true }",
    ] {
        is_stale(&replaces(more), "it destroys terraform_data.key");
    }
    let random = format!("resource \"random_pet\" \"name\" {{\n+b length = 3\n}}{ADDS}");
    is_stale(&random, "it destroys random_pet.name");
}

#[test]
fn an_update_is_stale_once_something_newer_depends_on_the_object() {
    for dependent in [
        r#"+a resource "terraform_data" "user" { input = terraform_data.realm.id }"#,
        "resource \"terraform_data\" \"user\" {\n+a lifecycle { replace_triggered_by = [terraform_data.realm] }\n}",
    ] {
        let code =
            format!("resource \"terraform_data\" \"realm\" {{\n+b input = 2\n}}\n{dependent}");
        is_stale(&code, "depends on terraform_data.realm, which it updates");
    }
}

#[test]
fn a_change_is_stale_once_the_dependencies_of_its_data_source_have_changed() {
    for (edit, usage) in [
        ("count = 1\n+a input = 2", "input"),
        ("count = 1\n+a input = 2", "count"),
        ("-a count = 1\n+a count = 2", "input"),
    ] {
        let code = format!(
            r#"resource "terraform_data" "source" {{
{edit}
}}
+b data "terraform_remote_state" "seen" {{
+b   backend    = "local"
+b   config     = {{ path = "other.json" }}
+b   depends_on = [terraform_data.source]
+b }}
+b resource "terraform_data" "copy" {{ {usage} = data.terraform_remote_state.seen.outputs.size }}"#
        );
        is_stale(&code, "whose dependency terraform_data.source[");
    }
}

#[test]
fn a_new_instance_is_stale_once_other_code_has_changed_its_block() {
    let module =
        "variable \"input\" {}\nresource \"terraform_data\" \"policy\" { input = var.input }";
    for opening in [
        r#"resource "terraform_data" "team" {"#,
        "module \"team\" {\nsource = \"./team\"",
    ] {
        let code = format!(
            r#"{opening}
-b for_each = toset(["amber"])
+b for_each = toset(["amber", "jade"])
-a input    = "read, delete"
+a input    = "read"
}}"#
        );
        race_with(&code, &[("team/main.tf", module)])
            .exits(1)
            .says(&["of the same block or loop"]);
    }
}

#[test]
fn dependence_goes_by_instance_unless_plans_are_strict() {
    let code = r#"
locals {
  generations = {
-a  amber = 1
+a  amber = 2
+a  coral = 1
-b  jade  = 1
+b  jade  = 2
  }
}
resource "terraform_data" "key" {
  for_each         = local.generations
  triggers_replace = each.value
}
resource "terraform_data" "login" {
  for_each = local.generations
  input    = terraform_data.key[each.key].id
}"#;
    race_with(code, &[]).exits(0).says(&[NOTICE]);
    race_with(code, &[("settings.cue", STRICT)])
        .exits(1)
        .says(&["$settings.strict_plans is set"]);
}
