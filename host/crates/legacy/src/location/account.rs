//! Asks a running provider for its account or cluster, through one of its own data sources.

use std::time::Duration;

use pravo_model::Value;
use pravo_model::capability::Allow;
use pravo_model::provider::{Called, Provider, Reply};
use pravo_model::schema::Kind;

use super::kubernetes::Client;
use super::settings::{Settings, blocks};
use super::{aws, without_registry};
use crate::program::Program;

/// A time limit is needed because providers keep retrying an unresponsive server for many minutes.
const PROBE_TIMEOUT: Duration = Duration::from_secs(20);

struct Probe {
    /// The first of these that the provider offers is read.
    data_sources: &'static [&'static str],
    config: Value,
    /// The attributes that lead to the account in the result.
    answer: &'static [&'static str],
    /// Phrases in errors that only mean that this login is not allowed to ask.
    refusals: &'static [&'static str],
}

/// Returns `None` if the provider has no way to ask, or its login is not allowed to.
pub(crate) async fn account(
    provider: &dyn Provider,
    program: &Program,
    allow: &Allow,
    config: &Value,
) -> Called<Option<String>> {
    let probe = probe(
        &program.name,
        &Settings::of_binary(
            &program.environment,
            &program.name,
            allow,
            &program.root,
            config,
        ),
    );
    let schema = provider.schema().await?;
    let offered = |probe: Probe| {
        Some((
            *probe
                .data_sources
                .iter()
                .find(|name| schema.get(Kind::Data, name).is_some())?,
            probe,
        ))
    };
    let Some((data_source, probe)) = probe.and_then(offered) else {
        return Ok(Reply::of(None));
    };
    let Ok(reply) = tokio::time::timeout(
        PROBE_TIMEOUT,
        provider.read_data(data_source, &probe.config),
    )
    .await
    else {
        return Ok(Reply::error(format!(
            "{data_source} did not return the account within {} seconds",
            PROBE_TIMEOUT.as_secs()
        )));
    };
    let Reply {
        value,
        mut diagnostics,
    } = reply?;
    // The user did not write this data source, so its warnings are of no use.
    diagnostics.retain(|found| {
        found.error
            && !probe
                .refusals
                .iter()
                .any(|words| found.summary.contains(words) || found.detail.contains(words))
    });
    if !diagnostics.is_empty() {
        return Ok(Reply {
            value: None,
            diagnostics,
        });
    }
    let answer = value.as_ref().and_then(|value| {
        probe
            .answer
            .iter()
            .try_fold(value, |value, name| blocks(value.attribute(name)).first())
    });
    Ok(Reply::of(
        answer
            .and_then(Value::as_str)
            .filter(|account| is_plausible(account))
            .map(str::to_owned),
    ))
}

fn is_plausible(account: &str) -> bool {
    (1..=128).contains(&account.len()) && account.bytes().all(|byte| byte.is_ascii_graphic())
}

fn probe(package: &str, settings: &Settings<'_>) -> Option<Probe> {
    let plain = |data_sources, answer| Probe {
        data_sources,
        config: Value::Null,
        answer,
        refusals: &[],
    };
    match without_registry(package) {
        "hashicorp/aws" if aws::reaches_sts(settings) => {
            Some(plain(&["aws_caller_identity"], &["account_id"]))
        }
        "hashicorp/azurerm" => Some(plain(&["azurerm_client_config"], &["subscription_id"])),
        "hashicorp/azuread" => Some(plain(&["azuread_client_config"], &["tenant_id"])),
        "azure/azapi" => Some(plain(&["azapi_client_config"], &["subscription_id"])),
        // Without a server the provider would try localhost.
        "hashicorp/kubernetes"
            if Client::Kubernetes.location(settings) != pravo_model::Location::default() =>
        {
            Some(Probe {
                data_sources: &["kubernetes_namespace_v1", "kubernetes_namespace"],
                config: Value::object([(
                    "metadata",
                    Value::List(vec![Value::object([(
                        "name",
                        Value::string("kube-system"),
                    )])]),
                )]),
                answer: &["metadata", "uid"],
                refusals: &["forbidden", "Forbidden", "not found"],
            })
        }
        "hashicorp/vault" => Some(Probe {
            data_sources: &["vault_generic_secret"],
            config: Value::object([("path", Value::string("sys/seal-status"))]),
            answer: &["data", "cluster_id"],
            refusals: &[
                "Code: 403",
                "Code: 404",
                "no secret found",
                "unsupported path",
            ],
        }),
        _ => None,
    }
}
