//! Why a binary provider cannot be installed or started.

use std::io;
use std::path::{Path, PathBuf};

use pravo_diag::{Flag, Message, Subcommand, message, reason};
use pravo_files::Environment;
use pravo_net::download::exchange::StatusCode;
use pravo_net::download::{Complaint, advice_for_busy_server};
use semver::Version;

use super::address::OPENTOFU_HOST;
use super::config::{TERRAFORM_LOCK, name_for_messages};
use super::{PackageHash, Platform};
use crate::error::{Error, comma_separated};
use crate::identifiers::Package;

pub(crate) type Result<T, E = BinaryError> = std::result::Result<T, E>;

/// What went wrong with a binary provider.
#[derive(Debug, thiserror::Error)]
pub enum BinaryError {
    #[error("cannot {doing} {}: {}", path.display(), reason(error))]
    System {
        doing: &'static str,
        path: PathBuf,
        error: io::Error,
    },
    #[error("cannot get {url}: {reason}")]
    Network { url: String, reason: String },
    #[error("{url} returned {status} to a request {} a token", if *has_token { "with" } else { "without" })]
    Unauthorized {
        url: String,
        host: String,
        status: u16,
        has_token: bool,
    },
    #[error("{url} returned {status} to a download {} a login", if *has_login { "with" } else { "without" })]
    DownloadRefused {
        url: String,
        machine: String,
        status: u16,
        has_login: bool,
    },
    #[error(
        "the host block for {host} in the CLI configuration does not have an https URL for \
         providers.v1"
    )]
    HostBlock { host: String },
    #[error("{url} does not follow the protocol: {reason}")]
    Answer { url: String, reason: String },
    #[error(
        "{host} is not a provider registry: it does not announce providers.v1 in \
         /.well-known/terraform.json"
    )]
    NoRegistry { host: String },
    #[error("version {version} has no package for {platform} in {searched}")]
    Unavailable {
        version: Version,
        platform: Platform,
        searched: String,
    },
    #[error("version {version} uses plugin protocol {protocols}, but pravo supports only 5 and 6")]
    Protocol { version: Version, protocols: String },
    #[error("{from} cannot be verified: {reason}")]
    Unverified { from: String, reason: String },
    #[error("{from} is not a valid package: {reason}")]
    Archive { from: String, reason: String },
    #[error("{} contains no executable named terraform-provider-{name}", directory.display())]
    NoExecutable { directory: PathBuf, name: String },
    #[error(
        "{from} is not the package that pravo.lock pins: its hash is {found}, pravo.lock says {}",
        comma_separated(locked)
    )]
    Tampered {
        from: String,
        found: PackageHash,
        locked: Vec<PackageHash>,
    },
    #[error(
        "{from} is mirrored as {found}, and does not match the hashes that pravo.lock has for \
         {locked}"
    )]
    OtherBuild {
        from: String,
        found: String,
        locked: String,
    },
    #[error("pravo.lock has no hash for {platform} that {from} can be checked against")]
    NotLocked { from: String, platform: Platform },
    #[error(
        "{from} matches none of the hashes that {TERRAFORM_LOCK} has for this version: its hash \
         is {found}"
    )]
    TerraformLock { from: String, found: PackageHash },
    #[error(transparent)]
    Oci(Box<crate::oci::Error>),
    #[error("cannot get {url}: {reason}")]
    Busy {
        url: String,
        status: StatusCode,
        reason: String,
    },
    #[error("{refusal}{complaint}")]
    Explained {
        refusal: Box<BinaryError>,
        complaint: Complaint,
    },
}

impl BinaryError {
    /// Returns a function for `map_err` that reports a failed operation on `path`. `doing` is a
    /// verb such as `read`.
    pub(crate) fn system(doing: &'static str, path: &Path) -> impl Fn(io::Error) -> Self {
        move |error| Self::System {
            doing,
            path: path.to_owned(),
            error,
        }
    }

    /// Adds the server's own words to a refusal, if there are any.
    pub(crate) fn explained_by(self, complaint: Complaint) -> Self {
        if complaint.is_empty() {
            return self;
        }
        Self::Explained {
            refusal: Box::new(self),
            complaint,
        }
    }

    /// Wraps this error in one that names the provider.
    pub(crate) fn for_package(self, package: &Package) -> Error {
        Error::Binary {
            package: package.clone(),
            error: Box::new(self),
        }
    }

    /// What the user can do about this error, which may be empty. The environment determines which
    /// configuration file is named.
    pub(crate) fn help(&self, environment: &Environment) -> Message {
        let configuration = || name_for_messages(environment);
        match self {
            Self::System { .. } => Message::default(),
            Self::Network { .. } => message!(
                "Check the connection, HTTPS_PROXY and SSL_CERT_FILE, or install from a mirror \
                 with {}.",
                Flag::ProviderDir
            ),
            Self::Unauthorized { host, .. } if host == OPENTOFU_HOST => message!(
                "This registry is public and takes no token, so a proxy or a filter has refused \
                 the request. Check HTTPS_PROXY, try again later, or install from a mirror with {}.",
                Flag::ProviderDir
            ),
            Self::Unauthorized { host, .. } if host.contains(':') => message!(
                "Put a valid token into credentials {host:?} in {}.",
                configuration()
            ),
            Self::Unauthorized { host, .. } => {
                message!(
                    "Put a valid token into TF_TOKEN_{}, or into credentials {host:?} in {}.",
                    host.replace('-', "__").replace('.', "_"),
                    configuration()
                )
            }
            Self::DownloadRefused {
                machine,
                has_login: true,
                ..
            } => {
                message!(
                    "Check the login in the mirror's URL or, if that has none, the entry for \
                     {machine} in ~/.netrc or the file that NETRC names."
                )
            }
            Self::DownloadRefused { machine, .. } => {
                message!(
                    "If it needs a login, add `machine {machine} login NAME password SECRET` to \
                     ~/.netrc. Tokens are not sent with downloads."
                )
            }
            Self::Oci(error) => error.help(),
            Self::Busy { status, .. } => advice_for_busy_server(*status).into(),
            Self::Explained { refusal, .. } => refusal.help(environment),
            Self::HostBlock { .. } => "A registry receives your token and determines which code \
                                       runs, so pravo connects to it only over HTTPS."
                .into(),
            Self::OtherBuild { found, locked, .. } => message!(
                "The two registries build some providers separately. Mirror {locked}, or set \
                 $source to \"terraform://{found}\" to lock the mirror's build."
            ),
            Self::Answer { .. } | Self::NoRegistry { .. } => {
                message!(
                    "Check the host in the import path or $source, and the URLs in {}.",
                    configuration()
                )
            }
            Self::Unavailable { .. } => message!(
                "Add the package to a mirror, or choose another $version. If pravo.lock pins \
                 this version, run {}.",
                Subcommand::Init.with_flag(Flag::Upgrade)
            ),
            Self::Protocol { .. } => "Choose another $version.".into(),
            Self::Unverified { .. } | Self::Archive { .. } => "This package was not installed. \
                                                               Report this to the provider's \
                                                               publisher or the mirror's operator."
                .into(),
            Self::NoExecutable { .. } => "The file name may have a suffix such as _v<version>. \
                                          Check that the directory contains this provider."
                .into(),
            Self::Tampered { .. } => message!(
                "Restore the package and run {}. If the change is intended, run {} to pin it.",
                Subcommand::Init,
                Subcommand::Init.with_flag(Flag::Upgrade)
            ),
            Self::NotLocked { platform, .. } => {
                message!(
                    "If you trust that source, {} adds its hash.",
                    Subcommand::Init
                        .with_flag(Flag::Platform)
                        .with_word(platform)
                )
            }
            Self::TerraformLock { .. } => message!(
                "The package has changed, or the file has no hash for this platform; an unpacked \
                 package needs an h1: hash. If you trust the package, add its hash to the \
                 provider's entry in {TERRAFORM_LOCK}, or delete that entry."
            ),
        }
    }
}

/// Shortens a string from a server and removes its control characters.
pub(crate) fn printable(text: &str) -> String {
    text.chars()
        .take(500)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_registry_that_takes_tokens_gets_the_advice_to_set_one() {
        let help = |host: &str| {
            let refusal = BinaryError::Unauthorized {
                url: format!("https://{host}/v1/providers"),
                host: host.to_owned(),
                status: 403,
                has_token: false,
            };
            refusal.help(&Environment::default())
        };
        assert!(help("example.com").contains("TF_TOKEN_example_com"));
        assert!(help(OPENTOFU_HOST).contains("is public and takes no token"));
    }
}
