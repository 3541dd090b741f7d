//! The terms on which a host is granted.

use std::collections::BTreeSet;
use std::fmt;
use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Credential, ExtendedCredential, HostSetting, ProviderLogin, ReadRule, SecretSource};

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
    /// The credential, if it is of a kind that [`Credential`] lacks.
    #[doc(hidden)]
    #[serde(
        rename = "credential",
        skip_deserializing,
        skip_serializing_if = "Option::is_none"
    )]
    pub extended: Option<ExtendedCredential>,
    /// Whether the credential may be sent without TLS. The host must be on the loopback interface,
    /// so this implies `private`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "super::is_false")]
    pub plain_http: bool,
    /// Whether the grant is for TCP connections instead of HTTP requests.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "super::is_false")]
    pub tcp: bool,
    /// The setting of the provider that names the host.
    #[doc(hidden)]
    #[serde(rename = "from", skip_serializing_if = "Option::is_none")]
    pub setting: Option<HostSetting>,
    /// The only requests that the host may get, besides those in `reads`. `None` allows all.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requests: Option<BTreeSet<ReadRule>>,
    /// Whether only a setting with an `https` URL grants the host. It follows from the provider's
    /// configuration, so it is neither written nor approved.
    #[doc(hidden)]
    #[serde(skip)]
    pub tls_only: bool,
}

impl Terms {
    /// The secret sources that pravo reads for this grant.
    pub fn sources(&self) -> impl Iterator<Item = &SecretSource> {
        self.authority.iter().chain(self.credential_sources())
    }

    /// Like [`Terms::sources`], without that of the authority.
    #[doc(hidden)]
    pub fn credential_sources(&self) -> impl Iterator<Item = &SecretSource> {
        self.credential
            .iter()
            .flat_map(Credential::sources)
            .chain(self.extended.iter().flat_map(ExtendedCredential::sources))
    }

    /// The credential of these terms, as an approval names it.
    #[doc(hidden)]
    pub fn credential_names(&self) -> impl Iterator<Item = String> {
        let extended = self.extended.iter().map(ToString::to_string);
        self.credential
            .iter()
            .map(ToString::to_string)
            .chain(extended)
    }

    /// Whether these terms have a credential of any kind.
    #[doc(hidden)]
    pub fn has_credential(&self) -> bool {
        self.credential.is_some() || self.extended.is_some()
    }

    /// The login of a Terraform provider, if that is the credential of these terms.
    #[doc(hidden)]
    pub fn provider_login(&self) -> Option<&ProviderLogin> {
        if let Some(ExtendedCredential::Provider(login)) = &self.extended {
            Some(login)
        } else {
            None
        }
    }

    /// Where placeholders are replaced, if that is the credential of these terms.
    #[doc(hidden)]
    pub fn secret_places(&self) -> Option<&super::SecretPlaces> {
        if let Some(ExtendedCredential::Placeholder(places)) = &self.extended {
            Some(places)
        } else {
            None
        }
    }

    /// Parses the fields of a grant other than `host`.
    pub(super) fn parse(mut fields: Map<String, Value>) -> Result<Self, String> {
        let extended = fields
            .get("credential")
            .map(ExtendedCredential::parse)
            .transpose()?
            .flatten();
        if extended.is_some() {
            fields.remove("credential");
        }
        let terms: Self =
            serde_json::from_value(fields.into()).map_err(|error| error.to_string())?;
        Ok(Self {
            extended,
            private: terms.private || terms.plain_http,
            ..terms
        })
    }

    /// Whether these terms allow everything that `other` does.
    ///
    /// Terms with a credential also need the same authority, even if they have none, because the
    /// authority decides which servers can receive the credential.
    pub(super) fn covers(&self, other: &Self) -> bool {
        (self.tcp, &self.setting) == (other.tcp, &other.setting)
            && self.covers_requests_of(other)
            && (self.private || !other.private)
            && (self.plain_http || !other.plain_http)
            && (other.authority.is_none() || other.authority == self.authority)
            && (!other.has_credential()
                || (self.has_credential_of(other) && other.authority == self.authority))
    }

    pub(super) fn has_credential_of(&self, other: &Self) -> bool {
        (&self.credential, &self.extended) == (&other.credential, &other.extended)
    }

    /// The parts of a request that the credential sets, as messages name them.
    pub(super) fn credential_parts(&self) -> BTreeSet<String> {
        let header = |name: &str| format!("the header {:?}", name.to_ascii_lowercase());
        match (&self.credential, &self.extended) {
            (None, None) => BTreeSet::new(),
            // Next to a credential from `$allow`, it only brings its service's rules and TLS
            // settings.
            (_, Some(ExtendedCredential::Provider(_))) => {
                ["the provider's login".to_owned()].into()
            }
            (_, Some(ExtendedCredential::Placeholder(_))) => ["the placeholders".to_owned()].into(),
            (Some(Credential::Tls { .. }), _) => ["the client certificate".to_owned()].into(),
            (Some(Credential::Header { name, .. }), _) => [header(name)].into(),
            (_, Some(ExtendedCredential::Headers(headers))) => {
                headers.keys().map(|name| header(name)).collect()
            }
            _ => [header("authorization")].into(),
        }
    }
}

impl fmt::Display for Terms {
    /// What an approval shows after the name. It is empty if there are no terms.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.tcp {
            f.write_str(" over TCP (plans cannot be held read-only)")?;
        }
        if self.private {
            f.write_str(" (private addresses)")?;
        }
        if let Some(authority) = &self.authority {
            write!(f, " trusting the authority from {authority}")?;
        }
        self.credential_names()
            .try_for_each(|credential| write!(f, " with {credential}"))?;
        if self.plain_http {
            f.write_str(", also over plain HTTP")?;
        }
        self.write_requests(f)
    }
}
