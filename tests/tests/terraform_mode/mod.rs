//! pravo in Terraform's place.

mod commands;
mod fmt;
mod opentofu_options;
mod pipelines;
mod plan_text;
mod providers;
mod states;
mod sync;
mod tftest;
mod tofu_files;
mod tools;
mod views;
mod workspace_folders;

use std::process::{Command, Stdio};

use pravo_tests::support::parts::Server;
use pravo_tests::support::sandbox::{Ran, Sandbox, environment};

const APPLY: &str = "apply -auto-approve";
const IS_CURRENT: &str = "plan -detailed-exitcode";
const MIGRATE: &str = "init -migrate-state -force-copy";
const NO_CHANGES: &str = "No changes. Your infrastructure matches the configuration.";

/// A directory that has the link `bin/terraform`.
struct Checkout(Sandbox);

impl Checkout {
    fn new() -> Self {
        let sandbox = Sandbox::new();
        sandbox.pravo("link bin/terraform").exits(0);
        Self(sandbox)
    }

    fn with(main: &str) -> Self {
        let checkout = Self::new();
        checkout.0.write("main.tf", main);
        checkout
    }

    /// Runs a shell command, in which `terraform` is the real program.
    fn shell(&self, line: &str) -> Ran {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", line])
            .current_dir(self.0.path())
            .stdin(Stdio::null())
            .envs(environment());
        shell.envs([
            ("CHECKPOINT_DISABLE", "1"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ]);
        shell.output().unwrap().into()
    }

    fn linked(&self, line: &str) -> Ran {
        self.shell(&format!("bin/terraform {line}"))
    }

    /// The output of a command that must succeed.
    #[track_caller]
    fn ok(&self, line: &str) -> String {
        self.linked(line).exits(0).stdout
    }

    #[track_caller]
    fn refuses(&self, line: &str, reason: &str) {
        self.linked(line).exits(1).says(&[reason]);
    }
}

/// Creates a bucket, and returns the settings of a backend without its key. Only they have the login.
fn bucket(moto: &Server) -> String {
    assert_eq!(moto.request("PUT", "/states", "Accept: */*", "").0, 200);
    format!(
        r#"
bucket = "states"
region = "us-east-1"
endpoints = {{ s3 = "{}" }}
access_key = "test"
secret_key = "test"
use_path_style = true
skip_credentials_validation = true
skip_requesting_account_id = true
"#,
        moto.url()
    )
}
