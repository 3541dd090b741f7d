//! Who Terraform's `ARM_*` variables log in as.

use object_store::azure::AzureConfigKey;
use pravo_files::Environment;

use super::entra::{Application, Assertion, Proof};
use super::{Cloud, Config, terraform_tenant};
use crate::login::LoginClient;
use crate::login::names::{endpoint, label};
use crate::login::network::Network;
use crate::login::variables::Variables as _;

pub(super) enum Principal {
    Application(Box<Application>),
    Managed { client_id: Option<String> },
}

impl Principal {
    /// Checks the variables in the same order as Terraform's backend. Like that, it passes over
    /// OIDC if there is no token, so that a pipeline's settings also work with `az` on a laptop.
    pub(super) fn from_variables(
        config: &Config,
        cloud: Cloud,
        network: &Network,
    ) -> Result<Option<Self>, String> {
        let environment = &network.environment;
        if let Some((name, _)) =
            environment.first(&["ARM_CLIENT_CERTIFICATE", "ARM_CLIENT_CERTIFICATE_PATH"])
        {
            return Err(format!(
                "{name} is set, and pravo cannot log in with a certificate: run az login with it, \
                 and set AZURE_USE_AZURE_CLI=true"
            ));
        }

        let client_id = value_or_file("ARM_CLIENT_ID", environment)?
            .or_else(|| config.get(AzureConfigKey::ClientId));
        let authority = config
            .get(AzureConfigKey::AuthorityHost)
            .unwrap_or_else(|| format!("https://{}", cloud.login));

        // `by` is the variable that has selected this login.
        let application = |by: &str, proof| {
            let found = client_id.clone().zip(
                terraform_tenant(environment).or_else(|| config.get(AzureConfigKey::AuthorityId)),
            );
            let (client_id, tenant) = found
                .ok_or_else(|| format!("{by} is set, but ARM_CLIENT_ID or ARM_TENANT_ID is not"))?;
            Ok(Some(Self::Application(Box::new(Application {
                token_url: format!(
                    "{}/{}/oauth2/v2.0/token",
                    endpoint(&authority)?,
                    label("tenant", &tenant)?
                ),
                client_id,
                proof,
                client: LoginClient::new(network),
            }))))
        };

        if let Some(secret) = value_or_file("ARM_CLIENT_SECRET", environment)? {
            return application("ARM_CLIENT_SECRET", Proof::Secret(secret));
        }
        if let Some(by) = ["ARM_USE_OIDC", "ARM_USE_AKS_WORKLOAD_IDENTITY"]
            .into_iter()
            .find(|name| environment.flag(name) == Some(true))
            && let Some(assertion) = Assertion::from_variables(environment)?
        {
            return application(by, Proof::Assertion(assertion));
        }
        if environment.flag("ARM_USE_MSI") == Some(true) {
            return Ok(Some(Self::Managed { client_id }));
        }
        Ok(None)
    }
}

/// A variable such as `ARM_CLIENT_ID`, or the contents of the file in `ARM_CLIENT_ID_FILE_PATH`.
fn value_or_file(name: &str, environment: &Environment) -> Result<Option<String>, String> {
    let file = format!("{name}_FILE_PATH");
    let in_variable = environment.value(&[name]);
    let in_file = environment
        .value(&[&file])
        .map(|path| environment.read_named(&file, &path))
        .transpose()?;
    match (in_variable, in_file) {
        (Some(one), Some(other)) if one != other => {
            Err(format!("{name} differs from the file that {file} names"))
        }
        (one, other) => Ok(one.or(other)),
    }
}
