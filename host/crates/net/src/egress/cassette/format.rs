//! The format of recordings: one JSON object per line. Request headers and cookies are omitted.
//! Bodies are stored as the provider saw them, with stand-ins for secrets.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};

use super::outline;
use crate::egress::{Error, ErrorCode, Response};

/// One line of a recording.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Exchange {
    pub(super) request: RecordedRequest,
    #[serde(flatten)]
    pub(super) outcome: Outcome,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct RecordedRequest {
    pub(super) method: String,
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
        let json = |body: &Content| match body {
            Content::Text(text) => serde_json::from_str::<serde_json::Value>(text).ok(),
            _ => None,
        };
        self.equals_apart_from_body(sent)
            && json(&self.body).is_some_and(|recorded| Some(recorded) == json(&sent.body))
    }

    fn equals_apart_from_body(&self, sent: &Self) -> bool {
        self.method == sent.method
            && self.url == sent.url
            && self.file == sent.file
            && self.login == sent.login
            && (self.target.is_none() || self.target == sent.target)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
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
    /// Rewrites each string that may hold a secret, and keeps an announced length correct.
    pub(super) fn map_text(mut self, rewrite: impl Fn(&str) -> String) -> Self {
        match &mut self {
            Self::Response { headers, body, .. } => {
                let new_length = body.rewrite(&rewrite);
                for (name, value) in headers {
                    if name == "content-length"
                        && let Some(length) = new_length
                    {
                        *value = Content::Text(length.to_string());
                    } else {
                        value.rewrite(&rewrite);
                    }
                }
            }
            Self::Error { message, .. } => *message = rewrite(message),
            Self::Certificates(_) => {}
        }
        self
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
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Content {
    Text(String),
    Binary { base64: String },
}

impl Content {
    /// Rewrites the content if it is text. Returns the new length if the length has changed.
    fn rewrite(&mut self, rewrite: impl Fn(&str) -> String) -> Option<usize> {
        let Self::Text(text) = self else {
            return None;
        };
        let before = text.len();
        *text = rewrite(text);
        (text.len() != before).then_some(text.len())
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
