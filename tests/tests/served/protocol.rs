//! The parts of the protocol that the example providers do not use.

use std::process::Stdio;
use std::time::Duration;

use pravo_tests::support::served::unwrapped;
use pravo_tests::support::{binaries, signal};

use super::*;

for_both!(
    data_sources_ephemerals_functions_and_write_only_attributes,
    failures_leave_a_true_state,
    private_data_reaches_every_step,
    a_confirmed_create_is_tainted_and_an_update_keeps_its_checkpoint,
    an_interrupt_stops_a_create,
    unknown_settings_stop_only_what_has_to_be_read,
    a_misspelt_function_is_named,
    every_kind_of_value_keeps_its_type,
    control_characters_of_a_provider_get_a_warning,
    a_diagnostic_cannot_command_a_runner,
);

fn control_characters_of_a_provider_get_a_warning(client: &str) {
    let Some(project) = installed(client, "trace", &[]) else {
        return;
    };
    let warning = "the provider has put control characters into";

    // These come from the user's own code.
    project.declare(r#"resource "trace_object" "a" { name = "\u001b[1mbold" }"#);
    for line in [APPLY, SETTLED] {
        assert!(!project.run(line).exits(0).stdout.contains(warning));
    }

    project.sandbox.write("log", "\u{1b}[2J\n");
    project.declare(
        r#"provider "trace" { log = "log" }
data "trace_log" "log" {}
output "first" { value = data.trace_log.log.lines[0] }"#,
    );
    unwrapped(project.run("plan").exits(0)).prints(&[&format!("{warning} lines"), r"\x1b[2J"]);
}

fn a_diagnostic_cannot_command_a_runner(client: &str) {
    let Some(project) = installed(client, "trace", &[]) else {
        return;
    };
    let sources = [
        "provider \"trace\" { log = \"../##vso[marker]\" }\ndata \"trace_log\" \"log\" {}",
        "output \"a\" { value = provider::trace::fail(\"##vso[marker]\") }",
    ];
    for source in sources {
        project.declare(source);
        project.run("plan").exits(1).says(&[r"##vso\u005bmarker]"]);
    }
}

fn data_sources_ephemerals_functions_and_write_only_attributes(client: &str) {
    let allow = r#"fs: [{path: "log", access: "write", during_plan: true}]"#;
    let Some(project) = installed(client, "trace", &["--allow", allow]) else {
        return;
    };
    project.declare(
        r#"provider "trace" { region = "north" }
ephemeral "trace_token" "token" { input = "hush" }
resource "trace_object" "a" {
  name      = provider::trace::shout("a")
  secret_wo = ephemeral.trace_token.token.token
}
resource "trace_echo" "echo" {
  input_list   = [trace_object.a.id, null]
  input_number = 0.1
  input_wo     = "passed"
}
data "trace_log" "log" {}
output "all" { value = "${trace_object.a.output} ${trace_echo.echo.output} ${data.trace_log.log.region}" }"#,
    );
    project
        .run(APPLY)
        .exits(0)
        .prints(&[r#"all = "A passed north""#]);
    assert!(
        !project
            .sandbox
            .read("terraform.tfstate")
            .unwrap()
            .contains("hush")
    );
    project.run(SETTLED).exits(0);

    project.declare(r#"output "a" { value = provider::trace::fail("not today") }"#);
    project.run("plan").exits(1).says(&["not today"]);
}

fn failures_leave_a_true_state(client: &str) {
    let Some(project) = installed(client, "trace", &[]) else {
        return;
    };
    let apply = |arguments: &str| {
        project.declare(&format!(
            "resource \"trace_object\" \"a\" {{\n{arguments}\n}}"
        ));
        project.run(APPLY)
    };
    let state = || project.run("show").exits(0).stdout;
    // The panic has changed nothing.
    let crashed = apply("name = \"a\"\nbehavior = \"trap\"").exits(1);
    let crashed = crashed.says(&["trapped on request"]);
    assert!(!crashed.stderr.contains("may have been created") && !state().contains("trace_object"));

    apply("name = \"a\"\nbehavior = \"partial\"")
        .exits(1)
        .says(&["Made in part"]);
    assert!(state().contains("trace_object.a: (tainted)"));
    apply(r#"name = "a""#)
        .exits(0)
        .prints(&["1 added, 0 changed, 1 destroyed"]);

    // The error points at its attribute, and the record stays as it was.
    apply("name = \"b\"\nbehavior = \"error\"\nbehavior_on = \"update\"")
        .exits(1)
        .says(&["Failed on request", r#"behavior = "error""#]);
    assert!(state().contains(r#"name = "a""#));

    apply("name = \"a\"\nbehavior = \"trap\"\nbehavior_on = \"delete\"").exits(0);
    project.run("destroy -auto-approve").exits(1);
    assert!(state().contains("trace_object.a"));
}

fn private_data_reaches_every_step(client: &str) {
    let Some(project) = installed(client, "hooks", &[]) else {
        return;
    };
    let declare = |locked: bool| {
        project.declare(&format!(
            "provider \"hooks\" {{\nquota = 5\nlocked = {locked}\n}}\nresource \"hooks_disk\" \"a\" {{ size = 1 }}"
        ));
    };
    declare(true);
    project.run(APPLY).exits(0);
    project
        .run("destroy -auto-approve")
        .exits(1)
        .says(&["The account is locked"]);
    declare(false);
    let destroyed = project.run("destroy -auto-approve").exits(0);
    destroyed.prints(&["The data will be lost", "/plan/create/read", "/delete"]);
}

fn a_confirmed_create_is_tainted_and_an_update_keeps_its_checkpoint(client: &str) {
    let Some(project) = installed(client, "hooks", &[]) else {
        return;
    };
    let apply = |argument: &str| {
        project.declare(&format!(
            r#"provider "hooks" {{ quota = 5 }}
            resource "hooks_key" "a" {{
              name = "a"
              {argument}
              timeouts {{ create = "1h" }}
            }}"#
        ));
        project.run(APPLY)
    };
    apply(r#"fault = "error""#).exits(1);
    apply("")
        .exits(0)
        .prints(&["is tainted", "1 added, 0 changed, 1 destroyed"]);
    project.run(SETTLED).exits(0);

    apply(r#"fault = "panic""#).exits(1);
    project
        .run("state pull")
        .exits(0)
        .prints(&["issued and rotated", "3600"]);
}

fn an_interrupt_stops_a_create(client: &str) {
    let Some(project) = installed(client, "hooks", &[]) else {
        return;
    };
    project.declare(
        "provider \"hooks\" { quota = 5 }\nresource \"hooks_disk\" \"a\" {\nsize = 1\nhangs = true\n}",
    );
    let log = project.sandbox.path().join("apply.log");
    let mut command = project.command(APPLY);
    command
        .stdout(std::fs::File::create(&log).unwrap())
        .stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    while !std::fs::read_to_string(&log)
        .unwrap()
        .contains("Creating...")
    {
        assert!(child.try_wait().unwrap().is_none(), "the apply has ended");
        std::thread::sleep(Duration::from_millis(20));
    }
    assert!(signal::send("INT", child.id()));
    let stopped = unwrapped(child.wait_with_output().unwrap().into()).exits(1);
    assert!(
        !stopped.stderr.contains("did not respond"),
        "{}",
        stopped.stderr
    );
    stopped.says(&["The run was stopped while the provider waited"]);
}

fn a_misspelt_function_is_named(client: &str) {
    if let Some(project) = installed(client, "trace", &[]) {
        project.declare(r#"output "a" { value = provider::trace::shuot("a") }"#);
        project.run("plan").exits(1).says(&["shuot"]);
    }
}

fn unknown_settings_stop_only_what_has_to_be_read(client: &str) {
    let Some(project) = installed(client, "trace", &[]) else {
        return;
    };
    let code = r#"resource "terraform_data" "place" { input = "north" }
provider "trace" { region = terraform_data.place.output }
resource "trace_object" "a" { name = "a" }"#;
    project.declare(code);
    project.run("plan -out saved").exits(0);
    project.run("apply saved").exits(0).prints(&["2 added"]);
    project.run(SETTLED).exits(0);

    project.declare(&code.replace("north", "south"));
    let planned = project.run("plan").exits(1);
    planned.says(&["setting region is not known before the apply", "-target"]);
    project
        .run(&format!("{APPLY} -target=terraform_data.place"))
        .exits(0);
    project.run(APPLY).exits(0);
}

/// The provider is written with terraform-plugin-framework.
fn every_kind_of_value_keeps_its_type(client: &str) {
    let Some((project, component)) =
        Project::new(client, "test/framework").zip(binaries::component("framework"))
    else {
        return;
    };
    project.install(&component, &[]);
    project.declare(
        r#"resource "terraform_data" "later" { input = "x" }
resource "trace_shapes" "a" {
  provider   = framework
  text       = provider::framework::join("-", "a", "b")
  big        = 123456789012345678901234567890
  set        = ["b", "a"]
  anything   = { names = toset(["b", terraform_data.later.id]), none = tolist([]), map = tomap({ a = 1 }) }
  set_nested = [{ port = 2 }, { port = 1 }]
  settings {
    rule { port = 80 }
  }
}
output "text" { value = trace_shapes.a.text }"#,
    );
    project.run(APPLY).exits(0).prints(&[r#"text = "a-b""#]);
    project.run(SETTLED).exits(0);

    // The first version of the schema called it `label`, and had no dynamic values, whose types are
    // in the private bytes.
    let mut state: serde_json::Value =
        serde_json::from_str(&project.sandbox.read("terraform.tfstate").unwrap()).unwrap();
    let instance = &mut state["resources"][1]["instances"][0];
    instance["schema_version"] = 0.into();
    instance["private"].take();
    instance["attributes"] = serde_json::json!({"label": "old"});
    project
        .sandbox
        .write("terraform.tfstate", state.to_string());
    project.run("plan").exits(0).prints(&[r#""old" -> "a-b""#]);
}
