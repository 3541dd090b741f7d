//! What the jobs of a pipeline need, and what they must not need.

use pravo_tests::support::parts::Server;

use super::team::{Team, object};
use crate::terraform_mode::APPLY;

/// Leaves only what a fresh checkout with the artifact `.terraform` has.
fn start_next_job(team: &Team) {
    team.checkout.shell("rm -rf .pravo source").exits(0);
}

fn with_module_from_git(more: &str) -> Option<Team> {
    let team = Team::with(more)?;
    team.write("source/main.tf", &object("a"));
    let git = "git -c user.name=team -c user.email=team@example.com";
    let commit =
        format!("cd source && git init -q && git add -A && {git} commit -qm first && git tag v1");
    team.checkout.shell(&commit).exits(0);
    let source = format!(
        "git::file://{}/source?ref=v1",
        team.checkout.0.path().display()
    );
    team.write(
        "shop.tf",
        &format!("module \"shop\" {{ source = {source:?} }}"),
    );
    Some(team)
}

#[test]
fn a_later_job_finds_its_modules_and_still_verifies_them() {
    let Some(team) = with_module_from_git("resource \"random_pet\" \"name\" {}") else {
        return;
    };
    team.ours("init").exits(0);
    for line in ["validate", "plan -out=saved", "apply saved"] {
        start_next_job(&team);
        team.ours(line).exits(0);
    }
    team.ours("state list")
        .exits(0)
        .prints(&["module.shop.terraform_data.a"]);
    team.write(".terraform/modules/shop/main.tf", &object("b"));
    team.ours("plan")
        .exits(1)
        .says(&["does not match pravo.lock"]);
}

#[test]
fn a_later_job_validates_without_an_approval() {
    let code =
        "resource \"random_pet\" \"a\" {\nprovisioner \"local-exec\" { command = \"true\" }\n}";
    let Some(team) = with_module_from_git(code) else {
        return;
    };
    team.checkout
        .linked("init -backend=false")
        .exits(0)
        .prints(&["Nothing was approved"]);
    start_next_job(&team);
    team.checkout.ok("validate");
    team.ours("init").exits(0);
    assert_eq!(
        team.checkout.0.read(".terraform/pravo-unapproved.lock"),
        None
    );
}

#[test]
fn listing_workspaces_opens_no_store() {
    let Some(moto) = Server::moto() else { return };
    let code = "resource \"terraform_data\" \"a\" { input = base64encode(terraform.workspace) }";
    let Some(team) = Team::in_bucket(&moto, code) else {
        return;
    };
    team.colleague("init").exits(0);
    for line in [
        "init",
        "workspace new preview",
        "workspace new production",
        APPLY,
        "workspace select default",
        "workspace delete preview",
    ] {
        team.ours(line).exits(0);
    }
    let put = |key: &str| {
        moto.request(
            "PUT",
            &format!("/states/{key}"),
            "Content-Type: text/plain",
            "{}",
        )
    };
    assert_eq!(put("env:/foreign/other-state").0, 200);
    assert_eq!(put("env:/foreign/below/state").0, 200);
    start_next_job(&team);
    let listed = team.colleague("workspace list").exits(0).stdout;
    assert_eq!(listed.trim(), "* default\n  production");
    assert_eq!(
        team.ours_without_the_variable("workspace list")
            .exits(0)
            .stdout,
        listed
    );
    assert!(!team.checkout.0.path().join(".pravo").exists());
    assert_eq!(put("env:/foreign/a//b").0, 200);
    assert_eq!(team.ours("workspace list").exits(0).stdout, listed);
}

#[test]
fn a_child_module_may_pass_a_secret_on() {
    let code = "resource \"random_password\" \"p\" { length = 8 }\noutput \"o\" { value = random_password.p.result }";
    let Some(team) = Team::with(code) else { return };
    team.colleague("init -backend=false").exits(0);
    team.colleague("validate").exits(0);
    team.ours("init -backend=false").exits(0);
    team.ours("validate")
        .exits(0)
        .says(&["Warning:", "a module that is only called"]);
    team.use_backend("local", "");
    team.ours("validate").exits(1).says(&["sensitive = true"]);
    team.remove("backend.tf");
    team.ours("init").exits(0);
    team.ours(APPLY).exits(0);
    team.ours("validate").exits(1).says(&["sensitive = true"]);
}
