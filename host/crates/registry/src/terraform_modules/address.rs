//! The address of a module in a registry.

use std::fmt;

use crate::binaries::address::{OPENTOFU_HOST, TERRAFORM_HOST, normal_host};

/// `[HOST/]NAMESPACE/NAME/SYSTEM`. Every part is safe in a URL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ModuleAddress {
    pub(super) host: Option<String>,
    pub(super) path: String,
}

impl ModuleAddress {
    /// Parses a module's source as a registry address. Returns `None` for a source of any other
    /// form.
    pub fn parse(text: &str) -> Option<Self> {
        let (host, namespace, name, system) = match text.split('/').collect::<Vec<_>>()[..] {
            [namespace, name, system] => (None, namespace, name, system),
            [host, namespace, name, system] => (
                Some(normal_host(host).filter(|host| is_registry(host))?),
                namespace,
                name,
                system,
            ),
            _ => return None,
        };
        let is_system = (1..=64).contains(&system.len())
            && system
                .bytes()
                .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
        (is_name(namespace) && is_name(name) && is_system).then(|| Self {
            host,
            path: format!("{namespace}/{name}/{system}"),
        })
    }

    /// The address as Terraform records it, which always has a host.
    pub fn for_terraform(&self) -> String {
        format!(
            "{}/{}",
            self.host.as_deref().unwrap_or(TERRAFORM_HOST),
            self.path
        )
    }

    /// Whether Terraform or OpenTofu would record this address as `recorded`. Each adds its own
    /// host to an address without one.
    pub fn is_recorded_as(&self, recorded: &Self) -> bool {
        let is_public = recorded
            .host
            .as_deref()
            .is_some_and(|host| [TERRAFORM_HOST, OPENTOFU_HOST].contains(&host));
        self == recorded || (self.host.is_none() && is_public && self.path == recorded.path)
    }
}

impl fmt::Display for ModuleAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.host.iter().try_for_each(|host| write!(f, "{host}/"))?;
        f.write_str(&self.path)
    }
}

/// Whether a host can be a registry. The two hosts that have a shorthand for Git never are.
fn is_registry(host: &str) -> bool {
    host.contains('.') && !["github.com", "bitbucket.org"].contains(&host)
}

/// Whether a string is a valid namespace or name of a module.
fn is_name(text: &str) -> bool {
    let inner = ['-', '_'];
    (1..=64).contains(&text.len())
        && text.trim_matches(inner) == text
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || inner.contains(&c))
}
