//! Backends that cannot hold pravo's history: `http`, and buckets without conditional writes.

use std::io::{BufRead as _, BufReader, Write as _};

use pravo_tests::support::backends::BackendServer;
use pravo_tests::support::parts::{Server, program};
use pravo_tests::support::sandbox::{Ran, repository};

use super::{CODE, approve_while_another_waits, lock_id, names, project, waiting};
use crate::terraform_mode::{APPLY, Checkout, IS_CURRENT, MIGRATE, bucket};

const IS_LOCAL: &str = "pravo's history is local to this checkout";

/// A resource that takes the state beyond the size that the server for `http` accepts.
const TOO_LARGE: &str = r#"resource "terraform_data" "large" {
  input = join("", [for _ in range(1000) : "${"sword"}fish"])
}"#;

/// A checkout, and the start of the commands that run in it.
struct Machine {
    checkout: Checkout,
    program: String,
}

impl Machine {
    fn run(&self, line: &str) -> Ran {
        self.checkout.shell(&format!("{} {line}", self.program))
    }

    fn run_with(&self, line: &str, letters: &str) -> Ran {
        self.run(&format!("{line} {}", names(letters)))
    }

    #[track_caller]
    fn apply(&self, letters: &str) -> Ran {
        self.run_with(APPLY, letters).exits(0)
    }

    #[track_caller]
    fn assert_current(&self, letters: &str) {
        self.run_with(IS_CURRENT, letters).exits(0);
    }
}

/// A project, and the server of its backend.
struct Project {
    server: Server,
    code: String,
    variables: String,
}

impl Project {
    fn in_gitlab() -> Option<Self> {
        program("terraform")?;
        let gitlab = BackendServer::gitlab()?;
        Some(Self {
            code: project(gitlab.kind, &gitlab.settings),
            variables: gitlab.variables,
            server: gitlab.server,
        })
    }

    /// `name` is one of the buckets that `mock_aws.py` describes.
    fn in_bucket(name: &str) -> Option<Self> {
        program("terraform")?;
        let server = Server::adjusted_moto()?;
        let created = server.request("PUT", &format!("/{name}"), "Accept: */*", "");
        assert_eq!(created.0, 200);
        let settings = bucket(&server).replace("states", name);
        Some(Self {
            server,
            code: project("s3", &format!("{settings}key = \"state\"")),
            variables: String::new(),
        })
    }

    fn checkout(&self, program: &str) -> Machine {
        Machine {
            checkout: Checkout::with(&self.code),
            program: format!("{} {program}", self.variables),
        }
    }

    fn with_terraform(&self) -> Machine {
        let machine = self.checkout("terraform");
        machine.run("init").exits(0);
        machine
    }

    fn with_pravo(&self) -> Machine {
        let machine = self.checkout("PRAVO_SYNC_TFSTATE=true bin/terraform");
        machine.run("init").exits(0);
        machine
    }

    /// Sends a request for the state in GitLab, and returns the body of the response.
    fn request(&self, method: &str, body: &str) -> String {
        let login = "Authorization: Basic am9iOnRva2Vu";
        let (status, body) = self.server.request(method, "/shop", login, body);
        assert_eq!(status, 200);
        body
    }
}

/// Two machines with pravo and one with Terraform change the state in turn, so that each history is
/// missing at first, and then out of date.
fn take_turns(project: &Project) {
    let terraform = project.with_terraform();
    terraform.apply("a");
    let first = project.with_pravo();
    first.apply("ab").prints(&["1 added, 1 changed"]);
    terraform.assert_current("ab");

    let second = project.with_pravo();
    second.assert_current("ab");
    second
        .apply("bc")
        .prints(&["1 added, 1 changed, 1 destroyed"]);
    terraform.apply("bcd");
    first.assert_current("bcd");
    first.run("output -raw names").prints(&["b,c,d"]);

    first.run("state rm terraform_data.last").exits(0);
    second
        .apply("bcd")
        .prints(&["1 added, 0 changed, 0 destroyed"]);
    terraform.assert_current("bcd");
    first.run_with("destroy -auto-approve", "bcd").exits(0);
    assert_eq!(terraform.run("state list").exits(0).stdout, "");
    second
        .apply("a")
        .prints(&["2 added, 0 changed, 0 destroyed"]);
}

/// Plans are saved on one machine, and applied on others.
fn hand_over_plans(project: &Project) {
    let terraform = project.with_terraform();
    terraform.apply("a");
    let experienced = project.with_pravo();
    experienced.apply("ab");

    let save_plan = |letters, applier: &Machine| {
        let planner = project.with_pravo();
        planner.run_with("plan -out=saved", letters).exits(0);
        let saved = planner.checkout.0.path().join("saved");
        std::fs::copy(saved, applier.checkout.0.path().join("saved")).unwrap();
    };
    for (letters, applier) in [("abc", &project.with_pravo()), ("bc", &experienced)] {
        save_plan(letters, applier);
        applier.run("show saved").exits(0);
        applier.run("apply saved").exits(0);
        terraform.assert_current(letters);
        applier.run("apply saved").exits(1).says(&["stale"]);
    }

    let applier = project.with_pravo();
    save_plan("c", &applier);
    terraform.run("taint terraform_data.last").exits(0);
    terraform.run("untaint terraform_data.last").exits(0);
    applier.run("apply saved").exits(1).says(&["stale"]);
    terraform.assert_current("bc");
}

#[test]
fn machines_take_turns_in_gitlab() {
    if let Some(project) = Project::in_gitlab() {
        take_turns(&project);
    }
}

#[test]
fn machines_take_turns_in_a_bucket_without_conditions() {
    for name in ["refusing", "ignoring"] {
        if let Some(project) = Project::in_bucket(name) {
            take_turns(&project);
        }
    }
}

#[test]
fn a_saved_plan_works_on_another_machine_until_the_serial_changes() {
    let projects = [Project::in_gitlab(), Project::in_bucket("refusing")];
    projects.iter().flatten().for_each(hand_over_plans);
}

#[test]
fn the_first_plan_for_a_bucket_without_conditions_works_on_another_machine() {
    let Some(project) = Project::in_bucket("refusing") else {
        return;
    };
    let terraform = project.with_terraform();
    terraform.apply("a");
    let planner = project.with_pravo();
    planner.run_with("plan -out=saved", "ab").exits(0);

    let saved = planner.checkout.0.path().join("saved");
    let applied = project
        .with_pravo()
        .run(&format!("apply {}", saved.display()));
    applied.exits(0).says(&[IS_LOCAL]);
    terraform.assert_current("ab");
}

#[test]
fn init_says_once_that_the_history_is_local() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let machine = project.checkout("PRAVO_SYNC_TFSTATE=true bin/terraform");
    machine.run("init").exits(0).says(&[IS_LOCAL]);
    for ran in [machine.apply("a"), machine.run("init").exits(0)] {
        assert!(!ran.stderr.contains(IS_LOCAL), "{}", ran.stderr);
    }
    project.with_terraform().assert_current("a");
}

#[test]
fn pravo_and_terraform_exclude_each_other_in_gitlab() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let terraform = project.with_terraform();
    let pravo = project.with_pravo();
    for (holder, waiter) in [(&terraform, &pravo), (&pravo, &terraform)] {
        let asking = holder.checkout.asking(&holder.program, "a");
        waiter.run_with(APPLY, "b").exits(1).says(&["lock"]);
        let waiting = waiter.checkout.start_apply(&waiter.program, &waiting("b"));
        approve_while_another_waits(asking, waiting);
        holder.assert_current("b");
    }

    // As with Terraform, the lock of a killed run stays until somebody releases it.
    let mut killed = pravo.checkout.asking(&pravo.program, "c");
    killed.kill().unwrap();
    killed.wait().unwrap();
    let other = project.with_pravo();
    let refused = other.run_with(APPLY, "d").exits(1).stderr;
    other.run("force-unlock -force other").exits(1);
    let id = lock_id(&refused);
    other.run(&format!("force-unlock -force {id}")).exits(0);
    other.apply("d");
    pravo.apply("e");
    terraform.assert_current("e");
}

#[test]
fn a_restored_state_is_followed() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let pravo = project.with_pravo();
    pravo.apply("a");
    let backup = project.request("GET", "");
    pravo.apply("ab");
    project.request("POST", &backup);

    pravo.assert_current("a");
    pravo
        .apply("ac")
        .prints(&["1 added, 1 changed, 0 destroyed"]);
    project.with_terraform().assert_current("ac");
}

#[test]
fn a_wrong_login_and_a_missing_setting_are_explained() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let expired = project.checkout("TF_HTTP_PASSWORD=old PRAVO_SYNC_TFSTATE=true bin/terraform");
    expired.run("init").exits(1).says(&["TF_HTTP_PASSWORD"]);
    expired
        .checkout
        .0
        .write("pravo.lock", "format = 8\nsync_tfstate = true\n");
    let by_lock_file = format!(
        "{} TF_HTTP_PASSWORD=old bin/terraform init",
        project.variables
    );
    expired
        .checkout
        .shell(&by_lock_file)
        .exits(1)
        .says(&["TF_HTTP_PASSWORD"]);

    let unsynced = project.checkout("bin/terraform");
    unsynced.run("init").exits(0);
    let refused = unsynced.run_with(APPLY, "a").exits(1);
    refused.says(&["PRAVO_SYNC_TFSTATE"]);
}

#[test]
fn an_old_history_does_not_hide_what_another_machine_has_affected() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let [first, second] = [(); 2].map(|()| project.with_pravo());
    first.apply("ab");
    second.apply("ab");
    second
        .run_with(
            &format!("{APPLY} -replace='terraform_data.all[\"a\"]' -target='terraform_data.all'"),
            "ab",
        )
        .exits(0);

    // The reader of the replaced object still has the old ID.
    first
        .run_with("plan", "ab")
        .prints(&["0 to add, 1 to change, 0 to destroy"]);
}

#[test]
fn a_stored_plan_that_carries_its_history_is_applied() {
    let Some(mut project) = Project::in_gitlab() else {
        return;
    };
    let fixture = repository().join("tests/fixtures/local-history");
    let read = |name| std::fs::read_to_string(fixture.join(name)).unwrap();
    project.request("POST", &read("terraform.tfstate"));
    project.code = read("main.tf");
    // The plan is for a fixed address, so the server acts as the proxy.
    let proxy = project.server.url();
    project.variables += &format!(" NO_PROXY= no_proxy= HTTP_PROXY={proxy} http_proxy={proxy}");

    let apply = format!("apply {}", fixture.join("saved.plan").display());
    let applied = project.with_pravo().run(&apply);
    applied.exits(0).prints(&["1 changed"]);
}

#[test]
fn a_state_moves_into_a_bucket_without_conditions() {
    for name in ["refusing", "ignoring"] {
        let Some(project) = Project::in_bucket(name) else {
            return;
        };
        let pravo = project.checkout("PRAVO_SYNC_TFSTATE=true bin/terraform");
        pravo.checkout.0.write("main.tf", CODE);
        pravo.apply("a");

        pravo.checkout.0.write("main.tf", &project.code);
        pravo.run(MIGRATE).exits(0);
        pravo
            .apply("ab")
            .prints(&["1 added, 1 changed, 0 destroyed"]);
        project.with_terraform().assert_current("ab");
    }
}

#[test]
fn the_lock_file_is_respected_in_a_bucket_that_would_overwrite_it() {
    let Some(mut project) = Project::in_bucket("ignoring") else {
        return;
    };
    project.code = project
        .code
        .replace("key = \"state\"", "key = \"state\"\nuse_lockfile = true");
    let terraform = project.with_terraform();
    let [first, second] = [(); 2].map(|()| project.with_pravo());
    for holder in [&terraform, &first] {
        let asking = holder.checkout.asking(&holder.program, "a");
        second.run_with(APPLY, "b").exits(1).says(&["is locked by"]);
        let waiting = second.checkout.start_apply(&second.program, &waiting("b"));
        approve_while_another_waits(asking, waiting);
    }

    // Terraform relies on the bucket, so it gets in. Its result must not be overwritten.
    let mut asking = first.checkout.asking(&first.program, "c");
    terraform.apply("d");
    writeln!(asking.stdin.as_mut().unwrap(), "yes").unwrap();
    assert!(!asking.wait_with_output().unwrap().status.success());
    terraform.assert_current("d");
}

#[test]
fn results_that_the_server_refuses_are_saved_as_terraform_saves_them() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let pravo = project.with_pravo();
    pravo.apply("a");
    pravo.checkout.0.write("large.tf", TOO_LARGE);
    pravo
        .run_with(APPLY, "ab")
        .exits(1)
        .says(&["errored.tfstate"]);

    let terraform = project.with_terraform();
    let errored = pravo.checkout.0.read("errored.tfstate").unwrap();
    terraform
        .checkout
        .0
        .write("errored.tfstate", errored.replace("swordfish", ""));
    terraform.run("state push errored.tfstate").exits(0);
    terraform
        .run("state list")
        .prints(&["terraform_data.large", "\"b\""]);
}

#[test]
fn force_unlock_writes_the_results_of_a_run_that_was_killed_in_this_checkout() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let pravo = project.checkout("PRAVO_SYNC_TFSTATE=true bin/terraform");
    let slow = r#"resource "time_sleep" "slow" {
        create_duration = "1h"
        depends_on      = [terraform_data.last]
    }"#;
    pravo.checkout.0.write("slow.tf", slow);
    pravo.run("init").exits(0);
    let mut killed = pravo.checkout.start_apply(&pravo.program, &waiting("a"));
    let mut lines = BufReader::new(killed.stdout.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("time_sleep.slow: Creating")));
    killed.kill().unwrap();
    killed.wait().unwrap();

    let refused = project.with_pravo().run_with(APPLY, "a").exits(1).stderr;
    pravo
        .run(&format!("force-unlock -force {}", lock_id(&refused)))
        .exits(0);
    let terraform = project.with_terraform();
    terraform.run("state list").prints(&["terraform_data.last"]);
}

#[test]
fn results_that_the_server_refuses_are_saved_with_the_states_encryption() {
    let Some(project) = Project::in_gitlab() else {
        return;
    };
    let encryption = r#"terraform {
        encryption {
            key_provider "pbkdf2" "team" { passphrase = "a passphrase for this test" }
            method "aes_gcm" "team" { keys = key_provider.pbkdf2.team }
            state { method = method.aes_gcm.team }
        }
    }"#;
    let pravo = project.checkout("PRAVO_SYNC_TFSTATE=true bin/terraform");
    pravo.checkout.0.write("encryption.tf", encryption);
    pravo.checkout.0.write("large.tf", TOO_LARGE);
    pravo.run("init").exits(0);
    pravo
        .run_with(APPLY, "a")
        .exits(1)
        .says(&["tofu state pull"]);

    let errored = pravo.checkout.0.read("errored.tfstate").unwrap();
    assert!(errored.contains("encrypted_data"));
    assert_eq!(pravo.checkout.shell("grep -rl swordfish .").stdout, "");
}
