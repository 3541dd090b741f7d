//! Logins to the three clouds, and buckets with policies. One mock on loopback is the store, every
//! login and metadata service, and the proxy for all other hosts.

mod aws;
mod azure;
mod backends;
mod google;
mod mock;
mod s3;

use std::os::unix::fs::PermissionsExt as _;

use pravo_tests::support::sandbox::{Ran, Sandbox, environment};

use self::mock::{Answer, Mock, Request};

/// Part of every credential that no output may show.
const SECRET: &str = "s3cr3t";

/// A root whose state is in a mock. In its files and variables, `$URL` is the mock's address and
/// `$HOME` the root.
struct Team {
    sandbox: Sandbox,
    mock: Mock,
}

impl Team {
    /// Requests without an answer from `services` go to a bucket that accepts anybody.
    fn new(
        store: &str,
        services: impl Fn(&Request) -> Option<Answer> + Send + Sync + 'static,
    ) -> Self {
        let team = Self {
            sandbox: Sandbox::new(),
            mock: Mock::start(services),
        };
        team.use_store(store);
        team.write("mock.pem", &mock::certificate(false).0.pem());
        team
    }

    fn use_store(&self, store: &str) {
        self.write(
            "main.cue",
            &format!("package demo\n$settings: state: {store}\n$publish: name: \"shop\"\n"),
        );
    }

    fn expand(&self, text: &str) -> String {
        let host = format!("127.0.0.1:{}", self.mock.port);
        text.replace("$URL", "http://$HOST")
            .replace("$HOST", &host)
            .replace("$HOME", &self.sandbox.path().to_string_lossy())
    }

    fn write(&self, name: &str, text: &str) {
        self.sandbox.write(name, self.expand(text));
    }

    /// A shell script on the `PATH`, which has no other programs.
    fn program(&self, name: &str, script: &str) {
        self.write(&format!("bin/{name}"), &format!("#!/bin/sh\n{script}\n"));
        std::fs::set_permissions(
            self.sandbox.path().join("bin").join(name),
            std::fs::Permissions::from_mode(0o755),
        )
        .unwrap();
    }

    /// Variables are `NAME=value`, separated by ` | `.
    fn run(&self, line: &str, variables: &str) -> Ran {
        let defaults = "HOME=$HOME | PATH=$HOME/bin | HTTPS_PROXY=$URL | HTTP_PROXY=$URL | \
                        NO_PROXY=127.0.0.1 | SSL_CERT_FILE=$HOME/mock.pem | \
                        AWS_EC2_METADATA_DISABLED=true | AWS_EC2_METADATA_SERVICE_ENDPOINT=$URL | \
                        GCE_METADATA_HOST=$HOST | IDENTITY_ENDPOINT=$URL/identity";
        let variables = self.expand(&format!("{defaults} | {variables}"));
        let mut command = self.sandbox.command(line);
        command.env_clear().envs(environment()).envs(
            variables
                .split(" | ")
                .filter_map(|variable| variable.split_once('=')),
        );
        self.mock.take_requests();
        let ran = Ran::from(command.output().unwrap());
        assert!(
            !ran.stderr.contains("panicked")
                && !ran.stderr.contains(SECRET)
                && !ran.stdout.contains(SECRET),
            "{}",
            ran.stderr
        );
        ran
    }

    /// Reads the state, and returns who the store took the reader for.
    #[track_caller]
    fn identity(&self, variables: &str) -> String {
        self.run("state list", variables).exits(0);
        let mut identities: Vec<_> = self
            .mock
            .requests()
            .iter()
            .filter(|request| request.is_for_store())
            .map(Request::identity)
            .collect();
        identities.dedup();
        identities.join(" and ")
    }

    /// The error of reading the state, with the placeholders in it.
    #[track_caller]
    fn error(&self, variables: &str) -> String {
        let error = self.run("state list", variables).exits(1).errors();
        error
            .replace(&self.expand("$URL"), "$URL")
            .replace(&self.expand("$HOME"), "$HOME")
    }

    /// A line for each case, followed by its error.
    #[track_caller]
    fn errors(&self, cases: &[&str]) -> String {
        cases
            .iter()
            .map(|variables| format!("# {}\n{}", variables.escape_debug(), self.error(variables)))
            .collect()
    }
}
