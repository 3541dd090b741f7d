//! The files that a project consists of, and those that its functions read.

use pravo_tests::support::sandbox::repository;
use serde_json::json;

use super::simple::{Project, data};

#[test]
fn json_overrides_and_other_encodings_make_one_module() {
    let json = r#"{"resource": {"terraform_data": {"b": {"count": 2, "input": "${terraform_data.a.input}-${count.index}"}}}}"#;
    let main = format!(
        "\u{feff}{}output \"all\" {{ value = terraform_data.b[*].output }}\n",
        data("a", "input = \"old\"")
    )
    .replace('\n', "\r\n");
    let project = Project::applied(&[
        ("main.tf", &main),
        ("more.tf.json", json),
        ("a_override.tf", &data("a", "input = \"new\"")),
    ]);
    assert_eq!(project.output("all"), json!(["new-0", "new-1"]));
}

#[test]
fn what_a_function_has_read_makes_a_saved_plan_stale() {
    let input = r#"input = [templatefile("t.tftpl", {x = 1}), fileset(".", "**/*.txt"), fileexists("flag")]"#;
    let project = Project::applied(&[
        ("main.tf", &data("a", input)),
        ("t.tftpl", "${x}"),
        ("in/a.txt", ""),
    ]);
    for (name, contents) in [("t.tftpl", "${x + 1}"), ("in/b.txt", ""), ("flag", "")] {
        project
            .pravo("plan --replace terraform_data.a --out saved")
            .exits(0);
        project.write(name, contents);
        project.pravo("apply saved").exits(1).says(&["stale"]);
    }
    project.pravo("plan --out saved").exits(0);
    project.write("in/unrelated.json", "");
    project.pravo("apply saved").exits(0);
    assert_eq!(project.changes(""), [""; 0]);
}

#[test]
fn functions_read_only_the_repository_and_what_is_granted() {
    let outside = tempfile::tempdir().unwrap();
    let secret = outside.path().join("secret");
    std::fs::write(&secret, "granted").unwrap();
    let project = Project::applied(&[("main.tf", &data("a", "")), (".git/config", "token")]);
    std::os::unix::fs::symlink(&secret, project.path().join("link")).unwrap();
    let read = |path: &str| {
        project.write(
            "main.tf",
            format!("output \"text\" {{ value = try(file({path:?}), \"\") }}"),
        )
    };
    for (path, why) in [
        (secret.to_str().unwrap(), "outside"),
        ("link", "outside"),
        (".git/config", "Git"),
        ("pravo.state", "state"),
    ] {
        read(path);
        project
            .pravo("plan")
            .exits(1)
            .says(&["this path cannot be used", why]);
    }
    read("link");
    project.write(
        "main.cue",
        format!("package main\n$terraform: $read: [{secret:?}]"),
    );
    project.apply();
    assert_eq!(project.output("text"), "granted");
}

#[test]
fn every_plan_checks_the_generated_files() {
    let main = "resource \"local_file\" \"a\" {\nfilename = \"a.txt\"\ncontent = \"a\"\n}\n";
    let project = Project::applied(&[("main.tf", main)]);
    project.write("a.txt", "edited");
    project
        .pravo("plan --detailed-exitcode -refresh=false")
        .exits(0);
    project.pravo("plan --detailed-exitcode").exits(2);
}

#[test]
fn a_generated_file_that_was_edited_outlives_its_block() {
    let with = |count: u8| {
        format!(
            "resource \"local_file\" \"a\" {{\ncount = {count}\nfilename = \
             \"${{count.index}}.txt\"\ncontent = \"a\"\n}}\n"
        )
    };
    let project = Project::applied(&[("main.tf", &with(2))]);
    project.write("0.txt", "edited");
    project.write("main.tf", with(0));
    assert_eq!(project.changes(""), ["delete local_file.a[1]"]);
    project.apply();
    assert_eq!(project.read("0.txt").as_deref(), Some("edited"));
    assert_eq!(project.read("1.txt"), None);
}

/// The locals look at `out.txt` in the plan. The outputs get its name only after it is written.
const READ_EARLY_AND_LATE: &str = r#"
locals {
  existed = fileexists("out.txt")
  listed  = fileset(".", "*.txt")
}
resource "local_file" "first" {
  filename = "out.txt"
  content  = "first"
}
resource "terraform_data" "name" {
  input = local_file.first.filename
}
resource "terraform_data" "seen" {
  input = {
    planned = fileexists(local_file.first.filename)
    exists  = fileexists(terraform_data.name.output)
    listed  = fileset(dirname(terraform_data.name.output), "*.txt")
    mixed   = [for name in ["out.txt", "./${terraform_data.name.output}"] : fileexists(name)]
    guarded = terraform_data.name.output == "" ? "" : file("out.txt")
    counted = length(terraform_data.name.output != "" ? fileset(".", "*.txt") : [])
    present = (terraform_data.name.output != "" ? (fileexists("out.txt") ? null : "x") : "y") != null
    texts   = [for name in split(",", terraform_data.name.output) : file(name)]
  }
}
resource "terraform_data" "second" {
  input      = "out.txt"
  depends_on = [terraform_data.seen]
  provisioner "local-exec" { command = "printf second > out.txt" }
}
resource "terraform_data" "again" {
  input = terraform_data.second.output
}
output "seen" { value = terraform_data.seen.output }
output "rewritten" { value = file(terraform_data.again.output) }
"#;

#[test]
fn only_calls_that_waited_for_the_apply_see_what_it_wrote() {
    for apply in ["apply --auto-approve", "apply saved"] {
        let project = Project::new(&[("main.tf", READ_EARLY_AND_LATE)]);
        project.pravo("init --approve").exits(0);
        project.pravo("plan --out saved").exits(0);
        project.pravo(apply).exits(0);
        assert_eq!(
            project.output("seen"),
            json!({
                "planned": false,
                "exists": true,
                "listed": ["out.txt"],
                "mixed": [false, true],
                "guarded": "first",
                "counted": 0,
                "present": true,
                "texts": ["first"],
            })
        );
        assert_eq!(project.output("rewritten"), "second");
    }
}

#[test]
fn stored_plans_keep_their_results_whether_or_not_they_list_their_calls() {
    let fixtures = repository().join("tests/fixtures/file-calls");
    for plan in ["with-calls.plan", "without-calls.plan"] {
        let project = Project::new(&[]);
        for name in ["main.tf", "pravo.lock", plan] {
            project.write(name, std::fs::read(fixtures.join(name)).unwrap());
        }
        project.pravo(&format!("apply {plan}")).exits(0);
        assert_eq!(project.read("flag").as_deref(), Some("written"));
        assert_eq!(project.output("existed"), false);
    }
}

#[test]
fn searching_a_set_for_each_of_its_members_stays_within_the_limits() {
    let main = r#"
locals {
  names = toset([for pair in setproduct(range(100), range(100)) : join("/", pair)])
}
output "found" { value = length([for name in local.names : name if contains(local.names, "${name}0")]) }
"#;
    assert_eq!(Project::applied(&[("main.tf", main)]).output("found"), 900);
}

#[test]
fn an_ephemeral_path_is_not_stored_in_a_plan() {
    let main = r#"
variable "name" { ephemeral = true }
locals {
  read = [file(var.name), fileset(".", "${var.name}*"), templatefile(var.name, {})]
}
resource "terraform_data" "a" {}
"#;
    let project = Project::new(&[("main.tf", main), ("planted-secret", "")]);
    for command in ["init", "plan --out saved", "apply saved"] {
        project
            .pravo(&format!("{command} -var name=planted-secret"))
            .exits(0);
    }
    let saved = std::fs::read(project.path().join("saved")).unwrap();
    let saved = String::from_utf8_lossy(&saved);
    assert!(!saved.contains("planted-secret") && !saved.contains("file calls"));
}
