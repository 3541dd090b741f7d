//! The copy of the checkout in which the binaries of a pull request run.

use std::os::unix::fs::symlink;

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::Ran;

const ARCHIVE: &str = "archive: gateway: true";

/// A runner with the working trees `change` and `target`. The project is at their top.
struct Runner(Root);

impl Runner {
    /// Applies a project with these files, and merges it.
    fn applied(allow: &str, files: &[(&str, &str)]) -> Option<Self> {
        let root = Root::behind_gateway(Mode::Seccomp)?;
        let settings = format!("package p\n$terraform: $allow: {allow}\n");
        let own = [("pravo.cue", &*settings), (".git/config", "job token")];
        for (name, text) in own.iter().chain(files) {
            root.write(&format!("change/{name}"), text);
            root.write(&format!("target/{name}"), text);
        }
        root.pravo("-C change init --approve").exits(0);
        root.pravo("-C change apply --auto-approve").exits(0);
        root.write("target/pravo.lock", root.read("change/pravo.lock")?);
        Some(Self(root))
    }

    #[track_caller]
    fn plan(&self) -> Ran {
        let mut command = self.0.command("-C change plan --detailed-exitcode");
        let before = self.0.files();
        let output = command.env("PRAVO_APPROVALS", "../target").output();
        assert!(before == self.0.files(), "the plan changed a file");
        output.unwrap().into()
    }
}

#[test]
fn a_script_sees_the_same_files_and_paths_as_after_the_merge() {
    let main = r#"
data "external" "teams" {
  for_each    = { relative = ".", absolute = path.cwd }
  program     = ["sh", "teams.sh"]
  working_dir = each.value
}
resource "terraform_data" "teams" { input = data.external.teams }
"#;
    let script = r#"echo "{\"$PWD\": \"$(echo "$PWD"/*.team ../shared/*)\"}""#;
    let Some(runner) = Runner::applied(
        r#"external: {gateway: true, fs: [{path: "../shared", access: "read"}]}"#,
        &[
            ("main.tf", main),
            ("teams.sh", script),
            ("a.team", ""),
            ("../shared/file", ""),
        ],
    ) else {
        return;
    };
    runner
        .plan()
        .exits(0)
        .says(&["ran in a copy of the checkout"]);
    runner.0.write("change/b.team", "");
    runner
        .plan()
        .exits(2)
        .prints(&["/change/b.team"])
        .says(&["ran in a copy of the checkout without .git"]);
}

#[test]
fn functions_and_components_read_the_archive_that_the_plan_has_written() {
    let main = r#"
data "archive_file" "code" {
  for_each    = { relative = "build/a.zip", absolute = abspath("b.zip") }
  type        = "zip"
  source_dir  = "code"
  output_path = each.value
}
data "local_file" "code" {
  for_each = data.archive_file.code
  filename = each.value.output_path
}
resource "terraform_data" "function" {
  for_each = data.archive_file.code
  input    = [each.value.output_path, each.value.output_md5]
  lifecycle {
    precondition {
      condition = alltrue([
        each.value.output_md5 == filemd5(each.value.output_path),
        each.value.output_md5 == data.local_file.code[each.key].content_md5,
      ])
      error_message = "An old archive was read."
    }
  }
}
"#;
    let Some(runner) = Runner::applied(ARCHIVE, &[("main.tf", main), ("code/app.py", "1")]) else {
        return;
    };
    std::fs::remove_dir_all(runner.0.path().join("change/build")).unwrap();
    runner.plan().exits(0);
    runner.0.write("change/code/app.py", "2");
    runner.plan().exits(2).prints(&["0 to add, 2 to change"]);

    let by_absolute_path = r#"
resource "archive_file" "file" {
  type        = "zip"
  source_file = data.archive_file.code["absolute"].output_path
  output_path = "file.zip"
}
resource "archive_file" "top" {
  type        = "zip"
  source_dir  = path.cwd
  output_path = "top.zip"
}
"#;
    runner.0.write("change/more.tf", by_absolute_path);
    let top = runner.0.path().canonicalize().unwrap().join("change");
    let warning = format!("does not see the current contents of {}", top.display());
    runner
        .plan()
        .exits(2)
        .says(&[&format!("{warning}\n"), &format!("{warning}/b.zip\n")]);

    runner
        .0
        .write("change/main.tf", main.replace("build/", "../"));
    runner
        .plan()
        .exits(1)
        .says(&["a provider cannot write outside the checkout"]);
}

#[test]
fn a_script_cannot_lead_pravo_out_of_the_copy() {
    let main = r#"data "external" "try" { program = ["sh", "try.sh"] }"#;
    let Some(runner) = Runner::applied(
        r#"external: {gateway: true, fs: [{path: "..", access: "write"}]}"#,
        &[("main.tf", main), ("try.sh", "echo {}"), ("a/b/file", "")],
    ) else {
        return;
    };
    let checkout = runner.0.path().join("change");
    symlink("../../main.tf", checkout.join("a/b/up")).unwrap();
    let script = r#"
echo new > a/b/up || exit
for attempt in 'ln -s .. link' 'ln -P a/b/up link' 'mv a/b/up link' 'mv a/b b' 'mkfifo pipe' \
    'mkdir ../new' 'mv ../change ../moved' 'mkdir ../target/new' 'mkdir CHECKOUT/new' \
    'cat .git/config' 'cat CHECKOUT/.git/config' 'cat ../target/.git/config'; do
  if $attempt >&2; then echo "$attempt succeeded" >&2; exit 1; fi
done
echo {}
"#;
    runner.0.write(
        "change/try.sh",
        script.replace("CHECKOUT", checkout.to_str().unwrap()),
    );
    runner.plan().exits(0);
}
