//! Reads AWS's files again once the keys from them have expired. Until then the identity stays the
//! same, whatever is written there.

use std::fmt;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use object_store::client::{HttpClient, HttpError, HttpRequest, HttpResponse, HttpService};
use pravo_net::aws::{AwsLogin, AwsSource};
use pravo_net::login::transport::failed;
use pravo_net::login::{LoginClient, provider};

use super::login::BucketLogin;
use crate::remote::http::Connector;
use crate::remote::{StoreFault, causes};
use crate::system::locked;

/// Chooses the login again, from the files as they are now.
pub(super) type Reload = Box<dyn Fn() -> Result<AwsLogin, String> + Send + Sync>;

pub(super) struct Credentials {
    current: Mutex<(AwsSource, AwsCredentialProvider)>,
    /// `None` unless the login starts with keys from a file.
    reload: Option<Reload>,
    client: LoginClient,
}

impl Credentials {
    pub(super) fn new(login: AwsLogin, reload: Reload, client: LoginClient) -> Self {
        Self {
            reload: has_keys_from_file(&login).then_some(reload),
            current: Mutex::new(start(login, &client)),
            client,
        }
    }

    /// A connector that renews these credentials if the store says that they have expired.
    pub(super) fn watching(self: &Arc<Self>, connector: Connector) -> Connector {
        match self.reload {
            Some(_) => connector.behind(|client| Renewing {
                client,
                credentials: self.clone(),
            }),
            None => connector,
        }
    }

    fn provider(&self) -> AwsCredentialProvider {
        locked(&self.current).1.clone()
    }

    /// Reads the files again, and returns whether they have other keys now. A file that is being
    /// written may have no keys.
    fn renew(&self) -> bool {
        let mut current = locked(&self.current);
        let login = self.reload.as_ref().and_then(|reload| reload().ok());
        let Some(login) =
            login.filter(|login| has_keys_from_file(login) && login.source != current.0)
        else {
            return false;
        };
        *current = start(login, &self.client);
        true
    }
}

fn start(login: AwsLogin, client: &LoginClient) -> (AwsSource, AwsCredentialProvider) {
    let client = client.clone();
    (
        login.source.clone(),
        provider(BucketLogin { login, client }),
    )
}

/// Whether the login starts with keys from AWS's files, in the profile itself or in a source
/// profile. Only such keys can be renewed during a run, by reading the files again.
fn has_keys_from_file(AwsLogin { config, source }: &AwsLogin) -> bool {
    let AwsSource::Keys(keys) = source.origin() else {
        return false;
    };
    let profile = &config.profile.all;
    profile.get("aws_access_key_id").as_ref() == Some(&keys.access_key_id)
        || (matches!(source, AwsSource::Role { .. }) && profile.has("source_profile"))
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credentials")
    }
}

#[async_trait]
impl CredentialProvider for Credentials {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        match self.provider().get_credential().await {
            // Keys that have expired cannot assume a role.
            Err(_) if self.renew() => self.provider().get_credential().await,
            fetched => fetched,
        }
    }
}

#[derive(Debug)]
struct Renewing {
    client: HttpClient,
    credentials: Arc<Credentials>,
}

#[async_trait]
impl HttpService for Renewing {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let sent_token = request
            .headers()
            .get("x-amz-security-token")
            .and_then(|token| Some(token.to_str().ok()?.to_owned()));
        let response = self.client.execute(request).await;
        let fault = response.as_ref().err().and_then(|error| {
            causes(error)
                .find_map(|cause| cause.downcast_ref::<StoreFault>())
                .cloned()
        });
        let Some(StoreFault::Expired { reason, .. }) = fault else {
            return response;
        };

        // Another request may have renewed the keys since this one was signed.
        let is_renewed = self.credentials.renew()
            || self
                .credentials
                .get_credential()
                .await
                .is_ok_and(|keys| keys.token != sent_token);
        Err(failed(if is_renewed {
            StoreFault::Unavailable(reason)
        } else {
            StoreFault::Expired {
                reason,
                is_renewable: true,
            }
        }))
    }
}
