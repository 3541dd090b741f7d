//! What a server says in the body of an unsuccessful response.

use std::fmt;

use http::{HeaderMap, StatusCode};
use pravo_model::text::one_line;
use serde_json::Value;

use super::is_transient;
use crate::login::Refusal;

/// The most bytes of a complaint that are shown.
const MAX_SHOWN: usize = 400;

/// A server's own explanation of an error, on one line. It is displayed as the end of a sentence,
/// after a colon, and as nothing if the server has not explained itself.
#[derive(Clone, Debug, Default)]
pub struct Complaint(String);

impl Complaint {
    /// Finds the message in the body of a response. The rest of the body is left out, because it
    /// may repeat the request with its credentials.
    pub fn read(status: StatusCode, body: &[u8]) -> Self {
        let text = String::from_utf8_lossy(body);
        let text = text.trim();
        let json: Option<Value> = serde_json::from_str(text).ok();

        // Terraform's registries list strings under `errors`, and OCI registries list objects.
        let errors = json
            .as_ref()
            .and_then(|json| json.get("errors")?.as_array());
        let mut words: Vec<&str> = errors.into_iter().flatten().filter_map(message).collect();

        // Packages are often served from a bucket.
        let refusal = Refusal::new(status, &HeaderMap::new(), body);
        if words.is_empty() {
            words.extend(refusal.words());
        }

        // Rate limiters and load balancers often answer with a plain sentence.
        let is_plain = json.is_none() && !text.starts_with(['<', '{']);
        if words.is_empty() && is_plain && is_transient(status) {
            words.extend(text.lines().next());
        }
        Self(one_line(&words.join(", "), MAX_SHOWN))
    }

    /// Whether the server has not explained itself.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Display for Complaint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return Ok(());
        }
        write!(f, ": {}", self.0)
    }
}

/// The text of one entry in a list of errors.
fn message(error: &Value) -> Option<&str> {
    let field = |name: &str| error.get(name)?.as_str();
    error
        .as_str()
        .or_else(|| ["message", "detail", "title"].into_iter().find_map(field))
}

/// What to do if a server kept answering with this status, which is 429 or a server error.
pub fn advice_for_busy_server(status: StatusCode) -> &'static str {
    if status == StatusCode::TOO_MANY_REQUESTS {
        "The server limits the rate of requests. Try again later. Some servers allow more after a \
         login."
    } else {
        "The server could not handle the request. Try again later, or ask its operator."
    }
}
