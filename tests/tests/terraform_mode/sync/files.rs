//! Terraform's files are left as Terraform would leave them, and a store never blocks its key.

use pravo_tests::support::parts::Server;
use pravo_tests::support::services::Postgres;

use super::team::{STATE, Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT, MIGRATE, bucket};

pub(super) fn connection(postgres: &Postgres) -> String {
    let port = postgres.port;
    format!("conn_str = \"postgres://pravo:test@127.0.0.1:{port}/postgres?sslmode=disable\"")
}

/// Runs a test with each backend, its common settings, and the setting that selects a state.
fn in_each_backend(test: impl Fn(&str, &str, &str)) {
    test("local", "", "path");
    if let Some(moto) = Server::moto() {
        test(
            "s3",
            &format!("{}use_lockfile = true", bucket(&moto)),
            "key",
        );
    }
    if let Some(postgres) = Postgres::start() {
        test("pg", &connection(&postgres), "schema_name");
    }
}

#[test]
fn states_and_backups_have_the_same_objects_and_modes_as_terraforms() {
    const SCRIPT: &str = r#"
        set -e; umask 002; export PRAVO_SYNC_TFSTATE=true
        run() {
          $program "$@" >&2; echo "$*"
          for file in $(find . -name '*.tfstate' -o -name '*.backup' | sort); do
            echo "$file $(ls -l $file | cut -c 1-10) $(grep -o '"managed"' $file | wc -l)"
          done
        }
        add() { echo "resource \"terraform_data\" \"$1\" {}" > $1.tf; run apply -auto-approve; }
        run init; add a; add b
        $program workspace new stage >&2; add c
        printf 'terraform {\nbackend "local" {\npath = "new.tfstate"\nworkspace_dir = "new"\n}\n}\n' > backend.tf
        run init -force-copy; add d
        rm -r .terraform; run init; add e
        rm backend.tf; run init -force-copy; add f
    "#;
    let [theirs, ours] = ["terraform", "bin/terraform"].map(|program| {
        let ran = Team::with("")?
            .checkout
            .shell(&format!("program={program}{SCRIPT}"));
        Some(ran.exits(0).stdout)
    });
    assert_eq!(ours, theirs);
}

#[test]
fn a_state_that_the_new_backend_names_too_is_not_emptied() {
    let Some(team) = Team::with(&object("db")) else {
        return;
    };
    team.join();
    let before = team.read(STATE);
    team.use_backend("local", "path = \"./terraform.tfstate\"");
    team.ours(MIGRATE).exits(0);
    assert_eq!(team.read(STATE), before);
}

#[test]
fn init_leaves_the_file_of_the_same_backend_alone() {
    const FILE: &str = ".terraform/terraform.tfstate";
    in_each_backend(|kind, settings, key| {
        for program in ["terraform", "tofu"] {
            let Some(team) = Team::using(program, &object("db")) else {
                return;
            };
            team.use_backend(kind, settings);
            let init = format!("init -backend-config={key}={program}");
            team.checkout.shell(&format!("{program} {init}")).exits(0);
            let before = team.read(FILE);
            for line in [&init, "init", APPLY] {
                team.ours(line).exits(0);
                assert_eq!(team.read(FILE), before);
            }
            team.checkout
                .shell(&format!("{program} {IS_CURRENT}"))
                .exits(0);
        }
    });
}

#[test]
fn a_second_init_replaces_no_file() {
    let Some(team) = Team::with(&object("db")) else {
        return;
    };
    team.use_backend("local", "path = \"state\"");
    let [first, second] = [(); 2].map(|()| {
        team.ours("init").exits(0);
        team.checkout.shell("ls -i .terraform").exits(0).stdout
    });
    assert_eq!(first, second);
}

#[test]
fn both_halves_of_a_split_state_go_on() {
    in_each_backend(|kind, settings, key| {
        let Some(team) = Team::with(&(object("one") + &object("two"))) else {
            return;
        };
        let select = |name| team.use_backend(kind, &format!("{settings}\n{key} = \"{name}\""));
        select("one");
        team.join();
        select("two");
        team.ours(MIGRATE).exits(0);
        for (half, other) in [("two", "one"), ("one", "two")] {
            select(half);
            team.write("main.tf", &object(half));
            team.ours("init -reconfigure").exits(0);
            team.ours(&format!("state rm terraform_data.{other}"))
                .exits(0);
            team.ours(IS_CURRENT).exits(0);
            team.colleague("init -reconfigure").exits(0);
            team.colleague(IS_CURRENT).exits(0);
        }
    });
}

#[test]
fn a_store_that_is_frozen_or_was_moved_by_hand_does_not_block_its_state() {
    let Some(team) = Team::with(&object("db")) else {
        return;
    };
    team.use_backend("local", "path = \"old/state\"");
    team.join();
    team.checkout
        .shell("pravo state move-to 'redb: path: \"elsewhere\"'")
        .exits(0);
    team.ours("init").exits(0);
    team.ours(IS_CURRENT).exits(0);

    team.checkout.shell("mv old new").exits(0);
    team.replace("backend.tf", "old", "new");
    team.ours("init -reconfigure").exits(0);
    team.ours(APPLY).exits(0).prints(&["0 added"]);
}

#[test]
fn the_store_of_a_local_state_that_terraform_has_moved_does_not_reach_a_new_stage() {
    let Some(team) = Team::with(&object("db")) else {
        return;
    };
    team.join();
    team.use_backend("local", "path = \"prod\"");
    team.colleague(MIGRATE).exits(0);
    team.ours("init").exits(0);
    team.ours(IS_CURRENT).exits(0);

    team.checkout.shell("rm -r .terraform").exits(0);
    team.replace("backend.tf", "prod", "dev");
    team.ours(MIGRATE).exits(0);
    team.ours(APPLY).exits(0).prints(&["1 added"]);
}
