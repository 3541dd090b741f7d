//! Asks a running provider for its account or cluster, through one of its own data sources.

use std::time::Duration;

use pravo_model::Value;
use pravo_model::capability::Allow;
use pravo_model::provider::{Called, Provider, Reply};
use pravo_model::schema::Kind;

use super::settings::{ProviderSettings, blocks};
use crate::profile;
use crate::program::ProviderProgram;

/// A time limit is needed because providers keep retrying an unresponsive server for many minutes.
const PROBE_TIMEOUT: Duration = Duration::from_secs(20);

/// How to ask a provider for its account.
pub(crate) struct AccountProbe {
    /// The first of these that the provider offers is read.
    pub(crate) data_sources: &'static [&'static str],
    pub(crate) config: Value,
    /// The attributes that lead to the account in the result.
    pub(crate) answer: &'static [&'static str],
    /// Phrases in errors that only mean that this login is not allowed to ask.
    pub(crate) refusals: &'static [&'static str],
    /// Phrases that show that there is no valid login, even if the error also reads like a refusal.
    pub(crate) login_failures: &'static [&'static str],
}

impl AccountProbe {
    /// For data sources that take no arguments, and that every login may read.
    pub(crate) fn new(
        data_sources: &'static [&'static str],
        answer: &'static [&'static str],
    ) -> Self {
        Self {
            data_sources,
            config: Value::Null,
            answer,
            refusals: &[],
            login_failures: &[],
        }
    }

    /// Whether an error only means that a valid login is not allowed to ask for the account.
    fn is_refusal(&self, error: &str) -> bool {
        let has_any = |phrases: &[&str]| phrases.iter().any(|phrase| error.contains(phrase));
        has_any(self.refusals) && !has_any(self.login_failures)
    }
}

/// Asks a configured provider for its account or cluster, by reading one of its data sources. The
/// value is `None` if the provider has no such data source, or its login is not allowed to read it.
pub(crate) async fn account(
    provider: &dyn Provider,
    program: &ProviderProgram,
    allow: &Allow,
    config: &Value,
) -> Called<Option<String>> {
    let probe = (profile::of(&program.name).account)(&ProviderSettings::of_binary(
        &program.environment,
        &program.name,
        allow,
        &program.root,
        config,
    ));
    let schema = provider.schema().await?;
    let Some(probe) = probe else {
        return Ok(Reply::of(None));
    };
    let is_offered = |name: &&str| schema.get(Kind::Data, name).is_some();
    let Some(data_source) = probe.data_sources.iter().copied().find(is_offered) else {
        return Ok(Reply::of(None));
    };

    let read = provider.read_data(data_source, &probe.config);
    let reply = match &program.gateway {
        Some(gateway) => {
            gateway
                .network
                .timeout_excluding_logins(PROBE_TIMEOUT, read)
                .await
        }
        None => tokio::time::timeout(PROBE_TIMEOUT, read).await.ok(),
    };
    let Some(reply) = reply else {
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
        found.error && !probe.is_refusal(&format!("{}\n{}", found.summary, found.detail))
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

/// Whether a text can be the ID of an account: short, and printable ASCII without spaces.
fn is_plausible(account: &str) -> bool {
    (1..=128).contains(&account.len()) && account.bytes().all(|byte| byte.is_ascii_graphic())
}
