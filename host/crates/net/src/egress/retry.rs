//! Decides whether and when a request is retried.

use std::time::{Duration, SystemTime};

use super::Response;
use super::policy::Checked;
use crate::error::{Error, ErrorCode};

const MAX_ATTEMPTS: u32 = 4;
const FIRST_BACKOFF: Duration = Duration::from_millis(200);

/// The longest total time that a request waits between its attempts.
pub(super) const MAX_TOTAL_WAIT: Duration = Duration::from_secs(60);

/// The attempts of one request so far.
#[derive(Default)]
pub(super) struct Retries {
    attempts: u32,
    waited: Duration,
}

impl Retries {
    /// Counts an attempt and returns the delay before the next one, which is either what the server
    /// asked for or a backoff with jitter.
    pub(super) fn next(&mut self, asked: Option<Duration>) -> Option<Duration> {
        let wait = asked.unwrap_or_else(|| {
            (FIRST_BACKOFF * (1 << self.attempts)).mul_f32(0.5 + fastrand::f32())
        });
        (self.attempts, self.waited) = (self.attempts + 1, self.waited.saturating_add(wait));
        (self.attempts < MAX_ATTEMPTS && self.waited <= MAX_TOTAL_WAIT).then_some(wait)
    }
}

/// What requests may have changed on their servers. Of several effects, the greatest counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Effect {
    /// There were no writes, or all were refused.
    #[default]
    None,
    /// A write was answered with success or with a server error.
    Possible,
    /// A write was sent and got no answer.
    Unanswered,
}

/// What a write may have changed. A gateway answers 408, 499, 502 or 504 if it did not get an answer
/// itself.
pub(super) fn effect(outcome: &Result<Response, Error>) -> Effect {
    match outcome
        .as_ref()
        .map(|response| response.status)
        .map_err(|error| error.code)
    {
        Ok(408 | 499 | 502 | 504)
        | Err(ErrorCode::Lost | ErrorCode::Timeout | ErrorCode::Incomplete) => Effect::Unanswered,
        // 302 and 303 can lead to what a POST has created.
        Ok(200..300 | 302 | 303 | 500..) => Effect::Possible,
        _ => Effect::None,
    }
}

/// Whether a retry may help and is safe, because the server has not acted or the request is
/// idempotent.
pub(super) fn may_repeat(request: &Checked, outcome: &Result<Response, Error>) -> bool {
    let is_idempotent = request.is_read || request.method.is_idempotent();
    request.retry
        && match outcome
            .as_ref()
            .map(|response| response.status)
            .map_err(|error| error.code)
        {
            Ok(429) | Err(ErrorCode::Connect) => true,
            Ok(500 | 502 | 503 | 504) | Err(ErrorCode::Lost | ErrorCode::Incomplete) => {
                is_idempotent
            }
            _ => false,
        }
}

/// The delay that an error response asks for. Some services use 403 for rate limiting.
pub(super) fn asked_wait(response: &Response) -> Option<Duration> {
    retry_after(
        response
            .header("retry-after")
            .filter(|_| response.status >= 400)?,
        SystemTime::now(),
    )
}

/// Parses a `Retry-After` header, which is a number of seconds or a date.
fn retry_after(value: &str, now: SystemTime) -> Option<Duration> {
    let date = || {
        Some(
            httpdate::parse_http_date(value)
                .ok()?
                .duration_since(now)
                .unwrap_or_default(),
        )
    };
    value
        .trim()
        .parse()
        .ok()
        .map(Duration::from_secs)
        .or_else(date)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempts_and_their_waits_are_bounded() {
        let waits = |seconds| {
            let mut retries = Retries::default();
            std::iter::from_fn(|| retries.next(Some(Duration::from_secs(seconds))))
                .map(|wait| wait.as_secs())
                .collect::<Vec<_>>()
        };
        assert_eq!(
            [1, 25, u64::MAX].map(waits),
            [vec![1, 1, 1], vec![25, 25], vec![]]
        );
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let seconds = |value| retry_after(value, SystemTime::UNIX_EPOCH).map(|wait| wait.as_secs());
        assert_eq!(
            ["3", "Thu, 01 Jan 1970 00:00:09 GMT", "-1", "soon"].map(seconds),
            [Some(3), Some(9), None, None]
        );
    }
}
