//! Makes equal reads of a data source only once in a provider's process.
//!
//! Many modules each ask who the caller is. A type is shared only if its profile declares it to be
//! pure or `shared`, because other types issue credentials or show what an apply changes.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use prost::Message as _;
use tokio::sync::OnceCell;

use crate::error::Result;
use crate::plugin::Plugin;
use crate::{lock, profile, proto, rpc};

/// The responses by their encoded requests.
#[derive(Default)]
pub(crate) struct SharedReads(Mutex<HashMap<Vec<u8>, Arc<OnceCell<proto::ValueResponse>>>>);

impl SharedReads {
    /// Reads a data source, or returns the response to an equal read if the type may be shared.
    /// `provider` is the name of the provider that `plugin` runs.
    pub(crate) async fn read(
        &self,
        provider: &str,
        plugin: &Plugin,
        request: proto::ReadDataRequest,
    ) -> Result<proto::ValueResponse> {
        if !is_shared(provider, &request.type_name) {
            return plugin.call(rpc::READ_DATA, request).await;
        }
        let key = request.encode_to_vec();
        let cell = Arc::clone(lock(&self.0).entry(key.clone()).or_default());
        let response = cell
            .get_or_try_init(|| plugin.call(rpc::READ_DATA, request))
            .await?;
        // The reads that have waited for a failure share it, but a later one tries again.
        if !response.diagnostics.is_empty() || response.deferred.is_some() {
            lock(&self.0).remove(&key);
        }
        Ok(response.clone())
    }
}

/// Whether the provider's profile allows equal reads of a data source to share one response.
fn is_shared(provider: &str, data_source: &str) -> bool {
    let profile = profile::of(provider);
    profile
        .shared
        .split_whitespace()
        .any(|name| name == data_source)
        || profile::entry(profile.pure, data_source).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_declared_types_of_the_original_provider_are_shared() {
        assert!(is_shared("hashicorp/aws", "aws_caller_identity"));
        assert!(is_shared("hashicorp/aws", "aws_iam_policy_document"));
        assert!(!is_shared("hashicorp/aws", "aws_ecr_authorization_token"));
        assert!(!is_shared("acme/aws", "aws_caller_identity"));
    }
}
