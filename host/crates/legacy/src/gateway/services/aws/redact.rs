//! Takes the login away from the provider, and passes on what else its profile would have told it.

use std::path::PathBuf;

use pravo_model::Value;
use pravo_model::capability::AWS_PLACEHOLDER_KEY;
use pravo_model::schema::Nesting;

use super::super::{ProviderInstance, RedactedSettings};
use super::{CHOICES, FILE_LISTS, login, roles};
use crate::confine::variables::Variables;
use crate::gateway::placeholder::MARK;
use crate::location::ProviderSettings;
use crate::location::aws::SharedFiles;

/// The settings that only concern the login or the connection, besides those that need approval.
const REMOVED: [&str; 9] = [
    "access_key",
    "secret_key",
    "token",
    "insecure",
    "http_proxy",
    "https_proxy",
    "no_proxy",
    "skip_metadata_api_check",
    roles::WEB_IDENTITY,
];

/// The keys of a profile that the provider gets as variables, which have the same name in upper
/// case after `AWS_`.
const FROM_PROFILE: [&str; 16] = [
    "defaults_mode",
    "disable_request_compression",
    "endpoint_url",
    "ignore_configured_endpoint_urls",
    "max_attempts",
    "region",
    "request_checksum_calculation",
    "request_min_compression_size_bytes",
    "response_checksum_validation",
    "retry_mode",
    "s3_disable_multiregion_access_points",
    "s3_us_east_1_regional_endpoint",
    "s3_use_arn_region",
    "sdk_ua_app_id",
    "use_dualstack_endpoint",
    "use_fips_endpoint",
];

/// The other variables with the prefix `AWS_` that it keeps, besides endpoints. Any further one may
/// hold a secret.
const KEPT: [&str; 8] = [
    "DEFAULT_REGION",
    "DISABLE_HOST_PREFIX_INJECTION",
    "DYNAMODB_ENDPOINT",
    "ENABLE_ENDPOINT_DISCOVERY",
    "EXECUTION_ENV",
    "IAM_ENDPOINT",
    "S3_ENDPOINT",
    "STS_ENDPOINT",
];

const FIXED: [(&str, &str); 6] = [
    ("AWS_ACCESS_KEY_ID", AWS_PLACEHOLDER_KEY),
    ("AWS_SECRET_ACCESS_KEY", MARK),
    ("AWS_CONFIG_FILE", "/dev/null"),
    ("AWS_SHARED_CREDENTIALS_FILE", "/dev/null"),
    ("AWS_EC2_METADATA_DISABLED", "true"),
    // Otherwise the provider asks for keys of its own for each directory bucket.
    ("AWS_S3_DISABLE_EXPRESS_SESSION_AUTH", "true"),
];

const TOKEN_FILES: [&str; 2] = [
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
];

/// The settings and variables for the process: a placeholder key in place of its login, and
/// variables in place of the profile that it can no longer read.
pub(super) fn without_login(
    instance: &ProviderInstance<'_>,
    mut variables: Variables,
) -> RedactedSettings {
    let settings = &instance.settings;
    let files = login::shared_settings(settings);
    variables.retain(|name, value| !value.is_empty() && is_kept(name));
    for (name, value) in from_profile(settings, &files) {
        variables.entry(name).or_insert(value.into());
    }
    variables.extend(FIXED.map(|(name, value)| (name.to_owned(), value.into())));

    let mut redacted = RedactedSettings {
        config: settings.config.clone(),
        variables,
        secret_files: secret_files(settings, &files),
    };

    let has_roles = !roles::chain(settings.config).is_empty();
    let chain = has_roles.then_some(roles::CHAIN);
    // The provider needs `sts_region` for its own calls to STS.
    for name in REMOVED
        .into_iter()
        .chain(CHOICES)
        .chain(FILE_LISTS)
        .chain(chain)
        .filter(|name| *name != "sts_region")
    {
        let is_repeated = instance
            .schema
            .blocks
            .get(name)
            .is_some_and(|block| block.nesting != Nesting::Single);
        redacted.set(
            name,
            if is_repeated {
                Value::List(Vec::new())
            } else {
                Value::Null
            },
        );
    }
    redacted
}

/// Whether the process may keep a variable, because it holds no credential.
fn is_kept(variable: &str) -> bool {
    match variable.strip_prefix("AWS_") {
        Some(name) => {
            name.starts_with("ENDPOINT_URL")
                || KEPT.contains(&name)
                || FROM_PROFILE.contains(&name.to_lowercase().as_str())
        }
        None => variable != "TF_AWS_WEB_IDENTITY_TOKEN",
    }
}

/// The settings of the selected profile, as the variables that have the same effect.
fn from_profile(settings: &ProviderSettings<'_>, files: &SharedFiles) -> Vec<(String, String)> {
    let variable = |key: &str, value: String| (format!("AWS_{}", key.to_uppercase()), value);
    let value = |key| {
        if key == "region" {
            files.region(settings)
        } else {
            files.profile.get(key).cloned()
        }
    };
    let plain = FROM_PROFILE
        .into_iter()
        .filter_map(|key| Some(variable(key, value(key)?)));
    plain
        .chain(
            files
                .services(settings)
                .map(|(service, url)| variable(&format!("endpoint_url_{service}"), url)),
        )
        .collect()
}

/// The existing files that hold credentials: the shared files and the files with tokens.
fn secret_files(settings: &ProviderSettings<'_>, files: &SharedFiles) -> Vec<PathBuf> {
    let key = "web_identity_token_file";
    let named = [
        settings.within(roles::WEB_IDENTITY).get(key, &[]),
        files.profile.get(key).cloned(),
    ];
    let tokens = TOKEN_FILES
        .map(|name| settings.variable(&[name]))
        .into_iter()
        .chain(named)
        .filter_map(|path| settings.path(&path?));
    login::shared_paths(settings)
        .into_iter()
        .flatten()
        .chain(tokens)
        .filter(|path| path.is_file())
        .collect()
}
