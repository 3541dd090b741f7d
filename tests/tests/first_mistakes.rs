//! The mistakes of a first afternoon get a message that names their cause.

use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::terminal::on_terminal;

const HEAD: &str = r#"package demo

import (
	"pravo.dev/providers/hashicorp/local"
	"pravo.dev/providers/hashicorp/random"
)

$random: random.#Provider
$local:  local.#Provider
"#;

fn root_with(body: &str) -> Sandbox {
    let root = Sandbox::initialised(HEAD);
    root.write("main.cue", format!("{HEAD}{body}\n"));
    root
}

#[test]
fn prevent_destroy_names_the_attribute_that_forces_the_replacement() {
    let root = root_with(
        "pet: $random.#Resource.random_pet & {\n\
         prefix: *\"a\" | string @tag(prefix)\n$lifecycle: prevent_destroy: true\n}",
    );
    root.pravo("apply --auto-approve").exits(0);

    let help = "the change of prefix forces the replacement";
    on_terminal(&root.command("plan -t prefix=b"))
        .exits(1)
        .prints(&[help]);
    let as_json = root.pravo("plan -t prefix=b --json").exits(1);
    as_json.prints(&[help]);
}

#[test]
fn a_missing_input_points_at_the_use_that_lacks_it() {
    let root = root_with(
        "#Pet: {\nsize: int\npet: $random.#Resource.random_pet & {length: size}\n}\n\
         complete: #Pet & {size: 1}\nlacking: #Pet",
    );
    let refused = root.pravo("plan").exits(1);
    assert!(!refused.stderr.contains("complete: #Pet"));
    refused.says(&["lacking: #Pet", "the definition is used here"]);
}

#[test]
fn a_rejected_value_keeps_its_warning_about_interpolation() {
    let root = root_with(
        "mode: \"0644\"\nnote: $local.#Resource.local_file & {\n\
         filename: \"a\"\ncontent: \"b\"\nfile_permission: \"${mode}\"\n}",
    );
    for command in ["plan", "validate"] {
        let refused = root.pravo(command).exits(1);
        refused.says(&["bad mode permission", "${mode} is not interpolated"]);
    }
}

#[test]
fn an_output_in_the_layout_of_hcl_gets_advice() {
    let output = "output: name: value: \"shop\"";
    let planned = root_with(output).pravo("plan").exits(0);
    planned.says(&["output.name is plain data", "$publish: name: VALUE"]);

    let used = root_with(&format!("{output}\n$publish: output"));
    assert!(!used.pravo("plan").exits(0).stderr.contains("Warning"));
}

#[test]
fn a_carriage_return_cannot_hide_code_in_a_comment() {
    let pet = "pet: $random.#Resource.random_pet";
    for text in [
        format!("package demo\r// The pet.\r{pet}\r"),
        format!("package demo\r{pet}\r"),
        format!("package demo\n// The pet.\r{pet}\n"),
    ] {
        let root = root_with("");
        root.write("pet.cue", &text);
        for command in ["plan", "eval", "fmt"] {
            let refused = root.pravo(command).exits(1);
            refused.says(&["carriage return alone", "pet.cue"]);
        }
        assert_eq!(root.read("pet.cue").unwrap(), text);
    }

    let root = root_with("");
    root.write(
        "pet.cue",
        format!("package demo\r\n// The pet.\r\n{pet}\r\n"),
    );
    root.pravo("plan").exits(0).prints(&["1 to add"]);
}

#[test]
fn a_toml_file_with_only_a_byte_order_mark_is_empty() {
    let root = root_with("");
    root.pravo("mod init example.test/demo").exits(0);
    let code = "@extern(embed)\npackage demo\nteams: _ @embed(file=teams.toml)\n";
    root.write("teams.cue", code);
    for mark in [&b"\xef\xbb\xbf"[..], b"\xef\xbb\xbf\r\n", b"\xff\xfe"] {
        root.write("teams.toml", mark);
        let refused = root.pravo("plan").exits(1);
        refused.says(&["\"teams.toml\" contains no value"]);
    }

    root.write(
        "teams.toml",
        format!("a = {}{}", "[".repeat(81), "]".repeat(81)),
    );
    root.pravo("plan")
        .exits(1)
        .says(&["the limit of 80 levels"]);
    root.write(
        "teams.toml",
        format!("a = {}{}", "[".repeat(79), "]".repeat(79)),
    );
    root.pravo("plan").exits(0);
}

#[test]
fn a_limit_names_only_an_option_that_raises_it() {
    let large = "import \"strings\"\nx: strings.Repeat(strings.Repeat(\"a\", 10000), 10000)";
    let root = Sandbox::with(&format!("package demo\n{large}\n"));
    root.pravo("eval")
        .exits(1)
        .says(&["no option raises this limit"]);

    let long = "import \"list\"\nx: [for i in list.Range(0, 5000, 1) {i + 1}]";
    let root = Sandbox::with(&format!("package demo\n{long}\n"));
    let refused = root.pravo("eval --eval-steps 100").exits(1);
    refused.says(&["raise the limit with --eval-steps"]);

    let root = Sandbox::with("package demo\nx: \"a\" =~ \"a{1001}\"\n");
    root.pravo("eval").exits(1).says(&["the limit is 1000"]);
}
