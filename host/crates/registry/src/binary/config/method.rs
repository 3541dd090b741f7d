//! The installation methods of a `provider_installation` block.

use std::path::PathBuf;

use url::Url;

use super::hcl::{Invalid, Item};
use crate::binary::ProviderAddress;
use crate::binary::address::normal_host;
use crate::package::is_label;

/// Where packages come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location {
    FilesystemMirror(PathBuf),
    /// The URL ends with a slash.
    NetworkMirror(Url),
    /// The registry that a provider's address names.
    Direct,
}

/// A location with the providers that it serves.
pub struct Method {
    pub location: Location,
    include: Vec<Pattern>,
    exclude: Vec<Pattern>,
}

impl Method {
    pub(super) fn read(block: &Item, path: impl Fn(&str) -> PathBuf) -> Result<Self, Invalid> {
        let (location, argument) = match block.key.as_str() {
            "filesystem_mirror" => (Location::FilesystemMirror(path(block.require("path")?.text()?)), Some("path")),
            "network_mirror" => (Location::NetworkMirror(base_url(block.require("url")?)?), Some("url")),
            "direct" => (Location::Direct, None),
            other => return Err(block.invalid(format!("{other} is not one of filesystem_mirror, network_mirror, direct and dev_overrides"))),
        };
        let mut method = Self { location, include: Vec::new(), exclude: Vec::new() };
        for member in block.members()?.iter().filter(|member| Some(member.key.as_str()) != argument) {
            let patterns = || member.elements()?.iter().map(Pattern::read).collect::<Result<_, _>>();
            match member.key.as_str() {
                "include" => method.include = patterns()?,
                "exclude" => method.exclude = patterns()?,
                "download_retry_count" | "trust_all_hashes" => {}
                // A misspelt `exclude` would send a private provider's name to a public registry.
                other => return Err(member.invalid(format!("{} has no argument {other}", block.key))),
            }
        }
        Ok(method)
    }

    /// Whether it serves a provider that is known under these addresses.
    pub fn serves(&self, addresses: &[&ProviderAddress], default_host: &str) -> bool {
        (self.include.is_empty() || any_matches(&self.include, addresses, default_host)) && !self.excludes(addresses, default_host)
    }

    pub fn excludes(&self, addresses: &[&ProviderAddress], default_host: &str) -> bool {
        any_matches(&self.exclude, addresses, default_host)
    }
}

fn any_matches(patterns: &[Pattern], addresses: &[&ProviderAddress], default_host: &str) -> bool {
    patterns.iter().any(|pattern| addresses.iter().any(|address| pattern.matches(address, default_host)))
}

fn base_url(item: &Item) -> Result<Url, Invalid> {
    let url = Url::parse(item.text()?).ok().filter(|url| url.scheme() == "https");
    url.map(with_final_slash).ok_or_else(|| item.invalid("url must begin with https://"))
}

/// Adds a final slash, so that joining a path to the URL keeps its last segment.
pub fn with_final_slash(mut url: Url) -> Url {
    url.set_path(&format!("{}/", url.path().trim_end_matches('/')));
    url
}

/// `[HOST/]NAMESPACE/TYPE`, where each part may be `*`.
struct Pattern {
    host: Option<String>,
    namespace: String,
    name: String,
}

impl Pattern {
    fn read(item: &Item) -> Result<Self, Invalid> {
        let text = item.text()?;
        Self::parse(&text.to_lowercase())
            .ok_or_else(|| item.invalid(format!("{text:?} is not a pattern such as \"example.com/*/*\" or \"hashicorp/*\"")))
    }

    fn parse(text: &str) -> Option<Self> {
        let label = |part: &str| (part == "*" || is_label(part)).then(|| part.to_owned());
        let mut parts = text.rsplitn(3, '/');
        let (name, namespace) = (label(parts.next()?)?, label(parts.next()?)?);
        let host = match parts.next() {
            Some(host) => Some(normal_host(host).or_else(|| label(host))?),
            None => None,
        };
        Some(Self { host, namespace, name })
    }

    fn matches(&self, address: &ProviderAddress, default_host: &str) -> bool {
        let fits = |pattern: &str, part: &str| pattern == "*" || pattern == part;
        self.host.as_ref().map_or_else(|| address.is_default(default_host), |host| fits(host, &address.host))
            && fits(&self.namespace, &address.namespace)
            && fits(&self.name, &address.name)
    }
}
