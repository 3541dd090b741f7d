//! Where a root finds its CUE modules and Terraform's, and the work of the `pravo mod` commands.

mod generate;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_modules::terraform::Verifier;
use pravo_modules::{Errors, Fetcher, Installed, Registries};
pub use pravo_modules::{Publication, Source};
use pravo_registry::oci::Client;
use pravo_registry::terraform_modules::Stamps;
pub use pravo_specification::load::{Dependencies, ModuleId};
use pravo_specification::load::{MODULE_FILE, ModuleStore, Reader, Tags};
use pravo_terraform::tree::Downloads;

pub use self::generate::GeneratedPackage;
use crate::blocking::blocking;
use crate::trust::Guard;
use crate::{Error, Loader};

#[doc(hidden)]
impl Loader {
    /// The modules that the root's imports are resolved with.
    pub fn modules(&self) -> Arc<dyn ModuleStore> {
        self.fetcher.clone().map_or_else(
            || Arc::new(Installed::of(self.directory())) as _,
            |fetcher| fetcher as _,
        )
    }

    /// The Terraform modules that the root calls, other than by a path.
    pub fn downloads(&self) -> Arc<dyn Downloads> {
        let verifier = || {
            Arc::new(
                Verifier::new(self.directory(), self.environment(), self.stamps())
                    .with_lock_file(self.lock_path()),
            ) as _
        };
        self.installer
            .clone()
            .map_or_else(verifier, |installer| installer as _)
    }
}

impl Loader {
    pub(crate) fn stamps(&self) -> Stamps {
        self.guard()
            .map_or_else(|| Stamps::of(self.environment()), Guard::stamps)
    }

    /// A policy may use the modules of the root, or have a lock file of its own. A pull request
    /// does not get to pin the modules of a policy that is outside its checkout.
    pub(crate) fn modules_of_policy(&self, policy: &Path) -> Installed {
        let of_root = self
            .guard()
            .filter(|guard| !guard.controls(policy))
            .map_or_else(
                || Installed::of(self.directory()),
                |guard| guard.modules_of_target(),
            );
        of_root.or_of(policy)
    }

    pub(crate) fn new_fetcher(&self) -> Fetcher {
        let client = Client::new(self.environment())
            .refusing_helpers(self.guard().and_then(Guard::helper_refusal));
        let loader = self.clone();
        let refusal = move |path: &str| {
            loader
                .guarded(|guard| guard.check_module(path))
                .err()?
                .diagnostics
                .into_iter()
                .next()
        };
        Fetcher::new(
            self.directory(),
            Registries::new(client, self.environment(), Box::new(refusal)),
        )
    }
}

/// Makes the loader's directory a CUE module.
pub fn create(
    loader: &Loader,
    id: &ModuleId,
    language: Option<&str>,
    source: Option<Source>,
) -> Result<(), Error> {
    pravo_modules::create(loader.directory(), id, language, source).map_err(Error::of)
}

/// The CUE module around a loader's directory.
pub struct MainModule {
    loader: Loader,
    directory: PathBuf,
    reader: Reader,
    fetcher: Arc<Fetcher>,
}

/// A change of `deps` that has not been written yet.
pub struct DependencyChange {
    pub before: Dependencies,
    pub after: Dependencies,
}

impl MainModule {
    pub fn open(loader: &Loader) -> Result<Self, Error> {
        let fetcher = Arc::new(loader.new_fetcher());
        let reader = Reader::within(loader.directory(), Tags::default(), loader.scope())?
            .with_store(fetcher.clone());
        let directory = reader
            .module()
            .map(|module| module.directory.clone())
            .ok_or_else(|| {
                let summary = format!(
                    "there is no {MODULE_FILE} in {} or any parent",
                    loader.directory().display()
                );
                Error::of(
                    Diagnostic::error("cue.module", summary)
                        .with_help("create one with pravo mod init"),
                )
            })?;
        Ok(Self {
            loader: loader.clone(),
            directory,
            reader,
            fetcher,
        })
    }

    pub fn tidy(&self) -> Result<DependencyChange, Error> {
        self.change(|reader| pravo_modules::tidy(reader, &self.fetcher))
    }

    pub fn get(&self, queries: &[String]) -> Result<DependencyChange, Error> {
        self.change(|reader| pravo_modules::get(reader, &self.fetcher, queries))
    }

    pub fn write(&self, change: &DependencyChange) -> Result<(), Error> {
        pravo_modules::write_dependencies(&self.directory, &change.after).map_err(Error::of)
    }

    /// Checks and packs the module, without uploading anything.
    pub fn prepare(&self, version: &str) -> Result<Publication, Error> {
        let prepare = |reader: &mut Reader| {
            Publication::prepare(
                reader,
                &self.fetcher,
                &self.directory,
                version,
                self.loader.environment(),
            )
        };
        with_reader(&mut self.reader.clone().without_replacements(), prepare)
    }

    pub fn publish(&self, publication: &Publication) -> Result<(), Error> {
        blocking(|| publication.upload(&self.fetcher)).map_err(Error::of)
    }

    fn change(
        &self,
        choose: impl FnOnce(&mut Reader) -> Result<Dependencies, Errors>,
    ) -> Result<DependencyChange, Error> {
        with_reader(&mut self.reader.clone(), |reader| {
            let before = reader.module_file()?.dependencies.clone();
            Ok(DependencyChange {
                before,
                after: choose(reader)?,
            })
        })
    }
}

/// Runs work that may use the network, and adds the reader's sources to its errors.
pub(crate) fn with_reader<T>(
    reader: &mut Reader,
    work: impl FnOnce(&mut Reader) -> Result<T, Errors>,
) -> Result<T, Error> {
    blocking(|| work(reader))
        .map_err(|Errors(diagnostics)| Error::new(diagnostics, reader.sources().clone()))
}
