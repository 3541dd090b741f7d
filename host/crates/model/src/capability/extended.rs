//! More kinds of credentials. Users write them like those of [`Credential`](super::Credential),
//! which is released and cannot grow.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    AwsAccess, ClientCredentials, JwtBearer, ProviderLogin, SecretPlaces, SecretSource, TokenUrl,
};

/// The largest number of headers in one credential.
const MAX_HEADERS: usize = 32;

/// How requests to a host are authenticated.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ExtendedCredential {
    /// Several headers, by name.
    Headers(BTreeMap<String, SecretSource>),
    /// A token from OAuth 2's client credentials grant.
    Oauth2(ClientCredentials),
    /// A token from OAuth 2's JWT bearer grant.
    JwtBearer(JwtBearer),
    /// AWS Signature Version 4 for several services and regions.
    Aws(AwsAccess),
    /// What a Terraform provider behind the gateway would have used. Only pravo writes this kind.
    Provider(ProviderLogin),
    /// `Authorization: Basic`, with a user name that is read like the password.
    Basic {
        user: SecretSource,
        password: SecretSource,
    },
    /// Secrets that the provider sends itself, as placeholders.
    Placeholder(SecretPlaces),
}

impl ExtendedCredential {
    /// Parses the field `credential` of a grant. Returns `None` if that is left to `Credential`.
    pub(super) fn parse(written: &Value) -> Result<Option<Self>, String> {
        let kinds: Vec<_> = written.as_object().into_iter().flatten().collect();
        let (kind, fields) = match kinds.as_slice() {
            [] => return Ok(None),
            [(kind, fields)] => (kind.as_str(), fields),
            _ => {
                return Err(
                    "a credential has one kind; to send several, list the host once for each"
                        .to_owned(),
                );
            }
        };
        match kind {
            "aws" if fields.get("services").or(fields.get("regions")).is_none() => Ok(None),
            "basic" if !fields.get("user").is_some_and(Value::is_object) => Ok(None),
            "bearer" | "header" | "tls" => Ok(None),
            "basic" | "headers" | "oauth2" | "jwt_bearer" | "aws" | "provider" | "placeholder" => {
                let credential = Self::deserialize(written).map_err(|error| error.to_string())?;
                credential.check().map(|()| Some(credential))
            }
            _ => Err(format!(
                "unknown kind of credential {kind:?}, expected bearer, basic, header, headers, \
                 tls, oauth2, jwt_bearer, aws or placeholder"
            )),
        }
    }

    fn check(&self) -> Result<(), String> {
        match self {
            Self::Headers(headers) => check_headers(headers),
            Self::Oauth2(grant) => grant.check(),
            Self::JwtBearer(grant) => grant.check(),
            Self::Aws(access) => access.check(),
            Self::Placeholder(places) => places.check(),
            Self::Provider(_) | Self::Basic { .. } => Ok(()),
        }
    }

    /// The secret sources that this credential uses.
    pub fn sources(&self) -> Vec<&SecretSource> {
        match self {
            Self::Headers(headers) => headers.values().collect(),
            Self::Oauth2(grant) => grant.sources().collect(),
            Self::JwtBearer(grant) => grant.sources().collect(),
            Self::Aws(access) => access.keys.iter().collect(),
            Self::Provider(_) => Vec::new(),
            Self::Basic { user, password } => vec![user, password],
            Self::Placeholder(places) => places.sources().collect(),
        }
    }

    /// Where pravo asks for tokens.
    pub fn token_url(&self) -> Option<&TokenUrl> {
        match self {
            Self::Oauth2(ClientCredentials { token_url, .. })
            | Self::JwtBearer(JwtBearer { token_url, .. }) => Some(token_url),
            Self::Headers(_)
            | Self::Aws(_)
            | Self::Provider(_)
            | Self::Basic { .. }
            | Self::Placeholder(_) => None,
        }
    }
}

/// Checks the number of headers, and that their names are valid and differ in more than case.
fn check_headers(headers: &BTreeMap<String, SecretSource>) -> Result<(), String> {
    if !(1..=MAX_HEADERS).contains(&headers.len()) {
        return Err(format!(
            "headers must have between 1 and {MAX_HEADERS} entries"
        ));
    }
    let mut seen = BTreeSet::new();
    for name in headers.keys() {
        if name.is_empty()
            || !name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte))
        {
            return Err(format!("{name:?} is not a valid header name"));
        }
        if !seen.insert(name.to_ascii_lowercase()) {
            return Err(format!("the header {name:?} is listed twice"));
        }
    }
    Ok(())
}

impl fmt::Display for ExtendedCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Headers(headers) => {
                let headers: Vec<_> = headers
                    .iter()
                    .map(|(name, value)| format!("the header {name:?} from {value}"))
                    .collect();
                f.write_str(&headers.join(" and "))
            }
            Self::Oauth2(grant) => grant.fmt(f),
            Self::JwtBearer(grant) => grant.fmt(f),
            Self::Aws(access) => access.fmt(f),
            Self::Provider(login) => login.fmt(f),
            Self::Placeholder(places) => places.fmt(f),
            Self::Basic { user, password } => write!(
                f,
                "the user name from {user} and the password from {password}"
            ),
        }
    }
}
