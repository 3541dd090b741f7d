//! When the new result of a data source counts as drift.

use pravo_tests::support::sandbox::Sandbox;

const DRIFT: i32 = 2;

/// A project that reads the outputs `account`, `session` and `zones` of another state.
fn reader(code: &str) -> Sandbox {
    let root = Sandbox::new();
    let source = r#"
data "terraform_remote_state" "login" {
  backend = "local"
  config  = { path = "other/login.json" }
}
locals { login = data.terraform_remote_state.login.outputs }
"#;
    root.write("main.tf", format!("{source}{code}\n"));
    set_outputs(&root, "123", "deploy", "a");
    root.pravo("init --approve").exits(0);
    root.pravo("apply --auto-approve").exits(0);
    root
}

fn set_outputs(root: &Sandbox, account: &str, session: &str, zones: &str) {
    let output = |value: &str| serde_json::json!({"value": value, "type": "string"});
    let state = serde_json::json!({
        "version": 4,
        "terraform_version": "1.15.5",
        "serial": 1,
        "lineage": "login",
        "outputs": {"account": output(account), "session": output(session), "zones": output(zones)},
        "resources": [],
    });
    root.write("other/login.json", state.to_string());
}

#[test]
fn a_result_counts_only_if_a_resource_uses_what_has_changed() {
    let root = reader(r#"resource "terraform_data" "logs" { input = local.login.account }"#);
    set_outputs(&root, "123", "nightly", "a");
    root.pravo("drift").exits(0);

    set_outputs(&root, "456", "nightly", "a");
    let report = root.pravo("drift").exits(DRIFT).stdout;
    assert!(report.contains("terraform_remote_state.login"), "{report}");
}

#[test]
fn an_edit_that_was_not_applied_does_not_make_a_result_count() {
    let root = reader(r#"resource "terraform_data" "logs" { input = local.login.account }"#);
    root.write("more.tf", r#"resource "terraform_data" "new" {}"#);
    set_outputs(&root, "123", "nightly", "a");
    root.pravo("drift").exits(0);
}

#[test]
fn a_result_counts_if_it_changes_an_output() {
    let root = reader(r#"output "account" { value = local.login.account }"#);
    set_outputs(&root, "123", "nightly", "a");
    root.pravo("drift").exits(0);

    set_outputs(&root, "456", "nightly", "a");
    root.pravo("drift").exits(DRIFT);
}

#[test]
fn a_result_counts_if_it_changes_which_resources_exist() {
    let root = reader(
        r#"resource "terraform_data" "subnet" { for_each = toset(split(",", local.login.zones)) }"#,
    );
    set_outputs(&root, "123", "nightly", "a");
    root.pravo("drift").exits(0);

    set_outputs(&root, "123", "nightly", "a,b");
    root.pravo("drift").exits(DRIFT);
}

#[test]
fn a_result_that_only_an_ignored_attribute_uses_does_not_count() {
    let root = reader(
        r#"resource "terraform_data" "logs" {
  input            = local.login.session
  triggers_replace = local.login.account
  lifecycle { ignore_changes = [input] }
}"#,
    );
    set_outputs(&root, "123", "nightly", "a");
    root.pravo("drift").exits(0);

    set_outputs(&root, "456", "nightly", "a");
    root.pravo("drift").exits(DRIFT);
}

#[test]
fn a_data_source_with_a_new_input_is_read_again() {
    let root = reader(
        r#"data "terraform_remote_state" "role" {
  backend  = "local"
  config   = { path = "other/login.json" }
  defaults = { issuer = substr(local.login.session, 0, 1), session_name = local.login.session }
}
resource "terraform_data" "admin" { input = data.terraform_remote_state.role.outputs.issuer }"#,
    );
    set_outputs(&root, "123", "daily", "a");
    root.pravo("drift").exits(0);

    set_outputs(&root, "123", "nightly", "a");
    root.pravo("drift").exits(DRIFT);
}
