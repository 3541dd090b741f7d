//! No difference from Terraform, OpenTofu or an earlier release replaces or deletes an object.

use pravo_tests::support::sandbox::repository;
use serde_json::{Value, json};

use super::simple::{Project, call, data};

const NOTHING: [&str; 0] = [];
const VARIABLE: &str = "variable \"v\" { default = 1 }\n";

/// A state with `terraform_data.a`.
fn tfstate(attributes: Value) -> Value {
    json!({"version": 4, "serial": 1, "lineage": "l", "resources": [{
        "mode": "managed", "type": "terraform_data", "name": "a",
        "provider": "provider[\"terraform.io/builtin/terraform\"]",
        "instances": [{"attributes": attributes}],
    }]})
}

fn with_tfstate(main: &str, state: &Value) -> Project {
    let project = Project::new(&[("main.tf", main), ("terraform.tfstate", &state.to_string())]);
    project.pravo("init --approve").exits(0);
    project
}

#[test]
fn an_archive_in_a_record_keeps_its_bytes_whoever_compressed_it() {
    for bytes in [
        "H4sIAAAAAAAA/8rPS9VRKCnP11GAsDKKUlPBbAAAAAD//wEAAP//ZiaJXRkAAAA=",
        "H4sIAAAAAAAA/8rPS9VRKCnP11HIB7MyilJTwWwAAAAA//8BAAD//2YmiV0ZAAAA",
    ] {
        let project = with_tfstate(
            &data(
                "a",
                r#"triggers_replace = "data: ${base64gzip("one, two, one, three, one")}""#,
            ),
            &tfstate(
                json!({"id": "a", "triggers_replace": {"value": format!("data: {bytes}"), "type": "string"}}),
            ),
        );
        project.pravo("state import-tfstate").exits(0);
        assert_eq!(project.changes(""), NOTHING);
        project.write("t", r#"data: ${base64gzip("one, two, one, three, one")}"#);
        project.write(
            "main.tf",
            data("a", r#"triggers_replace = templatefile("t", {})"#),
        );
        assert_eq!(project.changes(""), NOTHING);
    }
}

#[test]
fn an_earlier_release_keeps_its_results_until_their_arguments_change() {
    let hashed = data(
        "a",
        r#"triggers_replace = md5("${base64gzip("uno, dos, uno, tres, uno")} ${pow(10, 2.5)}")"#,
    );
    let project = Project::new(&[("main.tf", &hashed)]);
    let packed =
        std::fs::File::open(repository().join("tests/fixtures/earlier-results.state.gz")).unwrap();
    let mut state = std::fs::File::create(project.path().join("pravo.state")).unwrap();
    std::io::copy(&mut flate2::read::GzDecoder::new(packed), &mut state).unwrap();
    project.pravo("init --approve").exits(0);
    assert_eq!(project.changes(""), NOTHING);
    project.apply();
    project.write(
        "more.tf",
        data("b", r#"input = base64gzip("one, two, one, three, one")"#),
    );
    assert_eq!(project.changes(""), ["create b"]);
    let plan = project.pravo("plan").stdout;
    assert!(
        plan.contains("H4sIAAAAAAAA/8rPS9VRKCnP11GAsDKKUlPBbAAAAAD//wEAAP//ZiaJXRkAAAA="),
        "{plan}"
    );
}

#[test]
fn an_ignored_value_keeps_its_type() {
    let pinned = |input: &str| {
        data(
            "a",
            &format!("input = {input}\nlifecycle {{ ignore_changes = [input] }}"),
        )
    };
    let original = pinned(r#"{ a = toset(["x"]) }"#);
    let input = json!({"value": {"a": ["x"]}, "type": ["object", {"a": ["set", "string"]}]});
    let imported = with_tfstate(
        &pinned("null"),
        &tfstate(json!({"id": "a", "input": input, "output": input})),
    );
    imported.pravo("state import-tfstate").exits(0);
    for project in [Project::applied(&[("main.tf", &original)]), imported] {
        project.write(
            "reader.tf",
            data("b", "for_each = terraform_data.a.output.a"),
        );
        project.apply();
        for input in [
            r#"{ a = toset(["x"]), b = toset(["y"]) }"#,
            r#"{ a = ["x"] }"#,
            "{}",
        ] {
            project.write("main.tf", pinned(input));
            assert_eq!(project.changes(""), NOTHING);
        }
    }
}

#[test]
fn overrides_are_merged_as_in_terraform() {
    let ignoring = |name, list| {
        data(
            name,
            &format!("triggers_replace = var.v\nlifecycle {{ ignore_changes = {list} }}"),
        )
    };
    let main = [
        VARIABLE,
        &ignoring("all", "all"),
        &ignoring("listed", "[triggers_replace]"),
        &data("source", "input = var.v"),
        &data("watcher", ""),
        "variable \"zones\" {\ntype = set(string)\ndefault = [\"b\", \"a\"]\n}\n",
        "output \"zones\" { value = var.zones }\n",
    ];
    let overrides = [
        "variable \"zones\" { type = list(string) }\n",
        &ignoring("all", "[input]"),
        &ignoring("listed", "[]"),
        &data(
            "watcher",
            "lifecycle { replace_triggered_by = [terraform_data.source] }",
        ),
    ];
    let project = Project::applied(&[
        ("main.tf", &main.concat()),
        ("override.tf", &overrides.concat()),
    ]);
    assert_eq!(project.changes("-var v=2"), ["update source"]);
    assert_eq!(project.output("zones"), json!(["a", "b"]));
    project.write(
        "override.tf",
        "variable \"v\" { type = object({ a = optional(number, 1) }) }",
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["cannot override or be overridden"]);
}

#[test]
fn a_trigger_fires_only_where_terraform_finds_it() {
    let watcher = |name, path| {
        data(
            name,
            &format!("lifecycle {{ replace_triggered_by = [terraform_data.source.input{path}] }}"),
        )
    };
    let main = [
        VARIABLE,
        &data("source", "input = { map = tomap({ k = var.v }) }"),
        &watcher("found", ".map[\"k\"]"),
        &watcher("key_of_object", "[\"map\"]"),
        &watcher("attribute_of_map", ".map.k"),
    ];
    let project = Project::applied(&[("main.tf", &main.concat())]);
    assert_eq!(
        project.changes("-var v=2"),
        ["replace found", "update source"]
    );
    project.pravo("plan").exits(0).says(&["has no effect"]);
}

#[test]
fn a_removed_block_of_opentofu_must_say_whether_it_destroys() {
    let project = Project::applied(&[("main.tf", &data("a", ""))]);
    project.write("main.tf", "removed { from = terraform_data.a }");
    assert_eq!(project.changes(""), ["delete a"]);
    project.write(
        ".terraform.lock.hcl",
        "# Not \"registry.opentofu.org/a/b\" or \"tofu init\".",
    );
    assert_eq!(project.changes(""), ["delete a"]);
    for lock in [
        r#"# This file is maintained automatically by "tofu init"."#,
        r#"provider "registry.opentofu.org/a/b" { version = "1.0.0" }"#,
    ] {
        project.write(".terraform.lock.hcl", lock);
        project
            .pravo("plan")
            .exits(1)
            .says(&["OpenTofu would keep the object"]);
    }
    project.write(
        "main.tf",
        "removed {\nfrom = terraform_data.a\nlifecycle { destroy = true }\n}",
    );
    assert_eq!(project.changes(""), ["delete a"]);
}

#[test]
fn chdir_leaves_path_cwd_where_the_command_was_started() {
    let main = data("a", r#"count = try(file("${path.cwd}/count"), 1)"#);
    let project = Project::new(&[("infra/main.tf", &main), ("count", "3"), (".git/HEAD", "")]);
    project.pravo("-chdir=infra init").exits(0);
    let plan = project.pravo("-chdir=infra plan").stdout;
    assert!(plan.contains("3 to add"), "{plan}");
    let plan = project.pravo("-C infra plan").stdout;
    assert!(plan.contains("1 to add"), "{plan}");
}

#[test]
fn an_output_that_nothing_reads_can_stop_the_plan() {
    let module = "variable \"v\" { deprecated = \"no\" }\noutput \"guard\" {\nvalue = var.v == 1 \
                  ? true : tobool(\"x\")\ndeprecated = \"no\"\n}";
    let project = Project::applied(&[
        ("main.tf", &(call("m", "v = var.v") + VARIABLE)),
        ("m/main.tf", module),
    ]);
    project.pravo("plan -var v=2").exits(1).says(&["`tobool`"]);
}

#[test]
fn an_object_with_skip_destroy_gets_no_record() {
    let mut state = tfstate(json!({"id": "a"}));
    state["resources"][0]["instances"][0]["skip_destroy"] = true.into();
    let project = with_tfstate(&data("a", ""), &state);
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["it has skip_destroy"]);
    project.write("main.tf", data("b", ""));
    project
        .pravo("state import-tfstate")
        .exits(0)
        .says(&["no longer managed"]);
    assert_eq!(project.changes(""), ["create b"]);
}

#[test]
fn an_unknown_field_stops_the_import() {
    for place in ["", "/resources/0", "/resources/0/instances/0"] {
        let mut state = tfstate(json!({"id": "a"}));
        state.pointer_mut(place).unwrap()["retain"] = true.into();
        with_tfstate(&data("a", ""), &state)
            .pravo("state import-tfstate")
            .exits(1)
            .says(&["has the field \"retain\""]);
    }
}

#[test]
fn a_set_is_encoded_in_terraforms_order() {
    let main = r#"
terraform {
  required_providers {
    terraform = { source = "terraform.io/builtin/terraform" }
  }
}
output "text" { value = provider::terraform::encode_expr(toset([[9], [10]])) }
"#;
    assert_eq!(
        Project::applied(&[("main.tf", main)]).output("text"),
        "[[10], [9]]"
    );
}

#[test]
fn fileset_lists_the_files_of_git_but_not_those_of_pravo() {
    let main = r#"output "files" { value = [fileset(".", "**/{HEAD,*.state}"), fileset(".", "**/HEAD")] }"#;
    let project = Project::applied(&[("main.tf", main), (".git/HEAD", ""), (".pravo/HEAD", "")]);
    project.apply();
    assert_eq!(
        project.output("files"),
        json!([[".git/HEAD"], [".git/HEAD"]])
    );
}

#[test]
fn a_read_waits_for_the_deletion_of_an_instance() {
    let main = r#"
variable "n" { default = 2 }
resource "terraform_data" "a" { count = var.n }
locals { indirect = length(terraform_data.a) < 9 }
data "null_data_source" "named" { depends_on = [terraform_data.a] }
data "null_data_source" "indirect" { inputs = { a = local.indirect } }
"#;
    let project = Project::applied(&[("main.tf", main)]);
    for count in [1, 0] {
        let mut changes = project.changes(&format!("-var n={count}"));
        changes.sort();
        assert_eq!(
            changes,
            [
                &format!("delete a[{count}]"),
                "read data.null_data_source.named"
            ]
        );
        let applied = project
            .pravo(&format!("apply --auto-approve -var n={count}"))
            .exits(0);
        let log = applied.stdout + &applied.stderr;
        let (_, rest) = log.split_once("Destruction complete").expect(&log);
        assert!(rest.contains("named: Reading"), "{log}");
    }
}

#[test]
fn a_plan_names_what_has_changed_in_a_data_source_without_showing_it() {
    let main = r#"
data "terraform_remote_state" "other" {
  backend = "local"
  config  = { path = "other.json" }
}
resource "terraform_data" "a" { triggers_replace = sensitive(data.terraform_remote_state.other.outputs.token) }"#;
    let other = |token: &str| {
        let outputs = serde_json::json!({"token": {"value": token, "type": "string"}});
        serde_json::json!({"version": 4, "serial": 1, "lineage": "x", "outputs": outputs, "resources": []}).to_string()
    };
    let project = super::simple::Project::applied(&[
        ("main.tf", main),
        ("other.json", &other("old-hunter2")),
    ]);
    project.write("other.json", other("new-hunter2"));
    for line in [
        "plan --out saved",
        "show saved --markdown",
        "show saved --json",
    ] {
        let shown = project.pravo(line).exits(0).stdout;
        assert!(
            shown.contains("outputs") && !shown.contains("hunter2"),
            "{shown}"
        );
    }
    project
        .pravo("plan --show-sensitive")
        .prints(&["new-hunter2"]);
}
