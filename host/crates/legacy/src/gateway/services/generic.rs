//! A provider that pravo does not know. Its hosts and credentials come from `$allow` alone.

use pravo_model::capability::Needs;
use pravo_net::credential::Login;

use super::{Instance, Redacted, Service};
use crate::confine::variables::Variables;

pub(super) struct Generic;

impl Service for Generic {
    fn needs(&self, _: &Instance<'_>) -> Result<Needs, String> {
        Ok(Needs::default())
    }

    fn login(&self, _: &Instance<'_>) -> Result<Login, String> {
        Ok(Login::default())
    }

    fn redact(&self, instance: &Instance<'_>, variables: Variables) -> Redacted {
        Redacted { config: instance.settings.config.clone(), variables, secret_files: Vec::new() }
    }
}
