//! A root whose directory was deleted is not forgotten, and `$settings.removed` removes its objects.

use std::fs;

use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::services::Postgres;

use super::{APPLY, NETWORK, SHOP, addresses, edit, final_statuses, three_roots, write_cue};

const GONE: &str = "the root mail is gone, but its state";

/// Writes a root whose state is outside its directory, as a remote state is.
fn write_root(repository: &Sandbox, directory: &str, state: &str, code: &str) {
    let up = "../".repeat(directory.split('/').count());
    let setting = format!("$settings: state: redb: path: \"{up}_states/{state}\"");
    write_cue(repository, directory, &[], &format!("{setting}\n{code}"));
}

fn web_and_mail() -> Sandbox {
    let repository = Sandbox::new();
    repository.write("_states/.keep", "");
    write_root(&repository, "web", "web", "page: #Data");
    repository.pravo("init ./... --approve").exits(0);
    repository.pravo(APPLY).exits(0);

    // `web` has no change of its own in the apply that adds `mail`.
    write_root(&repository, "mail", "mail", "inbox: #Data\noutbox: #Data");
    repository.pravo("init ./... --approve").exits(0);
    repository.pravo(APPLY).exits(0);
    repository
}

fn delete(repository: &Sandbox, directory: &str) {
    fs::remove_dir_all(repository.path().join(directory)).expect("the directory exists");
}

fn mark_removed(repository: &Sandbox, root: &str, how: &str) {
    let code = format!("package root\n$settings: removed: \"{how}\"\n");
    repository.write(&format!("{root}/removed.cue"), code);
}

#[test]
fn every_run_names_a_deleted_root_until_its_state_is_empty() {
    let repository = web_and_mail();
    delete(&repository, "mail");
    for command in ["plan ./...", "drift ./...", APPLY, "plan ./..."] {
        let ran = repository.pravo(command).exits(1);
        ran.says(&[GONE, "_states/mail has 2 resources", "$settings.removed"]);
    }
    assert_eq!(
        final_statuses(&repository, "plan ./...", 1),
        "web:unchanged mail:failed"
    );
    assert!(!repository.path().join("mail").exists());
    repository.pravo("plan web/...").exits(0);
    repository.pravo("plan ./... !mail").exits(0);
    repository
        .pravo("plan ./... !male")
        .exits(1)
        .says(&["!male excludes no directory"]);

    write_root(&repository, "mail", "mail", "inbox: #Data\noutbox: #Data");
    repository.pravo("init ./... --approve").exits(0);
    assert_eq!(addresses(&repository, "mail"), "inbox\noutbox\n");
    repository.pravo("-C mail destroy --auto-approve").exits(0);
    delete(&repository, "mail");
    repository.pravo("plan ./...").exits(0);

    // The next apply drops the root from the list, so its state may go too.
    repository.pravo(APPLY).exits(0);
    repository.write("_states/mail", "not a state");
    repository.pravo("plan ./...").exits(0);
}

#[test]
fn a_state_that_cannot_be_read_does_not_pass_for_an_empty_one() {
    let repository = web_and_mail();
    delete(&repository, "mail");
    repository.write("_states/mail", "not a state");
    let ran = repository.pravo("plan ./...").exits(1);
    ran.says(&[
        "mail is gone, and pravo cannot tell whether it has left objects",
        "'!mail'",
    ]);
}

#[test]
fn a_root_whose_state_another_root_uses_has_moved() {
    let repository = web_and_mail();
    delete(&repository, "mail");
    write_root(
        &repository,
        "teams/post",
        "mail",
        "inbox: #Data\noutbox: #Data",
    );
    repository.pravo("init ./... --approve").exits(0);
    for pattern in ["./...", "./... !teams/..."] {
        repository
            .pravo(&format!("plan {pattern} --detailed-exitcode"))
            .exits(0);
    }
}

#[test]
fn a_root_that_was_renamed_with_its_state_does_not_create_its_objects_again() {
    let repository = web_and_mail();
    delete(&repository, "mail");
    write_root(&repository, "post", "post", "inbox: #Data\noutbox: #Data");
    repository.pravo("init ./... --approve").exits(0);

    let statuses = final_statuses(&repository, APPLY, 1);
    assert_eq!(statuses, "post:skipped web:unchanged mail:failed");
    assert_eq!(addresses(&repository, "post"), "");
    repository
        .pravo(APPLY)
        .exits(1)
        .prints(&["To finish, follow the help above."]);
}

#[test]
fn a_synced_project_is_judged_by_terraforms_state() {
    let repository = Sandbox::new();
    for root in ["web", "mail"] {
        let backend = format!("backend \"local\" {{ path = \"../_states/{root}.tfstate\" }}");
        let code =
            format!("terraform {{\n{backend}\n}}\nresource \"terraform_data\" \"main\" {{}}");
        repository.write(&format!("{root}/main.tf"), code);
    }
    let mut init = repository.command("init ./... --approve");
    assert!(
        init.env("PRAVO_SYNC_TFSTATE", "true")
            .status()
            .unwrap()
            .success()
    );
    repository.pravo(APPLY).exits(0);

    delete(&repository, "mail");
    let ran = repository.pravo("plan ./...").exits(1);
    ran.says(&[GONE, "_states/mail.tfstate has 1 resource"]);

    let destroyed = r#"{"version": 4, "terraform_version": "1.9.0", "serial": 9, "lineage": "a",
"outputs": {}, "resources": []}"#;
    repository.write("_states/mail.tfstate", destroyed);
    repository.pravo("plan ./...").exits(0);
}

#[test]
fn a_state_in_a_database_is_opened_with_the_password_of_another_root() {
    let Some(server) = Postgres::start() else {
        return;
    };
    server.sql("create role deploy login superuser password 'long-secret'");
    let url = format!(
        "postgres://deploy:long-secret@127.0.0.1:{}/postgres",
        server.port
    );
    let checkout = |roots: &[&str]| {
        let repository = Sandbox::new();
        for root in roots {
            let state = format!("$settings: state: postgres: {{name: {root:?}, url: {url:?}}}");
            write_cue(&repository, root, &[], &format!("{state}\nmain: #Data"));
        }
        repository.pravo("init ./... --approve").exits(0);
        repository
    };

    checkout(&["mail", "web"]).pravo(APPLY).exits(0);
    let ran = checkout(&["web"]).pravo("plan ./...").exits(1);
    ran.says(&[GONE, "postgres:mail has 1 resource"]);

    // A state alone does not make pravo log in anywhere.
    let mixed = checkout(&["mail"]);
    write_cue(&mixed, "local", &[], "main: #Data");
    mixed.pravo("init ./... --approve").exits(0);
    mixed
        .pravo("apply --roots local --roots mail --auto-approve")
        .exits(0);
    delete(&mixed, "mail");
    let ran = mixed.pravo("plan ./...").exits(1);
    ran.says(&["no root of this run has its state on the same server"]);
}

#[test]
fn a_removed_root_is_destroyed_or_forgotten_in_an_ordinary_review() {
    for (how, counts, line) in [
        ("destroy", "2 to destroy", "inbox: Destroying"),
        ("forget", "0 to destroy", "removes the root"),
    ] {
        let repository = web_and_mail();
        mark_removed(&repository, "mail", how);
        let planned = repository.pravo("plan ./... --out all.plan").exits(0);
        let shown = planned.prints(&[counts, "removes the root"]).stdout;
        let applied = repository.pravo("apply all.plan").exits(0);
        assert!((shown + &applied.stdout).contains(line), "{applied:?}");
        assert_eq!(applied.stdout.contains("Destroying"), how == "destroy");
        assert_eq!(addresses(&repository, "mail"), "");
        assert_eq!(addresses(&repository, "web"), "page\n");

        for command in [
            "plan ./... --detailed-exitcode",
            "drift ./...",
            "-C mail plan --detailed-exitcode",
        ] {
            repository.pravo(command).exits(0);
        }
        delete(&repository, "mail");
        repository.pravo("plan ./... --detailed-exitcode").exits(0);
    }
}

#[test]
fn protection_and_policies_hold_for_a_removed_root() {
    let repository = web_and_mail();
    mark_removed(&repository, "mail", "destroy");
    let policy = r#"package policy
plan: _
if plan.summary.destroy > 0 {keep: error("nothing may be destroyed")}
"#;
    repository.write("_policy/main.cue", policy);
    let checked = repository
        .pravo(&format!("{APPLY} --policy _policy"))
        .exits(1);
    checked.says(&["nothing may be destroyed"]);

    let protected = "inbox: #Data & {$lifecycle: prevent_destroy: true}";
    edit(&repository, "mail/main.cue", "inbox: #Data", protected);
    repository.pravo(APPLY).exits(1).says(&["prevent_destroy"]);
    assert_eq!(addresses(&repository, "mail"), "inbox\noutbox\n");
}

#[test]
fn a_removed_root_goes_before_what_it_reads_and_after_its_readers() {
    let repository = three_roots();
    repository.pravo(APPLY).exits(0);
    mark_removed(&repository, "network", "destroy");
    let refused = repository.pravo(APPLY).exits(1);
    refused.says(&["the root network has $settings.removed, but shop still reads it"]);

    mark_removed(&repository, "shop", "destroy");
    let statuses = final_statuses(&repository, APPLY, 0);
    assert_eq!(statuses, "dns:unchanged shop:applied network:applied");
    assert_eq!(addresses(&repository, "network"), "");
    repository.pravo("plan ./... --detailed-exitcode").exits(0);
}

#[test]
fn a_shared_root_is_not_removed_while_a_stage_reads_it() {
    let repository = Sandbox::new();
    write_cue(&repository, "network", &[], NETWORK);
    let staged = format!("$settings: stages: [\"dev\", \"prod\"]\n{SHOP}");
    write_cue(&repository, "shop", &["network"], &staged);
    repository.pravo("init ./... --approve").exits(0);
    repository.pravo(&format!("{APPLY} --no-stage")).exits(0);

    mark_removed(&repository, "network", "destroy");
    let refused = repository.pravo(&format!("{APPLY} --no-stage")).exits(1);
    refused.says(&["shop still reads it"]);
}
