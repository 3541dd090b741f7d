//! The guard's checks for logins, which read the operator's files and start programs outside the
//! sandbox.
//!
//! Logins happen inside third-party libraries, where pravo cannot intervene. Everything that
//! controls them is therefore checked in advance: the environment, the login files and the working
//! directory.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use pravo_model::settings::{KeySource, Location, StateSettings};
use pravo_net::credential::{expand_variables, paths_in};
use pravo_registry::UserSettings;

use super::OUTSIDE;
use super::guard::{Guard, MAX_FILE, needs_review, refusal};
use crate::Error;

/// A variable names a login file if it has one of these prefixes and one of these suffixes.
const LOGIN_PREFIXES: [&str; 11] = [
    "AWS_",
    "DOCKER_CONFIG",
    "REGISTRY_AUTH_FILE",
    "GOOGLE_",
    "GCLOUD_",
    "CLOUDSDK_",
    "AZURE_",
    "ARM_",
    "PG",
    "SSL_CERT_",
    "NETRC",
];
const FILE_SUFFIXES: [&str; 13] = [
    "FILE",
    "PATH",
    "DIR",
    "CONFIG",
    "CREDENTIALS",
    "SERVICE_ACCOUNT",
    "JSON",
    "OVERRIDE",
    "BUNDLE",
    "CERT",
    "KEY",
    "CRL",
    "NETRC",
];

/// The name of the login file in the configuration directory of `gcloud`.
const GOOGLE_LOGIN: &str = "application_default_credentials.json";

/// The login files in the home directory, which are read even if no variable names them.
const IN_HOME: [&str; 10] = [
    ".aws/config",
    ".aws/credentials",
    ".aws/sso",
    ".config/gcloud/application_default_credentials.json",
    ".azure",
    ".docker/config.json",
    ".pgpass",
    ".pg_service.conf",
    ".postgresql",
    ".netrc",
];

/// Variables that may point into the checkout, because no program loads code through them. Shells
/// and CI systems use some to describe the job, and pravo checks or ignores the others itself. A
/// trailing `*` matches any suffix.
const DESCRIPTIVE: [&str; 25] = [
    "PWD",
    "OLDPWD",
    "_",
    "PRAVO_*",
    "TF_*",
    "KUBECONFIG",
    "WORKSPACE",
    "CI_*",
    "GITHUB_*",
    "GITEA_*",
    "FORGEJO_*",
    "RUNNER_*",
    "AGENT_*",
    "BUILD_*",
    "SYSTEM_*",
    "PIPELINE_*",
    "BUILDKITE_*",
    "CIRCLE_*",
    "BITBUCKET_*",
    "CODEBUILD_*",
    "DRONE_*",
    "TRAVIS_*",
    "TEAMCITY_*",
    "SEMAPHORE_*",
    "HARNESS_*",
];

/// A file or directory that a login reads.
struct LoginFile {
    /// The variable or parameter that names it.
    named_by: String,
    written: PathBuf,
}

/// Permission to open a state.
#[must_use]
pub(crate) enum StateAdmission {
    /// Opening the state does not start any program.
    InPlace,
    /// Cloud libraries may start login programs in the working directory of the process, and
    /// programs such as `make` and `python -m` load code from there. So the process has to move to
    /// [`OUTSIDE`] first.
    OutsideCheckout,
}

impl Guard {
    /// Checks everything that opening a state would read or start.
    pub(crate) fn admit_state(&self, state: &StateSettings) -> Result<StateAdmission, Error> {
        if state
            .keys
            .iter()
            .any(|key| matches!(key, KeySource::Command(_)))
        {
            return Err(needs_review("run a command for the key of a state"));
        }
        match &state.location {
            Location::File(_) => Ok(StateAdmission::InPlace),
            Location::Postgres { url, .. } => {
                pravo_state::postgres_files(url.as_deref(), &self.environment)
                    .iter()
                    .try_for_each(|file| self.check_unchanged(file))?;
                Ok(StateAdmission::InPlace)
            }
            Location::S3(_) | Location::Gcs(_) | Location::Azure(_) => {
                self.check_programs()?;
                if let Some(LoginFile { named_by, written }) =
                    self.login_files().find(|file| file.written.is_relative())
                {
                    let what = format!(
                        "log in with the relative path {written:?} from {named_by}, since logins \
                         run in {OUTSIDE}"
                    );
                    return Err(refusal(&what, format!("give {named_by} an absolute path")));
                }
                Ok(StateAdmission::OutsideCheckout)
            }
        }
    }

    /// Checks that the login files in the checkout are unchanged. This applies to every kind of
    /// state, because the pull request could embed a credential that the pipeline has put into the
    /// checkout.
    pub(super) fn check_login_files(&self) -> Result<(), Error> {
        self.login_files()
            .try_for_each(|file| self.check_unchanged(&self.resolve(file.written)))
    }

    /// Checks everything that could make a login program use files in the checkout. One login
    /// program may call another, so the checks are the same whichever is started.
    pub(crate) fn check_programs(&self) -> Result<(), Error> {
        self.check_variables()?;
        self.check_links_on_path()?;
        self.variable("KUBECONFIG")
            .into_iter()
            .flat_map(std::env::split_paths)
            .try_for_each(|file| self.check_unchanged(&self.resolve(file)))?;
        self.login_files()
            .try_for_each(|file| self.check_contents(&self.resolve(file.written)))
    }

    /// Checks that no variable points into the checkout. `PATH`, `PYTHONPATH`, `BASH_ENV`, `HOME`
    /// and many others can make a program load code.
    fn check_variables(&self) -> Result<(), Error> {
        let inherited = self.variables().filter(|(name, value)| {
            !is_descriptive(name) && self.login_file(name, value).is_none()
        });
        for (name, value) in inherited {
            if let Some(path) = self.named_in(&value.to_string_lossy()) {
                let what = format!(
                    "start a login program while {name} names {path:?}: the change may have put \
                     code there"
                );
                return Err(refusal(
                    &what,
                    format!("take the checkout out of {name}, or unset that variable for pravo"),
                ));
            }
        }
        Ok(())
    }

    /// Checks that no program on `PATH` is a symbolic link into the checkout.
    fn check_links_on_path(&self) -> Result<(), Error> {
        let directories = self
            .variable("PATH")
            .into_iter()
            .flat_map(std::env::split_paths)
            .map(|directory| Path::new(OUTSIDE).join(directory));
        let mut programs = directories
            .filter_map(|directory| directory.read_dir().ok())
            .flatten()
            .flatten();
        match programs.find(|program| {
            program.file_type().is_ok_and(|kind| kind.is_symlink())
                && self.checkout.contains(&program.path())
        }) {
            Some(link) => Err(refusal(
                &format!(
                    "start a login program while {:?} on PATH leads into the checkout",
                    link.path()
                ),
                "remove that link",
            )),
            None => Ok(()),
        }
    }

    /// Checks that a login file does not refer to the checkout. It can refer to programs and other
    /// files, as `credential_process` and `credential_source` do.
    pub(super) fn check_contents(&self, file: &Path) -> Result<(), Error> {
        // Only regular files are checked, because a pipe can be read only once.
        if !file.is_file() {
            return Ok(());
        }
        let Ok(bytes) = pravo_files::read_bytes(file, MAX_FILE) else {
            return Ok(());
        };
        let text = pravo_files::decode_text(&bytes)
            .unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned());
        let mut lines = text
            .lines()
            .filter(|line| !line.trim_start().starts_with(['#', ';']));
        // JSON may escape slashes.
        match lines.find_map(|line| {
            self.named_in(&expand_variables(
                &line.replace("\\/", "/"),
                &self.environment,
            ))
        }) {
            Some(path) => {
                let what = format!(
                    "log in with {file:?}, which names {path:?} in the checkout: the change may \
                     have edited that"
                );
                Err(refusal(
                    &what,
                    "keep what a login runs and reads outside the checkout",
                ))
            }
            None => Ok(()),
        }
    }

    /// Finds a path in `text` that would point into the checkout for a program that runs outside
    /// it.
    fn named_in(&self, text: &str) -> Option<PathBuf> {
        paths_in(text, OUTSIDE.as_ref(), &self.environment)
            .into_iter()
            .find(|path| self.checkout.contains(path))
    }

    /// The login files that exist, including pravo's own configuration.
    fn login_files(&self) -> impl Iterator<Item = LoginFile> {
        let file = |named_by: &str, written: PathBuf| LoginFile {
            named_by: named_by.to_owned(),
            written,
        };
        let named = self
            .variables()
            .filter_map(move |(name, value)| Some(file(&name, self.login_file(&name, value)?)));
        let in_home = self
            .environment
            .home()
            .into_iter()
            .flat_map(move |home| IN_HOME.map(|path| file("HOME", home.join(path))));
        let own = UserSettings::directory(|name| self.variable(name).map(OsStr::to_owned));
        let own = own.map(|directory| file("PRAVO_CONFIG_DIR", directory.join("config.toml")));
        let of_gcloud = self
            .variable("CLOUDSDK_CONFIG")
            .map(|directory| file("CLOUDSDK_CONFIG", self.expand(directory).join(GOOGLE_LOGIN)));
        let of_cue =
            pravo_modules::logins_file(&self.environment).map(|path| file("CUE_CONFIG_DIR", path));
        named
            .chain(in_home)
            .chain(of_gcloud)
            .chain(of_cue)
            .chain(own)
            .filter(|file| self.resolve(&file.written).exists())
    }

    /// The login file that a variable names, if it exists. Some of these variables hold either a
    /// path or the credential itself.
    fn login_file(&self, name: &str, value: &OsStr) -> Option<PathBuf> {
        let names_one =
            LOGIN_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) && has_file_suffix(name);
        names_one
            .then(|| self.expand(value))
            .filter(|path| !path.as_os_str().is_empty() && self.resolve(path).exists())
    }

    /// Interprets a path in the same way as login programs do: trims white space, and expands `~`
    /// if the shell has not done so.
    fn expand(&self, value: &OsStr) -> PathBuf {
        value.to_str().map_or_else(
            || value.into(),
            |text| self.environment.expand_home(text.trim()),
        )
    }

    fn variable(&self, name: &str) -> Option<&OsStr> {
        self.environment.get(name).filter(|value| !value.is_empty())
    }

    fn variables(&self) -> impl Iterator<Item = (Cow<'_, str>, &OsStr)> {
        self.environment
            .variables()
            .map(|(name, value)| (name.to_string_lossy(), value))
    }
}

fn has_file_suffix(name: &str) -> bool {
    FILE_SUFFIXES
        .iter()
        .any(|suffix| name.to_ascii_uppercase().ends_with(suffix))
}

/// Whether a variable is listed in [`DESCRIPTIVE`].
fn is_descriptive(name: &str) -> bool {
    DESCRIPTIVE.iter().any(|pattern| {
        pattern
            .strip_suffix('*')
            .map_or(name == *pattern, |prefix| name.starts_with(prefix))
    })
}
