//! The credentials that the gateway has taken over from a Terraform provider.

use std::sync::Arc;

use pravo_model::capability::{Host, SecretSource};

use super::github::GithubApp;
use super::granted::CredentialContext;
use super::resolved::ResolvedCredential;
use super::vault::{VaultLogin, VaultToken};
use crate::aws::AwsLogin;
use crate::egress::TlsOptions;
use crate::error::Error;
use crate::kubeconfig::KubeContext;

/// How a provider would have connected to its service. It applies to the hosts whose grants have
/// the credential `provider`.
#[derive(Clone, Default)]
pub struct Login {
    /// What authenticates a request.
    pub secret: Secret,
    /// Which certificates of the service are accepted, and the client certificate.
    pub tls: TlsOptions,
}

/// What authenticates a request.
#[derive(Clone, Default)]
pub enum Secret {
    /// Requests are anonymous, or are authenticated by the client certificate.
    #[default]
    None,
    /// Headers, by name and value.
    Headers(Vec<(String, String)>),
    /// A bearer token from a file or a command.
    Bearer(SecretSource),
    /// Signatures for AWS.
    Aws(Arc<AwsLogin>),
    /// A token for the installation of a GitHub App.
    GithubApp(Box<GithubApp>),
    /// A token for Vault.
    Vault(Box<VaultLogin>),
    /// The user of a Kubernetes cluster. Its context replaces the TLS options.
    Cluster(Box<KubeContext>),
}

impl Login {
    /// Obtains the login's secret and client certificate, and adds them to `resolved`.
    pub(super) async fn add_to(
        &self,
        resolved: &mut ResolvedCredential,
        grant: &Host,
        context: CredentialContext<'_>,
    ) -> Result<(), Error> {
        resolved.identity = resolved
            .identity
            .take()
            .or_else(|| self.tls.identity.clone());
        match &self.secret {
            Secret::None => Ok(()),
            Secret::Headers(headers) => headers
                .iter()
                .try_for_each(|(name, value)| resolved.secret_header(name, value)),
            Secret::Bearer(source) => resolved.bearer(
                &context
                    .sources
                    .read("token", source, context.limits)
                    .await?,
            ),
            Secret::Aws(login) => {
                super::aws::add_to(login, resolved, grant, &self.tls, context).await
            }
            Secret::GithubApp(app) => app.add_to(resolved, grant, context).await,
            Secret::Vault(vault) => vault.add_to(resolved, grant, &self.tls, context).await,
            // As with kubectl, a server without TLS gets no credentials.
            Secret::Cluster(cluster) if cluster.server.scheme() != "https" => Ok(()),
            Secret::Cluster(cluster) => {
                *resolved = cluster.login(context.sources, context.limits).await?;
                Ok(())
            }
        }
    }

    pub(crate) fn cluster(&self) -> Option<&KubeContext> {
        if let Secret::Cluster(cluster) = &self.secret {
            Some(cluster)
        } else {
            None
        }
    }

    /// Where pravo reads a token, unless that is left to a kubeconfig.
    pub(super) fn source(&self) -> Option<&SecretSource> {
        match &self.secret {
            Secret::Bearer(source) => Some(source),
            Secret::Vault(vault) => {
                if let Some(VaultToken::Source(source)) = &vault.token {
                    Some(source)
                } else {
                    None
                }
            }
            _ => None,
        }
    }
}
