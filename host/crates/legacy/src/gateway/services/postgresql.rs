//! PostgreSQL. Its protocol passes through the gateway unread, so the provider keeps its password
//! and does its own TLS.

use pravo_model::capability::{Host, Needs};
use pravo_net::credential::Login;

use super::{GatewayService, ProviderInstance, RedactedSettings};
use crate::confine::variables::Variables;
use crate::location::services::postgresql_server;

pub(crate) struct Postgresql;

/// The settings that make the provider fetch its password from a cloud.
const CLOUD_LOGINS: [&str; 2] = ["aws_rds_iam_auth", "azure_identity_auth"];

impl GatewayService for Postgresql {
    fn needs(&self, instance: &ProviderInstance<'_>) -> Result<Needs, String> {
        let settings = &instance.settings;
        if let Some(name) = CLOUD_LOGINS
            .into_iter()
            .find(|name| settings.flag(name, &[]) == Some(true))
        {
            return Err(format!(
                "{name} needs a cloud's credentials, which the provider does not get; pass the \
                 token in PGPASSWORD instead"
            ));
        }
        if settings
            .get("scheme", &[])
            .is_some_and(|scheme| scheme != "postgres")
        {
            return Err(
                "only scheme: \"postgres\" works, because the others contact a cloud; name the \
                 server and its sslrootcert"
                    .to_owned(),
            );
        }

        settings.require_known(["host", "port"])?;
        let (name, port) = postgresql_server(settings);
        if name.starts_with(['/', '@']) {
            return Err(
                "host names a Unix socket, which the gateway does not reach; use \"localhost\""
                    .to_owned(),
            );
        }
        let host = port
            .parse()
            .ok()
            .and_then(|port| Host::tcp(name.trim_end_matches('.'), port).ok());
        let host = host.ok_or("host and port must name one server")?;

        let mut terms = host.terms().clone();
        terms.private = true;
        Ok(Needs {
            net: [host.with_terms(terms)].into(),
            ..Needs::default()
        })
    }

    fn login(&self, _: &ProviderInstance<'_>) -> Result<Login, String> {
        Ok(Login::default())
    }

    fn redact(&self, instance: &ProviderInstance<'_>, variables: Variables) -> RedactedSettings {
        instance.unredacted(variables)
    }

    fn keeps_credentials(&self, _: &Needs) -> bool {
        true
    }
}
