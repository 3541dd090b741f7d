//! The operator's environment: the variables that a package gets, and the files and programs that they lead to.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use pravo_model::capability::Allow;

use super::profile;

/// The largest file of settings that is searched, in bytes.
const MAX_SETTINGS: u64 = 8 << 20;

pub(crate) type Variables = BTreeMap<String, OsString>;

#[derive(Clone)]
pub(crate) struct Environment(pub(crate) Variables);

impl Environment {
    pub(crate) fn current() -> Self {
        Self(std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value))).collect())
    }

    /// A variable that is set to some text.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.to_str().filter(|text| !text.is_empty())
    }

    pub(crate) fn matching(&self, patterns: &str) -> Variables {
        let matches = |name: &str| patterns.split_whitespace().any(|pattern| profile::matches(pattern, name));
        self.0.iter().filter(|(name, _)| matches(name)).map(|(name, value)| (name.clone(), value.clone())).collect()
    }

    /// The variables that an instance gets beside the system's.
    pub(crate) fn granted(&self, package: &str, allow: &Allow) -> Variables {
        let mut patterns = if super::is_revoked(allow.env.as_ref()) { Vec::new() } else { profile::variables(package) };
        patterns.extend(allow.env.iter().flatten().map(|variable| variable.as_str().to_owned()));
        self.matching(&patterns.join(" "))
    }

    /// A path in which `~` stands for the home directory; `None` if there is none.
    pub(crate) fn expand(&self, path: &str) -> Option<PathBuf> {
        match path.strip_prefix("~/") {
            Some(below) => Some(Path::new(self.text("HOME")?).join(below)),
            None => Some(path.into()),
        }
    }

    pub(super) fn search_path(&self) -> impl Iterator<Item = PathBuf> {
        std::env::split_paths(self.text("PATH").unwrap_or("/usr/bin"))
    }

    /// The files that a command may stand for, in the order of `PATH`.
    pub(super) fn find_programs(&self, command: &str) -> Vec<PathBuf> {
        let Some(command) = self.expand(command) else { return Vec::new() };
        self.search_path().map(|directory| directory.join(&command)).filter(|file| file.is_absolute() && file.is_file()).collect()
    }
}

/// The text of a file of settings; empty if it cannot be read.
pub(crate) fn read_settings(path: &Path) -> String {
    // A pipe could be read only once, and the provider needs it.
    if path.is_file() { pravo_files::read_text(path, MAX_SETTINGS).unwrap_or_default() } else { String::new() }
}

/// The key and the value of a line of INI or YAML.
pub(crate) fn setting(line: &str) -> Option<(&str, &str)> {
    let (key, value) = line.split_once(['=', ':'])?;
    Some((key.trim().trim_matches('"'), value.trim()))
}

/// The tokens, keys and certificates that AWS's settings and kubeconfigs keep in other files.
pub(super) fn credential_files(settings: &str) -> impl Iterator<Item = &str> {
    let keys = ["web_identity_token_file", "ca_bundle", "certificate-authority", "client-certificate", "client-key", "tokenFile"];
    let values = settings.lines().filter_map(setting).filter(move |(key, _)| keys.contains(key));
    values.map(|(_, path)| path.trim_matches(['"', '\'', ','])).filter(|path| path.starts_with(['/', '~']))
}

/// The words of the commands that AWS's settings and kubeconfigs run for credentials: programs, and the scripts that those are given.
pub(super) fn helper_words(settings: &str) -> impl Iterator<Item = &str> {
    let commands = settings.lines().filter_map(setting).filter(|(key, _)| matches!(*key, "credential_process" | "command"));
    commands.flat_map(|(_, command)| {
        let parts = command.split(['"', '\'']).zip([false, true].into_iter().cycle());
        parts.flat_map(|(part, is_quoted)| part.split(move |c: char| !is_quoted && c.is_whitespace())).filter(|word| !word.is_empty())
    })
}
