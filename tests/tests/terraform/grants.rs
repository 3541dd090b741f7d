//! The grants that `init` proposes for the paths in a project.

use pravo_tests::support::parts::Server;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::{Ran, Sandbox};

fn file(name: &str, path: &str) -> String {
    format!("resource \"local_file\" {name:?} {{\n filename = {path}\n content = \"x\"\n}}\n")
}

/// A repository whose project is in `infra`.
fn repository(main: &str) -> Sandbox {
    let repository = Sandbox::new();
    repository.write(".git/config", "");
    repository.write("infra/main.tf", main);
    repository
}

#[test]
fn an_archive_is_granted_to_the_providers_that_write_and_upload_it() {
    let (Some(root), Some(moto)) = (Root::new(), Server::moto()) else {
        return;
    };
    let main = r#"
provider "aws" {
  region                      = "us-east-1"
  access_key                  = "test"
  secret_key                  = "test"
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  endpoints {
    s3  = "URL"
    sts = "URL"
  }
}
data "archive_file" "code" {
  for_each    = { a = "code.zip", b = "../build/code.zip", c = "../code.zip" }
  type        = "zip"
  source_dir  = "../src"
  output_path = "${path.module}/${each.value}"
}
resource "aws_s3_object" "code" {
  for_each = data.archive_file.code
  bucket   = "code"
  key      = each.key
  source   = each.value.output_path
  etag     = filemd5(each.value.output_path)
}"#;
    root.write(".git/config", "");
    root.write("src/handler.py", "code");
    root.write("infra/main.tf", main.replace("URL", &moto.url()));
    moto.request("PUT", "/code", "Accept: */*", "");
    root.pravo("-C infra init --approve").exits(0);
    let lock = root.read("infra/pravo.lock").unwrap();
    assert!(
        lock.contains(r#"outputs = ["../build", "../code.zip"]"#),
        "{lock}"
    );
    assert!(!root.path().join("code.zip").exists());
    root.pravo("-C infra apply --auto-approve").exits(0);
}

#[test]
fn an_archive_of_the_root_follows_links_in_the_repository_and_lacks_the_state() {
    let Some(root) = Root::new() else {
        return;
    };
    let main = r#"
data "archive_file" "code" {
  type        = "zip"
  source_dir  = path.module
  output_path = "../code.zip"
}
output "excludes" { value = data.archive_file.code.excludes == null }"#;
    root.write(".git/config", "");
    root.write("library/shared.py", "code");
    root.write("infra/main.tf", main);
    std::os::unix::fs::symlink("../library/shared.py", root.path().join("infra/shared.py"))
        .unwrap();
    for line in ["init --approve", "apply --auto-approve", "plan"] {
        root.pravo(&format!("-C infra {line}")).exits(0);
    }
    let archive = std::fs::read(root.path().join("code.zip")).unwrap();
    let has = |name| String::from_utf8_lossy(&archive).contains(name);
    assert!(has("shared.py") && !has("pravo.state") && !has(".pravo/"));
    assert_eq!(root.pravo("-C infra output --raw excludes").stdout, "true");
}

#[test]
fn a_file_in_the_repository_is_granted_without_its_neighbours() {
    let main = file("a", r#"abspath("../ansible/prod/hosts")"#) + &file("b", r#""../top""#);
    let repository = repository(&main);
    let pravo = |line: &str| repository.pravo(&format!("-C infra {line}"));
    pravo("init").exits(1);
    pravo("apply --auto-approve")
        .exits(1)
        .says(&["no $allow is needed for fs write on ../top"]);
    let target = Sandbox::new();
    target.write("pravo.lock", repository.read("infra/pravo.lock").unwrap());
    for line in ["init --approve", "init --check", "apply --auto-approve"] {
        pravo(line).exits(0);
    }
    assert_eq!(repository.read("ansible/prod/hosts").unwrap(), "x");

    // A pull request needs the target branch's approval only for files outside its checkout.
    let unreviewed = || {
        let mut command = repository.command("-C infra plan");
        command.env("PRAVO_APPROVALS", target.path().join("pravo.lock"));
        Ran::from(command.output().unwrap())
    };
    unreviewed().exits(0);
    let lock = repository.read("infra/pravo.lock").unwrap();
    repository.write(
        "infra/pravo.lock",
        lock.replace("../ansible", "../../ansible"),
    );
    unreviewed()
        .exits(1)
        .says(&["does not approve: fs write on ../../ansible/prod/hosts"]);
    repository.write("infra/pravo.lock", lock);

    // The approvals outlast the blocks, whose files have to be deleted.
    repository.write("infra/main.tf", file("c", r#"sensitive("../other")"#));
    pravo("init --approve").exits(0);
    let refused = pravo("apply --auto-approve")
        .exits(1)
        .says(&["permission denied"]);
    assert!(!refused.stderr.contains("no $allow is needed"));
    assert_eq!(
        (repository.read("top"), repository.read("other")),
        (None, None)
    );
}

#[test]
fn protected_files_and_those_outside_the_repository_are_not_proposed() {
    let paths = [
        "../.git/hooks/pre-commit",
        "../net/terraform.tfstate",
        "../net/a.auto.tfvars",
        "../prod.values",
        "../../outside",
    ];
    let blocks = paths
        .iter()
        .enumerate()
        .map(|(index, path)| file(&format!("f{index}"), &format!("{path:?}")));
    let repository = repository(&String::from_iter(blocks));
    repository.write("prod.values", "");
    let notes = repository
        .pravo("-C infra init --approve -var-file ../prod.values")
        .exits(0)
        .stderr;
    assert_eq!(
        notes.matches("no grant is proposed").count(),
        paths.len(),
        "{notes}"
    );
    assert!(!repository.read("infra/pravo.lock").unwrap().contains("../"));
}

#[test]
fn an_approved_file_grants_nothing_once_it_is_a_link() {
    let repository = repository(&file("a", r#""../top""#));
    repository.pravo("-C infra init --approve").exits(0);
    std::os::unix::fs::symlink(".git/config", repository.path().join("top")).unwrap();
    repository
        .pravo("-C infra apply --auto-approve")
        .exits(1)
        .says(&["permission denied"]);
    assert_eq!(repository.read(".git/config").unwrap(), "");
}

#[test]
fn a_script_is_not_given_a_directory_that_would_seem_empty() {
    let Some(root) = Root::new() else { return };
    root.write("src/app.py", "");
    root.write(
        "infra/main.tf",
        r#"data "external" "a" {
          program = ["echo", "{}"]
          query   = { source = jsonencode([{ path = "../src" }]) }
        }
        resource "terraform_data" "pack" {
          provisioner "local-exec" { command = "ls ../src" }
        }"#,
    );
    root.pravo("-C infra init --approve").exits(0);
    root.pravo("-C infra plan")
        .exits(1)
        .says(&["does not let the program read", "src"]);
    root.write(
        "infra/main.cue",
        "package p\n$terraform: $allow: external: fs: [{path: \"../src\", access: \"read\"}]",
    );
    root.pravo("-C infra init --approve").exits(0);
    root.pravo("-C infra apply --auto-approve")
        .exits(0)
        .prints(&["app.py"]);
}
