//! Reads from a response how loaded its service is.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use tokio::time::{Instant, timeout_at};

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
    if names_throttling(&peek(&mut download).await) {
        (Ok(download), Feedback::Throttled)
    } else {
        (Ok(download), feedback)
    }
}

/// Returns the start of a body, and leaves the body as it was. Even a short body can have several
/// chunks, because masking holds back whatever might be the start of a secret.
async fn peek(download: &mut Download) -> Vec<u8> {
    let deadline = Instant::now() + BODY_WITHIN;
    let mut rest = std::mem::replace(&mut download.body, stream::empty().boxed()).fuse();
    let mut chunks = Vec::new();
    let mut start = Vec::new();
    while start.len() < CODE_WITHIN
        && let Ok(Some(chunk)) = timeout_at(deadline, rest.next()).await
    {
        let has_failed = chunk.is_err();
        start.extend(chunk.iter().flatten().take(CODE_WITHIN));
        chunks.push(chunk);
        if has_failed {
            break;
        }
    }
    download.body = stream::iter(chunks).chain(rest).boxed();
    start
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

    #[tokio::test]
    async fn a_code_is_found_wherever_the_body_is_split() {
        const BODY: &[u8] = br#"{"__type":"ThrottlingException"}"#;
        for split in 0..BODY.len() {
            let chunks = [&BODY[..split], &BODY[split..]].map(|part| Ok(part.into()));
            let download = Download {
                head: Response {
                    status: 400,
                    headers: Vec::new(),
                    body: Vec::new(),
                },
                body: stream::iter(chunks).boxed(),
            };
            let (passed_on, feedback) = judge(Ok(download), true).await;
            assert_eq!(feedback, Feedback::Throttled);
            let response = passed_on.unwrap().read(CODE_WITHIN).await.unwrap();
            assert_eq!(response.body, BODY);
        }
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
