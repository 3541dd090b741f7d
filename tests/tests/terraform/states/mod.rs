//! States that go from the real Terraform to pravo, and back.

mod backends;
mod binding;
mod builtin;
mod bundled;
mod catch_up;
mod pg;
mod remote_state;
mod round_trip;
mod s3;
mod upgrades;

use std::process::Command;

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};

/// A directory in which both programs run.
struct Project {
    sandbox: Sandbox,
    variables: Vec<(&'static str, String)>,
}

impl Project {
    fn new(files: &[(&str, &str)]) -> Option<Self> {
        program("terraform")?;
        let settings = repository().join("tests/terraformrc");
        let variables = [
            ("CHECKPOINT_DISABLE", "1"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
            ("TF_CLI_CONFIG_FILE", settings.to_str().unwrap()),
            ("TF_INPUT", "0"),
        ];
        let project = Self {
            sandbox: Sandbox::new(),
            variables: variables
                .map(|(name, value)| (name, value.to_owned()))
                .into(),
        };
        files
            .iter()
            .for_each(|(name, text)| project.sandbox.write(name, text));
        Some(project)
    }

    /// A project that Terraform has applied and pravo has imported.
    fn taken_over(files: &[(&str, &str)]) -> Option<Self> {
        let project = Self::new(files)?;
        project.terraform("init");
        project.terraform("apply -auto-approve");
        project.pravo("init").exits(0);
        project.pravo("state import-tfstate").exits(0);
        Some(project)
    }

    /// Another directory with these files of this one.
    fn checkout(&self, files: &[&str]) -> Self {
        let other = Self {
            sandbox: Sandbox::new(),
            variables: self.variables.clone(),
        };
        for file in files {
            other.sandbox.write(file, self.sandbox.read(file).unwrap());
        }
        other.pravo("init").exits(0);
        other
    }

    fn edit(&self, file: &str, old: &str, new: &str) {
        let text = self.sandbox.read(file).unwrap();
        assert!(text.contains(old), "{old} is not in {file}");
        self.sandbox.write(file, text.replace(old, new));
    }

    fn state(&self, file: &str) -> serde_json::Value {
        serde_json::from_str(&self.sandbox.read(file).unwrap()).unwrap()
    }

    fn run(&self, mut command: Command) -> Ran {
        command
            .current_dir(self.sandbox.path())
            .env("HOME", self.sandbox.path())
            .envs(self.variables.clone())
            .output()
            .unwrap()
            .into()
    }

    #[track_caller]
    fn terraform(&self, line: &str) -> Ran {
        let mut command = Command::new("terraform");
        command
            .args(line.split(' '))
            .env("TF_CLI_ARGS_plan", "-no-color");
        self.run(command).exits(0)
    }

    fn pravo(&self, line: &str) -> Ran {
        self.run(self.sandbox.command(line))
    }

    #[track_caller]
    fn prints(&self, line: &str, texts: &[&str]) {
        let stdout = self.pravo(line).exits(0).stdout;
        assert!(
            texts.iter().all(|text| stdout.contains(text)),
            "not all of {texts:?} in:\n{stdout}"
        );
    }
}
