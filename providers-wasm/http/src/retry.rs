//! When to retry a request.

use std::time::{Duration, SystemTime};

use pravo_sdk::http::{self, ErrorCode, Response};
use pravo_sdk::validators::at_least;
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Diagnostics, Nested, Path, PathStep};

/// Retries after a connection failure, a timeout, status 429, or a status of 500 or higher other
/// than 501.
#[derive(Nested, Clone, Default)]
pub struct Retry {
    /// The number of retries after the first attempt.
    #[pravo(optional, validate = at_least(0))]
    attempts: Attr<i64>,
    /// The delay before the first retry, which doubles each time. Defaults to 1000.
    #[pravo(optional, validate = at_least(0))]
    min_delay_ms: Attr<i64>,
    /// The longest delay, unless the server asks for more with `Retry-After`. Defaults to 30000.
    #[pravo(optional, validate = at_least(0))]
    max_delay_ms: Attr<i64>,
}

impl Retry {
    pub fn validate(&self, diagnostics: &mut Diagnostics) {
        if let Some((least, most)) = self
            .min_delay_ms
            .known()
            .zip(self.max_delay_ms.known())
            .filter(|(least, most)| most < least)
        {
            let path = Path::attribute("retry").then(PathStep::Attribute("max_delay_ms".into()));
            let detail = format!("The value must be at least min_delay_ms, {least}, got: {most}.");
            diagnostics.push(Diagnostic::error("Invalid Attribute Value", detail).at(path));
        }
    }

    /// The delay after `failed` attempts, or `None` to give up.
    pub fn pause(&self, failed: u32, error: &http::Error) -> Option<Duration> {
        let is_passing = matches!(
            error.code,
            ErrorCode::Status | ErrorCode::Connect | ErrorCode::Timeout | ErrorCode::Lost
        );
        if !is_passing || i64::from(failed) > *self.attempts.known()? {
            return None;
        }
        let least = milliseconds(&self.min_delay_ms).unwrap_or(Duration::from_secs(1));
        let most = milliseconds(&self.max_delay_ms).unwrap_or(Duration::from_secs(30));
        let backoff = least
            .saturating_mul(2_u32.saturating_pow(failed - 1))
            .min(most);
        let requested = error.response.as_deref().and_then(retry_after);
        Some(requested.unwrap_or(backoff))
    }
}

/// Whether a status counts as a failure rather than a result.
pub fn is_failure(status: u16) -> bool {
    status == 429 || (status >= 500 && status != 501)
}

pub fn milliseconds(attribute: &Attr<i64>) -> Option<Duration> {
    attribute
        .known()
        .and_then(|count| u64::try_from(*count).ok())
        .map(Duration::from_millis)
}

fn retry_after(response: &Response) -> Option<Duration> {
    if !matches!(response.status, 429 | 503) {
        return None;
    }
    let text = response.header("retry-after")?;
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = httpdate::parse_http_date(text).ok()?;
    Some(date.duration_since(SystemTime::now()).unwrap_or_default())
}
