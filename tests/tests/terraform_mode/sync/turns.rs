//! pravo and the real Terraform take turns on each backend that has room for pravo's history.

use pravo_tests::support::backends::BackendServer;
use pravo_tests::support::moto::placeholder;
use pravo_tests::support::parts::{Server, program};
use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::services::Postgres;

use super::{SYNC, approve_while_another_waits, lock_id, names, project, waiting};
use crate::terraform_mode::{APPLY, Checkout, IS_CURRENT, MIGRATE, bucket};

fn take_turns(kind: &str, settings: &str, variables: &str) {
    if program("terraform").is_none() {
        return;
    }
    let [ours, theirs] = [(); 2].map(|()| Checkout::with(&project(kind, settings)));
    let real = format!("{variables} terraform");
    let link = format!("{variables} bin/terraform");
    let colleague = |line: &str| theirs.shell(&format!("{real} {line}"));
    let linked = |line: &str| ours.shell(&format!("{link} {line}"));
    let native = |line: &str| ours.shell(&format!("{variables} pravo {line}"));
    let terraform = |line: &str, letters| colleague(&format!("{line} {}", names(letters)));
    let pravo = |line: &str, letters| linked(&format!("{line} {}", names(letters)));

    colleague("init").exits(0);
    terraform(APPLY, "a").exits(0);
    linked(MIGRATE).exits(0).says(&[SYNC]);
    native(SYNC).exits(0).says(&[".pravo-serial-"]);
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
    linked(MIGRATE).exits(0);
    colleague("apply saved").exits(0);
    pravo(IS_CURRENT, "bc").exits(0);

    // A failed apply, and a command without variables.
    pravo(&format!("{APPLY} -var fails=true"), "bcd")
        .exits(1)
        .says(&["on request"]);
    linked("state mv 'terraform_data.all[\"b\"]' 'terraform_data.all[\"e\"]'").exits(0);
    let listed = colleague("state list").exits(0).stdout;
    assert_eq!(listed, linked("state list").exits(0).stdout);
    assert!(
        listed.contains("\"d\"") && listed.contains("\"e\""),
        "{listed}"
    );
    pravo(APPLY, "cde").exits(0);
    terraform(IS_CURRENT, "cde").exits(0);

    // Each waits for the other's lock.
    let holder = theirs.asking(&real, "cd");
    approve_while_another_waits(holder, ours.start_apply(&link, &waiting("de")));
    terraform(IS_CURRENT, "de").exits(0);
    let holder = ours.asking(&link, "cd");
    approve_while_another_waits(holder, theirs.start_apply(&real, &waiting("cde")));
    pravo(IS_CURRENT, "cde").exits(0);

    // Each is refused if it does not wait.
    let mut asking = theirs.asking(&real, "c");
    pravo(APPLY, "d")
        .exits(1)
        .says(&["the Terraform state", "is locked by"]);
    // The other locks end with the process that holds them.
    if !matches!(kind, "local" | "pg") {
        let planned = pravo("plan", "d").exits(0).says(&["is locked by"]).stderr;
        asking.kill().unwrap();
        let id = lock_id(&planned);
        linked("force-unlock -force other").exits(1);
        linked(&format!("force-unlock -force {id}")).exits(0);
        terraform(IS_CURRENT, "cde").exits(0);
    }
    drop(asking.stdin.take());
    asking.wait_with_output().unwrap();
    let mut asking = ours.asking(&link, "c");
    terraform(APPLY, "d")
        .exits(1)
        .says(&["Error acquiring the state lock"]);
    asking.kill().unwrap();
    asking.wait().unwrap();
    native("state lock --break");
    pravo(APPLY, "c").exits(0);
    terraform(IS_CURRENT, "c").exits(0);

    let before = colleague("output").exits(0).stdout;
    native(&format!("{SYNC} --off")).exits(0);
    pravo(APPLY, "f").exits(0);
    assert_eq!(colleague("output").exits(0).stdout, before);
}

#[test]
fn in_a_file() {
    let shared = Sandbox::new();
    take_turns(
        "local",
        &format!("path = \"{}/state\"", shared.path().display()),
        "",
    );
}

#[test]
fn in_a_bucket_with_a_lock_file() {
    let Some(moto) = Server::moto() else { return };
    take_turns(
        "s3",
        &format!("{}key = \"state\"\nuse_lockfile = true", bucket(&moto)),
        "",
    );
}

#[test]
fn in_a_bucket_with_a_lock_table() {
    let Some(moto) = Server::adjusted_moto() else {
        return;
    };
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
        "",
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
    take_turns("pg", &format!("conn_str = \"{url}\""), "");
}

#[test]
fn in_googles_storage() {
    if let Some(gcs) = BackendServer::gcs() {
        take_turns(gcs.kind, &gcs.settings, &gcs.variables);
    }
}

#[test]
fn in_azures_storage() {
    if let Some(azure) = BackendServer::azure() {
        take_turns(azure.kind, &azure.settings, &azure.variables);
    }
}
