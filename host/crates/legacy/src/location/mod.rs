//! Determines where the objects of a provider instance live, from its configuration, its variables
//! and the files that they name.
//!
//! A location is computed without starting or contacting anything, and contains no credentials. Its
//! address is the same on every machine that reaches the same service.
//! `docs/reference/locations.md` summarises what counts for each provider.

mod account;
pub(crate) mod aws;
pub(crate) mod clouds;
mod generic;
mod grants;
pub(crate) mod kubernetes;
pub(crate) mod openstack;
mod server;
pub(crate) mod services;
pub(crate) mod settings;
#[cfg(test)]
mod tests;

use std::path::Path;

use pravo_files::Environment;
use pravo_model::capability::{Allow, Grants};
use pravo_model::schema::Block;
use pravo_model::settings::Connection;
use pravo_model::{Location, Value};

pub(crate) use self::account::{AccountProbe, account};
pub(crate) use self::generic::is_server_setting;
pub use self::grants::with_servers;
pub(crate) use self::settings::ProviderSettings;
use crate::confine::variables::matching;
use crate::profile;

/// The location that an instance of a binary such as `hashicorp/aws` selects when it runs in the
/// directory `root`. `None` if nothing in the `schema` of its configuration selects one.
pub fn location(
    name: &str,
    allow: &Allow,
    root: &Path,
    schema: &Block,
    config: &Value,
    environment: &Environment,
) -> Option<Location> {
    locate(
        name,
        schema,
        &ProviderSettings::of_binary(environment, name, allow, root, config),
    )
}

/// Describes how an instance of a binary reaches its service. The arguments are those of
/// [`location`].
pub fn connection(
    name: &str,
    allow: &Allow,
    root: &Path,
    config: &Value,
    environment: &Environment,
) -> Connection {
    let profile = profile::of(name);
    let settings = ProviderSettings::of_binary(environment, name, allow, root, config);
    Connection {
        classes: profile.classes,
        endpoints: (profile.endpoints)(&settings),
        names_account: (profile.account)(&settings).is_some(),
        is_untrusted: false,
        within_account: profile.within_account,
        has_login_of_any_root: (profile.has_login_of_any_root)(&settings),
        rejections: profile.rejections,
        default_tags: (profile.default_tags)(&settings),
    }
}

/// Like [`location`], for a component. Only the names of its settings are used to classify them.
pub fn component_location(
    name: &str,
    grants: &Grants,
    schema: &Block,
    config: &Value,
    environment: &Environment,
) -> Option<Location> {
    let patterns: Vec<&str> = grants
        .env
        .iter()
        .map(|variable| variable.as_str())
        .collect();
    let variables = matching(environment, &patterns.join(" "));
    generic::location(
        name,
        schema,
        &ProviderSettings::without_files(variables, config),
    )
}

/// The location according to the provider's profile, or else according to the names of its
/// settings.
fn locate(name: &str, schema: &Block, settings: &ProviderSettings<'_>) -> Option<Location> {
    let profile = profile::of(name);
    let mut location = match profile.location {
        Some(locate) => locate(settings),
        None => generic::location(name, schema, settings)?,
    };
    location.details = (profile.location_details)(settings);
    Some(location)
}

/// A location whose address has those `parts` that are set and not empty.
fn location_from<const N: usize>(parts: [(&str, Option<String>); N]) -> Location {
    let mut location = Location::default();
    location
        .address
        .extend(parts.into_iter().filter_map(|(name, value)| {
            Some((name.to_owned(), value.filter(|value| !value.is_empty())?))
        }));
    location
}

/// A hash of a string that has to be compared but must not be shown.
fn digest(text: &str) -> String {
    use sha2::{Digest, Sha256};
    format!("sha256:{:.16}", hex::encode(Sha256::digest(text)))
}
