//! What Terraform 1.12 to 1.15 have added. The expected results are those of 1.15.5.

use serde_json::json;

use super::simple::{Project, call, data};

/// A project whose variable chooses between the modules `a` and `b`.
fn choosing(default: &str) -> Project {
    let main = format!(
        "variable \"kind\" {{\nconst = true\n{default}\n}}\n\
         module \"m\" {{ source = \"./${{var.kind}}\" }}\n\
         output \"name\" {{ value = module.m.name }}"
    );
    let module = |name| data(name, "") + &format!("output \"name\" {{ value = \"{name}\" }}");
    Project::new(&[
        ("main.tf", &main),
        ("a/main.tf", &module("a")),
        ("b/main.tf", &module("b")),
    ])
}

#[test]
fn every_source_of_variables_can_choose_a_module() {
    let project = choosing("");
    project
        .pravo("init")
        .exits(1)
        .says(&["var.kind is needed for the source of a module"]);
    project.pravo("init -var kind=a").exits(0);
    assert_eq!(project.changes("-var kind=a"), ["create m.a"]);
    project.pravo("plan -var kind=b --out saved").exits(0);
    project.pravo("apply saved").exits(0);
    project.write("terraform.tfvars", "kind = \"b\"");
    assert_eq!(project.output("name"), "b");
    assert!(project.changes("").is_empty());
}

#[test]
fn cue_cannot_set_a_variable_that_has_chosen_a_module() {
    let project = choosing("default = \"a\"");
    project.write(
        "main.cue",
        "package main\n$terraform: $inputs: kind: \"a\"\n",
    );
    project.pravo("init").exits(0);
    assert_eq!(project.changes(""), ["create m.a"]);
    project.write(
        "main.cue",
        "package main\n$terraform: $inputs: kind: \"b\"\n",
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["has already chosen a module"]);
}

#[test]
fn outputs_have_their_types() {
    let main = call("m", "count = 2")
        + r#"
output "object" {
  type  = object({ a = string, b = optional(number, 3) })
  value = { a = 1, c = 2 }
}
output "sets" { value = module.m[*].set }
output "is_list" { value = module.m == tolist(module.m) }
"#;
    let module = |value| format!("output \"set\" {{\ntype = set(string)\nvalue = {value}\n}}");
    let project = Project::applied(&[("main.tf", &main), ("m/main.tf", &module("[2, 1, 1]"))]);
    assert_eq!(project.output("object"), json!({"a": "1", "b": 3}));
    assert_eq!(project.output("sets"), json!([["1", "2"], ["1", "2"]]));
    assert_eq!(project.output("is_list"), true);
    project.write("m/main.tf", module("1"));
    project
        .pravo("plan")
        .exits(1)
        .says(&["the output set:", "the right type"]);
}

#[test]
fn a_value_for_a_deprecated_variable_is_a_warning() {
    let variable = "variable \"v\" {\ndefault = 1\ndeprecated = \"use the other\"\n}\n";
    let nested = variable.to_owned() + &call("inner", "v = var.v");
    let project = Project::new(&[
        ("main.tf", ""),
        ("m/main.tf", &nested),
        ("m/m/main.tf", variable),
    ]);
    project.pravo("init").exits(0);
    for (arguments, in_project, in_module) in [
        ("v = 2", true, true),
        ("v = null", false, false),
        ("", false, true),
        ("v = 2\nignore_nested_deprecations = true", true, false),
    ] {
        project.write("main.tf", call("m", arguments));
        let ran = project.pravo("plan").exits(0);
        let shown = ran.stdout + &ran.stderr;
        assert_eq!(shown.contains("v = 2"), in_project, "{shown}");
        assert_eq!(shown.contains("v = var.v"), in_module, "{shown}");
    }
}

#[test]
fn an_imported_state_keeps_the_results_of_its_version() {
    let main = data("a", "triggers_replace = try({}.missing || true, false)");
    for (version, result) in [("1.11.4", false), ("1.15.5", true)] {
        let attributes = json!({"id": "a", "triggers_replace": {"value": result, "type": "bool"}});
        let state = json!({
            "version": 4, "terraform_version": version, "serial": 1, "lineage": "l",
            "resources": [{
                "mode": "managed", "type": "terraform_data", "name": "a",
                "provider": "provider[\"terraform.io/builtin/terraform\"]",
                "instances": [{"attributes": attributes}],
            }],
        });
        let project = Project::new(&[
            ("main.tf", &main),
            ("terraform.tfstate", &state.to_string()),
        ]);
        project.pravo("init --approve").exits(0);
        project.pravo("state import-tfstate --no-plan").exits(0);
        assert!(project.changes("").is_empty(), "{version}");
        project.apply();
        assert!(project.changes("").is_empty(), "{version}");
    }
}

#[test]
fn a_new_state_has_the_results_of_1_15() {
    let main = data("a", "")
        + r#"
terraform { required_version = ">= 1.15" }
variable "x" { default = null }
output "all" {
  value = [try(var.x == null || var.x.on, false), convert("1", number), cidrcontains("10.0.0.0/8", "10.1.0.0/16")]
}
"#;
    let project = Project::applied(&[("main.tf", &main)]);
    assert_eq!(project.output("all"), json!([true, 1, true]));
    let ran = project.pravo("plan --detailed-exitcode").exits(0);
    assert!(!ran.stderr.contains("required_version"), "{}", ran.stderr);
}
