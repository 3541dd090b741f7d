//! Terraform's names for providers and platforms. Every part is safe as a file name and in a URL.

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::identifiers::{NameError, Package, is_host, is_label, text_form};

/// The default registry. The terms of Terraform's allow downloads only for use with Terraform.
pub(crate) const OPENTOFU_HOST: &str = "registry.opentofu.org";
/// The host of an address that names none, in Terraform's own files.
pub(crate) const TERRAFORM_HOST: &str = "registry.terraform.io";

/// A provider's source address, `HOST/NAMESPACE/TYPE`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ProviderAddress {
    pub(crate) host: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
}

text_form!(ProviderAddress);

impl ProviderAddress {
    /// Precedes an address in `$source`.
    pub const SCHEME: &str = "terraform://";

    /// The address that an import path refers to.
    pub(crate) fn of(package: &Package, default_host: &str) -> Result<Self, NameError> {
        format!(
            "{}/{}/{}",
            package.host().unwrap_or(default_host),
            package.namespace(),
            package.name()
        )
        .parse()
    }

    /// The provider's type, such as `aws`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the provider is on Terraform's or OpenTofu's public registry.
    pub(crate) fn is_public(&self) -> bool {
        [OPENTOFU_HOST, TERRAFORM_HOST].contains(&self.host.as_str())
    }

    /// Whether a name without a host can refer to this address: in Terraform, in OpenTofu, or with
    /// `default_host` as the default registry.
    pub(crate) fn is_default(&self, default_host: &str) -> bool {
        self.is_public() || normal_host(default_host).as_ref() == Some(&self.host)
    }

    /// The same provider on Terraform's host. `None` unless this address is on OpenTofu's.
    pub(crate) fn terraform_alias(&self) -> Option<Self> {
        (self.host == OPENTOFU_HOST).then(|| Self {
            host: TERRAFORM_HOST.to_owned(),
            ..self.clone()
        })
    }

    /// Whether another address has the same namespace and type.
    pub(crate) fn has_name_of(&self, other: &Self) -> bool {
        (&self.namespace, &self.name) == (&other.namespace, &other.name)
    }

    /// The host, the namespace and the type.
    pub(crate) fn parts(&self) -> [&str; 3] {
        [&self.host, &self.namespace, &self.name]
    }

    /// The provider's directory in a mirror or a cache.
    pub(crate) fn below(&self, base: &Path) -> PathBuf {
        base.join(&self.host).join(&self.namespace).join(&self.name)
    }
}

impl FromStr for ProviderAddress {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        let error = || {
            NameError::new(
                "provider address",
                text,
                "write <host>/<namespace>/<name> or <namespace>/<name>, such as hashicorp/aws",
            )
        };
        let lower = text.to_lowercase();
        let (host, namespace, name) = match lower.split('/').collect::<Vec<_>>()[..] {
            [host, namespace, name] => (host, namespace, name),
            [namespace, name] => (TERRAFORM_HOST, namespace, name),
            _ => return Err(error()),
        };
        let host = normal_host(host).ok_or_else(error)?;
        if !is_label(namespace) || !is_label(name) {
            return Err(error());
        }
        Ok(Self {
            host,
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        })
    }
}

impl fmt::Display for ProviderAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.host, self.namespace, self.name)
    }
}

/// An address in `$source`, which may leave out the host.
pub(crate) struct SourceAddress {
    address: ProviderAddress,
    has_host: bool,
}

impl SourceAddress {
    pub(crate) fn has_host(&self) -> bool {
        self.has_host
    }

    pub(crate) fn has_private_host(&self) -> bool {
        !self.address.is_public()
    }

    /// Whether `$source` refers to `address`. If `$source` has no host, any host matches.
    pub(crate) fn matches(&self, address: &ProviderAddress) -> bool {
        if self.has_host {
            self.address == *address
        } else {
            self.address.has_name_of(address)
        }
    }

    /// The complete address, with `default_host` if `$source` has no host.
    pub(crate) fn resolve(&self, default_host: &str) -> Result<ProviderAddress, NameError> {
        if self.has_host {
            Ok(self.address.clone())
        } else {
            format!("{default_host}/{self}").parse()
        }
    }
}

impl FromStr for SourceAddress {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        Ok(Self {
            address: text.parse()?,
            has_host: text.split('/').count() > 2,
        })
    }
}

impl fmt::Display for SourceAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_host {
            self.address.fmt(f)
        } else {
            write!(f, "{}/{}", self.address.namespace, self.address.name)
        }
    }
}

/// A host in the form in which hosts are compared: lower case, Punycode, without the default port.
pub(crate) fn normal_host(text: &str) -> Option<String> {
    let (name, port) = text.split_once(':').unwrap_or((text, "443"));
    let name = url::Host::parse(name)
        .ok()
        .map(|host| host.to_string())
        .filter(|name| is_host(name))?;
    match port.parse::<u16>().ok()? {
        443 => Some(name),
        port => Some(format!("{name}:{port}")),
    }
}

/// An operating system and an architecture as Go names them, such as `linux_amd64`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Platform {
    pub(crate) os: String,
    pub(crate) arch: String,
}

text_form!(Platform);

impl Platform {
    /// The platform that this program runs on.
    pub fn current() -> Self {
        let go_name = |name| match name {
            "macos" => "darwin",
            "x86_64" => "amd64",
            "x86" => "386",
            "aarch64" => "arm64",
            "powerpc64" if cfg!(target_endian = "little") => "ppc64le",
            "loongarch64" => "loong64",
            other => other,
        };
        Self {
            os: go_name(std::env::consts::OS).to_owned(),
            arch: go_name(std::env::consts::ARCH).to_owned(),
        }
    }
}

impl FromStr for Platform {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        let is_word = |word: &str| {
            (1..=32).contains(&word.len()) && word.bytes().all(|byte| byte.is_ascii_alphanumeric())
        };
        match text.to_ascii_lowercase().split_once('_') {
            Some((os, arch)) if is_word(os) && is_word(arch) => Ok(Self {
                os: os.to_owned(),
                arch: arch.to_owned(),
            }),
            _ => Err(NameError::new(
                "platform",
                text,
                "write <os>_<architecture>, such as linux_amd64 or darwin_arm64",
            )),
        }
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}", self.os, self.arch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_normalised() {
        for (text, normal) in [
            ("DataDog/datadog", "registry.terraform.io/datadog/datadog"),
            ("Example.COM:443/1password/x", "example.com/1password/x"),
            ("bücher.example:8443/a/b", "xn--bcher-kva.example:8443/a/b"),
        ] {
            assert_eq!(text.parse::<ProviderAddress>().unwrap().to_string(), normal);
        }
    }

    #[test]
    fn no_address_leaves_a_directory() {
        for text in [
            "",
            "aws",
            "../a/b",
            "./a/b",
            "h/../b",
            "/a/b",
            "h/a/b/c",
            "u@h/a/b",
            "h:x/a/b",
            "h/a/b?c",
            "%2e%2e/a/b",
        ] {
            assert!(text.parse::<ProviderAddress>().is_err(), "{text:?}");
        }
    }
}
