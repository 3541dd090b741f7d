//! Tells a service's adaptive limit what a response says about its load.

use std::sync::Arc;

use futures::StreamExt as _;
use tokio::time::Instant;

use super::Download;
use crate::egress::adaptive::{Feedback, ServiceLimit};
use crate::egress::{Response, retry};
use crate::error::{Error, ErrorCode};

/// The parts of the error codes that AWS's SDKs treat as throttling. Most come with the status 400.
const AWS_THROTTLING: [&str; 7] = [
    "Throttl",
    "TooManyRequests",
    "LimitExceeded",
    "ProvisionedThroughputExceeded",
    "TransactionInProgress",
    "PriorRequestNotComplete",
    "SlowDown",
];

/// How far into the body of an error its code is looked for.
const CODE_WITHIN: usize = 1_024;

/// Reports the outcome of a request that was `sent` at that time, and passes the outcome on.
pub(super) fn report(
    outcome: Result<Download, Error>,
    service: Arc<ServiceLimit>,
    sent: Instant,
    is_aws: bool,
) -> Result<Download, Error> {
    let mut download = outcome.inspect_err(|error| {
        if matches!(
            error.code,
            ErrorCode::Connect | ErrorCode::Lost | ErrorCode::Timeout
        ) {
            service.report(Feedback::Failed, sent);
        }
    })?;
    let feedback = of_head(&download.head);
    if !is_aws || download.head.status < 400 || feedback == Feedback::Throttled {
        service.report(feedback, sent);
        return Ok(download);
    }

    // AWS's older protocols have the code only in the body, which must not delay the response.
    let mut unreported = Some(service);
    let body = download.body.inspect(move |chunk| {
        if let Some(service) = unreported.take() {
            let is_throttled = chunk.as_ref().is_ok_and(|start| names_throttling(start));
            let feedback = if is_throttled {
                Feedback::Throttled
            } else {
                feedback
            };
            service.report(feedback, sent);
        }
    });
    download.body = body.boxed();
    Ok(download)
}

fn of_head(head: &Response) -> Feedback {
    let code = head.header("x-amzn-errortype").unwrap_or_default();
    // S3 and many proxies throttle with 503.
    if retry::is_rate_limit(head) || head.status == 503 || names_throttling(code.as_bytes()) {
        Feedback::Throttled
    } else if head.status >= 500 && head.status != 501 {
        Feedback::Failed
    } else {
        Feedback::Answered
    }
}

fn names_throttling(error: &[u8]) -> bool {
    let start = String::from_utf8_lossy(error.get(..CODE_WITHIN).unwrap_or(error));
    AWS_THROTTLING.iter().any(|code| start.contains(code))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttling_is_recognised_in_each_of_awss_protocols() {
        for body in [
            r#"{"__type":"com.amazonaws.ssm#ThrottlingException"}"#,
            "<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>",
            "<Response><Errors><Error><Code>RequestLimitExceeded</Code></Error></Errors></Response>",
        ] {
            assert!(names_throttling(body.as_bytes()), "{body}");
        }
        assert!(!names_throttling(br#"{"__type":"ParameterNotFound"}"#));
    }

    #[test]
    fn only_an_overloaded_server_counts_against_its_limit() {
        let feedback = |status| {
            of_head(&Response {
                status,
                headers: Vec::new(),
                body: Vec::new(),
            })
        };
        assert_eq!([200, 404, 501].map(feedback), [Feedback::Answered; 3]);
        assert_eq!([500, 502, 504].map(feedback), [Feedback::Failed; 3]);
        assert_eq!([429, 503].map(feedback), [Feedback::Throttled; 2]);
    }
}
