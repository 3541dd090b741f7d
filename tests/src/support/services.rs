//! Vault, PostgreSQL and a mock of AWS on loopback, each stopped when it is dropped.
//!
//! `settings` returns the CUE fields with which an instance of the service's provider logs in as
//! the administrator.

use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::parts::{START_TIMEOUT, Script, Server, program, reserve_port};
use super::sandbox::Ran;

/// Vault in development mode. Its root token is `root`, and `secret/` is a key-value store of
/// version 2.
#[derive(Debug)]
pub struct Vault(Server);

impl Vault {
    /// Starts one.
    pub fn start() -> Option<Self> {
        program("vault").map(|_| Self::at(reserve_port()))
    }

    /// Stops it, and starts an empty one at the same address.
    #[must_use]
    pub fn replace(self) -> Self {
        let port = self.0.port;
        drop(self);
        Self::at(port)
    }

    fn at(port: u16) -> Self {
        let mut command = Command::new(program("vault").expect("it was found"));
        command.args([
            "server",
            "-dev",
            "-dev-no-store-token",
            "-dev-root-token-id=root",
            &format!("-dev-listen-address=127.0.0.1:{port}"),
        ]);
        let vault = Self(Server::start(
            command.env_clear().env("HOME", "/nonexistent"),
            port,
        ));
        let started = Instant::now();
        // Mounting `secret/` is the last step of its start.
        while vault.request("GET", "secret/config", "").0 != 200 {
            assert!(
                started.elapsed() < START_TIMEOUT,
                "Vault did not become ready in time"
            );
            std::thread::sleep(Duration::from_millis(50));
        }
        vault
    }

    /// Its address.
    pub fn url(&self) -> String {
        self.0.url()
    }

    /// For `hashicorp/vault`.
    pub fn settings(&self) -> String {
        format!(r#"address: {:?}, token: "root""#, self.url())
    }

    /// The `data` at a path such as `sys/policies/acl?list=true`; null if nothing is there.
    ///
    /// # Panics
    /// If Vault refuses.
    #[track_caller]
    pub fn read(&self, path: &str) -> Value {
        match self.request("GET", path, "") {
            (200, body) => {
                serde_json::from_str::<Value>(&body).expect("Vault answers with JSON")["data"]
                    .take()
            }
            (404, _) => Value::Null,
            (status, body) => panic!("reading {path}: {status} {body}"),
        }
    }

    /// Writes to a path.
    ///
    /// # Panics
    /// If Vault refuses.
    #[track_caller]
    pub fn write(&self, path: &str, data: &Value) {
        let (status, body) = self.request("POST", path, &data.to_string());
        assert!(
            matches!(status, 200 | 204),
            "writing {path}: {status} {body}"
        );
    }

    /// Sends a request below `/v1/` with the root token, and returns the status and body of the
    /// response.
    pub fn request(&self, method: &str, path: &str, body: &str) -> (u16, String) {
        self.0
            .request(method, &format!("/v1/{path}"), "X-Vault-Token: root", body)
    }
}

/// PostgreSQL with password logins. Its superuser is `pravo`, whose password is `test`.
#[derive(Debug)]
pub struct Postgres {
    _script: Script,
    /// Where it listens.
    pub port: u16,
}

impl Postgres {
    /// Starts one.
    pub fn start() -> Option<Self> {
        program("psql")?;
        Script::store("postgres", "initdb").map(|(script, port)| Self {
            _script: script,
            port,
        })
    }

    /// For `cyrilgdn/postgresql`.
    pub fn settings(&self) -> String {
        format!(r#"{}, username: "pravo", password: "test""#, self.server())
    }

    /// The settings without a user and a password.
    pub fn server(&self) -> String {
        format!(
            r#"host: "127.0.0.1", port: {}, sslmode: "disable""#,
            self.port
        )
    }

    /// Runs a statement as the superuser in the database `postgres`, and returns its rows, one per
    /// line.
    ///
    /// # Panics
    /// If it fails.
    #[track_caller]
    pub fn sql(&self, statement: &str) -> String {
        self.psql("pravo", "test", "postgres", statement)
            .exits(0)
            .stdout
            .trim_end()
            .to_owned()
    }

    /// Whether a user can log in with a password.
    pub fn accepts(&self, user: &str, password: &str) -> bool {
        self.psql(user, password, "postgres", "select 1").code == 0
    }

    /// Runs a statement as any user in any database.
    ///
    /// # Panics
    /// If `psql` cannot be started.
    pub fn psql(&self, user: &str, password: &str, database: &str, statement: &str) -> Ran {
        let mut command = Command::new("psql");
        command.args([
            "-XqAt",
            "-h",
            "127.0.0.1",
            "-p",
            &self.port.to_string(),
            "-U",
            user,
            "-d",
            database,
            "-c",
            statement,
        ]);
        command
            .env("PGPASSWORD", password)
            .output()
            .expect("psql starts")
            .into()
    }
}

/// The fields, except for the region and the keys, that point `hashicorp/aws` at [`Server::moto`]
/// for these services. STS and IAM are always included.
///
/// An `endpoints` block costs the provider about four processor seconds at each start, so prefer
/// [`Root::with_moto`](super::root::Root::with_moto).
pub fn aws_settings(moto: &Server, services: &[&str]) -> String {
    let endpoints: Vec<String> = ["iam", "sts"]
        .iter()
        .chain(services)
        .map(|service| format!("{service}: {:?}", moto.url()))
        .collect();
    format!(
        "skip_metadata_api_check: true, s3_use_path_style: true, endpoints: {{{}}}",
        endpoints.join(", ")
    )
}
