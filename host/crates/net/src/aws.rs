//! AWS's shared config and credentials files, and the keys that a `credential_process` prints.
//!
//! AWS's own tools disagree about these files, so there are two sets of rules on top of one syntax:
//!
//! - [`Files`] follows the AWS CLI. Use it to log in. It rejects a file that is malformed or ambiguous.
//! - [`go_sdk`] follows the SDK for Go. Use it to predict what a Terraform provider will do. It never fails.

mod files;
pub mod go_sdk;
mod keys;
mod syntax;

pub use files::{Files, Profile, Section};
pub use keys::Keys;

/// The variables that select a profile, in order of precedence.
pub const PROFILE_VARIABLES: [&str; 2] = ["AWS_PROFILE", "AWS_DEFAULT_PROFILE"];

/// The variable that overrides the path of the config file, and the default path.
pub const CONFIG_FILE: (&str, &str) = ("AWS_CONFIG_FILE", "~/.aws/config");

/// The variable that overrides the path of the credentials file, and the default path.
pub const CREDENTIALS_FILE: (&str, &str) = ("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
