//! What of a binary's settings belongs into fingerprints: what selects an account or a region does, credentials do not.
//!
//! Providers do not declare which is which, so the words in a name decide.

use pravo_model::capability::Allow;

use crate::confine::environment::{Environment, read_settings, setting};

const SELECTING: &str = "account addr address arn cluster context ctx database datacenter domain endpoint environment host hostname kubeconfig location \
    namespace org organization owner pgdatabase pghost pgport port profile project region server site subscription tags tenancy tenant url workspace zone";
pub(crate) const SECRET: &str = "apikey certificate credentials jwt key passphrase password secret token";
/// Words in the names of what changes from one login to the next.
const TRANSIENT: &str = "identity metadata msi oidc session";

pub(crate) fn is_among(word: &str, list: &str) -> bool {
    list.split_whitespace().any(|known| known.eq_ignore_ascii_case(word))
}

/// Whether a name such as `api_url` or `assume_role.role_arn` has one of the words of a list.
pub(crate) fn has_word(name: &str, list: &str) -> bool {
    name.split(['_', '.']).any(|word| is_among(word, list))
}

pub(crate) fn is_secret_or_transient(name: &str) -> bool {
    has_word(name, SECRET) || has_word(name, TRANSIENT)
}

/// Such a setting names a server and holds its password.
pub(crate) fn is_connection_string(name: &str) -> bool {
    ["dsn", "connection_string", "conn_str"].iter().any(|end| name.ends_with(end))
}

fn is_selector(name: &str) -> bool {
    (has_word(name, SELECTING) || name.starts_with("KUBE_CONFIG")) && !is_secret_or_transient(name)
}

/// What selects the account and the region of a package such as `hashicorp/aws` outside its configuration, as sorted names and values.
pub fn selectors(name: &str, allow: &Allow) -> Vec<(String, String)> {
    selectors_in(&Environment::current(), name, allow)
}

fn selectors_in(environment: &Environment, name: &str, allow: &Allow) -> Vec<(String, String)> {
    let granted = environment.granted(name, allow).into_iter().filter(|(name, value)| is_selector(name) && !value.is_empty());
    let mut found: Vec<_> = granted.map(|(name, value)| (name, without_password(&value.to_string_lossy()))).collect();
    let file = |variable, usual| environment.expand(environment.text(variable).unwrap_or(usual)).map(|path| read_settings(&path)).unwrap_or_default();
    let owned = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
    match name.rsplit('/').next() {
        Some("aws" | "awscc") => {
            let profile = environment.text("AWS_PROFILE").or(environment.text("AWS_DEFAULT_PROFILE")).unwrap_or("default");
            found.extend(aws_profile(&file("AWS_CONFIG_FILE", "~/.aws/config"), profile).filter(|(key, _)| is_selector(key)).map(owned));
        }
        Some("kubernetes" | "helm" | "kubectl") => {
            found
                .extend(file("KUBE_CONFIG_PATH", "~/.kube/config").lines().filter_map(setting).find(|(key, _)| *key == "current-context").map(owned));
        }
        _ => {}
    }
    found.sort();
    found
}

/// The lines of an INI file that are not comments.
pub(crate) fn ini_lines(file: &str) -> impl Iterator<Item = &str> {
    file.lines().filter(|line| !line.trim_start().starts_with(['#', ';']))
}

fn aws_profile<'a>(config: &'a str, profile: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let section = |line: &'a str| Some(line.strip_prefix('[')?.split_once(']')?.0.trim().trim_start_matches("profile ").trim());
    let lines = ini_lines(config).map(str::trim);
    lines.skip_while(move |line| section(line) != Some(profile)).skip(1).take_while(move |line| section(line).is_none()).filter_map(setting)
}

fn without_password(value: &str) -> String {
    let stripped = value.split_once("://").and_then(|(scheme, rest)| Some(format!("{scheme}://{}", rest.rsplit_once('@')?.1)));
    stripped.unwrap_or_else(|| value.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn regions_and_accounts_count_and_credentials_do_not() {
        let config = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&config, "[default]\nregion = a\n[profile work]\r\nregion=b\r\naws_session_token = t\n[profile other]\nregion = c\n").unwrap();
        let variables = [
            ("AWS_ACCESS_KEY_ID", "k"),
            ("AWS_CONFIG_FILE", config.path().to_str().unwrap()),
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "u"),
            ("AWS_ENDPOINT_URL_S3", "https://me:secret@s3.example"),
            ("AWS_PROFILE", "work"),
            ("AWS_SESSION_TOKEN", "t"),
            ("GOOGLE_REGION", "g"),
        ];
        let environment = Environment(variables.map(|(name, value)| (name.to_owned(), value.into())).into());
        let found = selectors_in(&environment, "hashicorp/aws", &Allow::default());
        let shown: Vec<String> = found.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(shown, ["AWS_ENDPOINT_URL_S3=https://s3.example", "AWS_PROFILE=work", "region=b"]);
    }
}
