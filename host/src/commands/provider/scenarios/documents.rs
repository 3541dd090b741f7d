//! The parts of pravo's JSON output that the checks of a scenario read.

use pravo_model::specification::Kind;
use serde::Deserialize;
use serde_json::Value as Json;

use crate::exit::Failure;

/// A plan, or the result of `pravo drift`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CommandReport {
    pub changes: Vec<ReportedChange>,
    pub drift: Vec<ReportedChange>,
    pub activity: Vec<Activity>,
    pub diagnostics: Vec<Message>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ReportedChange {
    pub address: String,
    pub previous_address: Option<String>,
    pub kind: Option<Kind>,
    #[serde(rename = "type")]
    pub type_name: String,
    pub provider: String,
    pub action: String,
    before: Json,
    after: Json,
}

#[derive(Deserialize)]
pub(super) struct Activity {
    pub provider: String,
    pub events: Vec<Event>,
}

#[derive(Deserialize)]
pub(super) struct Event {
    pub kind: String,
    pub resource: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Message {
    pub severity: String,
    pub summary: String,
    pub path: Option<String>,
}

impl CommandReport {
    pub fn parse(printed: &[u8]) -> Result<Self, Failure> {
        serde_json::from_slice(printed).map_err(|error| {
            Failure::message(
                "provider.scenario",
                format!("the output of a command in a scenario cannot be read: {error}"),
            )
        })
    }

    pub fn errors(&self) -> impl Iterator<Item = &Message> {
        self.diagnostics
            .iter()
            .filter(|message| message.severity == "error")
    }
}

impl ReportedChange {
    /// The attributes that differ, each on a further line. Sensitive values are hidden already.
    pub fn differences(&self) -> String {
        if !self.before.is_object() {
            return String::new();
        }
        let after = self.after.as_object();
        after
            .into_iter()
            .flatten()
            .filter(|(name, value)| self.before[name] != **value)
            .map(|(name, value)| format!("\n  {name}: {} -> {value}", self.before[name]))
            .collect()
    }
}

/// Whether an address or a path is `outer`, or a part of it.
pub(super) fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}
