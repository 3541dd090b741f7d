//! The rules. `tests/tests/served/leftovers.rs` checks the formats against the real tools.

use std::fs;
use std::path::PathBuf;

use pravo_files::Environment;
use pravo_model::capability::Access::{self, Read, Write};

use crate::{Kind, Project, contents};

struct Tree(tempfile::TempDir);

impl Tree {
    fn with(files: &[(&str, &str)]) -> Self {
        let tree = Self(tempfile::tempdir().unwrap());
        for (name, text) in files {
            fs::create_dir_all(tree.path(name).parent().unwrap()).unwrap();
            fs::write(tree.path(name), text).unwrap();
        }
        tree
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().canonicalize().unwrap().join(name)
    }

    /// Checks paths for a component that may write to `grants`. All lists are separated by spaces.
    #[track_caller]
    fn assert(&self, grants: &str, access: Access, refused: &str, allowed: &str) {
        let environment = Environment::from_iter([("TF_CLI_ARGS_plan", "-var-file values.json")]);
        let project = Project::new(
            &self.path(""),
            &environment,
            &[(self.path("secrets/state.key"), Kind::State)],
            grants.split(' ').map(|name| (self.path(name), Write)),
        );
        for (names, expected) in [(refused, false), (allowed, true)] {
            for name in names.split_whitespace() {
                let outcome = project.check(&self.path(name), access);
                assert_eq!(outcome.is_ok(), expected, "{name}: {outcome:?}");
            }
        }
    }
}

#[test]
fn secrets_are_neither_read_nor_written() {
    let backend = r#"{"backend": {"type": "local", "config": {"path": "data/live"}}}"#;
    let tree = Tree::with(&[(".terraform/terraform.tfstate", backend), ("a.tfvars", "")]);
    fs::hard_link(tree.path("a.tfvars"), tree.path("same")).unwrap();
    std::os::unix::fs::symlink("target", tree.path("b.auto.tfvars")).unwrap();
    fs::write(tree.path("target"), "").unwrap();
    for access in [Read, Write] {
        tree.assert(
            ".",
            access,
            "a/pravo.state a/PROD.TFSTATE a.tfstate.1.backup terraform.tfstate.d/a/b a.tfplan data/live \
             data/live.backup secrets/state.key a/b.tfvars.json a.tfvars.bak a.tfvars~ values.json same \
             target .pravo/tests/a other/.pravo/state/a/b/1",
            "secrets/deploy.key a.tfvars.example docs/terraform.tfstate.md tfvars/README data/other",
        );
    }
}

#[test]
fn naming_a_file_opens_only_a_variable_file() {
    let (refused, allowed) = (
        "a.tfstate a.tfplan secrets/state.key",
        "a.tfvars values.json",
    );
    for access in [Read, Write] {
        Tree::with(&[]).assert(&format!("{refused} {allowed}"), access, refused, allowed);
    }
}

#[test]
fn what_a_later_run_loads_can_only_be_read() {
    let test = "run \"a\" {\n module { source = \"./testing/setup\" }\n}";
    let tree = Tree::with(&[
        ("main.tf", r#"module "a" { source = "./modules/a" }"#),
        ("upload.tf", r#"resource "a_b" "c" { source = "./out" }"#),
        (
            "modules/a/main.tf.json",
            r#"{"module": {"b": {"source": "../b"}}}"#,
        ),
        ("modules/b/main.tf", ""),
        ("tests/a.tftest.hcl", test),
        ("testing/setup/main.tf", ""),
        ("out/main.tf", ""),
    ]);
    let loaded = "s3.tfstate.tf new.tofu new.cue terragrunt.hcl a.tfbackend modules/a/new.tf modules/b/main.tf \
                  tests/a_test.cue Tests/new/main.tf testing/setup/main.tf other/a.tofutest.json \
                  cue.mod/gen/a out/pravo.lock out/.terraform.lock.hcl terraform.d out/terraform.d/a \
                  mirror/example.com/a/b/9.0.0/linux_amd64/terraform-provider-b \
                  mirror/example.com/a/b/terraform-provider-b_9.0.0_linux_amd64.zip";
    let generated =
        "out/main.tf out/main.cue out/terragrunt.hcl policy.hcl modules/a/code.zip tests/a.txt";
    tree.assert(".", Write, loaded, generated);
    tree.assert(".", Read, "", loaded);
    tree.assert(
        "out tests",
        Write,
        "tests/a.tftest.hcl",
        "out/tests/a.tftest.hcl",
    );
}

#[test]
fn the_code_of_another_root_needs_a_grant_that_names_it() {
    let unit = r#"include "a" { path = "${get_repo_root()}/common/app.hcl" }
        locals { stage = read_terragrunt_config(find_in_parent_folders("stage.hcl")) }"#;
    let tree = Tree::with(&[
        ("cue.mod/module.cue", "module: \"example.com/a@v0\""),
        ("live/a/pravo.lock", ""),
        (
            "live/a/main.cue",
            "package a\nimport \"example.com/a/library:b\"",
        ),
        ("library/b.cue", ""),
        ("live/b/.terraform.lock.hcl", ""),
        ("live/b/terragrunt.hcl", unit),
        (
            "common/app.hcl",
            r#"terraform { source = "${get_repo_root()}//app" }"#,
        ),
        ("app/main.tf", ""),
        ("live/a/inner/prod.tfstate", ""),
    ]);
    let of_a = "live/a/main.cue live/a/new.tf live/a/tests/a.tftest.hcl library/new.cue";
    let others = "live/a/inner/main.tf live/b/terragrunt.hcl live/stage.hcl common/app.hcl app/main.tf \
                  live/shared.cue live/a/pravo.lock";
    let ordinary = "live/a/out/main.tf live/b/policy.hcl live/new/main.tf";
    tree.assert(".", Write, &format!("{of_a} {others}"), ordinary);
    tree.assert(". live/a library", Write, others, of_a);
}

#[test]
fn a_state_is_recognised_in_any_layout_and_encoding() {
    let kind = |bytes: &[u8]| contents::kind("file".as_ref(), bytes);
    for text in [
        "\u{feff}{\r\n\t\"version\": 4,\r\n\t\"terraform_version\": \"1.11.4\"",
        r#"{"check_results": null, "lineage": "7138ac5e-fc83-efed-0750-e5cab458e440", "outputs": {"#,
    ] {
        let utf16 = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(
            [kind(text.as_bytes()), kind(&utf16)],
            [Some(Kind::State); 2]
        );
    }
    for text in [
        r#"{"terraform_version": "1.11.4", "platform": "linux_amd64"}"#,
        r#"{"lineage": "orders", "outputs": []}"#,
        r#"A state begins with {"version": 4, "terraform_version": …"#,
    ] {
        assert_eq!(kind(text.as_bytes()), None, "{text}");
    }
}
