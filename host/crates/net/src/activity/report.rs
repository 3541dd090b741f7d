//! Activity 1: what the providers did in one run, as an apply stores it in JSON.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::text::one_line;
use serde::{Deserialize, Serialize};

use super::Used;

/// The most bytes of a refusal's reason that are stored. The rest is advice.
const MAX_STORED_OUTCOME: usize = 400;

/// What all providers did in one run. It contains no bodies and no known secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub providers: Vec<ProviderActivity>,
}

/// What one provider did with one configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderActivity {
    pub provider: Identity,
    /// The addresses of the instances that have this configuration.
    pub instances: BTreeSet<String>,
    /// In the order in which each first ended.
    pub events: Vec<Event>,
    pub used: Used,
}

/// The code that ran.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Identity {
    /// The import path.
    pub package: String,
    /// `None` for a developer's own build of a binary, which is not pinned.
    pub hash: Option<String>,
    /// `None` for a developer's own build, and in the reports of pravo 0.6 and earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<ProviderRelease>,
    pub sandbox: Sandbox,
}

/// The version and the source of a provider, as the lock file names them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProviderRelease {
    pub version: String,
    pub source: String,
}

/// How a provider ran, which decides what pravo could observe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sandbox {
    Component,
    /// A binary behind the gateway.
    Gateway,
    /// A binary without it.
    Process,
}

/// One or more equal requests or file operations.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Event {
    pub phase: Stage,
    pub kind: Kind,
    pub resource: Option<String>,
    /// A method, an action of AWS, `TCP`, or a verb such as `remove`.
    pub operation: String,
    /// A URL without the values of its query, a host, or a path.
    pub target: String,
    /// A status, `ok`, the kind of failure, or the reason for a refusal.
    pub outcome: String,
    pub count: u64,
    /// Whether it stands for different targets, because there were too many to list.
    pub abridged: bool,
}

/// Whether the provider was applying a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    Plan,
    Apply,
}

/// The kinds of event, starting with the one that matters most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Refused,
    Write,
    /// A TCP connection, which may have read or written.
    Connection,
    Read,
}

impl Report {
    /// Builds a report, and joins the parts that belong to the same instances, since a plan and its
    /// apply each start a provider.
    pub fn new(parts: impl Iterator<Item = ProviderActivity>) -> Self {
        let mut providers = BTreeMap::<_, ProviderActivity>::new();
        for mut part in parts {
            for event in part
                .events
                .iter_mut()
                .filter(|event| event.kind == Kind::Refused)
            {
                event.outcome = one_line(&event.outcome, MAX_STORED_OUTCOME);
            }
            providers
                .entry((part.instances.clone(), part.provider.clone()))
                .and_modify(|known| {
                    known.events.append(&mut part.events);
                    known.used.add(&part.used);
                })
                .or_insert(part);
        }
        for provider in providers.values_mut() {
            super::events::join_equal(&mut provider.events);
        }

        // A provider is also started without a configuration, for example to validate. Such a part
        // is kept only if it has events, or if nothing else shows that this code has run.
        let was_used =
            |part: &ProviderActivity| !part.instances.is_empty() || !part.events.is_empty();
        let code =
            |part: &ProviderActivity| (part.provider.package.clone(), part.provider.hash.clone());
        let shown: BTreeSet<_> = providers
            .values()
            .filter(|part| was_used(part))
            .map(code)
            .collect();
        providers.retain(|_, part| was_used(part) || !shown.contains(&code(part)));
        Self {
            providers: providers.into_values().collect(),
        }
    }

    /// The same report with only the providers and their instances, and not what they did.
    #[must_use]
    pub fn without_events(mut self) -> Self {
        for provider in &mut self.providers {
            provider.events.clear();
            provider.used = Used::default();
        }
        self
    }

    /// Whether a provider has changed something, or was refused.
    pub fn has_writes_or_refusals(&self) -> bool {
        let mut events = self.providers.iter().flat_map(|provider| &provider.events);
        events.any(|event| matches!(event.kind, Kind::Write | Kind::Refused))
    }
}

impl ProviderActivity {
    /// What the provider may have done without an event: `requests`, `files` or `tcp`.
    pub fn unobserved(&self) -> Vec<&'static str> {
        let mut kinds = match self.provider.sandbox {
            Sandbox::Component => Vec::new(),
            Sandbox::Gateway => vec!["files"],
            Sandbox::Process => vec!["requests", "files"],
        };
        if self
            .events
            .iter()
            .any(|event| event.kind == Kind::Connection)
        {
            kinds.push("tcp");
        }
        kinds
    }
}
