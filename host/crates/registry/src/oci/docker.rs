//! The logins of Docker and Podman: their files, and the credential helpers that those name.

use std::collections::{BTreeMap, HashMap};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_files::Environment;
use pravo_net::command::SecretCommand;
use serde::Deserialize;

use super::RepositoryName;
use super::manifest::nullable;

/// The size limit of the file, and of a helper's output.
const MAX_BYTES: u64 = 1 << 20;
/// A helper may wait for a person to unlock a keychain.
const HELPER_TIME_LIMIT: Duration = Duration::from_secs(120);
/// What a helper prints, by Docker's protocol, if it has no login for a host.
const NOT_FOUND: &[u8] = b"credentials not found in native keychain";
/// The name under which Docker stores the login for Docker Hub.
const DOCKER_HUB: &str = "https://index.docker.io/v1/";

/// A login for a registry. It does not implement `Debug`, so that it cannot be logged.
#[derive(Clone)]
pub(super) enum Login {
    Password {
        user: String,
        password: String,
    },
    /// An OAuth 2 refresh token, which Docker calls an identity token.
    RefreshToken(String),
    /// A token that the registry accepts as it is.
    AccessToken(String),
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Config {
    #[serde(deserialize_with = "nullable")]
    auths: BTreeMap<String, Entry>,
    #[serde(deserialize_with = "nullable")]
    cred_helpers: BTreeMap<String, String>,
    creds_store: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Entry {
    auth: String,
    username: String,
    password: String,
    identitytoken: String,
    registrytoken: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct HelperOutput {
    username: String,
    secret: String,
}

/// What the credential helpers have answered, by helper and server. A helper is asked only once,
/// because it may prompt the user.
pub(super) type HelperLogins = HashMap<(String, String), Option<Login>>;

/// Finds the login for a repository. As in Docker, `DOCKER_AUTH_CONFIG` comes first, then the
/// host's helper or the default one, and then the file's own entries. Podman's files follow. If a
/// helper would have to run although there is a `helper_refusal`, that is the error.
///
/// `known` caches the helpers' answers, including that a helper has no login, so that none prompts
/// the user twice. `Ok(None)` means that no source has a login, and the registry is then asked
/// anonymously.
pub(super) fn find(
    name: &RepositoryName,
    environment: &Environment,
    helper_refusal: Option<&str>,
    known: &mut HelperLogins,
) -> Result<Option<Login>, String> {
    let server = server_of(name.host());
    if let Some(text) = environment.text("DOCKER_AUTH_CONFIG")
        && let Some(login) =
            Config::parse(text, "DOCKER_AUTH_CONFIG")?.stored(server, name.path())?
    {
        return Ok(Some(login));
    }

    for file in files(environment) {
        let config = Config::read(&file)?;
        let own = entry_for(&config.cred_helpers, server, "");
        let helper = own
            .or(config.creds_store.as_ref())
            .filter(|helper| !helper.is_empty());
        if let Some(helper) = helper {
            let key = (helper.clone(), server.to_owned());
            let login = match (known.get(&key), helper_refusal) {
                (Some(login), _) => login.clone(),
                (None, Some(refusal)) => return Err(refusal.to_owned()),
                (None, None) => ask_helper(helper, own.is_none(), server, environment)?,
            };
            known.insert(key, login.clone());
            if login.is_some() {
                return Ok(login);
            }
        }
        if let Some(login) = config.stored(server, name.path())? {
            return Ok(Some(login));
        }
    }
    Ok(None)
}

/// The files that may have logins: Docker's, and those of Podman that exist. After `su`, the
/// runtime directory may be that of another user.
fn files(environment: &Environment) -> Vec<PathBuf> {
    let named = |variable| {
        Some(
            environment
                .working_directory()
                .join(environment.path(variable)?),
        )
    };
    let in_home = |name| {
        Some(
            environment
                .working_directory()
                .join(environment.home()?)
                .join(name),
        )
    };
    let of_docker = named("DOCKER_CONFIG")
        .or_else(|| in_home(".docker"))
        .map(|directory| directory.join("config.json"));
    let of_podman = [
        named("XDG_RUNTIME_DIR"),
        named("XDG_CONFIG_HOME").or_else(|| in_home(".config")),
    ]
    .into_iter()
    .flatten()
    .map(|directory| directory.join("containers/auth.json"));
    let of_podman = named("REGISTRY_AUTH_FILE").into_iter().chain(of_podman);
    of_docker
        .into_iter()
        .chain(of_podman.filter(|file| file.is_file()))
        .collect()
}

/// The name under which Docker stores the login for a host.
fn server_of(host: &str) -> &str {
    if is_docker_hub(host) {
        DOCKER_HUB
    } else {
        host
    }
}

pub(super) fn is_docker_hub(host: &str) -> bool {
    matches!(
        host,
        "docker.io" | "index.docker.io" | "registry-1.docker.io"
    )
}

impl Config {
    /// Reads a configuration file. One that is missing or blank has no logins.
    fn read(path: &Path) -> Result<Self, String> {
        match pravo_files::read_text(path, MAX_BYTES) {
            Ok(text) if text.trim().is_empty() => Ok(Self::default()),
            Ok(text) => Self::parse(&text, &path.display().to_string()),
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Ok(Self::default())
            }
            Err(error) => Err(format!(
                "cannot read {}: {}",
                path.display(),
                pravo_diag::reason(&error)
            )),
        }
    }

    /// Parses a configuration, which `name` identifies in the error. The parser's message is left
    /// out, because it may quote a secret.
    fn parse(text: &str, name: &str) -> Result<Self, String> {
        serde_json::from_str(text).map_err(|error| {
            format!(
                "{name} is invalid at line {}, column {}",
                error.line(),
                error.column()
            )
        })
    }

    /// The login that the file itself has for the repository `path` on `server`, without asking a
    /// helper.
    fn stored(&self, server: &str, path: &str) -> Result<Option<Login>, String> {
        let Some(entry) = entry_for(&self.auths, server, path) else {
            return Ok(None);
        };
        let password = |user: &str, password: &str| Login::Password {
            user: user.to_owned(),
            password: password.to_owned(),
        };
        Ok(Some(if !entry.registrytoken.is_empty() {
            Login::AccessToken(entry.registrytoken.clone())
        } else if !entry.identitytoken.is_empty() {
            Login::RefreshToken(entry.identitytoken.clone())
        } else if !entry.auth.is_empty() {
            let decoded = STANDARD
                .decode(entry.auth.trim())
                .ok()
                .and_then(|bytes| String::from_utf8(bytes).ok())
                .unwrap_or_default();
            let (user, secret) = decoded
                .split_once(':')
                .ok_or("its auth is not USER:PASSWORD in base64")?;
            password(user, secret)
        } else if !entry.username.is_empty() {
            password(&entry.username, &entry.password)
        } else {
            return Ok(None);
        }))
    }
}

/// The most specific entry for a repository's path. As in Podman, a key such as `host/team` covers
/// the repositories below it. Older versions of Docker wrote URLs as keys, whose paths mean
/// nothing.
fn entry_for<'m, T>(entries: &'m BTreeMap<String, T>, server: &str, path: &str) -> Option<&'m T> {
    // `None` if the key does not apply. A longer prefix wins, and then an exact spelling.
    let specificity = |key: &str| {
        let after_scheme = key.split_once("://").map(|(_, rest)| rest);
        let address = after_scheme.unwrap_or(key);
        let (host, prefix) = address.split_once('/').unwrap_or((address, ""));
        let prefix = if after_scheme.is_some() {
            ""
        } else {
            prefix.trim_end_matches('/')
        };
        let covers = prefix.is_empty()
            || path
                .strip_prefix(prefix)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        (covers && server_of(&host.to_ascii_lowercase()) == server)
            .then_some((prefix.len(), key == server))
    };
    let matching = entries
        .iter()
        .filter_map(|(key, entry)| Some((specificity(key)?, entry)));
    // Of equally specific keys, the first one wins.
    matching
        .rev()
        .max_by_key(|(specificity, _)| *specificity)
        .map(|(_, entry)| entry)
}

/// Runs `docker-credential-<helper> get`, and returns its login for a server. The default helper
/// need not be installed: its name often outlives Docker Desktop, or is copied into a container.
fn ask_helper(
    helper: &str,
    is_default: bool,
    server: &str,
    environment: &Environment,
) -> Result<Option<Login>, String> {
    let program = format!("docker-credential-{helper}");
    if helper.contains(['/', '\\']) {
        return Err(format!("{helper:?} is not the name of a credential helper"));
    }

    // It does not run in the root, from which an interpreter might load code.
    let command = SecretCommand::new(&program, environment)
        .args(["get"])
        .current_dir("/")
        .time_limit(HELPER_TIME_LIMIT);
    let (status, output) = match command.blocking_answer(server.as_bytes(), MAX_BYTES) {
        Ok(answer) => answer,
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(format!("{program} failed: {error}"));
        }
        Err(_) if is_default => return Ok(None),
        Err(_) => {
            return Err(format!(
                "the credential helper {program} is not on the PATH"
            ));
        }
    };

    if !status.success() {
        return if output.trim_ascii() == NOT_FOUND {
            Ok(None)
        } else {
            Err(format!("{program} ended with {status}"))
        };
    }

    let HelperOutput { username, secret } = serde_json::from_slice(&output)
        .map_err(|_| format!("{program} did not print JSON with Username and Secret"))?;
    if secret.is_empty() {
        Ok(None)
    } else if username == "<token>" {
        Ok(Some(Login::RefreshToken(secret)))
    } else {
        Ok(Some(Login::Password {
            user: username,
            password: secret,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_entry_is_used() {
        let keys = [
            "a.example",
            "https://a.example/v2/",
            "a.example/team",
            "a.example/team/app/",
            "B.example/team",
            "docker.io/team",
            DOCKER_HUB,
        ];
        let entries: BTreeMap<_, _> = keys.into_iter().map(|key| (key.to_owned(), key)).collect();
        for (repository, key) in [
            ("a.example/team/other", Some("a.example/team")),
            ("a.example/team/app", Some("a.example/team/app/")),
            ("a.example/teams/app", Some("a.example")),
            ("b.example/team/app", Some("B.example/team")),
            ("b.example/other/team", None),
            ("index.docker.io/team/app", Some("docker.io/team")),
            ("docker.io/other/app", Some(DOCKER_HUB)),
        ] {
            let name: RepositoryName = repository.parse().unwrap();
            assert_eq!(
                entry_for(&entries, server_of(name.host()), name.path()).copied(),
                key,
                "{repository}"
            );
        }
    }
}
