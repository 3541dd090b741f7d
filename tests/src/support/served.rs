//! A project that the real Terraform or OpenTofu runs, with a component as its provider.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::parts::program;
use super::sandbox::{Ran, Sandbox, environment};

/// Applies without asking.
pub const APPLY: &str = "apply -auto-approve";
/// Exits with 0 only if nothing would change.
pub const SETTLED: &str = "plan -detailed-exitcode";

/// A directory, and the program that runs it.
pub struct Project {
    /// Its files.
    pub sandbox: Sandbox,
    /// More variables for every command.
    pub variables: Vec<(String, String)>,
    client: PathBuf,
    package: String,
}

impl Project {
    /// An empty project for `terraform` or `tofu` that requires one provider, or `None` if the test
    /// is skipped.
    pub fn new(client: &str, package: &str) -> Option<Self> {
        let project = Self {
            client: program(client)?,
            sandbox: Sandbox::new(),
            variables: Vec::new(),
            package: package.to_owned(),
        };
        // Without an installation method, the client finds the project's mirror by itself, and asks
        // no registry about the providers in it.
        project.sandbox.write("empty.tfrc", "");
        project.declare("");
        Some(project)
    }

    /// Installs a component with these options, and initialises the project.
    ///
    /// # Panics
    /// If either fails.
    pub fn install(&self, component: &Path, options: &[&str]) -> Ran {
        let file = component.to_string_lossy();
        let installed =
            self.pravo(&[&["provider", "install", &file, "--approve"], options].concat());
        let installed = installed.exits(0);
        self.run("init").exits(0);
        installed
    }

    /// Replaces the project's code.
    pub fn declare(&self, code: &str) {
        let (package, name) = (
            &self.package,
            self.package.rsplit('/').next().unwrap_or_default(),
        );
        let required = format!("required_providers {{\n{name} = {{ source = {package:?} }}\n}}");
        self.sandbox
            .write("main.tf", format!("terraform {{\n{required}\n}}\n{code}\n"));
    }

    fn prepare(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command
            .current_dir(self.sandbox.path())
            .stdin(Stdio::null())
            .envs(environment())
            .env("TF_CLI_CONFIG_FILE", self.sandbox.path().join("empty.tfrc"))
            .envs([("CHECKPOINT_DISABLE", "1"), ("TF_CLI_ARGS", "-no-color")])
            .envs(self.variables.iter().cloned());
        command
    }

    /// A command of the client; arguments are separated by spaces.
    pub fn command(&self, line: &str) -> Command {
        let mut command = self.prepare(&self.client);
        command.args(line.split_whitespace());
        command
    }

    /// Runs the client. It wraps its messages, so each run of white space becomes one space.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn run(&self, line: &str) -> Ran {
        unwrapped(
            self.command(line)
                .output()
                .expect("the client starts")
                .into(),
        )
    }

    /// Runs a script that stops at its first failure. Terragrunt uses the client there.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn shell(&self, script: &str) -> Ran {
        let mut command = self.prepare("bash".as_ref());
        command
            .args(["-ec", script])
            .env("TG_TF_PATH", &self.client)
            .envs([("TG_NON_INTERACTIVE", "true"), ("TG_NO_COLOR", "true")]);
        command.env_remove("PRAVO_LOG").env_remove("TF_CLI_ARGS");
        unwrapped(command.output().expect("bash starts").into())
    }

    /// Runs pravo.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn pravo(&self, arguments: &[&str]) -> Ran {
        let mut command = self.prepare(super::sandbox::binary());
        command.args(arguments).env_remove("TF_CLI_ARGS");
        command.output().expect("pravo starts").into()
    }
}

/// Turns each run of white space into one space.
pub fn unwrapped(ran: Ran) -> Ran {
    let words = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    Ran {
        code: ran.code,
        stdout: words(&ran.stdout),
        stderr: words(&ran.stderr),
    }
}
