//! The credentials that the gateway has taken over from a Terraform provider.

use super::granted::Context;
use super::resolved::Resolved;
use crate::egress::TlsOptions;
use crate::error::Error;

/// How a provider would have connected to its service. It applies to the hosts whose grants have the credential `provider`.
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
}

impl Login {
    pub(super) async fn add_to(&self, resolved: &mut Resolved, _context: Context<'_>) -> Result<(), Error> {
        resolved.identity = self.tls.identity.clone();
        match &self.secret {
            Secret::None => Ok(()),
            Secret::Headers(headers) => headers.iter().try_for_each(|(name, value)| resolved.secret_header(name, value)),
        }
    }
}
