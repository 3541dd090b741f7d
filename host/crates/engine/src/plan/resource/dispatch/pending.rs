//! Provider instances whose configuration will be valid only after the plan is applied.
//!
//! Such a provider is not called at all. New objects are planned from their configuration alone,
//! and existing ones wait for the next round.

use std::collections::BTreeSet;

use pravo_model::Value;
use pravo_model::plan::Action;
use pravo_model::specification::Instance;
use pravo_secrets::MIN_LENGTH;

use super::Dispatcher;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::{Node, NodeOutcome};

impl Dispatcher<'_> {
    /// Whether an instance is pending. Its dependencies must be decided.
    pub(crate) fn is_pending(&mut self, graph: &PlanGraph, instance: &Instance) -> bool {
        // A destroy creates nothing that a configuration could wait for.
        if self.rules.mode.is_destroy() {
            return false;
        }
        *self
            .pending
            .entry(instance.address.clone())
            .or_insert_with(|| {
                let mut dependencies = instance
                    .dependencies
                    .iter()
                    .filter_map(|address| graph.find(address));
                !instance.config.is_wholly_known()
                    || dependencies.any(|id| is_ahead_of(&instance.config, graph.node(id)))
            })
    }
}

/// Whether a known configuration refers to the future state of a dependency, such as a role that
/// does not exist yet or its next password.
fn is_ahead_of(config: &Value, dependency: &Node) -> bool {
    match &dependency.outcome {
        _ if dependency.as_upstream().defers => true,
        Some(NodeOutcome::Blocked(_)) => true,
        Some(NodeOutcome::Visited(visited)) if visited.action == Action::Update => {
            let before = scalars(&visited.before);
            let settings = scalars(config);
            let is_used = |new: &String| {
                settings.iter().any(|setting| {
                    setting == new || new.len() >= MIN_LENGTH && setting.contains(new)
                })
            };
            scalars(&visited.after).difference(&before).any(is_used)
        }
        Some(NodeOutcome::Visited(visited)) => visited.creates(),
        _ => false,
    }
}

/// The strings and numbers in a value.
fn scalars(value: &Value) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut open = vec![value];
    while let Some(value) = open.pop() {
        match value {
            Value::String(text) => _ = found.insert(text.clone()),
            Value::Number(number) => _ = found.insert(number.to_string()),
            Value::List(elements) => open.extend(elements),
            Value::Map(entries) => open.extend(entries.values()),
            Value::Null | Value::Unknown | Value::Bool(_) => {}
        }
    }
    found
}
