//! Explains why a service rejected a request, and what to do about it. Stores report errors in XML, and login services mostly in JSON.

use std::fmt;

use http::{HeaderMap, StatusCode};
use serde_json::Value;

use super::Fault;

const LOG_IN_AGAIN: &str = "The credentials have expired or are not valid. Log in again, or replace them.";
const NO_RETENTION: &str = "pravo overwrites its lock and its manifest. Use a bucket that keeps old versions, not one that forbids changes.";

/// The parts of an error response that are shown. The rest may repeat the request with its credentials.
#[derive(Debug)]
pub(super) struct Refusal {
    status: StatusCode,
    code: Option<String>,
    message: Option<String>,
    /// The bucket's region, according to S3.
    region: Option<String>,
}

impl Refusal {
    pub(super) fn new(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Self {
        let body = String::from_utf8_lossy(body);
        let json: Value = serde_json::from_str(&body).unwrap_or_default();
        let header = |name: &str| Some(headers.get(name)?.to_str().ok()?.split(':').next()?.to_owned());
        let field = |pointers: &[&str]| pointers.iter().find_map(|pointer| Some(json.pointer(pointer)?.as_str()?.to_owned()));
        let element = |name: &str| Some(unescape(body.split_once(&format!("<{name}>"))?.1.split_once('<')?.0));
        let code = element("Code").or_else(|| field(&["/error", "/error/status", "/error/code", "/__type", "/code", "/Code"]));
        Self {
            status,
            code: code.or_else(|| header("x-amzn-errortype")).or_else(|| header("x-ms-error-code")),
            message: element("Message").or_else(|| field(&["/error_description", "/error/message", "/message", "/Message"])),
            region: header("x-amz-bucket-region").or_else(|| element("Region")).filter(|region| super::names::label("region", region).is_ok()),
        }
    }

    /// Whether the same request may succeed later.
    pub(super) fn is_transient(&self) -> bool {
        matches!(self.status.as_u16(), 408 | 429 | 500..)
            || matches!(self.code.as_deref(), Some("RequestTimeout" | "Throttling" | "IDPCommunicationError"))
    }

    /// Classifies a store's error response. Returns `None` for failed conditions and missing objects, which the caller handles.
    pub(super) fn fault(&self) -> Option<Fault> {
        let said = self.to_string();
        let code = self.code.as_deref().unwrap_or_default();
        let is_about_checksums = ["checksum", "md5", "object lock"].iter().any(|word| said.to_lowercase().contains(word));
        Some(match (self.status.as_u16(), code) {
            (_, "RequestTimeTooSkewed") => {
                Fault::explained(format!("the clock of this machine is wrong, so the store rejects its signature ({said})"), "Set the clock.")
            }
            (_, "NoSuchBucket" | "ContainerNotFound") => Fault::Refused(said),
            (507, _) | (_, "QuotaExceeded" | "XMinioAdminBucketQuotaExceeded") => Fault::Full(said),
            (_, "BlobImmutableDueToPolicy" | "BlobImmutableDueToLegalHold" | "RetentionPolicyNotMet" | "ObjectUnderActiveHold") => {
                Fault::explained(format!("the bucket does not allow objects to be changed: {said}"), NO_RETENTION)
            }
            (_, code) if code.starts_with("KMS.") && !self.is_transient() && !code.contains("Throttling") => Fault::explained(
                format!("the bucket's KMS key cannot be used: {said}"),
                "Check kms_key_id in $settings.state.s3, and that the credentials may call kms:Decrypt and kms:GenerateDataKey.",
            ),
            (304 | 404 | 409 | 412, _) => return None,
            (301, _) | (_, "IllegalLocationConstraintException") => self.other_region(),
            (400, "AuthorizationHeaderMalformed" | "InvalidRegion") if self.region.is_some() => self.other_region(),
            (401, _)
            | (_, "ExpiredToken" | "TokenRefreshRequired" | "InvalidToken" | "InvalidAccessKeyId" | "SignatureDoesNotMatch")
            | (_, "AuthorizationHeaderMalformed" | "AuthenticationFailed" | "InvalidAuthenticationInfo" | "InvalidSecurity") => {
                Fault::explained(format!("access is denied: {said}"), LOG_IN_AGAIN)
            }
            (403, "AuthorizationPermissionMismatch") => Fault::explained(
                format!("access is denied: {said}"),
                "The credentials need the role Storage Blob Data Contributor, or Storage Blob Data Reader for a plan.",
            ),
            (403, _) => Fault::Denied(said),
            (400, _) if is_about_checksums => Fault::Checksum(said),
            (501, _) => Fault::Refused(format!("the store lacks a feature that pravo needs, probably conditional writes ({said})")),
            _ if self.is_transient() || code.contains("Throttling") => Fault::Unavailable(said),
            _ => Fault::explained(said, "Check $settings.state."),
        })
    }

    fn other_region(&self) -> Fault {
        match &self.region {
            Some(region) => {
                Fault::explained(format!("the bucket is in the region {region} ({self})"), format!("Set region: {region:?} in $settings.state.s3."))
            }
            None => Fault::explained(format!("the bucket is in another region ({self})"), "Set the bucket's region in $settings.state.s3."),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "HTTP {}", self.status.as_u16())?;
        [&self.code, &self.message].into_iter().flatten().try_for_each(|part| write!(f, ", {part}"))
    }
}

fn unescape(xml: &str) -> String {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#34;", "\""), ("&apos;", "'"), ("&#39;", "'"), ("&amp;", "&")];
    entities.into_iter().fold(xml.to_owned(), |text, (entity, character)| text.replace(entity, character))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_error_gives_its_code_and_message_and_nothing_else() {
        for (body, shown) in [
            ("<Error><Code>C</Code><Message>&apos;a&apos; &amp;lt;</Message><Token-0>secret</Token-0></Error>", "HTTP 400, C, 'a' &lt;"),
            (r#"{"error": "invalid_client", "error_description": "expired", "assertion": "secret"}"#, "HTTP 400, invalid_client, expired"),
            (r#"{"error": {"code": 400, "status": "PERMISSION_DENIED", "message": "no"}}"#, "HTTP 400, PERMISSION_DENIED, no"),
            (r#"{"__type": "UnauthorizedException", "message": "no"}"#, "HTTP 400, UnauthorizedException, no"),
            ("<html>secret", "HTTP 400"),
        ] {
            assert_eq!(Refusal::new(StatusCode::BAD_REQUEST, &HeaderMap::new(), body.as_bytes()).to_string(), shown);
        }
    }
}
