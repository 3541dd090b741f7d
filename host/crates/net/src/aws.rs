//! Logins to AWS. A [`Config`] leads to an [`AwsSource`], from which an [`AwsLogin`] fetches
//! [`Keys`].
//!
//! AWS's own tools disagree about the shared config and credentials files, so there are two sets of
//! rules on top of one syntax:
//!
//! - [`Files`] follows the AWS CLI, or the SDK for Go where that selects another identity. Use it
//!   to log in. It rejects a file that is malformed or ambiguous.
//! - [`go_sdk`] follows the SDK for Go. Use it to predict what a Terraform provider will do. It
//!   never fails.

mod access;
mod config;
pub mod dot_segments;
mod fetch;
mod files;
pub mod go_sdk;
mod keys;
mod provider_source;
mod source;
mod syntax;

pub use access::{Access, Message};
pub use config::{Config, Selection};
pub use fetch::{AwsLogin, Failure, Issued};
pub use files::{Files, Profile, Section};
pub use keys::Keys;
pub use source::{AwsSource, Role, WebToken};

/// The variables that select a profile, in order of precedence.
pub const PROFILE_VARIABLES: [&str; 2] = ["AWS_PROFILE", "AWS_DEFAULT_PROFILE"];

/// The variable that overrides the path of the config file, and the default path.
pub const CONFIG_FILE: (&str, &str) = ("AWS_CONFIG_FILE", "~/.aws/config");

/// The variable that overrides the path of the credentials file, and the default path.
pub const CREDENTIALS_FILE: (&str, &str) = ("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
