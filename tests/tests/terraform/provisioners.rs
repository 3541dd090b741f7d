//! `local-exec` provisioners.

use pravo_tests::support::landlock::Restriction;
use pravo_tests::support::sandbox::{Ran, Sandbox};

use super::simple::{Project, call, data};

const APPLY: &str = "apply --auto-approve";
const DESTROY: &str = "destroy --auto-approve";
const UNAPPROVED: &str = "its provisioner `local-exec` is not approved";

fn run(command: &str, more: &str) -> String {
    format!("\nprovisioner \"local-exec\" {{\ncommand = \"{command}\"\n{more}\n}}\n")
}

fn on_create(text: &str) -> String {
    run(&format!("echo {text} >> log"), "")
}

fn on_destroy(text: &str) -> String {
    run(&format!("echo {text} >> log"), "when = destroy")
}

fn approved(main: &str) -> Project {
    let project = Project::new(&[]);
    approve(&project, main);
    project
}

fn approve(project: &Project, main: &str) {
    project.write("main.tf", main);
    project.pravo("init --approve").exits(0);
}

/// What the commands have logged since the last call.
fn log(project: &Project) -> String {
    let text = project.read("log").unwrap_or_default();
    project.write("log", "");
    Vec::from_iter(text.lines()).join(", ")
}

fn with_variable(project: &Project, line: &str, name: &str, value: &str) -> Ran {
    project
        .command(line)
        .env(name, value)
        .output()
        .unwrap()
        .into()
}

#[test]
fn a_package_is_built_whenever_its_source_changes() {
    let build = format!(
        "triggers_replace = filesha1(\"source\"){}",
        run("cp source package", "")
    );
    let project = Project::applied(&[("main.tf", &data("build", &build)), ("source", "one")]);
    assert!(project.changes("").is_empty());
    project.write("source", "two");
    project.pravo("plan --out saved").exits(0);
    assert_eq!(project.read("package").unwrap(), "one");
    project.pravo("apply saved").exits(0);
    assert_eq!(project.read("package").unwrap(), "two");
}

#[test]
fn new_and_changed_code_is_refused_before_anything_changes() {
    let main = |word: &str| {
        format!("locals {{\nword = <<END\n{word}\nEND\n}}\n")
            + &call("m", "word = local.word")
            + &data("other", "")
    };
    let module = |text: &str| "variable \"word\" {}\n".to_owned() + &data("a", &on_create(text));
    let project = Project::new(&[
        ("main.tf", &main("one")),
        ("m/main.tf", &module("${chomp(var.word)}")),
    ]);
    let needs_approval = || {
        project.pravo("init").exits(1);
        project.pravo("init --check").exits(1);
        project.pravo(APPLY).exits(1).says(&[UNAPPROVED]);
        project
            .pravo("init --approve")
            .exits(0)
            .prints(&["module.m.terraform_data.a", "var.word = local.word"]);
    };
    needs_approval();
    project.write("main.tf", main("two"));
    needs_approval();
    project.write("m/main.tf", module("${chomp(var.word)} ${path.module}"));
    needs_approval();
    project.write(
        "main.cue",
        "package p\n$terraform: $allow: \"local-exec\": env: [\"A\"]",
    );
    needs_approval();
    project.pravo("init --check").exits(0);
    project.pravo(APPLY).exits(0).prints(&["2 added"]);
    assert_eq!(log(&project), "two m");
}

#[test]
fn arguments_and_references_are_those_of_terraform() {
    let arguments = r#"interpreter = ["sh", "-e", "-c"]
        working_dir = "sub"
        environment = { PATH = "bin", A = each.value, B = null, C = file("made"), D = terraform_data.z.output }
        quiet = true"#;
    let a = format!(
        "for_each = {{ k = 1 }}\ninput = \"own\"{}",
        run(
            "echo ${self.output} $A$B $C $D >> ../log; echo shown >&2",
            arguments
        )
    );
    let z = format!(
        "input = \"z\"{}",
        run("mkdir sub; printf ${terraform_data.z.output}! > made", "")
    );
    let project = approved(&(data("a", &a) + &data("z", &z)));
    let ran = project
        .pravo(&format!("{APPLY} --target terraform_data.a"))
        .exits(0)
        .prints(&["terraform_data.a.k (local-exec): shown", "mkdir sub"]);
    assert!(!ran.stdout.contains("echo"), "{}", ran.stdout);
    assert_eq!(log(&project), "own 1 z! z");
}

#[test]
fn an_override_in_json_replaces_all_provisioners() {
    let json = r#"{"resource": {"terraform_data": {"a": {"provisioner": [
        {"local-exec": {"command": "false", "on_failure": "continue"}},
        {"local-exec": {"command": "echo $A >> log", "environment": {"A": "${1 + 1}"}}}]}}}}"#;
    let project = Project::applied(&[
        ("main.tf", &data("a", &on_create("original"))),
        ("override.tf.json", json),
    ]);
    assert_eq!(log(&project), "2");
    project.write("override.tf.json", json.replace("1 + 1", "1 + 2"));
    project
        .pravo("plan --replace terraform_data.a")
        .exits(1)
        .says(&[UNAPPROVED]);
}

#[test]
fn destroy_time_commands_follow_their_objects() {
    let down = on_destroy("down ${count.index} ${self.triggers_replace}");
    let block = |name, count, version| {
        data(
            name,
            &format!("count = {count}\ntriggers_replace = {version}{down}"),
        )
    };
    let project = approved(&block("a", 3, 1));
    project.apply();
    let moved = "moved {\nfrom = terraform_data.a\nto = terraform_data.b\n}";
    for (code, expected) in [
        (block("a", 2, 1), "down 2 1"),
        (block("b", 1, 1) + moved, "down 1 1"),
        (block("b", 1, 2), "down 0 1"),
        (
            format!("removed {{\nfrom = terraform_data.b{down}}}"),
            "down 0 2",
        ),
    ] {
        approve(&project, &code);
        project.pravo("plan --out saved").exits(0);
        project.pravo("apply saved").exits(0);
        assert_eq!(log(&project), expected);
    }
}

#[test]
fn a_module_instance_that_is_gone_still_runs_its_commands() {
    let module = data(
        "a",
        &format!("for_each = {{ k = 1 }}{}", on_destroy("${each.key}")),
    );
    let project = Project::applied(&[("main.tf", &call("m", "count = 1")), ("m/main.tf", &module)]);
    project.write("main.tf", call("m", "count = 0"));
    project.apply();
    assert_eq!(log(&project), "k");
}

#[test]
fn failures_taint_a_new_object_and_keep_an_old_one() {
    let project = approved(&data(
        "a",
        &(run("test -e up", "") + &run("test -e down", "when = destroy")),
    ));
    project
        .pravo(APPLY)
        .exits(1)
        .says(&["its provisioner failed (exit status: 1)"]);
    assert_eq!(project.changes(""), ["replace a"]);
    project.write("up", "");
    project
        .pravo(APPLY)
        .exits(0)
        .says(&["do not run for a tainted object"]);
    project
        .pravo(DESTROY)
        .exits(1)
        .says(&["The object was not destroyed."]);
    assert!(project.changes("").is_empty());
}

#[test]
fn a_triggered_replacement_tries_its_command_again() {
    let b = format!(
        "lifecycle {{ replace_triggered_by = [terraform_data.a] }}{}",
        run("cat ready >> log", "when = destroy")
    );
    let project = Project::applied(&[("main.tf", &(data("a", "input = 1") + &data("b", &b)))]);
    project.write("main.tf", data("a", "input = 2") + &data("b", &b));
    project.pravo(APPLY).exits(1);
    project.write("ready", "down");
    project.apply();
    assert_eq!(log(&project), "down");
}

#[test]
fn a_target_does_not_taint_an_object_that_has_a_destroy_time_command() {
    let b =
        "lifecycle { replace_triggered_by = [terraform_data.a] }".to_owned() + &on_destroy("down");
    let project = Project::applied(&[("main.tf", &(data("a", "input = 1") + &data("b", &b)))]);
    project.write("main.tf", data("a", "input = 2") + &data("b", &b));
    project
        .pravo("apply --auto-approve --target terraform_data.a")
        .exits(0)
        .says(&["a later apply makes the replacement"]);
    project.apply();
    assert_eq!(log(&project), "down");
}

#[test]
fn mistakes_are_found_by_the_plan() {
    for (provisioner, error) in [
        (on_create("${self.nope}"), "has no attribute"),
        (on_create("${var.nope}"), "declares no variable"),
        (on_destroy("${each.value}"), "can refer only to `self`"),
        (run("true", "quite = true"), "did you mean `quiet`?"),
        (
            run("true", "on_failure = retry"),
            "must be `fail` or `continue`",
        ),
        (
            on_create("${try(provider::terraform::encode_expr(1), 1)}"),
            "not supported in a provisioner",
        ),
    ] {
        let project = Project::new(&[("main.tf", &data("a", &provisioner))]);
        project.pravo("init --approve");
        project.pravo("plan").exits(1).says(&[error]);
    }
}

#[test]
fn a_secret_hides_the_command_and_its_output() {
    let body = format!(
        "input = var.secret{}{}",
        run(
            "echo $A; false",
            "environment = { A = var.secret }\non_failure = continue"
        ),
        run("echo ${self.input}; false", "when = destroy"),
    );
    let project = approved(&(data("a", &body) + "variable \"secret\" { sensitive = true }"));
    for (line, code) in [(APPLY, 0), (DESTROY, 1)] {
        let ran = with_variable(&project, line, "TF_VAR_secret", "hunter2")
            .exits(code)
            .prints(&["output suppressed"]);
        assert!(!(ran.stdout + &ran.stderr).contains("hunter2"));
    }
}

#[test]
fn a_command_gets_only_what_is_granted() {
    if Restriction::Files.require().is_none() {
        return;
    }
    let outside = Sandbox::new();
    let path = outside.path().display();
    let project = approved(&data(
        "a",
        &run(&format!("echo x$TOKEN >> log; touch {path}/made"), ""),
    ));
    with_variable(&project, APPLY, "TOKEN", "1")
        .exits(1)
        .says(&["uses TOKEN, which pravo withholds"]);
    assert_eq!(log(&project), "");
    project.pravo(APPLY).exits(1).says(&["Permission denied"]);
    let allow = "$terraform: $allow: \"local-exec\"";
    project.write(
        "main.cue",
        format!(
            "package p\n{allow}: env: [\"TOKEN\"]\n{allow}: fs: [{{path: \"{path}\", access: \
             \"write\"}}]"
        ),
    );
    project.pravo("init --approve").exits(0);
    with_variable(&project, APPLY, "TOKEN", "1").exits(0);
    assert_eq!(log(&project), "x, x1");
}

#[test]
fn undo_runs_destroy_time_commands_and_refuses_to_skip_others() {
    let project = Project::applied(&[(
        "main.tf",
        &data("a", &(on_create("up") + &on_destroy("down"))),
    )]);
    project.pravo("undo 1 --auto-approve").exits(0);
    project
        .pravo("undo 2 --auto-approve")
        .exits(1)
        .says(&["undo does not run its provisioner"]);
    assert_eq!(log(&project), "up, down");
}

fn write_test(project: &Project, providers: &str) {
    project.write(
        "a_test.cue",
        format!(
            "package main\nimport \"pravo.dev/test\"\ntests: a: test.#Test & {{providers: \
             \"{providers}\", steps: [{{command: \"apply\"}}]}}"
        ),
    );
}

#[test]
fn neither_a_pull_request_nor_a_mocked_test_runs_a_command() {
    let main = data("a", &(on_create("up") + &on_destroy("down")));
    let (project, target) = (approved(&main), approved(&main));
    let proposed = |line| {
        with_variable(
            &project,
            line,
            "PRAVO_APPROVALS",
            target.path().to_str().unwrap(),
        )
    };
    proposed("plan").exits(0);
    proposed(APPLY).exits(1);
    write_test(&project, "real");
    proposed("test --real").exits(1);
    write_test(&project, "mock");
    proposed("test").exits(0);
    project.pravo("test").exits(0);
    assert_eq!(log(&project), "");
}

#[test]
fn the_clean_up_of_a_real_test_skips_no_command_silently() {
    let remote = "provisioner \"remote-exec\" { when = destroy }";
    let project = approved(&data(
        "a",
        &(on_create("up") + &run("cat ready >> log", "when = destroy") + remote),
    ));
    write_test(&project, "real");
    project
        .pravo("test --real")
        .exits(1)
        .prints(&["the clean-up failed"]);
    project.write("ready", "down");
    project
        .pravo("test --clean-up")
        .exits(0)
        .says(&["the clean-up cannot run this provisioner"]);
    assert_eq!(log(&project), "up, down");
}

#[test]
fn a_file_with_a_computed_name_is_read_after_the_dependency_that_writes_it() {
    let reader = "depends_on = [terraform_data.writer]\ninput = file(terraform_data.name.id)";
    let project = approved(
        &[
            data("name", ""),
            data(
                "writer",
                &run("printf made > ${terraform_data.name.id}", ""),
            ),
            data("reader", reader),
            format!(
                "output \"direct\" {{\n{}\n}}",
                reader.replace("input", "value")
            ),
            "output \"text\" { value = terraform_data.reader.output }".to_owned(),
        ]
        .join("\n"),
    );
    project.apply();
    assert_eq!(project.output("text"), "made");
    assert_eq!(project.output("direct"), "made");
}

#[test]
fn a_command_that_comes_from_its_resource_needs_approval_when_it_changes() {
    for (argument, command) in [("input", "${self.output.a}"), ("for_each", "${each.value}")] {
        let main = data(
            "a",
            &format!("{argument} = {{ a = \"echo old\" }}{}", run(command, "")),
        );
        let project = approved(&main);
        project.write("main.tf", main.replace("old", "new"));
        project.pravo(APPLY).exits(1).says(&[UNAPPROVED]);
    }
}

#[test]
fn the_old_object_stays_until_the_command_that_switches_over_has_succeeded() {
    let project = approved(
        r#"variable "colour" { default = "blue" }
resource "local_file" "release" {
  filename = var.colour
  content  = var.colour
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" "switch" {
  triggers_replace = local_file.release.id
  provisioner "local-exec" { command = "grep -q up health" }
}"#,
    );
    for (colour, health, code, has_blue) in [
        ("blue", "up", 0, true),
        ("green", "down", 1, true),
        ("green", "down", 1, true),
        ("green", "up", 0, false),
    ] {
        project.write("health", health);
        project
            .pravo(&format!("{APPLY} -var colour={colour}"))
            .exits(code);
        assert_eq!(
            project.read("blue").is_some(),
            has_blue,
            "{colour}, {health}"
        );
    }
}
