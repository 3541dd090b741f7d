//! Translates `init` and `providers lock`, which both run `pravo init`.

use pravo_registry::binary::Platform;
use pravo_terraform::test_run::DEFAULT_DIRECTORY;
use pravo_workspace::migration::BackendChange;

use super::Translator;
use crate::cli::Command;
use crate::commands::init::{self, InitPurpose};
use crate::exit::Failure;
use crate::terraform_mode::init::{APPROVE, Init};
use crate::terraform_mode::{options, refusal};

impl Translator<'_> {
    /// Translates `init` into the options of `pravo init`, and what to do about the backend.
    pub(super) fn init(&mut self) -> Result<Init, Failure> {
        self.options.switch("get")?;
        let lock_modes = self.options.values("lockfile");
        let mut install = init::Init {
            upgrade: self.options.switch("upgrade")?,
            provider_dirs: self.options.paths("plugin-dir")?,
            keeps_terraform_lock: lock_modes.iter().any(|mode| mode == "readonly"),
            ..self.default_install()?
        };
        if let Some(directory) = self.options.paths("test-directory")?.pop() {
            install.test_directory = directory;
        }

        let is_approved = self.options.switch("force-copy")?;
        let change = match (
            self.options.switch("reconfigure")?,
            self.options.switch("migrate-state")? || is_approved,
        ) {
            (false, false) => BackendChange::Refuse,
            (true, false) => BackendChange::Reconfigure,
            (false, true) => BackendChange::Migrate,
            (true, true) => {
                return Err(refusal(
                    "-reconfigure and -migrate-state exclude each other",
                    "",
                ));
            }
        };

        let backend_config = self.options.values("backend-config");
        let has_backend = self.options.switch_or("backend", true)?;
        if !has_backend {
            install.purpose = InitPurpose::Validation;
        }

        // Unlike Terraform, pravo can upgrade single providers.
        if install.upgrade {
            for name in self.options.last_operands(usize::MAX)? {
                let provider = options::parse_value("[PROVIDER]...", &name, init::parse_provider)?;
                install.providers.push(provider);
            }
        }
        Ok(Init {
            install,
            backend: has_backend.then_some(change),
            backend_config,
            is_approved,
        })
    }

    /// The hashes go into `pravo.lock`, for all providers.
    pub(super) fn providers_lock(&mut self) -> Result<Box<Command>, Failure> {
        self.options.switch("enable-plugin-cache")?;
        let mut install = self.default_install()?;
        if let Some(directory) = self.options.paths("test-directory")?.pop() {
            install.test_directory = directory;
        }
        self.options.operands.clear();
        Ok(Box::new(Command::Init(init::Init {
            purpose: InitPurpose::Locking,
            platforms: self.options.parsed("platform", str::parse::<Platform>)?,
            provider_dirs: self.options.paths("fs-mirror")?,
            ..install
        })))
    }

    fn default_install(&self) -> Result<init::Init, Failure> {
        Ok(init::Init {
            approve: options::variable(self.environment, APPROVE)?,
            test_directory: DEFAULT_DIRECTORY.into(),
            is_terraform_mode: true,
            ..init::Init::default()
        })
    }
}
