//! What a pull request may download: the modules of its target branch, in any version and from the
//! same hosts.

use pravo_diag::Diagnostic;
use pravo_registry::terraform_modules::{LockedTree, LooseVersion};

use super::call::ModuleCall;
use super::printable;
use super::source::{Package, Source};

/// What the guard knows about a pull request.
#[derive(Clone)]
pub struct Review {
    /// The pins of the target branch.
    pub pins: Vec<LockedTree>,
    /// Why nothing may be downloaded.
    pub download_refusal: Option<Diagnostic>,
    /// Why Git must not run.
    pub git_refusal: Option<Diagnostic>,
    /// Creates the error for an action that completes the sentence "pravo does not …".
    pub refuse: fn(&str) -> Diagnostic,
}

impl Review {
    /// Whether the target branch has a pin too. Otherwise the change may have committed both the
    /// pin and files that match it.
    pub(super) fn has(&self, pin: &LockedTree) -> bool {
        self.pins.iter().any(|reviewed| reviewed.is_same(pin))
    }

    /// Checks a source before any host is contacted. Otherwise the change could print any module
    /// that the operator's logins can read.
    pub(super) fn check_source(&self, call: &ModuleCall<'_>) -> Result<(), Diagnostic> {
        if let Package::Directory(_) = call.source.package {
            return Err((self.refuse)(&format!(
                "link to the module {}, which is given by an absolute path",
                printable(&call.source.name)
            )));
        }
        if self
            .pins
            .iter()
            .all(|pin| without_reference(&pin.source) != without_reference(&call.source.name))
        {
            return Err((self.refuse)(&format!(
                "fetch the module {}, which the target branch does not use",
                printable(&call.source.name)
            )));
        }
        self.download_refusal.clone().map_or(Ok(()), Err)
    }

    /// Checks that a version from a registry is on the same host as one that the target branch
    /// uses.
    pub(super) fn check_location(
        &self,
        call: &ModuleCall<'_>,
        version: &LooseVersion,
        location: &Source,
        mut location_of: impl FnMut(&LooseVersion) -> Result<Source, Diagnostic>,
    ) -> Result<(), Diagnostic> {
        let mut reviewed = self
            .pins
            .iter()
            .filter(|pin| pin.source == call.source.name)
            .filter_map(|pin| pin.version.as_ref());
        let has_host = |known: Source| location.host().is_some() && known.host() == location.host();
        if reviewed.any(|reviewed| reviewed == version || location_of(reviewed).is_ok_and(has_host))
        {
            return Ok(());
        }
        Err((self.refuse)(&format!(
            "fetch {} {version} from {}, a host that the target branch does not use",
            call.source.name,
            printable(&location.name)
        )))
    }

    pub(super) fn check_git(&self) -> Result<(), Diagnostic> {
        self.git_refusal.clone().map_or(Ok(()), Err)
    }
}

fn without_reference(name: &str) -> &str {
    name.split_once("?ref=")
        .map_or(name, |(repository, _)| repository)
}
