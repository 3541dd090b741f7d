//! The format of recordings: one JSON object per line. Request headers and cookies are omitted.
//! Bodies are stored as the provider saw them, with stand-ins or surrogates for secrets.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};

use super::{HANDSHAKE, outline};
use crate::egress::{Error, ErrorCode, Response, policy};

/// One line of a recording.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    pub request: RecordedRequest,
    #[serde(flatten)]
    pub(super) outcome: Outcome,
}

impl Exchange {
    /// An exchange in which the service answers with this status and an empty JSON object.
    pub fn with_status(request: RecordedRequest, status: u16) -> Self {
        let outcome = Outcome::Response {
            status,
            headers: Vec::new(),
            body: Content::of(b"{}"),
        };
        Self { request, outcome }
    }

    /// An exchange in which the request was sent, but no response has arrived.
    pub fn without_response(request: RecordedRequest) -> Self {
        let outcome = Outcome::of_error(&ErrorCode::Lost.because("the connection was lost"));
        Self { request, outcome }
    }

    pub fn has_succeeded(&self) -> bool {
        matches!(
            self.outcome,
            Outcome::Response {
                status: 200..300,
                ..
            }
        )
    }

    /// The body of the response, if there is a response and its body is JSON.
    pub fn response_json(&self) -> Option<serde_json::Value> {
        match &self.outcome {
            Outcome::Response { body, .. } => body.as_json(),
            _ => None,
        }
    }
}

/// The parts of a request by which a replay recognises it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RecordedRequest {
    pub method: String,
    pub(super) url: String,
    pub(super) body: Content,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) file: Option<String>,
    /// The header `X-Amz-Target`. Many of AWS's actions differ in nothing else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) target: Option<String>,
    /// The settings of a Terraform provider's login, such as its role. The same request has another
    /// answer in another account.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) login: BTreeMap<String, String>,
}

impl RecordedRequest {
    pub fn is_write(&self) -> bool {
        !matches!(&*self.method, "GET" | "HEAD" | "OPTIONS" | HANDSHAKE)
    }

    /// The method and the URL, without a password or the values of the query.
    pub fn describe(&self) -> String {
        policy::describe(&self.method, &self.url)
    }

    /// The strings that may hold a secret.
    pub(super) fn texts(&self) -> Vec<String> {
        vec![self.url.clone(), self.body.to_text()]
    }

    /// This request with the members of a JSON body in a fixed order.
    pub(super) fn canonical(&self) -> Self {
        Self {
            body: self.body.canonical(),
            ..self.clone()
        }
    }

    /// Rewrites each string that may hold a secret.
    pub(super) fn map_text(mut self, rewrite: impl Fn(&str) -> String) -> Self {
        self.url = rewrite(&self.url);
        self.body.rewrite(rewrite);
        self
    }

    /// Whether `sent`, a request to AWS, asks for the same as this recorded request. Older
    /// recordings have no target.
    pub(super) fn resembles(&self, sent: &Self) -> bool {
        let has_same_body = || match (&self.body, &sent.body) {
            (Content::Text(recorded), Content::Text(sent)) => {
                outline::of(recorded) == outline::of(sent)
            }
            (recorded, sent) => recorded == sent,
        };
        self.equals_apart_from_body(sent) && has_same_body()
    }

    /// Whether `sent` differs from this recorded request only in how its JSON body is written.
    pub(super) fn has_same_json(&self, sent: &Self) -> bool {
        self.equals_apart_from_body(sent)
            && self
                .body
                .as_json()
                .is_some_and(|recorded| Some(recorded) == sent.body.as_json())
    }

    fn equals_apart_from_body(&self, sent: &Self) -> bool {
        self.method == sent.method
            && self.url == sent.url
            && self.file == sent.file
            && self.login == sent.login
            && (self.target.is_none() || self.target == sent.target)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    Response {
        status: u16,
        headers: Vec<(String, Content)>,
        body: Content,
    },
    Certificates(Vec<Content>),
    Error {
        code: ErrorCode,
        message: String,
    },
}

impl Outcome {
    /// The strings that may hold a secret.
    pub(super) fn texts(&self) -> Vec<String> {
        match self {
            Self::Response { headers, body, .. } => {
                let values = headers.iter().map(|(_, value)| value);
                [body]
                    .into_iter()
                    .chain(values)
                    .map(Content::to_text)
                    .collect()
            }
            Self::Error { message, .. } => vec![message.clone()],
            Self::Certificates(_) => Vec::new(),
        }
    }

    /// This outcome with its headers and the members of a JSON body in a fixed order.
    pub(super) fn canonical(mut self) -> Self {
        if let Self::Response { headers, body, .. } = &mut self {
            headers.sort();
            *body = body.canonical();
        }
        self
    }

    /// Rewrites each string that may hold a secret, and keeps an announced length correct.
    pub(super) fn map_text(mut self, rewrite: impl Fn(&str) -> String) -> Self {
        match &mut self {
            Self::Response { headers, body, .. } => {
                let new_length = body.rewrite(&rewrite);
                for (name, value) in headers {
                    if name != "content-length" {
                        value.rewrite(&rewrite);
                    } else if let Some(length) = new_length {
                        *value = Content::Text(length.to_string());
                    }
                }
            }
            Self::Error { message, .. } => *message = rewrite(message),
            Self::Certificates(_) => {}
        }
        self
    }

    pub(super) fn of_error(error: &Error) -> Self {
        Self::Error {
            code: error.code,
            message: error.message.clone(),
        }
    }

    pub(super) fn of_response(response: &Response) -> Self {
        let kept = response
            .headers
            .iter()
            .filter(|(name, _)| name != "set-cookie");
        let headers = kept
            .map(|(name, value)| (name.clone(), Content::of(value)))
            .collect();
        Self::Response {
            status: response.status,
            headers,
            body: Content::of(&response.body),
        }
    }

    pub(super) fn into_response(self) -> Result<Response, Error> {
        let Self::Response {
            status,
            headers,
            body,
        } = self
        else {
            return Err(self.into_error());
        };
        let headers = headers
            .into_iter()
            .map(|(name, value)| Ok((name, value.into_bytes()?)))
            .collect::<Result<_, Error>>()?;
        Ok(Response {
            status,
            headers,
            body: body.into_bytes()?,
        })
    }

    pub(super) fn into_certificates(self) -> Result<Vec<Vec<u8>>, Error> {
        let Self::Certificates(chain) = self else {
            return Err(self.into_error());
        };
        chain.into_iter().map(Content::into_bytes).collect()
    }

    fn into_error(self) -> Error {
        match self {
            Self::Error { code, message } => code.because(message),
            _ => ErrorCode::Other
                .because("the recording has a different kind of response; record again"),
        }
    }
}

/// A body or the value of a header, as text if it is valid UTF-8.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Content {
    Text(String),
    Binary { base64: String },
}

impl Content {
    /// Rewrites the content, or the runs of text in binary content. Returns the new length if the
    /// length has changed.
    fn rewrite(&mut self, rewrite: impl Fn(&str) -> String) -> Option<usize> {
        let before = self.clone().into_bytes().ok()?;
        let mut after = Vec::with_capacity(before.len());
        for chunk in before.utf8_chunks() {
            if chunk.valid().len() >= pravo_secrets::MIN_LENGTH {
                after.extend(rewrite(chunk.valid()).into_bytes());
            } else {
                after.extend(chunk.valid().as_bytes());
            }
            after.extend(chunk.invalid());
        }
        *self = Self::of(&after);
        (after.len() != before.len()).then_some(after.len())
    }

    /// The content as text, with replacement characters for the bytes that are not UTF-8.
    fn to_text(&self) -> String {
        String::from_utf8_lossy(&self.clone().into_bytes().unwrap_or_default()).into_owned()
    }

    fn as_json(&self) -> Option<serde_json::Value> {
        match self {
            Self::Text(text) => serde_json::from_str(text).ok(),
            Self::Binary { .. } => None,
        }
    }

    fn canonical(&self) -> Self {
        let Some(mut json) = self.as_json() else {
            return self.clone();
        };
        json.sort_all_objects();
        Self::Text(json.to_string())
    }

    pub(super) fn of(bytes: &[u8]) -> Self {
        str::from_utf8(bytes).map_or_else(
            |_| Self::Binary {
                base64: BASE64_STANDARD.encode(bytes),
            },
            |text| Self::Text(text.to_owned()),
        )
    }

    fn into_bytes(self) -> Result<Vec<u8>, Error> {
        match self {
            Self::Text(text) => Ok(text.into_bytes()),
            Self::Binary { base64 } => BASE64_STANDARD
                .decode(base64)
                .map_err(|_| ErrorCode::Other.because("the recording has malformed base64")),
        }
    }
}
