//! The providers whose credentials pravo cannot find by itself. Their hosts and credentials come from `$allow` alone.

use pravo_model::capability::Needs;
use pravo_model::schema::Kind;
use pravo_net::credential::Login;

use super::{Instance, Redacted, Service};
use crate::confine::variables::Variables;

pub(super) enum Generic {
    Unknown,
    /// It has no credentials, so a variable that looks like one belongs to another program.
    Offline,
    /// It reports the answers to DNS queries, which the gateway makes up.
    Dns,
    Google,
    Azure,
}

const GOOGLE: &str = "pravo cannot take over Google's logins yet. Set access_token: \"placeholder\", and grant the hosts with a \
    credential, as in $allow: net: [{host: \"*.googleapis.com\", credential: bearer: command: [\"gcloud\", \"auth\", \"print-access-token\"]}]";

const AZURE: &str = "pravo cannot take over Azure's logins yet, because the provider always obtains its tokens itself; \
    remove gateway: true from this instance";

impl Service for Generic {
    fn needs(&self, instance: &Instance<'_>) -> Result<Needs, String> {
        match self {
            Self::Azure => return Err(AZURE.to_owned()),
            Self::Google if !instance.asked.net.iter().any(|host| host.terms().has_credential()) => return Err(GOOGLE.to_owned()),
            _ => {}
        }
        match instance.secret_settings(instance.settings.config).first().filter(|_| !self.keeps_credentials(instance.asked)) {
            Some(path) => Err(format!(
                "{path} holds a credential, which the provider must not see; set it to \"placeholder\", and let pravo add the real one, as in {}",
                example(instance, "API_TOKEN")
            )),
            None => Ok(Needs::default()),
        }
    }

    fn login(&self, instance: &Instance<'_>) -> Result<Login, String> {
        // Without the variable, the provider might act as somebody else.
        match instance.stray_variable().filter(|_| !self.keeps_credentials(instance.asked) && !matches!(self, Self::Offline)) {
            Some(name) => Err(format!(
                "the variable {name} holds a credential, which the provider must not see; let pravo add it to the requests, as in {}, \
                 or unset it. If it is no secret, pass it on with $allow: env: [{name:?}]",
                example(instance, name)
            )),
            None => Ok(Login::default()),
        }
    }

    fn redact(&self, instance: &Instance<'_>, variables: Variables) -> Redacted {
        let redacted = instance.unredacted(variables);
        if self.keeps_credentials(instance.asked) { redacted } else { instance.without_secrets(redacted) }
    }

    fn unsupported(&self, kind: Kind, type_name: &str) -> Option<&'static str> {
        match kind {
            Kind::Data if type_name == "tls_certificate" => Some("it would report the gateway's certificate; use the bundled tls provider"),
            _ if matches!(self, Self::Dns) => {
                Some("it would get the gateway's addresses instead of real records; use an instance without the gateway")
            }
            _ => None,
        }
    }

    fn keeps_credentials(&self, asked: &Needs) -> bool {
        !asked.net.is_empty() && asked.net.iter().all(|host| host.terms().tcp)
    }
}

fn example(instance: &Instance<'_>, variable: &str) -> String {
    let host = instance.asked.net.iter().find(|host| !host.terms().tcp).map_or_else(|| "api.example.com".to_owned(), ToString::to_string);
    format!("$allow: net: [{{host: {host:?}, credential: bearer: env: {variable:?}}}]")
}
