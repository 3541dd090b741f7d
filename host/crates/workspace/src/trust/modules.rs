//! The guard's checks for the modules that are downloaded, both CUE's and Terraform's.

use pravo_diag::Diagnostic;
use pravo_modules::terraform::{Review, Verifier};
use pravo_modules::{Installed, Pins, configuration_file};
use pravo_registry::terraform_modules::Stamps;

use super::guard::{Guard, needs_review};
use crate::Error;

impl Guard {
    /// The modules of the target branch. Their archives may come from the pull request's cache,
    /// because they are verified.
    pub(crate) fn modules_of_target(&self) -> Installed {
        Installed::of(&self.target_directory()).with_cache_of(&self.root)
    }

    /// The pins of the target branch.
    pub(crate) fn pins_of_target(&self) -> Pins {
        Pins::of(&self.lock_of_target())
    }

    /// Checks that the change does not choose the registry of a module, and that the target branch
    /// uses some version of it too. Otherwise the change could send requests to any host, and print
    /// any module that the operator's logins can read.
    pub(crate) fn check_module(&self, path: &str) -> Result<(), Error> {
        if let Some(file) =
            configuration_file(&self.environment).filter(|file| self.check_unchanged(file).is_err())
        {
            return Err(needs_review(&format!(
                "take registries from {file:?}, which differs from the target branch's copy"
            )));
        }
        let is_used = self
            .trusted_lock()?
            .modules()
            .keys()
            .any(|name| name.split('@').next() == Some(path));
        if is_used {
            Ok(())
        } else {
            Err(needs_review(&format!(
                "fetch the module {path}, which the target branch does not use"
            )))
        }
    }

    /// What the change may download of Terraform's modules.
    pub(crate) fn review_of_downloads(&self) -> Review {
        Review {
            pins: self.lock_of_target().terraform_modules().to_vec(),
            download_refusal: self.check_terraform_configuration().err().and_then(first),
            git_refusal: self.check_programs().err().and_then(first),
            refuse: |what| {
                first(needs_review(what))
                    .unwrap_or_else(|| Diagnostic::error("approvals.forbidden", what))
            },
        }
    }

    /// The Terraform modules of the target branch. They are installed in the pull request's root,
    /// and verified against the target's pins.
    pub(super) fn downloads_of_target(&self) -> Verifier {
        Verifier::new(&self.root, &self.environment, self.stamps())
            .for_target(self.lock_of_target().terraform_modules())
    }

    /// The stamps of verified modules. They are ignored if they are in the checkout, where they are
    /// no evidence that a module has been verified.
    pub(crate) fn stamps(&self) -> Stamps {
        let stamps = Stamps::of(&self.environment);
        let is_outside_checkout = stamps
            .directory()
            .is_some_and(|directory| !self.controls(directory));
        if is_outside_checkout {
            stamps
        } else {
            Stamps::default()
        }
    }
}

fn first(error: Error) -> Option<Diagnostic> {
    error.diagnostics.into_iter().next()
}
