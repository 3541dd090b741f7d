//! Where a checkout keeps pravo's state if that cannot be next to Terraform's.
//!
//! Terraform's state is then the only thing that the team shares, so it has to be synced. The file
//! here adds the history of this checkout's runs, and any results that were not written.

use pravo_files::Environment;
use pravo_model::settings::{Location, StateSettings};
use pravo_registry::ContentHash;
use pravo_tfstate::Backend;

use crate::loader::gitignore::ignore_all;
use crate::{Error, Loader};

const OWN_DIRECTORY: &str = ".pravo";

/// Relative to the root.
pub(crate) const DIRECTORY: &str = ".pravo/history";

/// The file for the state that has this `identity`, relative to the root.
pub(crate) fn file_for(identity: &str) -> String {
    format!(
        "{DIRECTORY}/{:.16}",
        ContentHash::of(identity.as_bytes()).hex()
    )
}

/// The address of an `http` backend, without a login that may differ between checkouts.
pub(crate) fn http_address(backend: &Backend, environment: &Environment) -> Option<String> {
    let address = backend.text("address");
    let mut url = url::Url::parse(address.or(environment.text("TF_HTTP_ADDRESS"))?).ok()?;
    url.set_username("").and(url.set_password(None)).ok()?;
    Some(url.into())
}

/// Whether `state` is one of these files.
pub(crate) fn is_local_history(state: &StateSettings) -> bool {
    matches!(&state.location, Location::File(path) if path.starts_with(DIRECTORY))
}

/// Creates the directory, which only its owner can enter and which Git ignores.
pub(crate) fn create_directory(loader: &Loader) -> Result<(), Error> {
    ignore_all(&loader.directory().join(OWN_DIRECTORY));
    std::fs::create_dir_all(loader.directory().join(DIRECTORY))
        .map_err(|error| Error::file("create", DIRECTORY.as_ref(), &error))
}
