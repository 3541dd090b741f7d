//! Where credentials come from. Nothing here holds a secret: all of it is shown at approval and
//! written to the lock file.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Variable;

/// Where pravo reads a secret.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SecretSource {
    /// An environment variable.
    Env(Variable),
    /// A file; a relative path starts at the root directory.
    File(String),
    /// The output of a program with arguments, run without a shell in the root directory.
    Command(Vec<String>),
}

/// How requests to a host are authenticated.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Credential {
    /// `Authorization: Bearer`.
    Bearer(SecretSource),
    /// `Authorization: Basic`.
    Basic {
        /// The user's name.
        user: String,
        /// The password.
        password: SecretSource,
    },
    /// Any other header.
    Header {
        /// Its name.
        name: String,
        /// Its whole value.
        value: SecretSource,
    },
    /// A client certificate.
    Tls {
        /// The certificate and its chain; PEM.
        certificate: SecretSource,
        /// The key; PEM.
        key: SecretSource,
    },
    /// AWS Signature Version 4.
    Aws {
        /// The region to sign for.
        region: String,
        /// The service to sign for.
        service: String,
        /// JSON in the format of a `credential_process`. The default is `AWS_ACCESS_KEY_ID` and the
        /// related variables.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        keys: Option<SecretSource>,
    },
}

impl Credential {
    /// The secret sources that this credential uses.
    pub fn sources(&self) -> Vec<&SecretSource> {
        match self {
            Self::Bearer(source)
            | Self::Basic {
                password: source, ..
            }
            | Self::Header { value: source, .. } => vec![source],
            Self::Tls { certificate, key } => vec![certificate, key],
            Self::Aws { keys, .. } => keys.iter().collect(),
        }
    }
}

/// How a provider's configuration selects its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterSelector {
    /// The path of the kubeconfig; by default `KUBECONFIG`, then `~/.kube/config`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kubeconfig: Option<String>,
    /// The context; by default the current one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
}

impl ClusterSelector {
    /// Reads the attributes `kubeconfig` and `context` of a configuration. Returns `None` while
    /// either is unknown.
    pub fn of(config: &crate::Value) -> Option<Self> {
        let text = |name| {
            Some(config.attribute(name))
                .filter(|value| !value.is_unknown())
                .map(|value| value.as_str().map(str::to_owned))
        };
        Some(Self {
            kubeconfig: text("kubeconfig")?,
            context: text("context")?,
        })
    }
}

/// What a selector resolved to when it was approved. A change to any part needs a new approval.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// How it is selected.
    pub selector: ClusterSelector,
    /// The URL of the API server.
    pub server: String,
    /// `system`, `unverified`, or the hash of the certificate authority.
    pub authority: String,
    /// The kubeconfig's proxy, without its password. It is left out for the user's own kubeconfig.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// The exec plugin's command, and a hash of its arguments and environment, which may hold
    /// secrets. It is left out for the user's own kubeconfig.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exec: Option<String>,
}

impl Cluster {
    /// Whether an approval of this cluster also approves `wanted`, which may do without the proxy
    /// or the plugin.
    #[doc(hidden)]
    pub fn covers(&self, wanted: &Self) -> bool {
        self.selector == wanted.selector
            && self.server == wanted.server
            && self.authority == wanted.authority
            && (wanted.proxy.is_none() || self.proxy == wanted.proxy)
            && (wanted.exec.is_none() || self.exec == wanted.exec)
    }
}

impl fmt::Display for SecretSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Env(name) => write!(f, "the environment variable {name}"),
            Self::File(path) => write!(f, "the file {path:?}"),
            Self::Command(words) => write!(f, "the command {words:?}"),
        }
    }
}

impl fmt::Display for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bearer(token) => write!(f, "a bearer token from {token}"),
            Self::Basic { user, password } => write!(f, "the password of {user:?} from {password}"),
            Self::Header { name, value } => write!(f, "the header {name:?} from {value}"),
            Self::Tls { certificate, key } => write!(
                f,
                "a client certificate from {certificate} and its key from {key}"
            ),
            Self::Aws {
                region,
                service,
                keys,
            } => {
                let keys = keys
                    .as_ref()
                    .map_or("the AWS_ variables".to_owned(), ToString::to_string);
                write!(
                    f,
                    "an AWS signature for {service:?} in {region:?} with keys from {keys}"
                )
            }
        }
    }
}

impl fmt::Display for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "cluster {} (private addresses; authority {}",
            self.server.escape_debug(),
            self.authority.escape_debug()
        )?;
        let ClusterSelector {
            kubeconfig,
            context,
        } = &self.selector;
        for (name, value) in [
            ("proxy", &self.proxy),
            ("exec", &self.exec),
            ("kubeconfig", kubeconfig),
            ("context", context),
        ] {
            value
                .iter()
                .try_for_each(|value| write!(f, "; {name} {}", value.escape_debug()))?;
        }
        f.write_str(")")
    }
}
