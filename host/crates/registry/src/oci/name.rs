//! The names of registries, repositories and tags.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use semver::Version;
use url::Url;

use crate::identifiers::NameError;

/// A repository in a registry, written as `HOST[:PORT]/PATH`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RepositoryName {
    host: String,
    path: String,
}

impl RepositoryName {
    /// What precedes the name in `$source`.
    pub const SCHEME: &str = "oci://";

    /// The registry's host in lower case, with its port if one was written.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The name within the registry.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Whether the registry is on this machine.
    pub fn is_loopback(&self) -> bool {
        Url::parse(&format!("https://{}", self.host)).is_ok_and(|url| is_loopback(&url))
    }
}

impl FromStr for RepositoryName {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        let invalid = |text: &str, reason: &str| Err(NameError::new("repository", text, reason));
        let (host, path) = text.split_once('/').unwrap_or((text, ""));
        if let Some((_, rest)) = text
            .rsplit_once('@')
            .filter(|(_, rest)| !rest.starts_with("sha256:"))
        {
            return invalid(
                &format!("…@{rest}"),
                "it cannot contain a login or a version; log in with docker login",
            );
        }
        if !is_registry_host(host) || path.is_empty() {
            return invalid(
                text,
                "write HOST/PATH or HOST:PORT/PATH, such as ghcr.io/acme/thing",
            );
        }
        if path.contains([':', '@']) {
            return invalid(
                text,
                "it cannot have a tag or a digest, because each version is a tag; $version \
                 selects one",
            );
        }
        if text.len() > 255 || !path.split('/').all(is_path_component) {
            return invalid(
                text,
                "its path may have only lower-case letters and digits, separated by /, ., _ or -, \
                 and at most 255 characters",
            );
        }
        Ok(Self {
            host: host.to_ascii_lowercase(),
            path: path.to_owned(),
        })
    }
}

impl fmt::Display for RepositoryName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.host, self.path)
    }
}

/// Whether a string is a host name or an IP address, with an optional port. As in Docker, a name
/// needs a dot or a port, unless it is `localhost`, so that a forgotten host is noticed.
pub fn is_registry_host(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ".-:[]".contains(c);
    (text.contains(['.', ':']) || text.eq_ignore_ascii_case("localhost"))
        && text.chars().all(is_plain)
        && !text.ends_with(':')
        && Url::parse(&format!("https://{text}")).is_ok()
}

/// Whether a string may stand between the slashes of a repository's path: lower-case letters and
/// digits, separated by `.`, `_`, `__` or dashes.
fn is_path_component(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_separator =
        |part: &str| matches!(part, "." | "_" | "__") || part.chars().all(|c| c == '-');
    text.starts_with(is_plain) && text.ends_with(is_plain) && text.split(is_plain).all(is_separator)
}

/// Whether a string is a valid tag.
pub fn is_tag(text: &str) -> bool {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    text.len() <= 128
        && text.starts_with(is_word)
        && text.chars().all(|c| is_word(c) || c == '.' || c == '-')
}

/// The tag of a version. A tag cannot contain `+`, so OpenTofu and Helm write `_` instead.
pub(crate) fn tag_of(version: &Version) -> String {
    version.to_string().replace('+', "_")
}

/// The reverse of [`tag_of`].
pub(crate) fn version_of(tag: &str) -> Option<Version> {
    tag.replace('_', "+").parse().ok()
}

/// Whether the host of a URL is `localhost` or a loopback address.
pub(super) fn is_loopback(url: &Url) -> bool {
    url.host_str().is_some_and(|host| {
        host == "localhost"
            || host
                .trim_matches(['[', ']'])
                .parse()
                .is_ok_and(|address: IpAddr| address.is_loopback())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repository_has_a_host_and_a_path() {
        for (text, is_local) in [
            ("ghcr.io/a/b__c.d--e", false),
            ("localhost/a", true),
            ("[::1]:5000/a", true),
            ("registry:5000/a", false),
        ] {
            let name: RepositoryName = text.parse().unwrap();
            assert_eq!(
                (name.to_string().as_str(), name.is_loopback()),
                (text, is_local)
            );
        }
        for (text, reason) in [
            ("acme/thing", "write HOST/PATH"),
            ("ghcr.io", "write HOST/PATH"),
            ("ghcr.io:99999/a", "write HOST/PATH"),
            ("ghcr.io/a:1.0.0", "cannot have a tag"),
            ("ghcr.io/a@sha256:00", "cannot have a tag"),
            ("ghcr.io/Acme", "lower-case"),
            ("ghcr.io/a/../b", "lower-case"),
            ("ghcr.io/a?b", "lower-case"),
            (
                "me:se/cret@ghcr.io/a",
                "\"…@ghcr.io/a\" is not a valid repository: it cannot contain a login",
            ),
        ] {
            let error = text.parse::<RepositoryName>().unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
