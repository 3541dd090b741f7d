//! Terraform's code next to CUE, and modules that CUE calls.

use super::simple::{Project, call, data};

const PROJECT: &str = r#"
resource "random_pet" "a" {}
resource "random_pet" "b" { prefix = random_pet.a.id }
output "name" { value = random_pet.a.id }
"#;

const RANDOM: &str = r#"package demo
import (
	"pravo.dev/providers/hashicorp/random"
)
$random: random.#Provider
"#;

#[test]
fn a_project_survives_its_first_cue_file_and_moves_block_by_block() {
    let root = Project::applied(&[("main.tf", PROJECT)]);
    root.write("main.cue", "package demo\n$settings: parallelism: 2");
    for command in ["plan", "apply --auto-approve", "destroy --auto-approve"] {
        root.pravo(command).exits(1).says(&[
            "because the .tf files in this directory are not read",
            "add $terraform: {}",
        ]);
    }
    root.write("main.cue", "package demo\n$terraform: {}");
    root.pravo("plan --detailed-exitcode").exits(0);
    root.pravo("output name").exits(0);

    root.write(
        "main.cue",
        format!(
            "{RANDOM}$terraform: {{}}\nrandom_pet: b: $random.#Resource.random_pet & {{prefix: \
             $terraform.name}}"
        ),
    );
    root.pravo("plan")
        .exits(1)
        .says(&["random_pet.b is declared twice"]);
    root.write(
        "main.tf",
        PROJECT.replace("resource \"random_pet\" \"b\"", "#"),
    );
    root.pravo("plan --detailed-exitcode").exits(0);
}

#[test]
fn the_resources_of_a_module_are_ordinary_records() {
    let call = |name: &str, more: &str| {
        let imports = RANDOM.replace("import (", "import (\n\t\"pravo.dev/modules/pets\"");
        let call =
            format!("pets.#Module & {{$source: \"./pets\", $providers: random: $random{more}}}");
        format!(
            "{imports}{name}: {call}\nlast: $random.#Resource.random_pet & {{prefix: {name}.name}}"
        )
    };
    let root = Project::applied(&[("pets/main.tf", PROJECT), ("main.cue", &call("one", ""))]);
    root.pravo("validate").exits(0);
    root.pravo("plan --detailed-exitcode").exits(0);
    assert_eq!(
        root.changes("--replace one.random_pet.b --target one"),
        ["replace one.random_pet.b"]
    );
    assert_eq!(
        root.changes("--replace one.random_pet.a"),
        [
            "replace last",
            "replace one.random_pet.a",
            "replace one.random_pet.b"
        ]
    );

    root.write("main.cue", call("two", ", $from: \"one\""));
    assert_eq!(
        root.changes(""),
        [
            "move two.random_pet.a from one.random_pet.a",
            "move two.random_pet.b from one.random_pet.b"
        ]
    );
    root.apply();
    assert_eq!(
        root.changes("--destroy"),
        [
            "delete last",
            "delete two.random_pet.a",
            "delete two.random_pet.b"
        ]
    );
}

#[test]
fn a_component_cannot_add_a_file_to_the_project() {
    let root = Project::new(&[]);
    root.write(
        "main.tf",
        "resource \"local_file\" \"a\" {\n  filename = \"override.tf\"\n  content = \"\"\n}",
    );
    root.pravo("init --approve").exits(0);
    root.pravo("apply --auto-approve")
        .exits(1)
        .says(&["permission denied"]);
    assert_eq!(root.read("override.tf"), None);
}

/// A specification that can call the module in `./m` as `#M`.
fn calling(rest: &str) -> String {
    format!(
        "package demo\nimport \"pravo.dev/modules/m\"\n#M: m.#Module & {{$source: \
         \"./m\"}}\n{rest}"
    )
}

#[test]
fn the_rules_of_a_module_follow_its_from() {
    let root = Project::applied(&[
        ("m/main.tf", &(data("kept", "") + &data("old", ""))),
        ("main.cue", &calling("a: #M")),
    ]);
    root.pravo("validate").exits(0);
    let history = "removed {\nfrom = terraform_data.kept\nlifecycle { destroy = false }\n}\nmoved \
                   {\nfrom = terraform_data.old\nto = terraform_data.new\n}";
    root.write("m/main.tf", data("new", "") + history);
    root.write("main.cue", calling("b: #M & {$from: \"a\"}"));
    assert_eq!(root.changes(""), ["forget a.kept", "move b.new from a.old"]);
}

#[test]
fn a_moved_block_that_leads_to_cue_destroys_nothing() {
    let root = Project::applied(&[("m/main.tf", &data("x", "")), ("main.tf", &call("a", ""))]);
    root.write("main.tf", "moved {\nfrom = module.a\nto = module.b\n}");
    root.write("main.cue", calling("$terraform: {}\nb: #M"));
    root.pravo("plan")
        .exits(1)
        .says(&["a.terraform_data.x: would be destroyed", "$from"]);
    root.write(
        "main.cue",
        calling("$terraform: {}\nb: #M & {$from: \"a\"}"),
    );
    assert_eq!(root.changes(""), ["move b.x from a.x"]);
}

#[test]
fn a_module_gets_no_value_that_was_not_meant() {
    let module = format!(
        "variable \"name\" {{ default = \"x\" }}\n{}",
        data("x", "input = \"${var.name}-${terraform.workspace}\"")
    );
    let root = Project::applied(&[
        ("m/main.tf", &module),
        ("main.cue", &calling("a: #M & {$workspace: \"prod\"}")),
    ]);
    assert!(
        root.pravo("state show a.terraform_data.x")
            .exits(0)
            .stdout
            .contains("\"x-prod\"")
    );
    root.write("main.cue", calling("a: #M"));
    root.pravo("plan")
        .exits(1)
        .says(&["this root has no workspaces", "set $workspace"]);
    root.write(
        "main.cue",
        calling("a: #M & {$workspace: \"prod\", $inputs: name!: string}"),
    );
    root.pravo("plan")
        .exits(1)
        .says(&["a.$inputs.name is required, but is not set"]);
}

#[test]
fn cue_can_take_over_a_provider_with_an_alias() {
    let resource = "resource \"random_pet\" \"a\" { provider = random.west }\n";
    let root = Project::applied(&[(
        "main.tf",
        &format!("{resource}provider \"random\" {{ alias = \"west\" }}"),
    )]);
    root.write("main.tf", resource);
    root.pravo("plan")
        .exits(1)
        .says(&["needs a configuration for the provider random.west"]);
    root.write(
        "main.cue",
        format!("{RANDOM}$terraform: $providers: \"random.west\": $random"),
    );
    assert_eq!(root.changes(""), [""; 0]);
}

#[test]
fn a_module_that_starts_late_can_delete_first() {
    let module = format!(
        "variable \"id\" {{}}\n{}output \"id\" {{ value = terraform_data.x.id }}",
        data("x", "triggers_replace = var.id")
    );
    let chain = |id: u8| {
        calling(&format!(
            "a: #M & {{$inputs: id: {id}}}\nb: #M & {{$inputs: id: a.id}}\nc: #M & {{$inputs: id: \
             b.id, $depends_on: [b]}}"
        ))
    };
    let root = Project::applied(&[("m/main.tf", &module), ("main.cue", &chain(1))]);
    root.write("main.cue", chain(2));
    assert_eq!(
        root.changes(""),
        ["replace a.x", "replace b.x", "replace c.x"]
    );
    root.apply();
}

#[test]
fn a_tag_that_feeds_a_sensitive_variable_is_not_shown() {
    let main = format!(
        "variable \"password\" {{ sensitive = true }}\n{}",
        data("a", "input = var.password")
    );
    let root = Project::new(&[
        ("main.tf", &main),
        (
            "main.cue",
            "package demo\n$terraform: $inputs: password: string @tag(word)",
        ),
    ]);
    root.pravo("init").exits(0);
    let ran = root.pravo("plan -t word=hunter2hunter2").exits(0);
    assert!(!(ran.stdout + &ran.stderr).contains("hunter2"));
}

#[test]
fn terraforms_selection_of_a_workspace_is_not_ignored_after_the_last_tf_file() {
    let root = Project::applied(&[(
        "main.cue",
        "package demo\nstage: *\"dev\" | string @tag(workspace)\n$settings: state: redb: path: \
         \"s@\\(stage)\"",
    )]);
    root.write(".terraform/environment", "prod");
    root.pravo("destroy --auto-approve")
        .exits(1)
        .says(&["selects the workspace prod", "pass -t workspace=prod"]);
    root.pravo("plan -t workspace=dev").exits(0);
}

#[test]
fn an_output_or_a_computed_attribute_keeps_its_members_when_it_is_extended() {
    let resources = r#"
        $t: t.#Provider
        a: #M
        source: $t.#Resource.terraform_data & {input: {a: "1"}}
        reader: $t.#Resource.terraform_data & {input: [a.tags & {b: "2"}, source.output & {b: "2"}, {source.output, b: "2"}]}"#;
    let main = calling(resources).replacen(
        "import",
        "import t \"pravo.dev/providers/builtin/terraform\"\nimport",
        1,
    );
    let root = Project::applied(&[
        ("m/main.tf", "output \"tags\" { value = {a = \"1\"} }"),
        ("main.cue", &main),
    ]);
    assert_eq!(
        root.output("reader.output"),
        serde_json::Value::from_iter(vec![serde_json::json!({"a": "1", "b": "2"}); 3])
    );
}
