//! Adopting the link takes one setting and `init`.

use std::process::Command;

use pravo_tests::support::parts::{Server, program, reserve_port};
use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value;

use super::team::{STATE, Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT, MIGRATE};

const CODE: &str = r#"
resource "terraform_data" "db" { input = "one" }
output "host" { value = terraform_data.db.output }
"#;

/// A project in a bucket whose server records its requests.
struct Watched {
    team: Team,
    _moto: Server,
    log: Sandbox,
}

impl Watched {
    fn start() -> Option<Self> {
        let (log, port) = (Sandbox::new(), reserve_port());
        let mut command = Command::new(program("moto_server")?);
        command
            .args(["-H", "127.0.0.1", "-p", &port.to_string()])
            .env("MOTO_ENABLE_RECORDING", "true")
            .env("MOTO_RECORDER_FILEPATH", log.path().join("requests"));
        let moto = Server::start(&mut command, port);
        let team = Team::in_bucket(&moto, CODE)?;
        Some(Self {
            team,
            _moto: moto,
            log,
        })
    }

    /// Runs `init`, `plan` and `output`, checks that they only read, and returns the outputs.
    #[track_caller]
    fn only_reads(&self, plan_code: i32) -> Value {
        self.log.write("requests", "");
        self.team.ours("init").exits(0);
        self.team.ours(IS_CURRENT).exits(plan_code);
        let outputs = self.team.ours("output -json").exits(0).stdout;

        let requests = self.log.read("requests").unwrap();
        assert!(!requests.is_empty());
        for request in serde_json::Deserializer::from_str(&requests).into_iter::<Value>() {
            let request = request.unwrap();
            let method = request["method"].as_str().unwrap();
            assert!(
                matches!(method, "GET" | "HEAD"),
                "{method} {}",
                request["url"]
            );
        }
        outputs.parse().unwrap()
    }
}

#[test]
fn planning_a_new_root_only_reads() {
    let Some(watched) = Watched::start() else {
        return;
    };
    assert!(watched.only_reads(2)["host"].is_null());
}

#[test]
fn planning_an_existing_root_only_reads() {
    let Some(watched) = Watched::start() else {
        return;
    };
    watched.team.colleague("init").exits(0);
    watched.team.colleague(APPLY).exits(0);
    assert_eq!(watched.only_reads(0)["host"]["value"], "one");
}

#[test]
fn planning_after_a_colleagues_apply_only_reads() {
    let Some(watched) = Watched::start() else {
        return;
    };
    let team = &watched.team;
    team.join();
    apply_another(team, "ours");
    team.replace("main.tf", "one", "two");
    team.colleague(APPLY).exits(0);
    assert_eq!(watched.only_reads(0)["host"]["value"], "two");
}

/// We add an object, and the colleague finds it in the state.
#[track_caller]
fn apply_another(team: &Team, name: &str) {
    team.write(&format!("{name}.tf"), &object(name));
    team.ours(APPLY)
        .exits(0)
        .prints(&["1 added, 0 changed, 0 destroyed"]);
    team.colleague(IS_CURRENT).exits(0);
}

#[test]
fn a_new_workspace_of_a_synced_root_is_synced_without_the_variable() {
    let Some(moto) = Server::moto() else { return };
    for team in [Team::with(CODE), Team::in_bucket(&moto, CODE)]
        .into_iter()
        .flatten()
    {
        team.join();
        apply_another(&team, "ours");
        for line in ["workspace new preview", APPLY] {
            team.ours_without_the_variable(line).exits(0);
        }
        team.colleague("workspace select preview").exits(0);
        team.colleague(IS_CURRENT).exits(0);
    }
}

fn follow_to_a_new_key(init: &str) {
    let Some(moto) = Server::moto() else { return };
    let Some(team) = Team::in_bucket(&moto, CODE) else {
        return;
    };
    team.join();
    apply_another(&team, "before");
    team.replace("backend.tf", "key = \"state\"", "key = \"moved\"");
    team.colleague(MIGRATE).exits(0);
    // From here on, the state at the old key is outdated.
    team.replace("main.tf", "one", "two");
    team.colleague(APPLY).exits(0);

    team.ours(init).exits(0);
    team.ours(IS_CURRENT).exits(0);
    apply_another(&team, "after");
}

#[test]
fn migrating_follows_a_colleague_to_a_new_key() {
    follow_to_a_new_key(MIGRATE);
}

#[test]
fn reconfiguring_follows_a_colleague_to_a_new_key() {
    follow_to_a_new_key("init -reconfigure");
}

#[test]
fn a_second_checkout_works_with_a_copy_of_a_local_state() {
    let Some((first, second)) = Team::with(CODE).zip(Team::with(CODE)) else {
        return;
    };
    first.join();
    apply_another(&first, "first");
    for name in ["first.tf", STATE] {
        second.write(name, &first.read(name));
    }
    second.ours("init").exits(0);
    second.ours(IS_CURRENT).exits(0);
    apply_another(&second, "second");

    for name in ["second.tf", STATE] {
        first.write(name, &second.read(name));
    }
    apply_another(&first, "third");
}
