//! The parts of a loader that only some callers set. Each is empty for an ordinary run in one root.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use pravo_engine::ConfirmedAccounts;
use pravo_model::Address;
use pravo_model::provider::Providers;
use pravo_modules::Fetcher;
use pravo_modules::terraform::Installer;
use pravo_specification::load::Overlay;
use pravo_state::AssumedChanges;
use pravo_tfstate::TerraformAddresses;
use pravo_wasm::{Served, SharedComponents};

use super::publishers::{Publishers, SelectedRoot};

/// What is read in place of the files on disk and the installed modules.
#[derive(Clone, Default)]
pub(crate) struct CodeSources {
    pub(super) overlay: Overlay,
    /// During `pravo init`, it supplies the CUE modules in place of the cache.
    pub(crate) fetcher: Option<Arc<Fetcher>>,
    /// During `pravo init`, it supplies the Terraform modules in place of the installed ones.
    pub(crate) installer: Option<Arc<Installer>>,
}

/// Which providers run, and how.
#[derive(Clone, Default)]
pub(crate) struct ProviderOptions {
    /// The providers to use in place of those in the lock file.
    pub(crate) custom: Option<Arc<dyn Providers>>,
    /// If Terraform runs the components: its working directory, which is their root, and their
    /// installation.
    pub(crate) served: Option<(PathBuf, Served)>,
    pub(crate) components: Option<SharedComponents>,
    /// Overrides `$settings.parallelism`.
    pub(crate) parallelism: Option<usize>,
}

/// How pravo was started, if it stands in for Terraform or OpenTofu.
#[derive(Clone, Default)]
pub(crate) struct TerraformInvocation {
    /// The value of `path.cwd`, unless that is the root.
    pub(crate) started_in: Option<PathBuf>,
    /// Learns the addresses of the project and its state when they are loaded.
    pub(crate) addresses: Option<&'static TerraformAddresses>,
    /// Whether pravo runs under the name `tofu`.
    pub(crate) is_opentofu: bool,
    /// See [`Loader::ignoring_backend_variables`](super::Loader::ignoring_backend_variables).
    pub(crate) ignores_backend_variables: bool,
}

/// The place of a root in a command that runs in several roots.
#[derive(Clone, Default)]
pub(crate) struct PatternMembership {
    /// The other roots of the command.
    pub(crate) publishers: Option<Arc<dyn Publishers>>,
    /// How the command has selected this root.
    pub(crate) selected_as: Option<SelectedRoot>,
    /// The accounts that the plans of the other roots have confirmed. Only set for a review.
    pub(crate) accounts: Option<ConfirmedAccounts>,
    /// The moves to or from this root that the command has yet to make. Only set for a review.
    pub(crate) moves: Option<AssumedMoves>,
    /// The directories that use `$settings.moved_from`, which one search finds for all roots.
    pub(crate) declaring_moves: Option<Arc<OnceLock<Vec<PathBuf>>>>,
}

/// The moves between roots that the plan of one root takes as made.
#[derive(Clone, Default)]
pub(crate) struct AssumedMoves {
    pub(crate) changes: AssumedChanges,
    /// The records that leave the root, each with the name of its new root.
    pub(crate) departures: BTreeMap<Address, String>,
}
