//! Explains why a store rejected a request, and what to do about it.

use pravo_net::login::Refusal;

use super::StoreFault;

pub(super) const LOG_IN_AGAIN: &str =
    "The credentials have expired or are not valid. Log in again, or replace them.";
const NO_RETENTION: &str = "pravo overwrites its lock and its manifest. Use a bucket that keeps \
                            old versions, not one that forbids changes.";

/// Classifies a store's error response. Returns `None` for failed conditions and missing objects,
/// which the caller handles.
pub(super) fn fault(refusal: &Refusal) -> Option<StoreFault> {
    let said = refusal.to_string();
    let code = refusal.code.as_deref().unwrap_or_default();
    let is_about_checksums = ["checksum", "md5", "object lock"]
        .iter()
        .any(|word| said.to_lowercase().contains(word));
    let is_rate_limit = refusal.status.as_u16() == 429
        || matches!(code, "SlowDown" | "ServerBusy")
        || code.contains("Throttling");

    // The first arm that matches wins, so specific codes come before the rules for a status.
    Some(match (refusal.status.as_u16(), code) {
        (_, "RequestTimeTooSkewed") => StoreFault::explained(
            format!(
                "the clock of this machine is wrong, so the backend rejects its signature ({said})"
            ),
            "Set the clock.",
        ),
        (_, "NoSuchBucket" | "ContainerNotFound") => StoreFault::Refused(said),
        (507, _) | (_, "QuotaExceeded" | "XMinioAdminBucketQuotaExceeded") => {
            StoreFault::Full(said)
        }
        (
            _,
            "BlobImmutableDueToPolicy"
            | "BlobImmutableDueToLegalHold"
            | "RetentionPolicyNotMet"
            | "ObjectUnderActiveHold",
        ) => StoreFault::explained(
            format!("the bucket does not allow objects to be changed: {said}"),
            NO_RETENTION,
        ),
        (_, code)
            if code.starts_with("KMS.")
                && !refusal.is_transient()
                && !code.contains("Throttling") =>
        {
            StoreFault::misconfigured(
                format!("the bucket's KMS key cannot be used: {said}"),
                "Check kms_key_id in $settings.state.s3, and that the credentials may call \
                 kms:Decrypt and kms:GenerateDataKey.",
            )
        }
        (_, "InvalidObjectState" | "BlobArchived" | "BlobBeingRehydrated") => {
            StoreFault::Archived("the object".to_owned())
        }
        (_, "ExpiredToken" | "TokenRefreshRequired") => StoreFault::Expired {
            reason: said,
            is_renewable: false,
        },
        (304 | 404 | 409 | 412, _) => return None,
        (301, _) | (_, "IllegalLocationConstraintException") => other_region(refusal),
        (400, "AuthorizationHeaderMalformed" | "InvalidRegion") if refusal.region.is_some() => {
            other_region(refusal)
        }
        (401, _)
        | (_, "InvalidToken" | "InvalidAccessKeyId" | "SignatureDoesNotMatch")
        | (
            _,
            "AuthorizationHeaderMalformed"
            | "AuthenticationFailed"
            | "InvalidAuthenticationInfo"
            | "InvalidSecurity",
        ) => StoreFault::explained(format!("access is denied: {said}"), LOG_IN_AGAIN),
        (403, "AuthorizationPermissionMismatch") => StoreFault::MissingRole(said),
        (403, _) => StoreFault::Denied(said),
        (501, _) | (_, "NotImplemented") => StoreFault::Unimplemented(said),
        (400, _) if is_about_checksums => StoreFault::Checksum(said),
        _ if is_rate_limit => StoreFault::Explained {
            reason: said,
            help: "The backend limits the rate of requests. Try again later.".to_owned(),
            is_transient: true,
        },
        _ if refusal.is_transient() => StoreFault::Unavailable(said),
        _ => StoreFault::misconfigured(said, "Check $settings.state."),
    })
}

fn other_region(refusal: &Refusal) -> StoreFault {
    match &refusal.region {
        Some(region) => StoreFault::misconfigured(
            format!("the bucket is in the region {region} ({refusal})"),
            format!("Set region: {region:?} in $settings.state.s3."),
        ),
        None => StoreFault::misconfigured(
            format!("the bucket is in another region ({refusal})"),
            "Set the bucket's region in $settings.state.s3.",
        ),
    }
}
