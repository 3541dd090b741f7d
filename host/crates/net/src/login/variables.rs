//! The environment variables that configure a login or a bucket.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use pravo_files::Environment;

use super::MAX_SECRET;

/// Reads variables the way logins need them.
///
/// CI systems leave unset secrets empty and add line endings to pasted ones, so values are trimmed
/// and an empty value counts as unset.
pub trait Variables {
    /// The name and value of the first of these variables that is set.
    fn first<'n>(&self, names: &[&'n str]) -> Option<(&'n str, String)>;

    /// The variables that have a prefix, with their names in lower case.
    fn prefixed(&self, prefix: &str) -> impl Iterator<Item = (String, String)>;

    /// The file that a path refers to, if no shell has expanded the path.
    fn resolve(&self, path: &str) -> PathBuf;

    /// The trimmed contents of the file that a setting names.
    ///
    /// The setting may contain the secret itself by mistake, so an error shows its value only if it
    /// is clearly a path.
    fn read_named(&self, setting: &str, path: &str) -> Result<String, String>;

    /// The value of the first of these variables that is set.
    fn value(&self, names: &[&str]) -> Option<String> {
        self.first(names).map(|(_, value)| value)
    }

    /// Like [`Variables::value`], for a credential that is sent in a header.
    fn credential(&self, names: &[&str]) -> Result<Option<String>, String> {
        self.first(names)
            .map(|(name, value)| check_credential(name, &value).map(|()| value))
            .transpose()
    }

    /// Returns `None` if the variable is not set.
    fn flag(&self, name: &str) -> Option<bool> {
        self.value(&[name]).map(|value| is_true(&value))
    }

    /// The variables with a prefix such as `AWS_` that are configuration keys of `object_store`.
    fn config<Key: FromStr>(&self, prefix: &str) -> Vec<(Key, String)> {
        self.prefixed(prefix)
            .filter_map(|(name, value)| Some((name.parse().ok()?, value)))
            .collect()
    }
}

impl Variables for Environment {
    fn first<'n>(&self, names: &[&'n str]) -> Option<(&'n str, String)> {
        names.iter().find_map(|&name| {
            // A value that is not Unicode still counts as set, or another login would be used.
            let value = self.get(name)?.to_string_lossy();
            Some((name, value.trim().to_owned())).filter(|(_, value)| !value.is_empty())
        })
    }

    fn prefixed(&self, prefix: &str) -> impl Iterator<Item = (String, String)> {
        let names = self
            .variables()
            .filter_map(|(name, _)| name.to_str())
            .filter(move |name| name.starts_with(prefix));
        names.filter_map(|name| Some((name.to_ascii_lowercase(), self.value(&[name])?)))
    }

    fn resolve(&self, path: &str) -> PathBuf {
        self.working_directory().join(self.expand_home(path))
    }

    fn read_named(&self, setting: &str, path: &str) -> Result<String, String> {
        pravo_files::read_text(&self.resolve(path), MAX_SECRET)
            .map(|text| text.trim().to_owned())
            .map_err(|error| {
                let path = self.expand_home(path);
                let parent = path
                    .parent()
                    .filter(|parent| ![Path::new(""), Path::new("/")].contains(parent));
                let in_directory =
                    parent.is_some_and(|parent| self.working_directory().join(parent).is_dir());
                if in_directory
                    || pravo_files::extension(&path).is_some_and(|extension| {
                        ["json", "pem", "crt"].contains(&extension.as_str())
                    })
                {
                    format!(
                        "cannot read {}, which {setting} names: {error}",
                        path.display()
                    )
                } else {
                    format!("cannot read the file that {setting} names: {error}")
                }
            })
    }
}

/// Whether a setting is switched on.
pub fn is_true(text: &str) -> bool {
    ["true", "1", "yes", "y", "on"]
        .iter()
        .any(|word| word.eq_ignore_ascii_case(text))
}

/// Whether a setting is switched off.
pub fn is_false(text: &str) -> bool {
    ["false", "0", "no", "n", "off"]
        .iter()
        .any(|word| word.eq_ignore_ascii_case(text))
}

/// Checks that a credential can be sent in a header. `object_store` panics if it cannot.
pub fn check_credential(what: &str, text: &str) -> Result<(), String> {
    check_printable(what, text)?;
    if text.is_ascii() {
        return Ok(());
    }
    Err(format!(
        "{what} contains a character that is not ASCII and may be invisible; copy it again"
    ))
}

/// Checks a secret that need not be ASCII, because it is only used for signing.
pub(crate) fn check_printable(what: &str, text: &str) -> Result<(), String> {
    match text.chars().find(|c| c.is_control()) {
        Some('\n' | '\r') => Err(format!("{what} contains a line break")),
        Some(_) => Err(format!("{what} contains a control character")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn a_credential_that_is_not_unicode_is_refused_and_not_skipped() {
        let environment = Environment::from_iter([("OTHER", "key")])
            .with_variable("KEY", OsStr::from_bytes(b"AKIA\xa0"));
        let error = environment.credential(&["KEY", "OTHER"]).unwrap_err();
        assert!(error.starts_with("KEY contains a character that is not ASCII"));
    }

    #[test]
    fn files_are_found_in_the_working_directory_and_a_misplaced_secret_is_not_shown() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("token"), "contents\n").unwrap();
        let environment = Environment::default().with_working_directory(directory.path());
        assert_eq!(environment.read_named("FILE", "token").unwrap(), "contents");
        assert_eq!(
            environment.read_named("FILE", "s3cr3t").unwrap_err(),
            "cannot read the file that FILE names: No such file or directory (os error 2)"
        );
    }
}
