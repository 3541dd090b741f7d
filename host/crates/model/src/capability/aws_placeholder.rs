//! Decides which requests of Terraform's AWS providers the gateway signs again: those that were
//! signed with the placeholder, and nothing else.

use super::aws::{HostKind, SigningTarget};
use super::aws_apis::AwsApi;
use super::{AwsScope, Denial, Host, HttpRequest};

/// The ID of the access key that a provider gets instead of the real one. It has the length of a
/// real ID.
pub const AWS_PLACEHOLDER_KEY: &str = "AKIAPRAVOPLACEHOLDER";

const WITHOUT_GATEWAY: &str =
    "use an instance of the provider without the gateway for this resource";

impl HttpRequest<'_> {
    /// The scope of the provider's own signature, or the reason why the gateway cannot sign this
    /// request again. `grant` is the grant that has the login.
    pub(super) fn placeholder_scope(&self, grant: &Host) -> Result<AwsScope, Denial> {
        let refuse = |reason: String| Err(Denial::AwsScope(reason));
        let headers: Vec<_> = self
            .raw_header("authorization")
            .map(String::from_utf8_lossy)
            .collect();
        let start = format!("AWS4-HMAC-SHA256 Credential={AWS_PLACEHOLDER_KEY}/");

        if headers
            .iter()
            .any(|header| header.starts_with("AWS4-ECDSA-"))
        {
            return refuse(format!(
                "the gateway cannot sign with Signature Version 4A; {WITHOUT_GATEWAY}"
            ));
        }
        // The signature of each chunk is derived from that of the request.
        if self
            .header("x-amz-content-sha256")
            .any(|hash| hash.starts_with("streaming-aws4-"))
        {
            return refuse(format!(
                "the gateway cannot sign an upload whose chunks have signatures of their own; \
                 {WITHOUT_GATEWAY}"
            ));
        }
        if self.contains_placeholder() {
            return refuse(format!(
                "it contains a URL that the provider has presigned, which needs the real key; \
                 {WITHOUT_GATEWAY}"
            ));
        }

        let own = headers
            .first()
            .filter(|header| headers.len() == 1 && header.starts_with(&start));
        let Some(scope) = own.and_then(|header| AwsScope::of_placeholder(header)) else {
            return refuse(
                "it is not signed with the placeholder key that pravo gave the provider".to_owned(),
            );
        };
        let SigningTarget { scope, host, .. } =
            SigningTarget::new(scope.check_host(self.host)?, self.host, grant);

        // Only buckets have names below a custom endpoint. Within AWS's domains, `compute` or
        // `execute-api` lead to anybody's servers.
        let is_foreign = match host {
            HostKind::Service => false,
            HostKind::Customer => AwsApi::signed_as(&scope.service).next().is_none(),
            HostKind::Other => grant.is_wildcard() && !scope.is_s3(),
        };
        if is_foreign {
            refuse(format!("{} is not an endpoint of {scope}", self.host))
        } else {
            Ok(scope)
        }
    }

    /// Whether the placeholder key appears in the query or in a form. Cross-region copies of
    /// snapshots carry a presigned URL as a parameter.
    fn contains_placeholder(&self) -> bool {
        let is_form = self
            .header("content-type")
            .any(|kind| kind.contains("urlencoded"));
        let form = String::from_utf8_lossy(match self.body {
            Some(body) if is_form => body,
            _ => &[],
        });
        self.query.contains(AWS_PLACEHOLDER_KEY) || form.contains(AWS_PLACEHOLDER_KEY)
    }
}
