//! Reads from a response how loaded its service is.

use std::time::Duration;

use futures::{StreamExt as _, stream};

use super::Download;
use crate::egress::adaptive::Feedback;
use crate::egress::{Response, retry};
use crate::error::{Error, ErrorCode};

/// The error codes that AWS's SDKs treat as throttling, as "Retry behavior" in their reference guide
/// lists them. Most come with the status 400.
const AWS_THROTTLING: [&str; 14] = [
    "BandwidthLimitExceeded",
    "EC2ThrottledException",
    "LimitExceededException",
    "PriorRequestNotComplete",
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
    "RequestThrottled",
    "RequestThrottledException",
    "SlowDown",
    "ThrottledException",
    "Throttling",
    "ThrottlingException",
    "TooManyRequestsException",
    "TransactionInProgressException",
];

/// How far into the body of an error its code is looked for.
const CODE_WITHIN: usize = 1_024;

/// How long an error's head is held back for the start of its body.
const BODY_WITHIN: Duration = Duration::from_millis(250);

/// Judges the outcome of a request, and passes it on unchanged.
pub(super) async fn judge(
    outcome: Result<Download, Error>,
    is_aws: bool,
) -> (Result<Download, Error>, Feedback) {
    let feedback = of_outcome(&outcome);
    let mut download = match outcome {
        Ok(download) if is_aws && download.head.status >= 400 => download,
        other => return (other, feedback),
    };

    // AWS's older protocols have the code only in the body.
    let first = match tokio::time::timeout(BODY_WITHIN, download.body.next()).await {
        Ok(Some(first)) => first,
        Ok(None) => {
            download.body = stream::empty().boxed();
            return (Ok(download), feedback);
        }
        Err(_) => return (Ok(download), feedback),
    };
    let is_throttled = first.as_ref().is_ok_and(|start| names_throttling(start));
    download.body = stream::iter([first]).chain(download.body).boxed();
    if is_throttled {
        (Ok(download), Feedback::Throttled)
    } else {
        (Ok(download), feedback)
    }
}

/// Whether an outcome shows, without its body, that the service has not coped with a request.
pub(super) fn is_overload(outcome: &Result<Download, Error>) -> bool {
    of_outcome(outcome) != Feedback::Answered
}

fn of_outcome(outcome: &Result<Download, Error>) -> Feedback {
    match outcome {
        Ok(download) => of_head(&download.head),
        Err(error) => match error.code {
            ErrorCode::Connect | ErrorCode::Lost | ErrorCode::Timeout => Feedback::Failed,
            _ => Feedback::Answered,
        },
    }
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
    start
        .split(|character: char| !character.is_ascii_alphanumeric())
        .any(|word| AWS_THROTTLING.contains(&word))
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
        assert!(!names_throttling(b"<Code>VpcLimitExceeded</Code>"));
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
