//! `--since` plans only what a branch can affect.

mod generated;

use std::fs;
use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox};

use super::{
    APPLY, SHOP, change_input, edit, final_statuses, remote_state, three_roots, write_cue,
};

const PLAN: &str = "plan ./... --since main";

fn git(repository: &Sandbox, line: &str) {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=test", "-c", "user.email=test@example.com"]);
    git.args(line.split(' ')).current_dir(repository.path());
    git.env("GIT_CONFIG_GLOBAL", "/dev/null");
    Ran::from(git.output().expect("git can be started")).exits(0);
}

fn commit(repository: &Sandbox) {
    git(repository, "add -A");
    git(repository, "commit -q --allow-empty -m edit");
}

/// Commits the files to `main`, and switches to a new branch.
fn branch_off(repository: &Sandbox) {
    git(repository, "init -q -b main");
    repository.write(
        ".git/info/exclude",
        "*.state*\n*.tfstate*\n*.plan\n_states\n.terraform\n",
    );
    commit(repository);
    git(repository, "switch -q -c change");
}

fn applied_roots() -> Option<Sandbox> {
    program("git")?;
    let repository = three_roots();
    repository.pravo(APPLY).exits(0);
    branch_off(&repository);
    Some(repository)
}

#[test]
fn a_reader_is_opened_only_if_an_output_changes() {
    let Some(repository) = applied_roots() else {
        return;
    };
    repository.write("README.md", "");
    repository.write("dns/README.md", "");
    let planned = repository
        .pravo(&format!("{PLAN} --detailed-exitcode"))
        .exits(0);
    planned.prints(&[
        "Left out (not affected): dns, network, shop",
        "The branch affects none",
    ]);

    // Opening either of these states would fail.
    let state_of_shop = fs::read(repository.path().join("shop/pravo.state")).unwrap();
    repository.write("shop/pravo.state", "not a state");
    repository.write("dns/pravo.state", "not a state");
    repository.write("network/more.cue", "package root\nspare: #Data");
    assert_eq!(final_statuses(&repository, PLAN, 0), "network:changes");

    repository.write("shop/pravo.state", state_of_shop);
    change_input(&repository, "network/main.cue");
    commit(&repository);
    assert_eq!(
        final_statuses(&repository, PLAN, 0),
        "network:changes shop:changes"
    );
}

#[test]
fn the_review_of_a_stage_shows_what_a_shared_root_does_to_that_stage() {
    if program("git").is_none() {
        return;
    }
    let repository = three_roots();
    let staged = format!("$settings: stages: [\"dev\", \"prod\"]\n{SHOP}");
    write_cue(&repository, "shop", &["network"], &staged);
    for option in ["--no-stage", "--stage prod"] {
        repository.pravo(&format!("{APPLY} {option}")).exits(0);
    }
    branch_off(&repository);

    let plan = format!("{PLAN} --stage prod");
    change_input(&repository, "dns/main.cue");
    assert_eq!(final_statuses(&repository, &plan, 0), "");
    git(&repository, "checkout -q .");
    change_input(&repository, "network/main.cue");
    assert_eq!(
        final_statuses(&repository, &plan, 0),
        "network:changes shop:changes"
    );
    edit(
        &repository,
        "network/main.cue",
        "\"subnet\":",
        "\"renamed\":",
    );
    assert_eq!(
        final_statuses(&repository, &plan, 1),
        "network:changes shop:failed"
    );
}

#[test]
fn a_project_without_workspaces_is_a_shared_root_too() {
    if program("git").is_none() {
        return;
    }
    let repository = Sandbox::new();
    repository.write("network/main.tf", "output \"vpc\" { value = \"one\" }");
    let server = r#"resource "terraform_data" "server" {
  triggers_replace = data.terraform_remote_state.network.outputs.vpc
}"#;
    repository.write("shop/main.tf", remote_state("network") + server);
    repository.pravo("init ./... --approve").exits(0);
    repository
        .pravo("state create --roots shop --stage prod")
        .exits(0);
    for option in ["--no-stage", "--stage prod"] {
        repository.pravo(&format!("{APPLY} {option}")).exits(0);
    }
    branch_off(&repository);

    change_input(&repository, "network/main.tf");
    let planned = repository.pravo(&format!("{PLAN} --stage prod")).exits(0);
    planned.prints(&[
        "terraform_data.server (terraform_data) must be replaced",
        "shared by all stages",
    ]);
}

#[test]
fn a_fresh_clone_needs_no_access_to_the_backend_of_a_root_that_it_has_to_install() {
    if program("git").is_none() {
        return;
    }
    let repository = Sandbox::new();
    let network = "output \"id\" { value = 1 }\n";
    repository.write("network/main.tf", network);
    let shop = r#"terraform {
  backend "local" { path = "../_states/shop.tfstate" }
}
resource "random_pet" "name" {}
"#;
    repository.write("shop/main.tf", format!("{shop}{}", remote_state("network")));
    let mut init = repository.command("init ./... --approve");
    Ran::from(init.env("PRAVO_SYNC_TFSTATE", "true").output().unwrap()).exits(0);
    branch_off(&repository);
    git(&repository, "clean -q -fdx");

    // `shop` reads `network`, whose outputs stay the same.
    repository.write("_states/shop.tfstate", "not a state");
    repository.write(
        "network/main.tf",
        format!("{network}resource \"terraform_data\" \"a\" {{}}"),
    );
    let installed = repository.pravo("init ./... --since main --check").exits(0);
    installed.prints(&["installed, without access to its backend"]);

    git(&repository, "clean -q -fdx shop");
    repository.write("shop/more.tf", "");
    repository.pravo("init ./... --since main --check").exits(1);
}

#[test]
fn a_broken_root_blocks_only_the_branch_that_touches_it() {
    let Some(repository) = applied_roots() else {
        return;
    };
    git(&repository, "switch -q main");
    repository.write("syntax/main.tf", "resource {");
    write_cue(
        &repository,
        "conflict",
        &["dns"],
        "main: #Data\nsize: 1 & 2",
    );
    repository.write("lib/main.tf", "");
    repository.write("caller/main.tf", "module \"lib\" { source = \"../lib\" }");
    commit(&repository);
    git(&repository, "switch -q -C change");

    change_input(&repository, "network/main.cue");
    repository
        .pravo("init ./... --since main --approve")
        .exits(0);
    assert_eq!(
        final_statuses(&repository, PLAN, 0),
        "network:changes shop:changes"
    );

    git(&repository, "checkout -q .");
    git(&repository, "rm -q -r lib");
    assert_eq!(final_statuses(&repository, PLAN, 1), "caller:failed");
}

#[test]
fn what_the_target_branch_has_changed_since_does_not_count() {
    let Some(repository) = applied_roots() else {
        return;
    };
    git(&repository, "switch -q main");
    change_input(&repository, "network/main.cue");
    commit(&repository);
    git(&repository, "switch -q change");
    change_input(&repository, "dns/main.cue");
    assert_eq!(final_statuses(&repository, PLAN, 0), "dns:changes");

    repository
        .pravo(&format!("{PLAN} --out review.plan"))
        .exits(0);
    let comment = repository.pravo("show review.plan --markdown").exits(0);
    comment.prints(&[
        "Since: `main`",
        "Left out (not affected): `network`, `shop`",
    ]);
    repository
        .pravo("apply review.plan")
        .exits(1)
        .says(&["--since is for a review"]);
}

#[test]
fn a_clone_without_the_history_is_an_error() {
    let Some(repository) = applied_roots() else {
        return;
    };
    commit(&repository);
    git(&repository, "switch -q main");
    repository.write("README.md", "");
    commit(&repository);

    let clone = Sandbox::new();
    let origin = repository.path().display();
    git(
        &clone,
        &format!("clone -q --depth=1 --no-single-branch -b change file://{origin} ."),
    );
    let shallow = clone.pravo("plan ./... --since origin/main").exits(1);
    shallow.says(&[
        "lacks the commit at which HEAD has left origin/main",
        "git fetch --unshallow",
    ]);
    let unknown = clone.pravo("plan ./... --since=--output=x").exits(1);
    unknown.says(&["which this clone does not have"]);
}

#[test]
fn a_pull_request_is_compared_by_its_commits() {
    let Some(repository) = applied_roots() else {
        return;
    };
    let target = Sandbox::new();
    git(
        &repository,
        &format!("worktree add -q {} main", target.path().display()),
    );
    change_input(&repository, "dns/main.cue");
    commit(&repository);

    let mut command = repository.command(PLAN);
    let planned = Ran::from(
        command
            .env("PRAVO_APPROVALS", target.path())
            .output()
            .unwrap(),
    );
    planned.exits(0).prints(&[
        "Left out (not affected): network, shop",
        "Roots: 1 with changes",
    ]);
}

#[test]
fn a_branch_answers_for_the_roots_that_it_has_deleted_and_not_for_newer_ones() {
    if program("git").is_none() {
        return;
    }
    let repository = Sandbox::new();
    let write_root = |root: &str| {
        let state = format!("$settings: state: redb: path: \"../_states/{root}\"");
        write_cue(
            &repository,
            root,
            &[],
            &format!("{state}\nmain: #Data & {{input: \"one\"}}"),
        );
        repository.pravo("init ./... --approve").exits(0);
    };
    repository.write("_states/.keep", "");
    write_root("mail");
    write_root("web");
    branch_off(&repository);
    git(&repository, "switch -q main");
    write_root("newer");
    commit(&repository);
    repository.pravo(APPLY).exits(0);
    git(&repository, "switch -q change");

    edit(&repository, "web/main.cue", "one", "two");
    assert_eq!(final_statuses(&repository, PLAN, 0), "web:changes");
    git(&repository, "checkout -q .");
    git(&repository, "rm -q -r mail");
    assert_eq!(final_statuses(&repository, PLAN, 1), "mail:failed");
}
