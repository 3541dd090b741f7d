//! Keeps a withheld variable from changing who a provider logs in as.
//!
//! The SDKs of the clouds try one login after another, and end with the machine's own identity. A
//! provider that misses the operator's variables would silently use that identity, so this module
//! turns the fallback off.

use std::collections::BTreeSet;

use pravo_files::Environment;

use super::defaults::matches;
use super::variables::Variables;

/// The variables with which one cloud's SDK chooses a login.
struct CloudLogin {
    /// The variables that choose a login. A name that ends in `*` is a prefix.
    logins: &'static str,
    /// The variables that such a login needs too.
    companions: &'static str,
    /// Setting this variable to `guard_value` keeps the SDK from using the machine's identity.
    guard_variable: &'static str,
    guard_value: &'static str,
}

const NO_METADATA: &str = "AWS_EC2_METADATA_DISABLED";

const CLOUDS: [CloudLogin; 3] = [
    CloudLogin {
        logins: "AWS_ACCESS_KEY_ID AWS_PROFILE AWS_DEFAULT_PROFILE AWS_CONFIG_FILE \
                 AWS_SHARED_CREDENTIALS_FILE AWS_WEB_IDENTITY_TOKEN_FILE AWS_CONTAINER_CREDENTIALS_* \
                 AWS_EC2_METADATA_SERVICE_ENDPOINT",
        companions: "AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN AWS_ROLE_ARN AWS_CONTAINER_AUTHORIZATION_*",
        guard_variable: NO_METADATA,
        guard_value: "true",
    },
    CloudLogin {
        logins: "GOOGLE_APPLICATION_CREDENTIALS",
        companions: "",
        guard_variable: "GOOGLE_APPLICATION_CREDENTIALS",
        guard_value: "/withheld-by-pravo",
    },
    CloudLogin {
        logins: "AZURE_CLIENT_ID",
        companions: "AZURE_TENANT_ID AZURE_CLIENT_SECRET AZURE_CLIENT_CERTIFICATE_* \
                     AZURE_FEDERATED_TOKEN_FILE",
        guard_variable: "AZURE_TOKEN_CREDENTIALS",
        guard_value: "EnvironmentCredential",
    },
];

/// Whether the name of a variable matches one of the space-separated `patterns`.
fn is_among(name: &str, patterns: &str) -> bool {
    patterns
        .split_whitespace()
        .any(|pattern| matches(pattern, name))
}

/// The variables that keep a process from falling back to the machine's identity, for each cloud
/// whose login variables are among the `withheld` ones.
pub(super) fn identity_guards(environment: &Environment, withheld: &BTreeSet<String>) -> Variables {
    let is_set = |name: &&String| environment.text(name).is_some();
    let is_hidden = |cloud: &&CloudLogin| {
        withheld
            .iter()
            .filter(is_set)
            .any(|name| is_among(name, cloud.logins))
    };
    let guards = CLOUDS
        .iter()
        .filter(is_hidden)
        .map(|cloud| (cloud.guard_variable, cloud.guard_value));
    // The operator's own switch reveals nothing.
    let operator_setting = environment
        .text(NO_METADATA)
        .map(|value| (NO_METADATA, value));
    operator_setting
        .into_iter()
        .chain(guards)
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect()
}

/// The withheld variables that belong to the login of a cloud.
pub(crate) fn withheld_logins(withheld: &BTreeSet<String>) -> Vec<&str> {
    let is_login = |name: &&str| {
        CLOUDS
            .iter()
            .any(|cloud| is_among(name, cloud.logins) || is_among(name, cloud.companions))
    };
    withheld
        .iter()
        .map(String::as_str)
        .filter(is_login)
        .collect()
}
