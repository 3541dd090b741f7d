//! `$settings.moved_from` moves records between the roots of a run.

use pravo_tests::support::sandbox::Sandbox;

use super::kills::kill_after_writes;
use super::{APPLY, addresses, copy_contents, edit, final_statuses, json_lines, write_cue};

const WEB: &str = r#"web: #Data & {input: "web"}"#;
const GROUP: &str = r#"
store: {
	main: #Data & {input: "main"}
	replica: #Data & {input: main.output}
}"#;
const MOVE: &str = r#"$settings: moved_from: [{root: "../shop", from: "store"}]"#;

/// The code of the group `store` has moved from `shop` to the new root `data`. Its records have not.
fn split() -> Sandbox {
    let repository = Sandbox::new();
    write_cue(&repository, "shop", &[], &format!("{WEB}{GROUP}"));
    repository.pravo("init ./... --approve").exits(0);
    repository.pravo(APPLY).exits(0);

    let published = "$publish: host: store.main.output";
    write_cue(
        &repository,
        "data",
        &[],
        &format!("{MOVE}{GROUP}\n{published}"),
    );
    let reader = format!("{WEB}\nhost: $roots.data.host");
    write_cue(&repository, "shop", &["data"], &reader);
    repository.pravo("init ./... --approve").exits(0);
    repository
}

/// The ID of the object at an address.
fn id_of(repository: &Sandbox, root: &str, address: &str) -> String {
    let shown = repository.pravo(&format!("-C {root} state show {address} --json"));
    let record = json_lines(&shown.exits(0)).remove(0);
    let id = record["record"]["values"]["id"].as_str();
    id.expect("the object has an ID").to_owned()
}

#[track_caller]
fn assert_moved(repository: &Sandbox, id: &str) {
    assert_eq!(addresses(repository, "shop"), "web\n");
    assert_eq!(addresses(repository, "data"), "store.main\nstore.replica\n");
    assert_eq!(id_of(repository, "data", "store.main"), id);
    let statuses = final_statuses(repository, "plan ./...", 0);
    assert_eq!(statuses, "data:unchanged shop:unchanged");
}

#[test]
fn the_plan_shows_a_move_in_both_roots_and_the_apply_makes_it() {
    let repository = split();
    let id = id_of(&repository, "shop", "store.main");
    let before = repository.read("shop/main.cue");
    repository
        .pravo("plan ./... --detailed-exitcode")
        .exits(2)
        .prints(&[
            "Move: store moves here from shop (2 records)",
            "Move: store moves to data (2 records)",
            "Plan: 0 to add, 0 to change, 0 to destroy. Roots: 2 with changes.",
        ]);
    assert!(!repository.path().join("data/pravo.state").exists());
    assert_eq!(repository.read("shop/main.cue"), before);

    let applied = repository.pravo(APPLY).exits(0);
    applied.prints(&["Moved store in shop to store in data."]);
    assert_moved(&repository, &id);
}

#[test]
fn a_saved_plan_moves_and_updates_once() {
    let repository = split();
    let id = id_of(&repository, "shop", "store.main");
    edit(
        &repository,
        "data/main.cue",
        "input: main.output",
        "input: \"other\"",
    );
    repository.pravo("plan ./... --out all.plan").exits(0);
    let comment = repository.pravo("show all.plan --markdown").exits(0);
    comment.prints(&["- `store` moves to `data` (2 records)", "| 2 to move out |"]);

    repository.pravo("apply all.plan").exits(0);
    assert_moved(&repository, &id);
    repository
        .pravo("apply all.plan")
        .exits(1)
        .says(&["already applied"]);
}

#[test]
fn a_stale_plan_moves_nothing() {
    let repository = split();
    repository.pravo("plan ./... --out all.plan").exits(0);
    edit(&repository, "shop/main.cue", "\"web\"", "\"other\"");
    repository.pravo("apply all.plan").exits(1).says(&["stale"]);
    assert_eq!(
        addresses(&repository, "shop"),
        "store.main\nstore.replica\nweb\n"
    );
}

#[test]
fn neither_root_alone_creates_or_destroys_what_is_moving() {
    let repository = split();
    write_cue(&repository, "shop", &[], WEB);
    for command in ["-C data plan", "plan ./... !shop"] {
        let refused = repository.pravo(command).exits(1);
        refused.says(&["store.main would be created, but it is moving here from ../shop"]);
    }
    for command in ["-C shop plan", "apply --roots shop --auto-approve"] {
        let refused = repository.pravo(command).exits(1);
        refused.says(&["store.main would be removed, but it is moving to ../data"]);
    }
}

#[test]
fn a_move_that_does_not_match_the_code_changes_nothing() {
    for (file, from, to, message) in [
        (
            "data",
            "from: \"store\"",
            "from: \"stor\"",
            "takes over stor from here, which has no record",
        ),
        (
            "data",
            "from: \"store\"",
            "from: \"store\", to: \"stor\"",
            "moves here from ../shop, but is not in the code",
        ),
        ("data", "../shop", "../shp", "there is no such root"),
        (
            "data",
            "$publish",
            "broken: 1 & 2\n$publish",
            "conflicting values",
        ),
        (
            "shop",
            "host:",
            &format!("{GROUP}\nhost:"),
            "moves to data, but is still in the code here",
        ),
    ] {
        let repository = split();
        edit(&repository, &format!("{file}/main.cue"), from, to);
        repository.pravo("plan ./...").exits(1).says(&[message]);
        repository.pravo(APPLY).exits(1);
        let kept = addresses(&repository, "shop");
        assert_eq!(kept, "store.main\nstore.replica\nweb\n", "{message}");
        assert_eq!(addresses(&repository, "data"), "", "{message}");
    }
}

#[test]
fn an_entry_that_names_the_wrong_root_stops_the_deletion_in_the_right_one() {
    for wrong in ["../shp", "../dns"] {
        let repository = split();
        write_cue(&repository, "shop", &[], WEB);
        write_cue(&repository, "dns", &[], "zone: #Data");
        edit(&repository, "data/main.cue", "../shop", wrong);
        repository.pravo("init ./... --approve").exits(0);

        let refused = repository.pravo(APPLY).exits(1);
        refused.says(&[
            "in shop would be removed, while data takes over store from",
            wrong,
        ]);
        assert_eq!(
            addresses(&repository, "shop"),
            "store.main\nstore.replica\nweb\n"
        );
    }
}

#[test]
fn a_root_without_stages_does_not_create_what_it_takes_from_a_root_with_stages() {
    let repository = Sandbox::new();
    let resource = "resource \"terraform_data\" \"db\" {}";
    repository.write("shop/main.tf", resource);
    repository.pravo("init ./... --approve").exits(0);
    repository
        .pravo("state create --roots shop --stage prod")
        .exits(0);
    repository.pravo(&format!("{APPLY} --stage prod")).exits(0);

    repository.write("shop/main.tf", "");
    let setting =
        r#"$settings: moved_from: [{root: "../shop", from: "terraform_data.db", to: "db"}]"#;
    write_cue(&repository, "data", &[], &format!("{setting}\ndb: #Data"));
    repository.pravo("init ./... --approve").exits(0);
    let shared = repository.pravo(&format!("{APPLY} --no-stage")).exits(1);
    shared.says(&["db moves here from ../shop, which has stages, unlike this root"]);
    let staged = repository.pravo(&format!("{APPLY} --stage prod")).exits(1);
    staged.says(&["it is moving to ../data"]);
}

#[test]
fn a_module_call_moves_between_synced_projects_in_each_stage() {
    let repository = Sandbox::new();
    let pravo = |line: &str| -> pravo_tests::support::sandbox::Ran {
        let mut command = repository.command(line);
        command
            .env("PRAVO_SYNC_TFSTATE", "true")
            .output()
            .unwrap()
            .into()
    };
    let call = "module \"db\" { source = \"../modules/db\" }\n";
    let web = "resource \"terraform_data\" \"web\" {}\n";
    let module = "resource \"terraform_data\" \"node\" { count = 2 }\n";
    repository.write("modules/db/main.tf", module);
    repository.write("shop/main.tf", format!("{call}{web}"));
    repository.write("data/main.tf", web);
    pravo("init ./... --approve").exits(0);
    for stage in ["dev", "prod"] {
        pravo(&format!(
            "state create --roots shop --roots data --stage {stage}"
        ))
        .exits(0);
        pravo(&format!("{APPLY} --stage {stage}")).exits(0);
    }

    repository.write("shop/main.tf", web);
    repository.write("data/main.tf", format!("{call}{web}"));
    let setting = r#"$settings: moved_from: [{root: "../shop", from: "module.db"}]"#;
    repository.write(
        "data/moves.cue",
        format!("package data\n$terraform: {{}}\n{setting}\n"),
    );
    pravo("init ./... --approve").exits(0);
    for stage in ["dev", "prod"] {
        let tfstate = |root: &str| {
            let file = format!("{root}/terraform.tfstate.d/{stage}/terraform.tfstate");
            repository.read(&file).expect("the state is synced")
        };
        assert!(tfstate("shop").contains("module.db"));
        let applied = pravo(&format!("{APPLY} --stage {stage}")).exits(0);
        applied.prints(&["Plan: 0 to add, 0 to change, 0 to destroy. Roots: 2 with changes."]);
        assert!(tfstate("data").contains("module.db") && !tfstate("shop").contains("module.db"));
        pravo(&format!("plan ./... --stage {stage} --detailed-exitcode")).exits(0);
    }
}

#[test]
fn the_same_apply_finishes_a_move_after_a_kill_at_any_write() {
    kill_and_repeat(APPLY);
}

#[test]
fn the_same_saved_plan_finishes_a_move_after_a_kill_at_any_write() {
    kill_and_repeat("apply all.plan");
}

/// Kills `command` later and later, until the move has been made before the kill.
fn kill_and_repeat(command: &str) {
    let repository = split();
    let id = id_of(&repository, "shop", "store.main");
    repository.pravo("plan ./... --out all.plan").exits(0);
    let states = ["shop", "data"].map(|root| repository.path().join(root).join("pravo.state"));
    let backup = Sandbox::new();
    copy_contents(repository.path(), backup.path());

    for writes in 1.. {
        kill_after_writes(repository.command(command), &states, writes);
        let source = repository.pravo("-C shop state list");
        println!("after {writes} writes: {source:?}");

        let together = repository.pravo("plan ./...").exits(0);
        let alone = ["shop", "data"].map(|root| repository.pravo(&format!("-C {root} plan")));
        for plan in alone.iter().chain([&together]) {
            let mut offers = ["will be created", "will be destroyed"].into_iter();
            assert!(!offers.any(|offer| plan.stdout.contains(offer)), "{plan:?}");
        }

        let repeated = repository.pravo(command);
        let was_complete = repeated.stderr.contains("already applied");
        assert!(repeated.code == 0 || was_complete, "{repeated:?}");
        assert_moved(&repository, &id);
        if source.stdout == "web\n" {
            return;
        }
        std::fs::remove_dir_all(repository.path()).expect("the repository can be removed");
        copy_contents(backup.path(), repository.path());
    }
}
