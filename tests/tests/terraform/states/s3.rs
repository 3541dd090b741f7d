//! What pravo sends to the `s3` backend, and how it treats the digest in DynamoDB.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use pravo_state::{Logins, TerraformBackend, TerraformLock};
use pravo_tests::support::moto::{create_role, placeholder};
use pravo_tests::support::parts::Server;
use pravo_tests::support::sandbox::Sandbox;
use pravo_workspace::Environment;
use serde_json::{Value as Json, json};

/// The MD5 digests of `one` and `two`.
const ONE: &str = "f97c5d29941bfb1b2fdab0874906ab82";
const TWO: &str = "b8a9f715dbb64fd5c56e7783c6820a61";

/// A bucket and a table in moto, behind a relay that records the requests.
struct Cloud {
    moto: Server,
    url: String,
    sent: Arc<Mutex<String>>,
}

fn relay(mut client: TcpStream, port: u16, sent: &Mutex<String>) {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).unwrap();
    let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
    thread::spawn(move || std::io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both)));
    let mut buffer = [0; 8192];
    while let Ok(length @ 1..) = client.read(&mut buffer) {
        sent.lock()
            .unwrap()
            .push_str(&String::from_utf8_lossy(&buffer[..length]));
        let _ = server.write_all(&buffer[..length]);
    }
}

impl Cloud {
    fn start() -> Option<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let cloud = Self {
            moto: Server::moto()?,
            url: format!("http://{}", listener.local_addr().unwrap()),
            sent: Arc::default(),
        };
        let (port, sent) = (cloud.moto.port, cloud.sent.clone());
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let sent = sent.clone();
                thread::spawn(move || relay(client, port, &sent));
            }
        });
        cloud.s3("PUT", "", "");
        cloud.dynamodb(
            "CreateTable",
            json!({
                "BillingMode": "PAY_PER_REQUEST",
                "KeySchema": [{"AttributeName": "LockID", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "LockID", "AttributeType": "S"}],
            }),
        );
        Some(cloud)
    }

    fn s3(&self, method: &str, path: &str, body: &str) -> String {
        let header = format!("Authorization: {}", placeholder("us-east-1/s3"));
        self.moto
            .request(method, &format!("/states{path}"), &header, body)
            .1
    }

    fn dynamodb(&self, action: &str, mut body: Json) -> String {
        body["TableName"] = "locks".into();
        let headers = format!(
            "Authorization: {}\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Target: DynamoDB_20120810.{action}",
            placeholder("us-east-1/dynamodb")
        );
        self.moto
            .request("POST", "/", &headers, &body.to_string())
            .1
    }

    fn set_digest(&self, digest: &str) {
        let item = json!({"LockID": {"S": "states/k-md5"}, "Digest": {"S": digest}});
        self.dynamodb("PutItem", json!({"Item": item}));
    }

    fn open_with(
        &self,
        mut settings: Json,
        variables: &[(&str, &str)],
    ) -> (TerraformBackend, TerraformLock) {
        (settings["bucket"], settings["key"]) = ("states".into(), "k".into());
        let usual = [
            ("AWS_ENDPOINT_URL", self.url.as_str()),
            ("AWS_EC2_METADATA_DISABLED", "true"),
            ("AWS_ACCESS_KEY_ID", "test"),
            ("AWS_SECRET_ACCESS_KEY", "test"),
            ("HOME", "/nowhere"),
        ];
        let environment = Environment::from_iter(usual.iter().chain(variables).copied());
        let backend = TerraformBackend::new(
            "s3",
            settings.as_object().unwrap(),
            "default",
            &Logins::default(),
            &environment,
        )
        .unwrap();
        let lock = backend
            .lock_for(pravo_state::LockHolder::SharedState("id"), &environment)
            .unwrap();
        (backend, lock)
    }

    fn open(&self) -> (TerraformBackend, TerraformLock) {
        self.open_with(
            json!({"dynamodb_table": "locks", "use_lockfile": true}),
            &[],
        )
    }

    /// What was sent since the last call.
    fn sent(&self) -> String {
        std::mem::take(&mut self.sent.lock().unwrap())
    }
}

fn replace(lock: &TerraformLock, previous: Option<&str>, text: &str) -> bool {
    lock.replace_state(previous.map(str::to_owned), text.to_owned())
        .unwrap()
}

#[test]
fn a_lost_or_stale_state_is_refused() {
    let Some(cloud) = Cloud::start() else { return };
    let (backend, lock) = cloud.open();
    cloud.set_digest(TWO);
    let lost = backend.state().unwrap_err();
    assert!(
        lost.message.contains("missing") && lost.help.contains("states/k-md5"),
        "{lost:?}"
    );

    lock.take().unwrap();
    assert!(replace(&lock, None, "one"));
    cloud.set_digest(TWO);
    assert!(backend.state().unwrap_err().help.contains(ONE));
}

#[test]
fn a_reader_waits_for_the_digest_but_needs_no_table() {
    let Some(cloud) = Cloud::start() else { return };
    cloud.set_digest(ONE);
    cloud.s3("PUT", "/k", "two");
    let (backend, _) = cloud.open();
    let reader = thread::spawn(move || backend.state());
    while !reader.is_finished() && cloud.sent.lock().unwrap().matches("GET /").count() < 2 {
        thread::sleep(std::time::Duration::from_millis(50));
    }
    cloud.set_digest(TWO);
    assert_eq!(reader.join().unwrap().unwrap().unwrap(), b"two");
    let (backend, _) = cloud.open_with(json!({"dynamodb_table": "missing"}), &[]);
    assert_eq!(backend.state().unwrap().unwrap(), b"two");
}

#[test]
fn a_write_that_was_killed_before_the_digest_is_completed() {
    let Some(cloud) = Cloud::start() else { return };
    let (_, killed) = cloud.open();
    killed.take().unwrap();
    assert!(replace(&killed, None, "one") && replace(&killed, Some("one"), "two"));
    cloud.set_digest(ONE);

    let (backend, lock) = cloud.open();
    assert_eq!(backend.state().unwrap().unwrap(), b"two");
    assert!(cloud.dynamodb("Scan", json!({})).contains(ONE));
    lock.take().unwrap();
    backend.state().unwrap();
    assert!(cloud.dynamodb("Scan", json!({})).contains(TWO));
    killed.release().unwrap();
    assert!(cloud.dynamodb("Scan", json!({})).contains("Info"));
}

#[test]
fn a_write_needs_no_second_read_and_still_notices_a_change() {
    let Some(cloud) = Cloud::start() else { return };
    let (backend, lock) = cloud.open();
    lock.take().unwrap();
    backend.state().unwrap();
    assert!(replace(&lock, None, "one"));
    lock.release().unwrap();
    // Each step asks the bucket and the table once, and the lock file is read before it is deleted.
    assert_eq!(cloud.sent().matches(" HTTP/1.1\r\n").count(), 9);

    lock.take().unwrap();
    cloud.s3("PUT", "/k", "other");
    assert!(!replace(&lock, Some("one"), "two"));
    assert!(replace(&lock, Some("other"), "two"));
    cloud.s3("DELETE", "/k", "");
    assert!(!replace(&lock, Some("two"), "three"));
}

#[test]
fn a_deleted_state_leaves_nothing_behind() {
    let Some(cloud) = Cloud::start() else { return };
    let (backend, lock) = cloud.open();
    lock.take().unwrap();
    assert!(replace(&lock, None, "one"));
    backend.set_owner("owner".to_owned()).unwrap();
    lock.delete_state().unwrap();
    lock.delete_state().unwrap();
    lock.release().unwrap();
    assert!(cloud.s3("GET", "?list-type=2", "").contains("<KeyCount>0<"));
    assert!(!cloud.dynamodb("Scan", json!({})).contains("states/k"));
}

#[test]
fn a_customer_key_applies_only_with_encrypt() {
    let Some(cloud) = Cloud::start() else { return };
    let key = "A".repeat(43) + "=";
    for encrypt in [false, true] {
        let (backend, _) =
            cloud.open_with(json!({"encrypt": encrypt, "sse_customer_key": key}), &[]);
        backend.state().unwrap();
        assert_eq!(cloud.sent().contains(&key), encrypt);
    }
}

#[test]
fn the_backends_own_variable_names_the_configuration_file() {
    let Some(cloud) = Cloud::start() else { return };
    let sandbox = Sandbox::new();
    let [usual, shared, named] = ["usual", "shared", "named"].map(|name| {
        sandbox.write(
            name,
            format!("[profile p]\naws_access_key_id = {name}\naws_secret_access_key = s\n"),
        );
        sandbox.path().join(name).display().to_string()
    });
    let variables = [
        ("AWS_CONFIG_FILE", &*usual),
        ("AWS_SHARED_CONFIG_FILE", &*shared),
    ];
    for (files, key) in [(json!([]), "shared"), (json!([named]), "named")] {
        let (backend, _) = cloud.open_with(
            json!({"profile": "p", "shared_config_files": files}),
            &variables,
        );
        backend.state().unwrap();
        assert!(cloud.sent().contains(&format!("Credential={key}/")));
    }
}

#[test]
fn sts_is_called_in_its_own_region() {
    let Some(cloud) = Cloud::start() else { return };
    create_role(&cloud.moto, "state");
    let settings = json!({
        "sts_region": "eu-west-1",
        "assume_role": {"role_arn": "arn:aws:iam::123456789012:role/state"},
        "allowed_account_ids": ["123456789012"],
    });
    cloud.open_with(settings, &[]).0.state().unwrap();
    let sent = cloud.sent();
    assert_eq!(sent.matches("/eu-west-1/sts/").count(), 2);
    assert!(sent.contains("/us-east-1/s3/"));
}

#[test]
fn advice_is_about_the_backend_and_names_both_proxies() {
    let Some(cloud) = Cloud::start() else { return };
    cloud.s3("DELETE", "", "");
    let help = cloud.open().0.state().unwrap_err().help.to_string();
    assert!(
        help.contains("HTTPS_PROXY or ALL_PROXY") && !help.contains("$settings"),
        "{help}"
    );
}
