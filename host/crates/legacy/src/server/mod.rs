//! The other side of the protocol: serves a [`Provider`] to Terraform or OpenTofu, as one of their
//! plugins.
//!
//! | Question | Module |
//! |---|---|
//! | How does the client find this process, and who may connect? | `listener` |
//! | Which function answers which method? | `router` |
//! | What happens to the schema, the settings, functions and ephemeral resources? | `service` |
//! | How are resources planned and applied? | `resources` |
//! | Which types cannot be served? | `support` |
//! | How are schemas, values and diagnostics converted? | `schema`, `values`, `diagnostics` |

mod control_characters;
mod diagnostics;
mod listener;
mod resources;
mod router;
mod schema;
mod service;
mod support;
#[cfg(test)]
mod tests;
mod values;

use std::sync::Arc;

use async_trait::async_trait;
use pravo_model::Value;
use pravo_model::provider::{Provider, ProviderDiagnostic, ProviderFailure};
use pravo_model::schema::ProviderSchema;

pub use self::listener::Listener;
pub use self::support::{Unsupported, unsupported_types};

/// What a server needs from the sandbox that its provider runs in.
#[async_trait]
pub trait Hosted: Send + Sync {
    /// The provider's schema. The client starts some processes only to ask for it, so this should
    /// not have to start the provider.
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure>;

    /// Starts the provider. This is called at most once.
    async fn start(&self) -> Result<Arc<dyn Provider>, ProviderFailure>;

    /// Checks that what a configuration connects to is approved.
    async fn check_settings(&self, config: &Value) -> Result<(), ProviderFailure>;

    /// Warnings for what the sandbox has refused since the last time, unless `shown` reports it.
    fn refusals(&self, shown: &[ProviderDiagnostic]) -> Vec<ProviderDiagnostic>;

    /// Adapts the advice in a diagnostic for a user of Terraform.
    fn adapt_advice(&self, diagnostic: &mut ProviderDiagnostic);
}
