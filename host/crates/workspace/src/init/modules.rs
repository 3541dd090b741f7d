//! Fetches the modules of a root, both CUE's and Terraform's. That comes first, because they may
//! require providers.

use std::sync::Arc;

use pravo_diag::codes;
use pravo_modules::terraform::{InstallOptions, Installer, Selection};
use pravo_modules::{Fetcher, Pins};
use pravo_registry::LockFile;
use pravo_specification::Root;
use pravo_specification::load::Package;

use super::InitOptions;
use crate::base::blocking::blocking;
use crate::loader::modules::with_reader;
use crate::trust::{Guard, OUTSIDE};
use crate::{Error, Loader};

/// What supplies the modules until the lock file is written.
pub(super) struct ModuleFetchers {
    pub(super) of_cue: Arc<Fetcher>,
    pub(super) of_terraform: Arc<Installer>,
}

impl ModuleFetchers {
    /// Prepares to fetch modules with the pins in `previous`. In an upgrade, the registries are
    /// asked even about the CUE modules that are cached.
    pub(super) fn new(
        loader: &Loader,
        previous: &LockFile,
        init: &InitOptions,
    ) -> Result<Self, Error> {
        // Without pins, the answer is not worth a request for the state.
        let is_synced = || match previous.terraform_modules() {
            [] => loader.for_validation().is_shared_with_terraform(),
            _ => loader.is_shared_with_terraform(),
        };
        let selection = if init.upgrade || !loader.trust().is_reviewed() || !is_synced()? {
            Selection::Pinned
        } else if init.check {
            Selection::Checked
        } else {
            Selection::LikeTerraform
        };

        let reporter = loader.services.reporter.clone();
        let environment = loader.environment().clone();
        let options = InstallOptions {
            environment: if loader.guard().is_some() {
                environment.with_working_directory(OUTSIDE)
            } else {
                environment
            },
            stamps: loader.context.stamps(),
            pins: previous.terraform_modules().to_vec(),
            upgrade: init.upgrade,
            review: loader.guard().map(Guard::review_of_downloads),
            progress: Arc::new(move |line| reporter.note(line)),
        };
        Ok(Self {
            of_cue: Arc::new(loader.new_fetcher().checking_tags(init.upgrade)),
            of_terraform: Arc::new(
                Installer::new(loader.directory(), options).with_selection(selection),
            ),
        })
    }

    /// A loader that reads the root with these modules.
    pub(super) fn loader(&self, loader: &Loader) -> Loader {
        let mut loader = loader.clone();
        loader.code.fetcher = Some(self.of_cue.clone());
        loader.code.installer = Some(self.of_terraform.clone());
        loader
    }

    /// Fetches the dependencies, and reads the root with them.
    pub(super) fn fetch(&self, loader: &Loader, previous: &LockFile) -> Result<Root, Error> {
        let Some(guard) = loader.guard() else {
            return self.read(loader, previous);
        };
        // The guard evaluates the target branch's settings, and nothing is installed in that
        // checkout.
        blocking(|| self.of_cue.prefetch(&guard.pins_of_target())).map_err(Error::of)?;
        self.of_cue.store()?;
        let root = self.read(loader, previous)?;
        let trusted = guard.lock_of_target();
        if guard.has_target_root() && !trusted.terraform_modules().is_empty() {
            let installer = Arc::new(self.of_terraform.for_target(trusted.terraform_modules()));
            installing(&installer, || {
                guard.parse_target(loader.with_stage_file().parameters(), installer.clone())
            })?;
        }
        Ok(root)
    }

    /// Installs the root's CUE modules, and then parses the root, which installs its Terraform
    /// modules.
    fn read(&self, loader: &Loader, previous: &LockFile) -> Result<Root, Error> {
        let loader = self.loader(loader);
        let mut reader = loader.reader()?;
        let warnings = with_reader(&mut reader, |reader| {
            pravo_modules::install(reader, &Pins::of(previous))
        })?;
        // A library may have packages only in its subdirectories, and still need its dependencies.
        let is_top = reader
            .module()
            .is_some_and(|module| module.directory == loader.directory());
        let may_be_empty = is_top
            && previous.packages().next().is_none()
            && !(previous.modules().is_empty() && self.of_cue.pins().is_empty());
        let root = match installing(&self.of_terraform, || loader.parse()) {
            Err(error)
                if may_be_empty
                    && error
                        .diagnostics
                        .iter()
                        .all(|diagnostic| diagnostic.code == codes::SPECIFICATION_EMPTY) =>
            {
                let empty = Package {
                    import_path: String::new(),
                    name: String::new(),
                    files: Arc::default(),
                };
                Root::of(reader.clone(), empty, &loader.parameters().options())?
            }
            root => root?,
        };
        loader.services.reporter.warn(&warnings, reader.sources());
        Ok(root)
    }
}

/// Runs `parse`, which installs the Terraform modules that a root calls. The installed modules are
/// recorded even if the root has errors.
fn installing(
    installer: &Installer,
    parse: impl FnOnce() -> Result<Root, Error>,
) -> Result<Root, Error> {
    let (root, stored) = blocking(|| {
        let root = parse();
        (root, installer.store())
    });
    let root = root?;
    stored.map_err(Error::of)?;
    Ok(root)
}
