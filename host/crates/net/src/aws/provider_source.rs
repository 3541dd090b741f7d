//! Chooses the source of credentials in the same order as the SDK for Go, which Terraform's
//! providers use.
//!
//! It differs from the AWS CLI. For example, keys take precedence over everything else in a
//! profile, and a source profile that has both keys and a role assumes that role too.

use super::config::Config;
use super::source::{self, AwsSource, MAX_CHAIN, Role};
use super::{Keys, Profile};
use crate::login::variables::Variables as _;

/// A profile may have only one of these.
const EXCLUSIVE: [&str; 4] = [
    "source_profile",
    "credential_source",
    "credential_process",
    "web_identity_token_file",
];

const SINGLE_SIGN_ON: [&str; 5] = [
    "sso_session",
    "sso_start_url",
    "sso_region",
    "sso_account_id",
    "sso_role_name",
];

impl AwsSource {
    /// Chooses the source of a Terraform provider's keys. If the provider's configuration names the
    /// profile, credentials in variables are ignored.
    pub fn choose_for_provider(
        config: &Config,
        is_profile_configured: bool,
    ) -> Result<Self, String> {
        let in_variables = if is_profile_configured {
            None
        } else {
            in_variables(config)?
        };
        match in_variables {
            Some(source) => Ok(source),
            None => of_profile(config, &config.profile, &[]),
        }
    }
}

fn in_variables(config: &Config) -> Result<Option<AwsSource>, String> {
    let environment = &config.environment;
    if let Some(keys) = keys_in_variables(config)? {
        return Ok(Some(keys));
    }
    let Some(token_file) = environment.first(&["AWS_WEB_IDENTITY_TOKEN_FILE"]) else {
        return Ok(None);
    };
    let arn = environment
        .value(&["AWS_ROLE_ARN"])
        .ok_or("AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not")?;
    Ok(Some(AwsSource::WebIdentity {
        role: Role::named(arn, environment.value(&["AWS_ROLE_SESSION_NAME"])),
        token: token_file.into(),
    }))
}

fn keys_in_variables(config: &Config) -> Result<Option<AwsSource>, String> {
    let get = |names| config.environment.credential(names);
    let id = get(&["AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"])?;
    let secret = get(&["AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"])?;
    let token = get(&["AWS_SESSION_TOKEN"])?;
    Ok(id
        .zip(secret)
        .map(|(id, secret)| AwsSource::Keys(Keys::new(id, secret, token))))
}

/// The source of a profile's keys. `chain` names the profiles that lead to this profile through
/// `source_profile`.
///
/// The arms of the match are in the Go SDK's order of precedence, and another order would log in as
/// somebody else. `chain` is empty for the selected profile. Its `role_arn`, like that of any
/// other, is assumed on top of the source, except with a web identity, which already includes the
/// role.
fn of_profile(config: &Config, profile: &Profile, chain: &[&str]) -> Result<AwsSource, String> {
    let all = &profile.all;
    let name = profile.name.as_str();
    let keys = [&profile.credentials, &profile.config]
        .into_iter()
        .find(|section| section.get("aws_access_key_id").is_some());

    // A profile can be its own source.
    if chain.contains(&name) || chain.len() == MAX_CHAIN {
        return match keys {
            Some(keys) if chain.contains(&name) => source::keys_in(profile, keys),
            _ => Err(format!(
                "source_profile forms a loop through the profile {name:?}"
            )),
        };
    }

    let kinds: Vec<_> = EXCLUSIVE
        .into_iter()
        .filter(|key| all.get(key).is_some())
        .collect();
    if all.get("role_arn").is_none()
        && let Some(kind) = kinds.iter().find(|kind| **kind != "credential_process")
    {
        return Err(format!(
            "the profile {name:?} has {kind}, so it needs a role_arn"
        ));
    }

    let source = match (keys, kinds.as_slice()) {
        (Some(keys), _) if !chain.is_empty() => source::keys_in(profile, keys)?,
        (_, [one, other, ..]) => {
            return Err(format!(
                "the profile {name:?} has both {one} and {other}; keep one of them"
            ));
        }
        (_, ["source_profile"]) => of_source_profile(config, profile, chain)?,
        (Some(keys), _) => source::keys_in(profile, keys)?,
        (None, ["credential_source"]) => of_credential_source(config, profile)?,
        (None, ["web_identity_token_file"]) => return source::web_identity(profile),
        _ => of_own_login(config, profile, chain.is_empty())?,
    };

    match all.get("role_arn") {
        Some(_) if all.get("mfa_serial").is_some() => Err(format!(
            "the profile {name:?} has mfa_serial, and Terraform's provider cannot ask for a code; \
             use a profile with credential_process = aws configure export-credentials --profile \
             {name}"
        )),
        Some(arn) => Ok(AwsSource::Role {
            role: Role::new(arn, all),
            source: Box::new(source),
        }),
        None => Ok(source),
    }
}

fn of_source_profile(
    config: &Config,
    profile: &Profile,
    chain: &[&str],
) -> Result<AwsSource, String> {
    let name = &profile.name;
    let source = profile.all.get("source_profile").unwrap_or_default();
    let found = config.files.profile(&source)?.ok_or_else(|| {
        format!("the source_profile {source:?} of the profile {name:?} does not exist")
    })?;
    of_profile(config, &found, &[chain, &[name.as_str()]].concat())
}

fn of_credential_source(config: &Config, profile: &Profile) -> Result<AwsSource, String> {
    let name = &profile.name;
    let kind = profile.all.get("credential_source").unwrap_or_default();
    let found = match kind.as_str() {
        "Environment" => keys_in_variables(config)?,
        "EcsContainer" => source::container(&config.environment)?,
        "Ec2InstanceMetadata" => Some(source::instance(config)?),
        _ => {
            return Err(format!(
                "the credential_source of the profile {name:?} is not Environment, EcsContainer \
                 or Ec2InstanceMetadata"
            ));
        }
    };
    found.ok_or_else(|| {
        format!(
            "no credentials were found in {kind}, the credential_source of the profile {name:?}"
        )
    })
}

/// The source of a profile that has no keys and refers to no other source. Only the selected
/// profile falls back to the machine's role.
fn of_own_login(
    config: &Config,
    profile: &Profile,
    is_selected: bool,
) -> Result<AwsSource, String> {
    let all = &profile.all;
    let name = profile.name.clone();
    if SINGLE_SIGN_ON.iter().any(|key| all.get(key).is_some()) {
        Ok(AwsSource::SingleSignOn(source::single_sign_on(
            config, profile,
        )?))
    } else if all.get("login_session").is_some() {
        Ok(AwsSource::Cli { profile: name })
    } else if let Some(command) = all.get("credential_process") {
        Ok(AwsSource::Process {
            profile: name,
            command: command.replace('\n', " "),
        })
    } else if is_selected {
        source::container(&config.environment)?.map_or_else(|| source::instance(config), Ok)
    } else {
        Err(format!("the source_profile {name:?} has no credentials"))
    }
}

#[cfg(test)]
mod tests {
    use pravo_files::Environment;

    use super::*;
    use crate::aws::{Files, Selection};

    const CONFIG: &str = "[DEFAULT]\nrole_arn = inherited\n[default]\naws_access_key_id = default\naws_secret_access_key = s\n\
        [profile keys]\naws_access_key_id = \"quoted\"\naws_secret_access_key = s\ncredential_process = p\n\
        [profile own]\naws_access_key_id = own\naws_secret_access_key = s\nrole_arn = a\nsource_profile = own\n\
        [profile chain]\nrole_arn = b\nsource_profile = own\n\
        [profile loop]\nrole_arn = c\nsource_profile = loop\n\
        [profile empty]\nregion = r\n[profile hollow]\nrole_arn = d\nsource_profile = empty\n\
        [profile web]\nrole_arn = e\nweb_identity_token_file = t\n[bare]\naws_access_key_id = bare\naws_secret_access_key = s";

    fn describe(source: &AwsSource) -> String {
        match source {
            AwsSource::Keys(keys) => keys.access_key_id.clone(),
            AwsSource::Role { role, source } => format!("{} > {}", describe(source), role.arn),
            AwsSource::WebIdentity { role, .. } => format!("token > {}", role.arn),
            AwsSource::Missing => "nothing".to_owned(),
            _ => "other".to_owned(),
        }
    }

    fn chosen(profile: Option<&str>, variables: &[(&str, &str)]) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, CONFIG).unwrap();
        let environment = Environment::from_iter(variables.iter().copied())
            .with_variable("AWS_EC2_METADATA_DISABLED", "true");
        let files = Files::read_for_provider(&[file.path().to_owned()], &[]).unwrap();
        let config = Config::new(
            files,
            Selection {
                profile: profile.map(|name| ("profile", name.to_owned())),
                region: None,
            },
            &environment,
        );
        config
            .and_then(|config| AwsSource::choose_for_provider(&config, profile.is_some()))
            .map_or_else(|error| error, |source| describe(&source))
    }

    #[test]
    fn the_identity_is_the_one_that_the_provider_would_choose() {
        let keys = [
            ("AWS_ACCESS_KEY", "variable"),
            ("AWS_SECRET_KEY", "s"),
            ("AWS_PROFILE", "chain"),
        ];
        let token = [
            ("AWS_WEB_IDENTITY_TOKEN_FILE", "t"),
            ("AWS_ROLE_ARN", "f"),
            ("AWS_PROFILE", "chain"),
        ];
        for (profile, variables, expected) in [
            (None, &[][..], "default"),
            (None, &[("AWS_ACCESS_KEY_ID", "half")], "default"),
            (None, &keys, "variable"),
            (None, &token, "token > f"),
            (Some("keys"), &keys, "quoted"),
            (Some("own"), &[], "own > a"),
            (Some("chain"), &[], "own > a > b"),
            (Some("web"), &token, "token > e"),
            (Some("empty"), &keys, "nothing"),
            (
                Some("loop"),
                &[],
                "source_profile forms a loop through the profile \"loop\"",
            ),
            (
                Some("hollow"),
                &[],
                "the source_profile \"empty\" has no credentials",
            ),
            (
                Some("bare"),
                &[],
                "AWS's configuration files have no profile \"bare\", which profile names",
            ),
        ] {
            assert_eq!(
                chosen(profile, variables),
                expected,
                "{profile:?} {variables:?}"
            );
        }
    }
}
