//! Network hosts, and the terms on which they are granted.

use std::fmt;
use std::net::Ipv6Addr;
use std::num::NonZeroU32;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::{CapabilityError, Credential, SecretSource};

/// A network host: `api.example.com`, `api.example.com:8443` or `*.example.com`. Without a port, it means ports 80 and 443.
///
/// It is written as a string, or as `{host: …}` with [`Terms`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "serde_json::Value", into = "Written")]
pub struct Host {
    name: String,
    port: Option<u16>,
    terms: Box<Terms>,
}

/// The options of a grant for a host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Terms {
    /// Whether it may have a private or loopback address.
    #[serde(skip_serializing_if = "super::is_false")]
    pub private: bool,
    /// Certificate authorities to trust in addition to the system's, as PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authority: Option<SecretSource>,
    /// What pravo adds to every request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credential: Option<Credential>,
    /// Requests per second, for a host that accepts fewer than the general limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<NonZeroU32>,
}

impl Terms {
    /// The secret sources that pravo reads for this grant.
    pub fn sources(&self) -> impl Iterator<Item = &SecretSource> {
        self.authority.iter().chain(self.credential.iter().flat_map(Credential::sources))
    }
}

#[derive(Serialize)]
#[serde(untagged)]
enum Written {
    Name(String),
    WithTerms {
        host: String,
        #[serde(flatten)]
        terms: Box<Terms>,
    },
}

impl Host {
    /// The name in lower case, or an IP address. An IPv6 address is in brackets.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The port, if one was written.
    pub fn port(&self) -> Option<u16> {
        self.port
    }

    /// The terms of the grant.
    pub fn terms(&self) -> &Terms {
        &self.terms
    }

    /// Whether the name begins with `*.`.
    pub fn is_wildcard(&self) -> bool {
        self.name.starts_with('*')
    }

    /// Whether its name and port include those of `other`, regardless of the terms.
    pub fn includes(&self, other: &Host) -> bool {
        let name = self.name.strip_prefix('*').map_or(self.name == other.name, |suffix| other.name.ends_with(suffix));
        name && (self.port == other.port || matches!((self.port, other.port), (None, Some(80 | 443))))
    }

    /// Whether this grant allows everything that `other` does, including its terms.
    pub fn covers(&self, other: &Host) -> bool {
        let (have, want) = (&self.terms, &other.terms);
        self.includes(other)
            && (have.private || !want.private)
            && (want.authority.is_none() || want.authority == have.authority)
            && (want.credential.is_none() || (want.credential == have.credential && want.authority == have.authority))
    }
}

fn is_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && !label.starts_with('-')
        && !label.ends_with('-')
        && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
}

fn normal_name(name: &str) -> Result<String, &'static str> {
    if let Some(address) = name.strip_prefix('[') {
        let address = address.strip_suffix(']').and_then(|address| address.parse::<Ipv6Addr>().ok());
        return Ok(format!("[{}]", address.ok_or("brackets must contain an IPv6 address")?));
    }
    let domain = name.strip_prefix("*.");
    if name.len() > 253 || !domain.unwrap_or(name).split('.').all(is_label) {
        return Err("write host, host:port or *.domain, without scheme or path (write non-ASCII names in their xn-- form)");
    }
    let is_domain = |domain: &str| domain.rsplit_once('.').is_some_and(|(_, last)| last.starts_with(|c: char| c.is_ascii_alphabetic()));
    if !domain.is_none_or(is_domain) {
        return Err("a wildcard must be followed by a domain with at least two labels, as in *.example.com");
    }
    Ok(name.to_ascii_lowercase())
}

impl FromStr for Host {
    type Err = CapabilityError;

    fn from_str(text: &str) -> Result<Self, CapabilityError> {
        let error = |reason: &str| CapabilityError::new("host", text, reason);
        let (name, port) = match text.rsplit_once(':').filter(|(_, port)| !port.contains([']', '/'])) {
            Some((name, digits)) => {
                let port = digits.parse::<u16>().ok().filter(|port| *port > 0);
                (name, Some(port.ok_or_else(|| error("the port must be a number from 1 to 65535"))?))
            }
            None => (text, None),
        };
        Ok(Self { name: normal_name(name).map_err(error)?, port, terms: Box::default() })
    }
}

impl TryFrom<String> for Host {
    type Error = CapabilityError;

    fn try_from(text: String) -> Result<Self, CapabilityError> {
        text.parse()
    }
}

impl TryFrom<serde_json::Value> for Host {
    type Error = CapabilityError;

    fn try_from(mut written: serde_json::Value) -> Result<Self, CapabilityError> {
        if let Some(text) = written.as_str() {
            return text.parse();
        }
        let Some(serde_json::Value::String(name)) = written.as_object_mut().and_then(|fields| fields.remove("host")) else {
            return Err(CapabilityError::new("host", &written.to_string(), "write a name, or a struct with the field host"));
        };
        let terms = serde_json::from_value(written).map_err(|error| CapabilityError::new("host grant", &name, error.to_string()))?;
        Ok(Self { terms, ..name.parse()? })
    }
}

impl From<Host> for Written {
    fn from(host: Host) -> Self {
        if *host.terms == Terms::default() { Self::Name(host.into()) } else { Self::WithTerms { host: host.to_string(), terms: host.terms } }
    }
}

impl From<Host> for String {
    fn from(host: Host) -> Self {
        host.to_string()
    }
}

impl fmt::Display for Host {
    /// Name and port, without the terms.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) => write!(f, "{}:{port}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

impl fmt::Display for Terms {
    /// What an approval shows after the name. It is empty if there are no terms.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.private {
            f.write_str(" (private addresses)")?;
        }
        if let Some(authority) = &self.authority {
            write!(f, " trusting the authority from {authority}")?;
        }
        self.credential.iter().try_for_each(|credential| write!(f, " with {credential}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(json: &str) -> Host {
        json.parse().unwrap_or_else(|_| serde_json::from_str(json).unwrap())
    }

    #[test]
    fn hosts_are_normalised() {
        for (text, normal) in
            [("API.example.com", "api.example.com"), ("a:1", "a:1"), ("[::1]:8080", "[::1]:8080"), ("[0:0::1]", "[::1]"), ("*.A.b:1", "*.a.b:1")]
        {
            assert_eq!(host(text).to_string(), normal);
        }
        let malformed = ["", "https://a", "a/b", "a:0", "a:65536", "a:", "::1", "[::1", "[x]", "a..b", "-a", "a b", "user@a", "a."];
        for text in malformed.into_iter().chain(["*", "*.com", "*a.b.c", "a.*.b", "*.*.a.b", "*.0.0.1"]) {
            assert!(text.parse::<Host>().is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_grant_covers_no_other_name_port_or_terms() {
        let private = r#"{"host":"a.b","private":true}"#;
        let token = r#"{"host":"a.b","credential":{"bearer":{"env":"T"}}}"#;
        let other_token = r#"{"host":"a.b","credential":{"bearer":{"env":"U"}}}"#;
        for (have, want) in [("a.b", "a.b:443"), ("a.b:1", "a.b:1"), ("*.a.b", "x.y.a.b"), ("*.a.b", "*.x.a.b"), (private, "a.b"), (token, token)] {
            assert!(host(have).covers(&host(want)), "{have} {want}");
        }
        let names = [("a.b", "a.b:8443"), ("a.b:1", "a.b"), ("b", "a.b"), ("*.a.b", "a.b"), ("*.a.b", "xa.b"), ("x.a.b", "*.a.b")];
        for (have, want) in names.into_iter().chain([("a.b", private), ("a.b", token), (token, other_token)]) {
            assert!(!host(have).covers(&host(want)), "{have} {want}");
        }
    }

    #[test]
    fn terms_are_written_as_they_were_read() {
        let json = r#"{"host":"a.b","private":true,"credential":{"basic":{"user":"u","password":{"command":["pass","x"]}}},"rate":5}"#;
        assert_eq!(serde_json::to_string(&host(json)).unwrap(), json);
        assert_eq!(serde_json::to_string(&host(r#"{"host":"a.b"}"#)).unwrap(), r#""a.b""#);
        assert!(serde_json::from_str::<Host>(r#"{"host":"a.b","privat":true}"#).unwrap_err().to_string().contains("privat"));
    }
}
