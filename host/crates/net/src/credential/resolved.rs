//! A credential as it goes on the wire.

use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::header::{HeaderMap, HeaderName, HeaderValue};

use super::sigv4::Signer;
use crate::connection::client::MAX_HEADERS;
use crate::connection::tls::Identity;
use crate::error::{Error, ErrorCode};

/// A shorter secret is not looked for in responses: it would be found in ordinary data.
pub(crate) const MIN_HIDDEN: usize = 12;

/// How long before its end a credential is renewed.
const MARGIN: Duration = Duration::from_secs(10);

/// What a credential adds to a request.
#[derive(Default)]
pub(crate) struct Resolved {
    pub(crate) headers: HeaderMap,
    pub(crate) identity: Option<Identity>,
    pub(crate) signer: Option<Signer>,
    /// What is masked where a response repeats it.
    pub(crate) hidden: Vec<String>,
    pub(crate) renew_at: Option<SystemTime>,
}

impl Resolved {
    pub(crate) fn header(&mut self, name: &str, value: &str) -> Result<(), Error> {
        let key = HeaderName::try_from(name).map_err(|_| ErrorCode::Credential.because(format!("{name:?} is not the name of a header")))?;
        let Ok(mut value) = HeaderValue::from_bytes(value.as_bytes()) else {
            return Err(ErrorCode::Credential.because(format!("the credential cannot be sent as the header {name:?}; is it more than one line?")));
        };
        value.set_sensitive(true);
        if self.headers.len() >= MAX_HEADERS {
            return Err(ErrorCode::Credential.because(format!("the credential needs more than {MAX_HEADERS} headers")));
        }
        self.headers.append(key, value);
        Ok(())
    }

    /// Masks a secret as it is, and as JSON and URLs spell it.
    pub(crate) fn hide(&mut self, secret: &str) {
        let in_json = secret.replace('\\', "\\\\").replace('"', "\\\"");
        for spelling in [secret.to_owned(), in_json.replace('/', "\\/"), in_json, url::form_urlencoded::byte_serialize(secret.as_bytes()).collect()] {
            if secret.len() >= MIN_HIDDEN && !self.hidden.contains(&spelling) {
                self.hidden.push(spelling);
            }
        }
    }

    /// The value may have a scheme before the secret.
    pub(crate) fn secret_header(&mut self, name: &str, value: &str) -> Result<(), Error> {
        if !value.is_ascii() {
            return Err(ErrorCode::Credential.because("the credential has a character that is not ASCII, which may be invisible; copy it again"));
        }
        self.hide(value.split_once(' ').map_or(value, |(_, secret)| secret));
        self.hide(value);
        self.header(name, value)
    }

    pub(crate) fn bearer(&mut self, token: &str) -> Result<(), Error> {
        self.secret_header("authorization", &format!("Bearer {}", token.trim()))
    }

    pub(crate) fn basic(&mut self, user: &str, password: &str) -> Result<(), Error> {
        self.hide(password);
        self.secret_header("authorization", &format!("Basic {}", basic_token(user, password)))
    }

    /// Takes an RFC 3339 time. Without one, the server's refusal shows the end.
    pub(crate) fn expire_at(&mut self, time: Option<&str>) {
        let end = time.and_then(|time| chrono::DateTime::parse_from_rfc3339(time).ok()).map(SystemTime::from);
        self.renew_at = end.map(|end| end - MARGIN.min(end.duration_since(SystemTime::now()).unwrap_or_default() / 2));
    }
}

/// Whether a server sees the same.
impl PartialEq for Resolved {
    fn eq(&self, other: &Self) -> bool {
        (&self.headers, &self.identity, &self.signer) == (&other.headers, &other.identity, &other.signer)
    }
}

pub(crate) fn basic_token(user: &str, password: &str) -> String {
    BASE64_STANDARD.encode(format!("{user}:{password}"))
}
