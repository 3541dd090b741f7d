//! A root that can import Terraform's real providers.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::process::Command;

use super::parts::{provider_directory, service_provider_directory};
use super::sandbox::{Ran, Sandbox, environment};

/// A [`Sandbox`] whose commands find the providers that `.ci/parts` installs.
///
/// They get an empty home directory and none of the user's variables, so a provider cannot reach a service or a credential of this machine.
#[derive(Debug)]
pub struct Root {
    sandbox: Sandbox,
    variables: BTreeMap<String, String>,
    /// The directory that `HOME` names.
    pub home: Sandbox,
}

impl Root {
    /// An empty root.
    pub fn new() -> Option<Self> {
        let mirrors = [service_provider_directory()?, provider_directory()?].map(|path| format!("  filesystem_mirror {{ path = {path:?} }}\n"));
        let home = Sandbox::new();
        home.write(".terraformrc", format!("provider_installation {{\n{}}}\n", mirrors.concat()));
        let (directory, settings) = (home.path().display().to_string(), home.path().join(".terraformrc").display().to_string());
        let mut root = Self { sandbox: Sandbox::new(), variables: environment().into_iter().collect(), home };
        root.set("HOME", &directory).set("TF_CLI_CONFIG_FILE", &settings).set("CHECKPOINT_DISABLE", "1").set("AWS_EC2_METADATA_DISABLED", "true");
        Some(root)
    }

    /// A root with a `main.cue` as [`Root::declare`] writes it, after `pravo init`.
    #[track_caller]
    pub fn initialised(providers: &[&str], declarations: &str) -> Option<Self> {
        let root = Self::new()?;
        root.declare(providers, declarations);
        root.pravo("init --approve").exits(0);
        Some(root)
    }

    /// Writes a `main.cue` of the package `demo` that imports providers such as `hashicorp/vault`.
    pub fn declare(&self, providers: &[&str], declarations: &str) {
        let imports: String = providers.iter().map(|provider| format!("import \"pravo.dev/providers/{provider}\"\n")).collect();
        self.write("main.cue", format!("package demo\n{imports}{declarations}\n"));
    }

    /// Replaces every occurrence of a string in `main.cue`.
    ///
    /// # Panics
    /// If there is none.
    #[track_caller]
    pub fn edit(&self, old: &str, new: &str) {
        let text = self.read("main.cue").unwrap_or_default();
        assert!(text.contains(old), "no {old:?} in:\n{text}");
        self.write("main.cue", text.replace(old, new));
    }

    /// Sets a variable for all later commands.
    pub fn set(&mut self, variable: &str, value: &str) -> &mut Self {
        self.variables.insert(variable.to_owned(), value.to_owned());
        self
    }

    /// A `pravo` command that runs in this directory; arguments are separated by spaces.
    pub fn command(&self, line: &str) -> Command {
        let mut command = self.sandbox.command(line);
        command.env_clear().envs(&self.variables);
        command
    }

    /// Runs `pravo`; arguments are separated by spaces.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn pravo(&self, line: &str) -> Ran {
        self.command(line).output().expect("pravo can be started").into()
    }

    /// Runs an apply that has to succeed.
    #[track_caller]
    pub fn apply(&self) -> Ran {
        self.pravo("apply --auto-approve").exits(0)
    }

    /// Fails the test unless a plan finds no changes, even if it refreshes every resource.
    #[track_caller]
    pub fn assert_settled(&self) {
        self.pravo("plan --detailed-exitcode").exits(0);
        self.pravo("plan --detailed-exitcode --refresh=all").exits(0);
    }
}

impl Deref for Root {
    type Target = Sandbox;

    fn deref(&self) -> &Sandbox {
        &self.sandbox
    }
}
