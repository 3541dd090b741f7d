//! The region, the endpoints and the login of `aws` and `awscc`.

use std::collections::BTreeMap;

use pravo_model::Location;
use pravo_net::aws::{CONFIG_FILE, CREDENTIALS_FILE, PROFILE_VARIABLES, go_sdk};

use super::settings::{ProviderSettings, blocks, is_true, text};
use super::{location_from, server};

/// The key for all services that have no endpoint of their own.
pub(crate) const ANY_SERVICE: &str = "";

/// The region and the overridden endpoints, with the account or the profile as the login.
pub(crate) fn location(settings: &ProviderSettings<'_>) -> Location {
    let files = SharedFiles::read(settings);
    // It does not matter which service uses which server, so adding another override for the same
    // server does not change the location.
    let servers = server::origins(files.endpoints(settings).into_values());
    let mut location = location_from([
        ("region", files.region(settings)),
        ("endpoints", Some(servers)),
    ]);
    location
        .login
        .extend(login(settings, &files).map(|(name, value)| (name.to_owned(), value)));
    location
}

/// The overridden endpoints by service, as normalised URLs. Unlike the location, this tells which
/// service uses which endpoint.
pub(crate) fn endpoints(settings: &ProviderSettings<'_>) -> BTreeMap<String, String> {
    let endpoints = SharedFiles::read(settings).endpoints(settings).into_iter();
    endpoints
        .map(|(service, url)| (service, server::url(&url, "https")))
        .collect()
}

/// Whether a request for the caller's identity would only go to hosts that the provider contacts
/// anyway.
pub(crate) fn reaches_sts(settings: &ProviderSettings<'_>) -> bool {
    let endpoints = SharedFiles::read(settings).endpoints(settings);
    settings.flag("skip_credentials_validation", &[]) != Some(true)
        || endpoints.contains_key("sts")
        || endpoints.contains_key(ANY_SERVICE)
}

/// The shared configuration and credentials files.
pub(crate) struct SharedFiles {
    config: String,
    /// The settings of the selected profile.
    pub(crate) profile: go_sdk::Settings,
}

impl SharedFiles {
    fn read(settings: &ProviderSettings<'_>) -> Self {
        Self::from_paths(&Self::paths(settings), settings)
    }

    /// Reads these config files and credentials files.
    pub(crate) fn from_paths(paths: &[Vec<String>; 2], settings: &ProviderSettings<'_>) -> Self {
        let [config, credentials] = paths.each_ref().map(|paths| {
            paths
                .iter()
                .map(|path| settings.read(path) + "\n")
                .collect::<String>()
        });
        let name = profile_name(settings).unwrap_or_else(|| "default".to_owned());
        let profile = go_sdk::profile(&config, &credentials, &name);
        Self { config, profile }
    }

    /// The paths of the config files and of the credentials files, as they are written.
    pub(crate) fn paths(settings: &ProviderSettings<'_>) -> [Vec<String>; 2] {
        [
            ("shared_config_files", CONFIG_FILE),
            ("shared_credentials_files", CREDENTIALS_FILE),
        ]
        .map(|(attribute, (variable, usual))| {
            settings.list(attribute).unwrap_or_else(|| {
                let path = settings
                    .variable(&[variable])
                    .or_else(|| settings.usual(usual));
                path.into_iter().collect()
            })
        })
    }

    pub(crate) fn region(&self, settings: &ProviderSettings<'_>) -> Option<String> {
        settings
            .get("region", &["AWS_REGION", "AWS_DEFAULT_REGION"])
            .or_else(|| self.profile.get("region").cloned())
    }

    /// The endpoints in the profile's section `services`, unless the variable for all services
    /// overrides them.
    pub(crate) fn services(
        &self,
        settings: &ProviderSettings<'_>,
    ) -> impl Iterator<Item = (String, String)> + use<> {
        let section = match self.profile.get("services") {
            Some(name) if settings.variable(&["AWS_ENDPOINT_URL"]).is_none() => {
                go_sdk::section(&self.config, &format!("services {name}"))
            }
            _ => Default::default(),
        };
        section
            .into_iter()
            .filter_map(|(key, url)| Some((key.strip_suffix(".endpoint_url")?.to_owned(), url)))
    }

    /// The overridden endpoints by service. Later sources take precedence over earlier ones.
    pub(crate) fn endpoints(&self, settings: &ProviderSettings<'_>) -> BTreeMap<String, String> {
        let service = |name: &str| name.replace('_', "").to_lowercase();
        let mut found = BTreeMap::new();

        let ignored = settings
            .variable(&["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"])
            .or_else(|| self.profile.get("ignore_configured_endpoint_urls").cloned());
        if !ignored.is_some_and(|flag| is_true(&flag)) {
            let from_variable = settings.variable(&["AWS_ENDPOINT_URL"]);
            found.extend(
                self.services(settings)
                    .map(|(name, url)| (service(&name), url)),
            );
            found.extend(
                from_variable
                    .or_else(|| self.profile.get("endpoint_url").cloned())
                    .map(|url| (ANY_SERVICE.to_owned(), url)),
            );
            let own = |name: &str| {
                Some((
                    service(name.strip_prefix("AWS_ENDPOINT_URL_")?),
                    settings.variable(&[name])?,
                ))
            };
            found.extend(settings.variable_names().filter_map(own));
        }

        // Four services also have older variables of their own.
        for name in ["DYNAMODB", "IAM", "S3", "STS"] {
            let current = format!("AWS_ENDPOINT_URL_{name}");
            let deprecated = [
                format!("TF_AWS_{name}_ENDPOINT"),
                format!("AWS_{name}_ENDPOINT"),
            ];
            if settings.variable(&[&current]).is_none()
                && let Some(url) = settings.variable(&deprecated.each_ref().map(String::as_str))
            {
                found.insert(service(name), url);
            }
        }

        let configured = blocks(settings.config.attribute("endpoints"))
            .iter()
            .filter_map(|block| block.as_map())
            .flat_map(|entries| entries.iter());
        found.extend(configured.filter_map(|(name, url)| Some((service(name), text(url)?))));
        found
    }
}

fn profile_name(settings: &ProviderSettings<'_>) -> Option<String> {
    settings.get("profile", &PROFILE_VARIABLES)
}

/// Identifies the login as a name and a value: the `account` if the settings reveal it, or else the
/// `profile` that has the credentials. Access keys reveal neither.
///
/// Returns `None` for access keys, for the default profile, and for a configured role whose ARN has
/// too few fields. The account is the fifth field of an ARN, as in
/// `arn:aws:iam::ACCOUNT:role/NAME`.
fn login(settings: &ProviderSettings<'_>, files: &SharedFiles) -> Option<(&'static str, String)> {
    let account = |arn: &str| Some(("account", arn.split(':').nth(4)?.to_owned()));
    // The last role of a chain is the one that acts.
    let assumed = |block| {
        blocks(settings.config.attribute(block))
            .iter()
            .rev()
            .find_map(|role| text(role.attribute("role_arn")))
    };
    if let Some(arn) = assumed("assume_role").or_else(|| assumed("assume_role_with_web_identity")) {
        return account(&arn);
    }

    // A profile in the configuration takes precedence over the credentials in variables.
    let uses_variables = settings.get("profile", &[]).is_none();
    let key_variables: &[&str] = if uses_variables {
        &["AWS_ACCESS_KEY_ID"]
    } else {
        &[]
    };
    if settings.get("access_key", key_variables).is_some() {
        return None;
    }

    let has_web_token = settings
        .variable(&["AWS_WEB_IDENTITY_TOKEN_FILE"])
        .is_some();
    let web_role = if uses_variables && has_web_token {
        settings.variable(&["AWS_ROLE_ARN"])
    } else {
        None
    };
    let role = web_role
        .as_ref()
        .or(files.profile.get("role_arn"))
        .and_then(|arn| account(arn));
    let named = || {
        ["sso_account_id", "aws_account_id"]
            .iter()
            .find_map(|key| Some(("account", files.profile.get(*key)?.clone())))
    };
    role.or_else(named).or_else(|| {
        Some((
            "profile",
            profile_name(settings).filter(|name| name != "default")?,
        ))
    })
}
