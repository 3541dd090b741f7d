//! pravo keeps Terraform's state current, and the real Terraform takes turns with it.

mod adoption;
mod choice;
mod colleagues;
mod compatibility;
mod console;
mod early_values;
mod enabled;
mod encryption;
mod files;
mod generation;
mod jobs;
mod local_history;
mod missing;
mod prompts;
mod reading;
mod recovery;
mod refresh;
mod renames;
mod saved;
mod team;
mod turns;
mod twin;
mod unread;
mod upgrades;
mod writes;

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Child;

use pravo_tests::support::services::Postgres;

use super::*;

const SYNC: &str = "state sync-tfstate";
const CODE: &str = r#"
variable "names" { type = set(string) }
variable "fails" { default = false }
resource "terraform_data" "all" {
  for_each = var.names
  input    = toset([each.key])
}
resource "terraform_data" "last" {
  input = values(terraform_data.all)[*].id
  lifecycle {
    precondition {
      condition     = !var.fails || length(join("", values(terraform_data.all)[*].id)) == 0
      error_message = "on request"
    }
  }
}
output "names" { value = join(",", var.names) }
"#;

/// Lets `holder`, which asks for approval, apply while `waiter` waits for its lock. Both must succeed.
fn approve_while_another_waits(mut holder: Child, mut waiter: Child) {
    std::thread::sleep(std::time::Duration::from_secs(2));
    assert_eq!(waiter.try_wait().unwrap(), None);
    writeln!(holder.stdin.as_mut().unwrap(), "yes").unwrap();
    assert!(holder.wait_with_output().unwrap().status.success());
    assert!(waiter.wait_with_output().unwrap().status.success());
}

/// The options of an apply that waits for a lock.
fn waiting(letters: &str) -> String {
    format!("-auto-approve -lock-timeout=5m {}", names(letters))
}

/// The ID of the lock that an error or a warning names.
fn lock_id(message: &str) -> &str {
    let (_, rest) = message.split_once("(lock ").unwrap();
    rest.split_once(')').unwrap().0
}

fn project(kind: &str, settings: &str) -> String {
    format!("terraform {{\nbackend \"{kind}\" {{\n{settings}\n}}\n}}\n{CODE}")
}

fn names(letters: &str) -> String {
    let all = Vec::from_iter(letters.chars().map(|letter| format!("\"{letter}\"")));
    format!("-var 'names=[{}]'", all.join(","))
}

impl Checkout {
    /// Starts an apply with these options. `program` may begin with variables.
    fn start_apply(&self, program: &str, options: &str) -> Child {
        let mut shell = Command::new("sh");
        shell.args([
            "-c",
            &format!("exec env {program} apply -no-color {options}"),
        ]);
        shell.current_dir(self.0.path()).envs(environment());
        shell.envs([
            ("CHECKPOINT_DISABLE", "1"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ]);
        shell.stdin(Stdio::piped()).stdout(Stdio::piped());
        shell.spawn().unwrap()
    }

    /// Starts an apply, and waits until it asks for approval, by when it holds the locks.
    fn asking(&self, program: &str, letters: &str) -> Child {
        let mut child = self.start_apply(program, &names(letters));
        let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().starts_with("Plan:")));
        child
    }
}

#[test]
fn a_block_cannot_move_to_cue_while_terraform_is_kept_current() {
    let checkout =
        Checkout::with("resource \"random_pet\" \"a\" {}\nresource \"random_pet\" \"b\" {}");
    checkout.ok("init");
    checkout.ok(APPLY);
    checkout.0.pravo(SYNC).exits(0);
    checkout
        .0
        .write("main.tf", "resource \"random_pet\" \"b\" {}");
    checkout.0.write(
        "main.cue",
        "package demo\nimport \"pravo.dev/providers/hashicorp/random\"\n$terraform: {}\n$random: random.#Provider\n\
         random_pet: a: $random.#Resource.random_pet",
    );
    checkout
        .0
        .pravo("plan")
        .exits(1)
        .says(&["random_pet.a is declared in CUE", "--off"]);
}

/// A project that began in pravo, with one object.
fn synced() -> Checkout {
    let checkout = Checkout::with(CODE);
    checkout
        .shell(&format!(
            "PRAVO_SYNC_TFSTATE=true bin/terraform {APPLY} {}",
            names("a")
        ))
        .exits(0);
    checkout
}

fn terraforms(checkout: &Checkout) -> String {
    checkout.0.read("terraform.tfstate").unwrap()
}

#[test]
fn a_sync_does_not_make_the_outputs_look_outdated() {
    assert_eq!(synced().0.pravo("output names").exits(0).stderr, "");
}

#[test]
fn a_deleted_workspace_is_gone_although_it_was_synced() {
    let checkout = Checkout::with("");
    checkout.ok("workspace new dev");
    checkout
        .shell(&format!("PRAVO_SYNC_TFSTATE=true bin/terraform {APPLY}"))
        .exits(0);
    checkout.ok("workspace select default");
    checkout.ok("workspace delete dev");
    assert_eq!(checkout.ok("workspace list").trim(), "* default");

    let refused = checkout.0.pravo("apply --stage dev --auto-approve");
    refused.exits(1).says(&["no such workspace"]);
}

#[test]
fn a_restored_version_is_not_overwritten_whatever_its_serial() {
    for later_writes in 0..3 {
        let checkout = synced();
        let mut backup: serde_json::Value = terraforms(&checkout).parse().unwrap();
        backup["serial"] = (backup["serial"].as_u64().unwrap() + later_writes).into();
        checkout.ok("state rm terraform_data.all");
        checkout.0.write("terraform.tfstate", backup.to_string());
        let apply = format!("{APPLY} {}", names("a"));
        checkout.refuses(&apply, "the Terraform state terraform.tfstate has");
        assert_eq!(terraforms(&checkout), backup.to_string());
        checkout.ok(MIGRATE);
        checkout.ok(&format!("{IS_CURRENT} {}", names("a")));
    }
}

#[test]
fn each_overwritten_state_has_its_own_copy() {
    let checkout = synced();
    let original = terraforms(&checkout);
    for name in ["one", "other"] {
        let edited = original.replace(r#""name": "last""#, &format!(r#""name": "{name}""#));
        checkout.0.write("terraform.tfstate", edited);
        checkout.0.pravo(&format!("{SYNC} --off")).exits(0);
        let dropped = format!("keeps them: terraform_data.{name}.");
        checkout.0.pravo(SYNC).exits(0).says(&[&dropped]);
        let copies = checkout.shell("cat terraform.tfstate.pravo-serial-*");
        copies.prints(&[&format!(r#""name": "{name}""#)]);
    }
}

#[test]
fn the_same_serial_may_have_another_spelling_but_no_other_value() {
    let checkout = Checkout::with(r#"resource "random_pet" "a" {}"#);
    checkout.ok("init");
    checkout.ok(APPLY);
    checkout.0.pravo(SYNC).exits(0);
    let mut state: serde_json::Value = terraforms(&checkout).parse().unwrap();
    state["terraform_version"] = "1.11.4".into();
    for (keepers, code) in [("{}", 0), (r#"{"a": ""}"#, 1)] {
        state["resources"][0]["instances"][0]["attributes"]["keepers"] = keepers.parse().unwrap();
        checkout.0.write("terraform.tfstate", state.to_string());
        checkout.linked("plan").exits(code);
    }
}

#[test]
fn a_killed_apply_has_written_what_it_had_finished() {
    let checkout = synced();
    checkout.0.write(
        "slow.tf",
        r#"resource "time_sleep" "slow" { create_duration = "1h" }"#,
    );
    checkout.ok("init");
    let mut apply = checkout.asking("bin/terraform", "ab");
    writeln!(apply.stdin.as_mut().unwrap(), "yes").unwrap();
    while !terraforms(&checkout).contains(r#""index_key": "b""#) {
        assert_eq!(apply.try_wait().unwrap(), None);
        std::thread::sleep(std::time::Duration::from_millis(100));
    }
    apply.kill().unwrap();
    apply.wait().unwrap();
    checkout.0.pravo(SYNC).exits(0);
}

#[test]
fn a_shared_state_logs_in_with_the_connection_string() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    let checkout =
        Checkout::with("terraform {\nbackend \"pg\" {}\n}\nresource \"terraform_data\" \"a\" {}");
    let script = format!(
        "export PG_CONN_STR='postgres://pravo:test@127.0.0.1:{}/postgres?sslmode=disable'
         terraform init && terraform apply -auto-approve && pravo init &&
         pravo state import-tfstate && pravo state share && pravo apply --auto-approve",
        postgres.port
    );
    checkout.shell(&script).exits(0);
    assert!(!checkout.0.read("state.cue").unwrap().contains('@'));
}

#[test]
fn a_write_that_was_cut_short_is_completed() {
    let checkout = synced();
    let whole = terraforms(&checkout);
    checkout.0.write("terraform.tfstate.pravo-next", &whole);
    checkout.0.write("terraform.tfstate", &whole[..100]);
    checkout.0.pravo(SYNC).exits(0);
    assert_eq!(terraforms(&checkout), whole);
}

#[test]
fn an_older_copy_of_the_store_follows_terraforms_state() {
    let checkout = synced();
    checkout.shell("cp pravo.state older").exits(0);
    checkout.ok(&format!("{APPLY} {}", names("ab")));
    let mut state: serde_json::Value = terraforms(&checkout).parse().unwrap();
    state["serial"] = (state["serial"].as_u64().unwrap() + 1).into();
    checkout.0.write("terraform.tfstate", state.to_string());
    checkout.ok(&format!("{APPLY} {}", names("abc")));

    let newest = terraforms(&checkout);
    checkout.shell("cp older pravo.state").exits(0);
    checkout.0.pravo(SYNC).exits(0);
    checkout.ok(&format!("{IS_CURRENT} {}", names("abc")));
    assert_eq!(terraforms(&checkout), newest);
}

#[test]
fn what_terraform_could_not_manage_is_refused_by_name() {
    let checkout = synced();
    checkout.0.write(
        "pet.cue",
        "import \"pravo.dev/providers/hashicorp/random\"\n$terraform: {}\n$random: random.#Provider\n\
         pet: $random.#Resource.random_pet",
    );
    checkout.0.pravo("init").exits(0);
    checkout.refuses(&format!("{APPLY} {}", names("a")), "pet is declared in CUE");
    checkout.0.pravo(&format!("{SYNC} --off")).exits(0);
    assert!(!terraforms(&checkout).contains("+pravo"));
    checkout.ok(&format!("{APPLY} {}", names("a")));
    checkout
        .0
        .pravo(SYNC)
        .exits(1)
        .says(&["pet cannot be exported"]);

    let encrypted = Checkout::with(CODE);
    let keys = r#"$settings: state: encryption: keys: [{command: ["echo", "a key of the team"]}]"#;
    encrypted
        .0
        .write("state.cue", format!("$terraform: {{}}\n{keys}"));
    encrypted
        .0
        .pravo(SYNC)
        .exits(1)
        .says(&["$settings.state has encryption"]);

    let other = Checkout::with(&project("consul", "path = \"state\""));
    other.0.pravo("state create").exits(0);
    other
        .0
        .pravo(SYNC)
        .exits(1)
        .says(&["the lock of the backend consul"]);
}

#[test]
fn an_export_needs_neither_variables_nor_code_that_evaluates() {
    let checkout = Checkout::with(CODE);
    checkout.ok(&format!("{APPLY} {}", names("a")));
    let evaluated = checkout
        .shell(r#"TF_VAR_names='["a"]' bin/terraform state pull"#)
        .exits(0)
        .stdout;
    assert_eq!(checkout.ok("state pull"), evaluated);
    checkout.0.write(
        "broken.tf",
        r#"output "broken" { value = local.missing[file("missing")] }"#,
    );
    assert_eq!(checkout.ok("state pull"), evaluated);
}
