//! A project in which a colleague runs the real program, and we run the link with syncing on.

use std::path::Path;

use pravo_tests::support::parts::{Server, original_provider_directory, program};
use pravo_tests::support::sandbox::Ran;
use pravo_tests::support::terminal::Terminal;
use serde_json::Value;

use crate::terraform_mode::{APPLY, Checkout, bucket};

pub(super) const STATE: &str = "terraform.tfstate";

/// Both work in one directory, each with a data directory of their own.
pub(super) struct Team {
    pub(super) checkout: Checkout,
    program: &'static str,
}

impl Team {
    pub(super) fn with(main: &str) -> Option<Self> {
        Self::using("terraform", main)
    }

    pub(super) fn using(name: &'static str, main: &str) -> Option<Self> {
        program(name)?;
        let team = Self {
            checkout: Checkout::with(main),
            program: name,
        };
        team.checkout.0.pravo("link bin/tofu").exits(0);
        team.use_mirror(&original_provider_directory()?);
        Some(team)
    }

    /// Creates the bucket, in which the state has the key `state`.
    pub(super) fn in_bucket(moto: &Server, main: &str) -> Option<Self> {
        let team = Self::with(main)?;
        team.use_backend(
            "s3",
            &format!("{}key = \"state\"\nuse_lockfile = true", bucket(moto)),
        );
        Some(team)
    }

    pub(super) fn use_backend(&self, kind: &str, settings: &str) {
        self.write(
            "backend.tf",
            &format!("terraform {{\nbackend \"{kind}\" {{\n{settings}\n}}\n}}\n"),
        );
    }

    pub(super) fn use_mirror(&self, mirror: &Path) {
        let method = format!("filesystem_mirror {{ path = \"{}\" }}", mirror.display());
        self.write(
            "cli.tfrc",
            &format!("provider_installation {{\n{method}\n}}\n"),
        );
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        self.checkout.0.write(name, text);
    }

    #[track_caller]
    pub(super) fn read(&self, name: &str) -> String {
        self.checkout.0.read(name).expect("the file exists")
    }

    #[track_caller]
    pub(super) fn replace(&self, name: &str, old: &str, new: &str) {
        let text = self.read(name);
        assert!(text.contains(old), "no {old:?} in {text}");
        self.write(name, &text.replace(old, new));
    }

    pub(super) fn remove(&self, name: &str) {
        std::fs::remove_file(self.checkout.0.path().join(name)).unwrap();
    }

    fn run(&self, start: &str, line: &str) -> Ran {
        let variables = "TF_CLI_CONFIG_FILE=\"$PWD/cli.tfrc\" TF_INPUT=0 PRAVO_INIT_APPROVE=true";
        self.checkout.shell(&format!("{variables} {start} {line}"))
    }

    /// The variables and the program with which a command starts.
    fn start(&self, is_ours: bool) -> String {
        if is_ours {
            format!("PRAVO_SYNC_TFSTATE=true bin/{}", self.program)
        } else {
            format!("TF_DATA_DIR=.colleague {}", self.program)
        }
    }

    pub(super) fn colleague(&self, line: &str) -> Ran {
        self.run(&self.start(false), line)
    }

    pub(super) fn ours(&self, line: &str) -> Ran {
        self.run(&self.start(true), line)
    }

    pub(super) fn ours_without_the_variable(&self, line: &str) -> Ran {
        self.run(&format!("bin/{}", self.program), line)
    }

    /// Starts the colleague's program or ours on a terminal, with input turned on.
    pub(super) fn on_terminal(&self, is_ours: bool, line: &str) -> Terminal {
        let variables = "TF_CLI_CONFIG_FILE=\"$PWD/cli.tfrc\" CHECKPOINT_DISABLE=1";
        let program = format!("env {variables} {}", self.start(is_ours));
        Terminal::start_program(&program, &self.checkout.0.command(line))
    }

    /// The files in the checkout that hold a text.
    pub(super) fn files_with(&self, text: &str) -> Vec<String> {
        let found = self.checkout.shell(&format!("grep -rl '{text}' ."));
        found.stdout.lines().map(str::to_owned).collect()
    }

    /// The colleague applies the project, and then we do.
    pub(super) fn join(&self) {
        self.colleague("init").exits(0);
        self.colleague(APPLY).exits(0);
        self.ours("init").exits(0);
        self.ours(APPLY).exits(0);
    }

    /// The local state.
    pub(super) fn state(&self) -> Value {
        self.read(STATE).parse().unwrap()
    }

    /// The resource with this name in the local state.
    #[track_caller]
    pub(super) fn resource(&self, name: &str) -> Value {
        let state = self.state();
        let resources = state["resources"].as_array().unwrap();
        let found = resources.iter().find(|resource| resource["name"] == name);
        found.expect("the state has the resource").clone()
    }
}

/// The code of a resource without arguments.
pub(super) fn object(name: &str) -> String {
    format!("resource \"terraform_data\" \"{name}\" {{}}\n")
}
