//! pravo keeps Terraform's state current, and the real Terraform takes turns with it.

mod adoption;
mod choice;
mod colleagues;
mod compatibility;
mod console;
mod enabled;
mod encryption;
mod files;
mod generation;
mod jobs;
mod missing;
mod prompts;
mod reading;
mod recovery;
mod refresh;
mod renames;
mod saved;
mod team;
mod twin;
mod unread;
mod upgrades;
mod writes;

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Child;

use pravo_tests::support::moto::placeholder;
use pravo_tests::support::parts::program;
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

fn project(kind: &str, settings: &str) -> String {
    format!("terraform {{\nbackend \"{kind}\" {{\n{settings}\n}}\n}}\n{CODE}")
}

fn names(letters: &str) -> String {
    let all = Vec::from_iter(letters.chars().map(|letter| format!("\"{letter}\"")));
    format!("-var 'names=[{}]'", all.join(","))
}

impl Checkout {
    /// Starts an apply, and waits until it asks for approval, by when it holds the locks.
    fn asking(&self, program: &str, letters: &str) -> Child {
        let mut shell = Command::new("sh");
        shell.args([
            "-c",
            &format!("exec {program} apply -no-color {}", names(letters)),
        ]);
        shell.current_dir(self.0.path()).envs(environment());
        shell.envs([
            ("CHECKPOINT_DISABLE", "1"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ]);
        let mut child = shell
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().starts_with("Plan:")));
        child
    }
}

fn take_turns(kind: &str, settings: &str) {
    if program("terraform").is_none() {
        return;
    }
    let [ours, theirs] = [(); 2].map(|()| Checkout::with(&project(kind, settings)));
    let terraform =
        |line: &str, letters| theirs.shell(&format!("terraform {line} {}", names(letters)));
    let pravo = |line: &str, letters| ours.linked(&format!("{line} {}", names(letters)));
    theirs.shell("terraform init").exits(0);
    terraform(APPLY, "a").exits(0);
    ours.linked(MIGRATE).exits(0).says(&[SYNC]);
    ours.0.pravo(SYNC).exits(0).says(&[".pravo-serial-"]);
    terraform(IS_CURRENT, "a").exits(0);

    pravo(APPLY, "ab").exits(0);
    terraform(IS_CURRENT, "ab").exits(0);
    // This raises the serial, and changes nothing.
    terraform(APPLY, "ab").exits(0);
    pravo(IS_CURRENT, "ab").exits(0);
    terraform(APPLY, "bc")
        .exits(0)
        .prints(&["1 added, 1 changed, 1 destroyed"]);
    pravo(IS_CURRENT, "bc").exits(0);
    terraform("plan -out=saved", "bc").exits(0);
    ours.ok(MIGRATE);
    theirs.shell("terraform apply saved").exits(0);
    pravo(IS_CURRENT, "bc").exits(0);

    // A failed apply, and a command without variables.
    pravo(&format!("{APPLY} -var fails=true"), "bcd")
        .exits(1)
        .says(&["on request"]);
    ours.ok("state mv 'terraform_data.all[\"b\"]' 'terraform_data.all[\"e\"]'");
    let listed = theirs.shell("terraform state list").exits(0).stdout;
    assert_eq!(listed, ours.ok("state list"));
    assert!(
        listed.contains("\"d\"") && listed.contains("\"e\""),
        "{listed}"
    );
    pravo(APPLY, "cde").exits(0);
    terraform(IS_CURRENT, "cde").exits(0);

    // Each waits for the other's lock.
    let mut asking = theirs.asking("terraform", "c");
    pravo(APPLY, "d")
        .exits(1)
        .says(&["the Terraform state", "is locked by"]);
    if kind == "s3" {
        let planned = pravo("plan", "d").exits(0).says(&["is locked by"]).stderr;
        asking.kill().unwrap();
        let id = planned
            .split("(lock ")
            .nth(1)
            .unwrap()
            .split(')')
            .next()
            .unwrap();
        ours.linked("force-unlock -force other").exits(1);
        ours.ok(&format!("force-unlock -force {id}"));
        terraform(IS_CURRENT, "cde").exits(0);
    }
    drop(asking.stdin.take());
    asking.wait_with_output().unwrap();
    let mut asking = ours.asking("bin/terraform", "c");
    terraform(APPLY, "d")
        .exits(1)
        .says(&["Error acquiring the state lock"]);
    asking.kill().unwrap();
    asking.wait().unwrap();
    ours.0.pravo("state lock --break");
    pravo(APPLY, "c").exits(0);
    terraform(IS_CURRENT, "c").exits(0);

    let before = theirs.shell("terraform output").exits(0).stdout;
    ours.0.pravo(&format!("{SYNC} --off")).exits(0);
    pravo(APPLY, "f").exits(0);
    assert_eq!(theirs.shell("terraform output").exits(0).stdout, before);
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

#[test]
fn in_a_file() {
    let shared = Sandbox::new();
    take_turns(
        "local",
        &format!("path = \"{}/state\"", shared.path().display()),
    );
}

#[test]
fn in_a_bucket_with_a_lock_file() {
    let Some(moto) = Server::moto() else { return };
    take_turns(
        "s3",
        &format!("{}key = \"state\"\nuse_lockfile = true", bucket(&moto)),
    );
}

#[test]
fn in_a_bucket_with_a_lock_table() {
    let Some(moto) = Server::moto() else { return };
    let headers = format!(
        "Authorization: {}\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Target: DynamoDB_20120810.CreateTable",
        placeholder("us-east-1/dynamodb")
    );
    let table = r#"{"TableName": "locks", "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "LockID", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "LockID", "AttributeType": "S"}]}"#;
    assert_eq!(moto.request("POST", "/", &headers, table).0, 200);
    let endpoints = format!("endpoints = {{ dynamodb = \"{}\",", moto.url());
    let settings = bucket(&moto).replace("endpoints = {", &endpoints);
    take_turns(
        "s3",
        &format!("{settings}key = \"state\"\ndynamodb_table = \"locks\""),
    );
}

#[test]
fn in_a_database() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    let url = format!(
        "postgres://pravo:test@127.0.0.1:{}/postgres?sslmode=disable",
        postgres.port
    );
    take_turns("pg", &format!("conn_str = \"{url}\""));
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
