//! `git add -A` stages no state, backup or plan.

use std::os::unix::fs::MetadataExt as _;
use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox};

const APPLY: &str = "apply --auto-approve";

fn git(root: &Sandbox, line: &str) -> String {
    let mut git = Command::new(program("git").expect("Git is installed"));
    git.args(line.split(' ')).current_dir(root.path());
    Ran::from(git.output().unwrap()).exits(0).stdout
}

fn project() -> Sandbox {
    let root = Sandbox::new();
    root.write("main.tf", "resource \"terraform_data\" \"a\" {}");
    root.pravo("init").exits(0);
    root
}

#[track_caller]
fn assert_only_sources_are_staged(root: &Sandbox) {
    git(root, "add -A");
    let mut staged = Vec::from_iter(git(root, "ls-files").lines().map(str::to_owned));
    staged.retain(|file| !file.ends_with(".gitignore") && file != "pravo.lock");
    assert_eq!(staged, ["main.tf"]);
}

#[test]
fn every_file_with_secrets_is_ignored_once() {
    let root = project();
    git(&root, "init -q");
    root.write(".gitignore", "*.tfstate\n*.tfstate.*");
    root.write(
        "terraform.tfstate",
        r#"{"version": 4, "serial": 1, "lineage": "l", "resources": []}"#,
    );
    root.write("copies/.gitignore", "");
    for command in [
        "state import-tfstate",
        "plan --out m*",
        "state backup copies/[1]",
        "state export-tfstate exported",
    ] {
        root.pravo(command).exits(0).says(&["added to .gitignore"]);
    }
    let rules = root.read(".gitignore");
    root.pravo("state export-tfstate out.tfstate").exits(0);
    root.pravo(APPLY).exits(0);
    assert_eq!(root.read(".gitignore"), rules);
    assert_only_sources_are_staged(&root);
    // As after git stash.
    root.write(".gitignore", "*.tfstate*");
    assert_only_sources_are_staged(&root);
}

#[test]
fn the_repository_may_be_created_later() {
    let (root, restored) = (project(), project());
    root.pravo(APPLY).exits(0);
    root.pravo("state backup copy").exits(0);
    let copy = root.path().join("copy");
    restored
        .pravo(&format!("state restore {}", copy.display()))
        .exits(0);
    for root in [root, restored] {
        git(&root, "init -q");
        assert_only_sources_are_staged(&root);
    }
}

#[test]
fn a_tracked_state_is_refused_unless_it_is_wanted() {
    let root = project();
    root.pravo(APPLY).exits(0);
    git(&root, "init -q");
    git(&root, "add -f pravo.state");
    root.pravo(APPLY)
        .exits(1)
        .says(&["git rm --cached pravo.state", "!/pravo.state"]);
    assert_eq!(git(&root, "diff --name-only"), "");
    root.pravo("plan").exits(0);

    for rules in ["/pravo.state\n!/pravo.state\n", "!*.state\n"] {
        root.write(".gitignore", rules);
        assert_eq!(root.pravo(APPLY).exits(0).stderr, "");
        assert_eq!(root.read(".gitignore").unwrap(), rules);
    }

    root.write(".gitignore", "");
    root.pravo(APPLY).exits(1);
    git(&root, "rm -qf --cached pravo.state");
    root.pravo(APPLY).exits(0);
    assert_only_sources_are_staged(&root);
}

#[test]
fn a_terraform_state_that_pravo_creates_is_ignored_and_private() {
    for (umask, mode) in [("022", 0o600), ("002", 0o664)] {
        let root = Sandbox::new();
        git(&root, "init -q");
        root.write("main.tf", "resource \"terraform_data\" \"a\" {}");
        let pravo = root.command("version");
        let script = format!(
            "umask {umask}; \"$0\" init && \"$0\" {APPLY} && \"$0\" {APPLY} --replace terraform_data.a"
        );
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(pravo.get_program());
        shell.envs(
            pravo
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
        shell
            .env("PRAVO_SYNC_TFSTATE", "true")
            .current_dir(root.path());
        Ran::from(shell.output().unwrap()).exits(0);

        git(&root, "add -A");
        let staged = git(&root, "ls-files");
        for name in ["terraform.tfstate", "terraform.tfstate.backup"] {
            assert!(staged.lines().all(|file| file != name), "{staged}");
            let found = root.path().join(name).metadata().unwrap().mode();
            assert_eq!(found & 0o777, mode, "{name}");
        }
    }
}

#[test]
fn nothing_is_written_through_a_link() {
    let root = project();
    git(&root, "init -q");
    root.write("other", "");
    std::os::unix::fs::symlink("other", root.path().join(".gitignore")).unwrap();
    root.pravo(APPLY).exits(0).says(&["Git does not ignore it"]);
    assert_eq!(root.read("other").unwrap(), "");
}

#[test]
fn the_new_rule_does_not_make_the_plan_stale() {
    let root = project();
    git(&root, "init -q");
    root.write(
        "main.tf",
        r#"output "files" { value = fileset(".", ".*") }"#,
    );
    root.pravo("plan --out saved").exits(0);
    root.pravo("apply saved").exits(0);
    assert_only_sources_are_staged(&root);
}

#[test]
fn a_rule_that_has_no_place_yet_is_left_to_the_user() {
    let root = project();
    root.write(
        "main.tf",
        r#"output "files" { value = fileset(".", ".*") }"#,
    );
    root.pravo(APPLY)
        .exits(0)
        .says(&["pravo.state may hold secrets. Add it to .gitignore"]);
}

#[test]
fn a_new_project_ignores_all_that_its_stages_write() {
    let root = Sandbox::new();
    git(&root, "init -q");
    root.pravo("new .").exits(0);
    root.pravo("init").exits(0);
    git(&root, "add -A");
    let status = git(&root, "status --short");
    for command in [APPLY, "plan --stage prod --out a.plan", "apply a.plan"] {
        root.pravo(command).exits(0);
    }
    for stage in ["dev", "prod"] {
        assert!(root.read(&format!("out/{stage}/password")).is_some());
    }
    assert_eq!(git(&root, "status --short"), status);
}
