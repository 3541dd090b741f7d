//! Advice for a request that a bucket has denied. Unless the bucket gives another reason, the
//! advice names the permission that the request needs, which no bucket says reliably.

use http::{HeaderMap, Method, Uri};
use percent_encoding::percent_decode_str;
use pravo_net::login::Refusal;

use crate::error::printable;

/// What is added to the name of Terraform's state for pravo's own, and starts the other suffixes.
const SUFFIX: &str = ".pravo";

/// What a request asks of which object.
pub(super) struct Request {
    method: Method,
    uri: Uri,
    cloud: Cloud,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cloud {
    Aws,
    Google,
    Azure,
}

impl Request {
    pub(super) fn new(method: &Method, uri: &Uri, headers: &HeaderMap) -> Self {
        let cloud = if headers.contains_key("x-amz-content-sha256") {
            Cloud::Aws
        } else if headers.contains_key("x-ms-version") {
            Cloud::Azure
        } else {
            Cloud::Google
        };
        Self {
            method: method.clone(),
            uri: uri.clone(),
            cloud,
        }
    }

    /// Says what to do about a denial. More permissions for the bucket would not help against a
    /// firewall, a disabled account or a key's policy, so those get other advice.
    pub(super) fn advice_for(&self, refusal: &Refusal) -> String {
        let advice = match refusal.code.as_deref() {
            _ if names_encryption_key(refusal) => {
                "The bucket's encryption key may not be used. Check the key's policy. On AWS, the \
                 credentials need kms:Decrypt to read, and kms:GenerateDataKey to write."
            }
            None | Some("AccessDenied" | "Forbidden" | "InsufficientPermissions") => {
                return self.advice();
            }
            Some("AuthorizationFailure") => {
                "Azure usually gives this answer if the storage account's firewall does not admit \
                 this machine. Check the account's network rules and private endpoints."
            }
            Some(_) => {
                "Look up this error code in the service's documentation. The cause may be a \
                 setting of the account or the bucket, rather than a missing permission."
            }
        };
        advice.to_owned()
    }

    /// Says which permission to grant. The query is not shown, because it may hold a signature.
    pub(super) fn advice(&self) -> String {
        let query = url::form_urlencoded::parse(self.uri.query().unwrap_or_default().as_bytes());
        let query: Vec<_> = query.collect();
        let parameter = |name| query.iter().find(|(key, _)| key == name);
        let is_listing = parameter("list-type").or(parameter("comp")).is_some();
        let key = match parameter("prefix") {
            Some((_, prefix)) if is_listing => prefix.clone(),
            _ => percent_decode_str(self.uri.path().trim_start_matches('/')).decode_utf8_lossy(),
        };

        let key = printable(&key);
        let permission = self.permission(is_listing);
        let mut advice = if is_listing {
            format!("The credentials need {permission} for the prefix {key:?}.")
        } else {
            format!("The credentials need {permission} on {key}.")
        };

        if let Some((state, rest)) = key
            .rsplit_once(SUFFIX)
            .filter(|(state, _)| !state.is_empty())
        {
            // A wildcard right after the suffix would also cover the states of other workspaces.
            let start = format!("{state}{SUFFIX}");
            advice += &match rest.split('/').next().filter(|name| name.starts_with('@')) {
                Some(workspace) => {
                    format!(" This workspace's objects are covered by {start}{workspace}/*.")
                }
                None => format!(" pravo's own objects are covered by {start}/* and {start}-*."),
            };
        }

        match (self.cloud, &self.method) {
            (Cloud::Aws, &Method::GET | &Method::HEAD) if !is_listing => {
                advice
                    + " Without s3:ListBucket, S3 also denies reading an object that does not exist."
            }
            (Cloud::Aws, &Method::PUT) => {
                advice
                    + " The bucket's policy may also require an acl, or encryption with \
                       server_side_encryption or kms_key_id. An acl needs s3:PutObjectAcl, and tags \
                       need s3:PutObjectTagging."
            }
            _ => advice,
        }
    }

    fn permission(&self, is_listing: bool) -> &'static str {
        let [aws, google, azure] = match self.method {
            _ if is_listing => ["s3:ListBucket", "storage.objects.list", "the right to list"],
            Method::PUT => [
                "s3:PutObject",
                "storage.objects.create and storage.objects.delete",
                "the right to write",
            ],
            Method::DELETE | Method::POST => [
                "s3:DeleteObject",
                "storage.objects.delete",
                "the right to delete",
            ],
            _ => ["s3:GetObject", "storage.objects.get", "the right to read"],
        };
        match self.cloud {
            Cloud::Aws => aws,
            Cloud::Google => google,
            Cloud::Azure => azure,
        }
    }
}

/// Whether a denial is about a KMS key. S3 and Google use the same code as for a missing
/// permission, so only the message tells, by naming an action such as `kms:Decrypt` or Cloud KMS.
fn names_encryption_key(refusal: &Refusal) -> bool {
    let said = refusal.to_string();
    let names_action = said
        .split("kms:")
        .skip(1)
        .any(|rest| rest.starts_with(|c: char| c.is_ascii_uppercase()));
    names_action || said.contains("Cloud KMS")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice(method: Method, uri: &str, cloud: Cloud) -> String {
        let uri = uri.parse().unwrap();
        Request { method, uri, cloud }.advice()
    }

    #[test]
    fn the_permission_and_the_key_are_named() {
        assert_eq!(
            advice(
                Method::DELETE,
                "/shop%20a/x.tfstate.pravo/log/1",
                Cloud::Aws
            ),
            "The credentials need s3:DeleteObject on shop a/x.tfstate.pravo/log/1. pravo's own \
             objects are covered by shop a/x.tfstate.pravo/* and shop a/x.tfstate.pravo-*."
        );
        assert!(
            advice(Method::DELETE, "/b/x.pravo@qa/lease", Cloud::Aws)
                .ends_with("covered by b/x.pravo@qa/*.")
        );
        assert_eq!(
            advice(Method::GET, "/b?list-type=2&prefix=shop%2F", Cloud::Google),
            "The credentials need storage.objects.list for the prefix \"shop/\"."
        );
        assert_eq!(
            advice(Method::GET, "/c/k?sig=secret", Cloud::Azure),
            "The credentials need the right to read on c/k."
        );
    }
}
