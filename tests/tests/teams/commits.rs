//! A saved plan is stale once a descendant of its commit has been applied.

use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox};

const APPLY: &str = "apply --auto-approve";
const SUPERSEDED: &str = "has been applied since (transaction";

/// A repository whose roots each have the resources `a`, `b` and `c`. The commit `start` is applied.
struct Repository {
    sandbox: Sandbox,
    /// What selects its roots on the command line.
    pattern: &'static str,
}

impl Repository {
    fn with_roots(roots: &[&str], pattern: &'static str) -> Option<Self> {
        program("git")?;
        let repository = Self {
            sandbox: Sandbox::new(),
            pattern,
        };
        repository.git("init -q -b main");
        for root in roots {
            for name in ["a", "b", "c"] {
                repository.write_resource(&format!("{root}/{name}"), "first");
            }
        }
        repository.pravo("init").exits(0);
        repository.pravo(APPLY).exits(0);
        repository.commit("start");
        repository.pravo(APPLY).exits(0);
        Some(repository)
    }

    fn new() -> Option<Self> {
        Self::with_roots(&["."], "")
    }

    fn git(&self, line: &str) {
        let mut git = Command::new("git");
        git.args(["-c", "user.name=test", "-c", "user.email=test@example.com"]);
        git.args(line.split(' ')).current_dir(self.sandbox.path());
        git.env("GIT_CONFIG_GLOBAL", "/dev/null");
        Ran::from(git.output().unwrap()).exits(0);
    }

    fn pravo(&self, line: &str) -> Ran {
        self.sandbox.pravo(&format!("{line} {}", self.pattern))
    }

    fn write_resource(&self, path: &str, input: &str) {
        let name = path.rsplit('/').next().unwrap();
        let code = format!("resource \"terraform_data\" \"{name}\" {{ input = \"{input}\" }}");
        self.sandbox.write(&format!("{path}.tf"), code);
    }

    fn commit(&self, tag: &str) {
        self.git("add -- *.tf");
        self.git(&format!("commit -q --allow-empty -m {tag}"));
        self.git(&format!("tag {tag}"));
    }

    /// Commits a change to a resource as `mistake`, and saves its plan.
    fn plan_mistake(&self, path: &str) {
        self.write_resource(path, "wrong");
        self.commit("mistake");
        self.pravo("plan --out saved").exits(0);
    }

    fn revert(&self) {
        self.git("revert --no-edit mistake");
    }

    fn apply_saved(&self, tag: &str) -> Ran {
        self.git(&format!("checkout -q {tag}"));
        self.sandbox.pravo("apply saved")
    }
}

#[test]
fn a_revert_cancels_the_plan_and_a_new_plan_rolls_back() {
    let Some(repository) = Repository::new() else {
        return;
    };
    repository.plan_mistake("a");
    repository.revert();
    repository.pravo(APPLY).exits(0).prints(&["0 changed"]);

    let before = repository.pravo("state log").stdout;
    repository
        .apply_saved("mistake")
        .exits(1)
        .says(&[SUPERSEDED]);
    assert_eq!(repository.pravo("state log").stdout, before);

    repository.pravo("plan --out saved").exits(0);
    repository.apply_saved("mistake").exits(0);
}

#[test]
fn a_rollback_is_stale_if_the_newer_commit_is_applied_again() {
    let Some(repository) = Repository::new() else {
        return;
    };
    repository.plan_mistake("a");
    repository.revert();
    repository.pravo(APPLY).exits(0);
    repository.git("checkout -q mistake");
    repository.pravo("plan --out saved").exits(0);

    repository.git("checkout -q main");
    repository.pravo(APPLY).exits(0);
    repository
        .apply_saved("mistake")
        .exits(1)
        .says(&[SUPERSEDED]);
}

#[test]
fn a_sibling_or_an_ancestor_leaves_the_plan_valid_but_a_merge_does_not() {
    for is_merged in [false, true] {
        let Some(repository) = Repository::new() else {
            return;
        };
        repository.plan_mistake("a");
        repository.git("checkout -q -b sibling start");
        repository.pravo(APPLY).exits(0);
        repository.write_resource("b", "second");
        repository.commit("other");
        if is_merged {
            repository.git("merge -q --no-edit -s ours mistake");
        }
        repository.pravo(APPLY).exits(0);
        repository.apply_saved("mistake").exits(is_merged.into());
    }
}

#[test]
fn a_targeted_apply_cancels_only_the_plans_of_what_it_covers() {
    for (target, status) in [("b", 0), ("a", 1)] {
        let Some(repository) = Repository::new() else {
            return;
        };
        repository.plan_mistake("a");
        repository.revert();
        let line = format!("{APPLY} --target terraform_data.{target}");
        repository.pravo(&line).exits(0);
        repository.apply_saved("mistake").exits(status);
    }
}

#[test]
fn neither_apply_needs_git_and_a_shallow_clone_knows_its_parents() {
    let Some(repository) = Repository::new() else {
        return;
    };
    repository.plan_mistake("a");
    repository.revert();
    let head = repository.sandbox.read(".git/refs/heads/main").unwrap();
    repository.sandbox.write(".git/shallow", head);
    repository.pravo("plan --out newer").exits(0);

    std::fs::remove_dir_all(repository.sandbox.path().join(".git")).unwrap();
    repository.pravo("apply newer").exits(0);
    repository.write_resource("a", "wrong");
    repository.pravo("apply saved").exits(1).says(&[SUPERSEDED]);
}

#[test]
fn a_failure_of_git_is_reported_and_stops_nothing() {
    let Some(repository) = Repository::new() else {
        return;
    };
    let without_git = |line| {
        let mut command = repository.sandbox.command(line);
        Ran::from(command.env("PATH", "").output().unwrap()).exits(0)
    };
    assert!(!without_git("plan").stderr.contains("git"));
    without_git(APPLY).says(&["git cannot name the commit"]);
}

#[test]
fn an_unchanged_root_among_several_records_the_commit_once() {
    let Some(repository) = Repository::with_roots(&["net", "shop"], "./...") else {
        return;
    };
    repository.plan_mistake("shop/a");
    repository.revert();
    repository.pravo("plan --out newer").exits(0);
    let unchanged = repository.sandbox.pravo("apply newer").exits(0);
    unchanged.prints(&["2 unchanged"]);

    let log = || {
        repository
            .sandbox
            .pravo("-C shop state log")
            .exits(0)
            .stdout
    };
    let before = log();
    repository.pravo(APPLY).exits(0);
    repository
        .apply_saved("mistake")
        .exits(1)
        .says(&[SUPERSEDED]);
    assert_eq!(log(), before);
}

#[test]
fn the_commit_of_a_sibling_does_not_stop_a_deletion_in_another_root() {
    let Some(repository) = Repository::with_roots(&["net", "shop"], "./...") else {
        return;
    };
    repository.git("rm -q shop/c.tf");
    repository.commit("removal");
    repository.pravo("plan --out saved").exits(0);

    repository.git("checkout -q -b sibling start");
    repository.write_resource("net/a", "second");
    repository.commit("other");
    repository.pravo(APPLY).exits(0);
    repository.apply_saved("removal").exits(0);
}
