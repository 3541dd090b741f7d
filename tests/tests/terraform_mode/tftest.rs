//! `test`, with the bundled providers.

use serde_json::{Value as Json, json};

use super::*;

const QUEUE: &str = r#"
variable "stage" {
  validation {
    condition     = var.stage != ""
    error_message = "Name a stage."
  }
}
resource "random_pet" "queue" { prefix = "jobs-${var.stage}" }
output "name" { value = random_pet.queue.id }
"#;

fn run(name: &str, body: &str, conditions: &[&str]) -> String {
    let assertion = |condition| {
        format!("assert {{\ncondition = {condition}\nerror_message = \"Not so.\"\n}}\n")
    };
    let assertions = String::from_iter(conditions.iter().map(assertion));
    format!("run \"{name}\" {{\n{body}\n{assertions}}}\n")
}

fn tested(main: &str, parts: &[&str]) -> Checkout {
    let checkout = Checkout::with(main);
    checkout.0.write("tests/a.tftest.hcl", parts.join("\n"));
    checkout
}

impl Checkout {
    fn test(&self, options: &str) -> Ran {
        self.ok("init");
        self.linked(&format!("test {options}"))
    }
}

#[test]
fn a_failed_assertion_goes_on_and_an_error_skips_the_rest() {
    let checkout = tested(
        QUEUE,
        &[
            "mock_provider \"random\" {}\nvariables { stage = \"qa\" }",
            &run(
                "name",
                "command = plan",
                &[r#"random_pet.queue.prefix == "jobs-qa""#],
            ),
            &run(
                "no_stage",
                "command = plan\nvariables { stage = \"\" }\nexpect_failures = [var.stage]",
                &[],
            ),
            &run(
                "wrong",
                "command = plan",
                &[r#"random_pet.queue.prefix == "tasks""#],
            ),
            &run("unknown", "command = plan", &[r#"output.name != """#]),
            &run("later", "", &[]),
        ],
    );
    let ran = checkout.test("").exits(1);
    assert_eq!(
        ran.stdout,
        "tests/a.tftest.hcl... in progress\n  run \"name\"... pass\n  run \"no_stage\"... pass\n  run \"wrong\"... fail\n  \
         run \"unknown\"... fail\n  run \"later\"... skip\ntests/a.tftest.hcl... tearing down\ntests/a.tftest.hcl... fail\n\n\
         Failure! 2 passed, 2 failed, 1 skipped.\n"
    );
    ran.says(&["Not so.", "this is \"jobs-qa\"", "use command = apply"]);

    let lines = checkout.test("-json").exits(1).stdout;
    let messages = Vec::from_iter(
        lines
            .lines()
            .map(|line| serde_json::from_str::<Json>(line).unwrap()),
    );
    let statuses = messages
        .iter()
        .filter_map(|message| message["test_run"]["status"].as_str());
    assert_eq!(
        Vec::from_iter(statuses),
        ["pass", "pass", "fail", "error", "skip"]
    );
    assert_eq!(
        messages.last().unwrap()["test_summary"],
        json!({"status": "error", "passed": 2, "failed": 1, "errored": 1, "skipped": 1})
    );
    assert!(
        messages.iter().any(|message| message["@testrun"] == "wrong"
            && message["diagnostic"]["detail"] == "Not so.")
    );
}

#[test]
fn variables_come_from_the_run_the_file_and_the_operator_in_that_order() {
    let main = "variable \"a\" {}\nvariable \"b\" {}\nvariable \"c\" {}\nvariable \"d\" {}\noutput \"all\" { value = [var.a, var.b, var.c, var.d] }";
    let checkout = tested(
        main,
        &[
            "variables {\na = \"file\"\nb = \"${var.own}-file\"\nlater = run.first.all[0]\n}",
            &run(
                "first",
                "variables { a = upper(var.a) }",
                &[r#"output.all == ["FILE", "x-file", "option", "directory"]"#],
            ),
            &run(
                "second",
                "command = plan\nvariables { c = uuid() }",
                &[r#"var.later == "FILE""#, "length(var.c) == 36"],
            ),
        ],
    );
    checkout.0.write(
        "tests/a.auto.tfvars",
        "c = \"directory\"\nd = \"directory\"",
    );
    checkout
        .test("-var a=option -var c=option -var own=x -var unused=1")
        .exits(0)
        .prints(&["2 passed"]);
    checkout.test("").exits(1).says(&["var.own has no value"]);
}

#[test]
fn mocks_and_overrides_give_terraforms_values() {
    let main = r#"
resource "random_integer" "n" {
  count = 2
  min   = 5
  max   = 9
}
resource "random_pet" "a" {}
data "local_file" "f" { filename = "missing" }
module "child" { source = "./child" }
"#;
    let checkout = tested(
        main,
        &[
            "mock_provider \"random\" {\nmock_resource \"random_pet\" {\ndefaults = { id = \"pet\" }\n}\n}",
            "mock_provider \"local\" { source = \"./mocks\" }",
            "override_module {\ntarget = module.child\noutputs = { set = 1 }\n}",
            &run(
                "planned",
                "command = plan\noverride_resource {\ntarget = random_pet.a\nvalues = { id = \"early\" }\noverride_during = plan\n}",
                &[
                    r#"random_pet.a.id == "early""#,
                    r#"data.local_file.f.content == "text""#,
                    "module.child.set == 1",
                    "module.child.unset == null",
                ],
            ),
            &run(
                "applied",
                "override_resource {\ntarget = random_integer.n[1]\nvalues = { result = \"7\" }\n}",
                &[
                    "random_integer.n[*].result == [0, 7]",
                    r#"random_pet.a.id == "pet""#,
                    "length(data.local_file.f.id) == 8",
                ],
            ),
        ],
    );
    checkout.0.write(
        "mocks/local.tfmock.hcl",
        "mock_data \"local_file\" {\ndefaults = { content = \"text\" }\n}",
    );
    checkout.0.write("child/main.tf", "locals { broken = file(\"missing\") }\noutput \"set\" { value = local.broken }\noutput \"unset\" { value = 1 }");
    checkout.test("").exits(0).prints(&["2 passed"]);
}

#[test]
fn a_run_chooses_between_a_real_provider_and_a_mock() {
    let real = r#"startswith(output.name, "jobs-qa-")"#;
    let checkout = tested(
        QUEUE,
        &[
            "provider \"random\" {}\nmock_provider \"random\" { alias = \"fake\" }\nvariables { stage = \"qa\" }",
            &run("real", "", &[real]),
            &run(
                "mocked",
                "state_key = \"other\"\nproviders = { random = random.fake }",
                &[&format!("!{real}")],
            ),
            &run(
                "overridden",
                "state_key = \"third\"\noverride_resource {\ntarget = random_pet.queue\nvalues = { id = \"x\" }\n}",
                &[r#"output.name == "x""#],
            ),
            &run(
                "same_state",
                "command = plan",
                &["output.name == run.real.name"],
            ),
        ],
    );
    checkout.test("").exits(0).prints(&["4 passed"]);
}

#[test]
fn real_objects_are_destroyed_and_existing_ones_are_left_alone() {
    let file = |name: &str| {
        format!(
            "resource \"local_file\" \"it\" {{\nfilename = \"${{path.module}}/{name}\"\ncontent = \"new\"\n}}\noutput \"path\" {{ value = local_file.it.filename }}"
        )
    };
    let checkout = tested(
        &format!("variable \"setup\" {{}}\n{}", file("main.txt")),
        &[
            &run(
                "setup",
                "module { source = \"./tests/setup\" }",
                &[r#"output.path == "tests/setup/setup.txt""#],
            ),
            &run(
                "main",
                "variables { setup = run.setup.path }",
                &[r#"file(var.setup) == "new""#, "fileexists(output.path)"],
            ),
        ],
    );
    checkout.0.write("tests/setup/main.tf", file("setup.txt"));
    checkout.test("").exits(0).prints(&["2 passed"]);
    for gone in ["main.txt", "tests/setup/setup.txt", "pravo.state"] {
        assert_eq!(checkout.0.read(gone), None, "{gone}");
    }
    checkout.0.pravo("test").exits(1).prints(&["needs --real"]);
    checkout
        .0
        .pravo("test --real")
        .exits(0)
        .prints(&["ok   tests/a.tftest.hcl: main"]);

    checkout.0.write("main.txt", "mine");
    checkout.test("").exits(1).says(&["would take over"]);
    assert_eq!(checkout.0.read("main.txt").unwrap(), "mine");
}

#[test]
fn every_expected_failure_must_happen_and_no_other() {
    let condition = |kind: &str, limit: u8| {
        format!("{kind} {{\ncondition = var.n < {limit}\nerror_message = \"Over {limit}.\"\n}}")
    };
    let main = format!(
        "variable \"n\" {{ type = number }}\ncheck \"small\" {{\n{}\n}}\noutput \"o\" {{\nvalue = 1\n{}\n}}\n\
         resource \"terraform_data\" \"first\" {{}}\nresource \"terraform_data\" \"late\" {{\ninput = terraform_data.first.id\nlifecycle {{\n{}\n}}\n}}",
        condition("assert", 1),
        condition("precondition", 2),
        condition("precondition", 3),
    );
    for (command, n, expected, problem) in [
        ("plan", 1, "check.small", None),
        ("apply", 1, "check.small", None),
        (
            "plan",
            3,
            "output.o, terraform_data.late, check.small",
            None,
        ),
        ("plan", 1, "", Some("Over 1.")),
        ("plan", 0, "check.small", Some("Missing expected failure")),
        ("plan", 2, "check.small", Some("Over 2.")),
        ("apply", 2, "output.o", Some("set command = plan")),
        ("plan", 0, "output.other", Some("does not declare this")),
    ] {
        let body =
            format!("command = {command}\nvariables {{ n = {n} }}\nexpect_failures = [{expected}]");
        let ran = tested(&main, &[&run("a", &body, &[])]).test("");
        ran.exits(i32::from(problem.is_some()))
            .says(problem.as_slice());
    }
}

#[test]
fn options_select_the_files() {
    let checkout = Checkout::with("output \"a\" { value = 1 }");
    checkout
        .test("")
        .exits(0)
        .prints(&["Success! 0 passed, 0 failed."]);
    for file in ["top", "tests/one", "tests/two", "unit/three"] {
        checkout.0.write(
            &format!("{file}.tftest.hcl"),
            run("a", "", &["output.a == 1"]),
        );
    }
    checkout.test("").exits(0).prints(&["3 passed"]);
    checkout
        .test("-filter=tests/one.tftest.hcl -junit-xml=report.xml")
        .exits(0)
        .prints(&["1 passed"]);
    assert!(
        checkout
            .0
            .read("report.xml")
            .unwrap()
            .contains("tests/one.tftest.hcl")
    );
    checkout
        .test("-test-directory=unit")
        .exits(0)
        .prints(&["unit/three.tftest.hcl... pass", "2 passed"]);
    checkout
        .test("-filter=tests/none.tftest.hcl")
        .exits(1)
        .says(&["is not a test file"]);
    checkout
        .0
        .write("top.tftest.hcl", "run \"a\" { comand = plan }");
    checkout
        .test("")
        .exits(1)
        .says(&["did you mean `command`?"]);
}

#[test]
fn the_real_provider_validates_the_arguments_of_a_mock() {
    let with = |name| run(name, &format!("variables {{ algorithm = {name:?} }}"), &[]);
    let checkout = tested(
        r#"variable "algorithm" {}
resource "tls_private_key" "a" {
  for_each  = toset(["k"])
  algorithm = var.algorithm
}"#,
        &["mock_provider \"tls\" {}", &with("RSA"), &with("BAD")],
    );
    checkout.test("-verbose").exits(1).prints(&[
        r#"run "RSA"... pass"#,
        r#"# tls_private_key.a["k"] will be created"#,
        r#"run "BAD"... fail"#,
    ]);
}
