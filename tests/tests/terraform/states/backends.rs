//! `pravo state import-tfstate` without a file, on states that Terraform has written to its
//! backends.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpListener};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_tests::support::moto::{create_role, placeholder};
use pravo_tests::support::parts::Server;
use pravo_tests::support::services::Postgres;
use serde_json::json;

use super::Project;

const RESOURCE: &str = "resource \"terraform_data\" \"a\" { input = terraform.workspace }\noutput \
                        \"id\" { value = terraform_data.a.id }\n";

fn with_backend(block: &str) -> Option<Project> {
    Project::new(&[
        ("main.tf", RESOURCE),
        ("backend.tf", &format!("terraform {{\n{block}\n}}\n")),
    ])
}

#[track_caller]
fn assert_imports(project: &Project, options: &str, place: &str) {
    project.pravo("init").exits(0);
    project
        .pravo(&format!("state import-tfstate {options}"))
        .exits(0)
        .says(&[
            &format!("Importing the Terraform state {place}, serial "),
            "1 imported",
        ]);
    project.prints(
        "output --raw id",
        &[&project.terraform("output -raw id").stdout],
    );
    project.prints("plan", &["No changes"]);
}

#[test]
fn the_local_backend_is_found_through_its_settings_and_the_workspace() {
    let Some(project) = with_backend("backend \"local\" { path = \"a.tfstate\" }") else {
        return;
    };
    project.terraform("init -backend-config=path=b.tfstate");
    project.terraform("apply -auto-approve");
    project.pravo("init").exits(0);
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["it has another value for path than the backend block"]);
    project
        .pravo("state import-tfstate -backend-config=path=c.tfstate")
        .exits(1)
        .says(&["there is no Terraform state at c.tfstate"]);
    project.sandbox.write(
        ".b.tfstate.lock.info",
        json!({"ID": "7", "Who": "ann@desk", "Created": "today"}).to_string(),
    );
    project.sandbox.write("b.hcl", "path = \"b.tfstate\"\n");
    project
        .pravo("state import-tfstate -backend-config=b.hcl")
        .exits(1)
        .says(&["b.tfstate is locked by ann@desk since today (lock 7)"]);

    project.edit("backend.tf", "path = \"a.tfstate\"", "");
    project.terraform("init -reconfigure");
    project.terraform("workspace new dev");
    project.terraform("apply -auto-approve");
    assert_imports(&project, "", "terraform.tfstate.d/dev/terraform.tfstate");
}

#[test]
fn other_backends_are_refused_by_name() {
    let Some(project) = with_backend("backend \"consul\" {}") else {
        return;
    };
    project.pravo("init").exits(0);
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["cannot use the backend consul", "terraform state pull"]);
}

#[test]
fn s3_is_read_with_a_role_and_both_kinds_of_lock() {
    let Some(moto) = Server::adjusted_moto() else {
        return;
    };
    let url = moto.url();
    let block = format!(
        r#"backend "s3" {{
  key            = "a b/c#1.tfstate"
  region         = "us-east-1"
  access_key     = "test"
  secret_key     = "test"
  use_path_style = true
  use_lockfile   = true
  dynamodb_table = "locks"
  endpoints      = {{ s3 = "{url}", sts = "{url}", iam = "{url}", dynamodb = "{url}" }}
  assume_role    = {{ role_arn = "arn:aws:iam::123456789012:role/state", duration = "1h" }}
}}"#
    );
    let Some(project) = with_backend(&block) else {
        return;
    };
    let s3 = |method, path: &str| {
        moto.request(
            method,
            path,
            &format!("Authorization: {}", placeholder("us-east-1/s3")),
            "",
        )
    };
    let dynamodb = |action: &str, body: serde_json::Value| {
        let headers = format!(
            "Authorization: {}\r\nX-Amz-Target: DynamoDB_20120810.{action}",
            placeholder("us-east-1/dynamodb")
        );
        assert_eq!(
            moto.request(
                "POST",
                "/",
                &format!("{headers}\r\nContent-Type: application/x-amz-json-1.0"),
                &body.to_string()
            )
            .0,
            200
        );
    };
    create_role(&moto, "state");
    s3("PUT", "/states");
    let (key, definition) = (
        json!({"AttributeName": "LockID", "KeyType": "HASH"}),
        json!({"AttributeName": "LockID", "AttributeType": "S"}),
    );
    dynamodb(
        "CreateTable",
        json!({"TableName": "locks", "KeySchema": [key], "AttributeDefinitions": [definition], "BillingMode": "PAY_PER_REQUEST"}),
    );
    project.terraform("init -backend-config=bucket=states");
    project.terraform("workspace new dev");
    project.terraform("apply -auto-approve");
    project.pravo("init").exits(0);

    let item = json!({"LockID": {"S": "states/env:/dev/a b/c#1.tfstate"}});
    dynamodb("PutItem", json!({"TableName": "locks", "Item": item}));
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["is locked by a run of Terraform"]);
    dynamodb("DeleteItem", json!({"TableName": "locks", "Key": item}));
    let lock_file = "/states/env:/dev/a%20b/c%231.tfstate.tflock";
    s3("PUT", lock_file);
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["is locked by a run of Terraform"]);
    s3("DELETE", lock_file);

    let before = s3("GET", "/states?list-type=2");
    assert_imports(
        &project,
        "",
        &format!("s3://states/env:/dev/a b/c#1.tfstate at {url}"),
    );
    assert_eq!(s3("GET", "/states?list-type=2"), before);
}

#[test]
fn postgres_is_read_by_a_role_that_cannot_write() {
    let Some(server) = Postgres::start() else {
        return;
    };
    let Some(project) = with_backend("backend \"pg\" { schema_name = \"Shop\" }") else {
        return;
    };
    let option = |user: &str| {
        format!(
            "-backend-config=conn_str=postgres://{user}:test@127.0.0.1:{}/postgres?sslmode=disable",
            server.port
        )
    };
    project.terraform(&format!("init {}", option("pravo")));
    project.terraform("workspace new dev");
    project.terraform("apply -auto-approve");
    server.sql(r#"create role reader login password 'test'; grant usage on schema "Shop" to reader; grant select on "Shop".states to reader"#);
    project.pravo("init").exits(0);

    // Terraform holds the lock while it waits for an answer.
    let mut command = Command::new("terraform");
    command
        .args(["apply", "-replace=terraform_data.a", "-input=true"])
        .current_dir(project.sandbox.path())
        .envs(project.variables.clone());
    let mut waiting = command
        .env_remove("TF_INPUT")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(waiting.stdout.take().unwrap())
        .lines()
        .map_while(Result::ok);
    assert!(lines.any(|line| line.contains("Only 'yes'")));
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["is locked by a run of Terraform"]);
    waiting.wait().unwrap();

    assert_imports(
        &project,
        &option("reader"),
        &format!("dev in 127.0.0.1:{}/postgres, schema Shop", server.port),
    );
}

/// An object's path, its further headers and its contents.
type Objects = Arc<Mutex<Vec<(&'static str, String, String)>>>;

/// Starts a server that answers nothing but downloads, and returns its URL.
fn serve(objects: Objects) -> String {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head: Vec<String> = BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let path = head[0]
                .strip_prefix("GET ")
                .expect("pravo only reads")
                .split(' ')
                .next()
                .unwrap()
                .replace("%2F", "/")
                .replace("%2E", ".");
            let found = objects
                .lock()
                .unwrap()
                .iter()
                .find(|(known, ..)| *known == path)
                .cloned();
            let (status, headers, body) = found
                .map_or((404, String::new(), String::new()), |(_, headers, body)| {
                    (200, headers, body)
                });
            let usual =
                "Connection: close\r\nETag: \"1\"\r\nLast-Modified: Sun, 27 Dec 2026 04:00:00 GMT";
            write!(
                stream,
                "HTTP/1.1 {status} X\r\n{usual}\r\n{headers}Content-Length: {}\r\n\r\n{body}",
                body.len()
            )
            .unwrap();
        }
    });
    url
}

/// The names of the objects and the forms of the locks are those that Terraform 1.11 leaves in
/// emulators of the two services.
#[test]
fn gcs_and_azurerm_are_only_downloaded_from() {
    let objects = Objects::default();
    let url = serve(objects.clone());
    let Some(mut project) = with_backend("") else {
        return;
    };
    project.terraform("apply -auto-approve");
    let (state, lock) = (
        project.sandbox.read("terraform.tfstate").unwrap(),
        json!({"ID": "7", "Who": "ann@desk", "Created": "today"}).to_string(),
    );
    project.variables.extend([
        ("AZURE_STORAGE_ENDPOINT", format!("{url}/account")),
        ("TF_WORKSPACE", "dev".to_owned()),
    ]);
    project.pravo("init").exits(0);

    let gcs = json!({"gcs": {"bucket": "states", "prefix": "shop", "access_token": "test", "storage_custom_endpoint": format!("{url}/storage/v1/")}});
    let azure = json!({"azurerm": {"storage_account_name": "account", "container_name": "states", "key": "shop", "access_key": "a2V5"}});
    let (object, blob) = ("/states/shop/dev.tfstate", "/account/states/shopenv:dev");
    let metadata = format!("x-ms-meta-terraformlockid: {}\r\n", STANDARD.encode(&lock));
    for (backend, path, lock, summary) in [
        (
            gcs,
            object,
            ("/states/shop/dev.tflock", String::new(), lock),
            "1 imported, 0",
        ),
        (
            azure,
            blob,
            (blob, metadata, state.clone()),
            "0 imported, 1",
        ),
    ] {
        project.sandbox.write(
            "backend.tf.json",
            json!({"terraform": {"backend": backend}}).to_string(),
        );
        *objects.lock().unwrap() = vec![lock, (path, String::new(), state.clone())];
        project
            .pravo("state import-tfstate")
            .exits(1)
            .says(&["is locked by ann@desk since today (lock 7)"]);
        objects.lock().unwrap().remove(0);
        project
            .pravo("state import-tfstate")
            .exits(0)
            .says(&[summary]);
    }
}
