//! Runs Terraform or OpenTofu.

use std::path::Path;
use std::process::Command;

use pravo_tests::support::sandbox::{Ran, Sandbox, repository};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    Terraform,
    OpenTofu,
}

impl Program {
    pub fn name(self) -> &'static str {
        match self {
            Self::Terraform => "terraform",
            Self::OpenTofu => "tofu",
        }
    }

    /// Returns the standard output, or else the errors.
    pub fn run(self, line: &str, directory: &Path) -> Result<String, String> {
        let mut command = Command::new(self.name());
        command
            .args(line.split_whitespace())
            .current_dir(directory)
            .env("CHECKPOINT_DISABLE", "1")
            .env("TF_CLI_CONFIG_FILE", repository().join("tests/terraformrc"))
            .env("TF_CLI_ARGS", "-no-color")
            // These only save processor time.
            .envs([
                ("GOGC", "off"),
                ("GOMAXPROCS", "1"),
                ("TF_DISABLE_PLUGIN_TLS", "1"),
            ]);
        let ran = Ran::from(command.output().unwrap());
        if ran.code == 0 {
            Ok(ran.stdout)
        } else {
            Err(ran.stderr + &ran.stdout)
        }
    }

    /// A mirror that has the original providers under the name of this program's registry.
    pub fn mirror(self, originals: &Path) -> Sandbox {
        let registry = match self {
            Self::Terraform => "registry.terraform.io",
            Self::OpenTofu => "registry.opentofu.org",
        };
        let (mirror, source) = (Sandbox::new(), originals.join("registry.terraform.io"));
        let children =
            |path: std::path::PathBuf| path.read_dir().unwrap().map(|entry| entry.unwrap().path());
        // Only the directory of a platform may be a link.
        for platform in children(source.join("hashicorp"))
            .flat_map(children)
            .flat_map(children)
        {
            let link = mirror
                .path()
                .join(registry)
                .join(platform.strip_prefix(&source).unwrap());
            std::fs::create_dir_all(link.parent().unwrap()).unwrap();
            std::os::unix::fs::symlink(platform, link).unwrap();
        }
        mirror
    }
}
