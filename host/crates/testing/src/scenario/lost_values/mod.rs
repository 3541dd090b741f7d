//! Fails a scenario if an update in place has emptied a value that the provider had computed.
//!
//! The plan of an update leaves computed values unknown, so the engine accepts any result. But a
//! secret that the service has issued only once is gone for good if the update forgets it.

mod comparison;
mod elements;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::Diagnostic;
use pravo_model::contract::shape::{Shape, elements};
use pravo_model::plan::{Action, PlanDocument, ResourceChange};
use pravo_model::schema::{AttributeKind, ResourceSchema};
use pravo_model::specification::Kind;
use pravo_model::state::StateStore as _;
use pravo_model::{Address, Value};
use pravo_workspace::records::attributes_of_type;
use pravo_workspace::scratch::Exchange;

use self::comparison::{Comparison, ReportedZeros, Versions};
use super::files::{CHANGED, listed_in};
use super::run::ScenarioRun;
use super::script::ScriptStep;
use super::{Release, ScenarioError};
use crate::expected::is_within;

/// For each resource, the attributes to which the plans so far have given a value, as names joined
/// by dots. If the code stops setting such an attribute, what the attribute loses was not computed.
#[derive(Default)]
pub(super) struct ConfiguredAttributes(BTreeMap<Address, BTreeSet<String>>);

impl ConfiguredAttributes {
    /// Replaces the entries of the resources that an applied plan has changed.
    pub(super) fn add(&mut self, plan: &PlanDocument, release: &Release) {
        for change in &plan.changes {
            if let Some(schema) = schema_of(change, release) {
                let mut names = BTreeSet::new();
                add_known((&schema.block).into(), &change.after, "", &mut names);
                self.0.insert(change.address.clone(), names);
            }
        }
    }
}

fn add_known(shape: Shape<'_>, planned: &Value, prefix: &str, names: &mut BTreeSet<String>) {
    for (name, attribute) in shape.attributes() {
        let value = planned.attribute(name);
        if !value.is_null() && !value.is_unknown() {
            names.insert(format!("{prefix}{name}"));
        }
        if let AttributeKind::Nested(nesting, attributes) = &attribute.kind {
            let prefix = format!("{prefix}{name}.");
            for element in elements(*nesting, value) {
                add_known(attributes.into(), element, &prefix, names);
            }
        }
    }
    for (name, nested) in shape.blocks() {
        let prefix = format!("{prefix}{name}.");
        for element in elements(nested.nesting, planned.attribute(name)) {
            add_known((&nested.block).into(), element, &prefix, names);
        }
    }
}

/// The schema of a change's type, if that is a resource type of the provider under test.
fn schema_of<'r>(change: &ResourceChange, release: &'r Release) -> Option<&'r ResourceSchema> {
    if change.provider != release.package || change.kind != Kind::Resource {
        return None;
    }
    release.schema.get(Kind::Resource, &change.type_name)
}

impl ScenarioRun<'_> {
    /// Checks the updates of a `plan` that has just been applied. `exchanges` are those of the apply
    /// and of the plan after it.
    pub(super) fn check_computed_values(
        &mut self,
        step: &ScriptStep,
        plan: &PlanDocument,
        exchanges: &[Exchange],
    ) -> Result<(), ScenarioError> {
        let mut lost = self.lost_values(plan, exchanges)?;
        self.configured.add(plan, self.suite.current);

        // A list in the scenario's own directory applies to all steps.
        let scenario = &self.scenario.directory;
        let list = match &step.update {
            Some(update) => scenario.join(update).join(CHANGED),
            None => scenario.join(CHANGED),
        };
        let intended = [listed_in(&list)?, listed_in(&scenario.join(CHANGED))?].concat();
        lost.retain(|path| !intended.iter().any(|outer| is_within(path, outer)));
        if lost.is_empty() {
            return Ok(());
        }

        let mut summary = format!(
            "an update loses computed values in {}",
            self.name(&step.recorded_in)
        );
        if self.script.source.is_some() {
            summary += &format!(", {}", step.definition.label(self.results.len()));
        }
        let lines: Vec<_> = lost
            .iter()
            .map(|path| format!("{path} had a value before the update, and is empty now."))
            .collect();
        let help = format!(
            "make the type's update return the stored value, or the service's current one; if a \
             value is meant to become empty, put its path on a line of {}",
            list.display()
        );
        let error = Diagnostic::error("provider.lost_value", summary);
        Err(error.with_detail(lines.join("\n")).with_help(help).into())
    }

    /// The paths of the lost values, each starting with the address of its resource.
    fn lost_values(
        &self,
        plan: &PlanDocument,
        exchanges: &[Exchange],
    ) -> Result<BTreeSet<String>, ScenarioError> {
        let mut lost = BTreeSet::new();
        let is_update = |change: &&ResourceChange| change.action == Action::Update;
        let updates: Vec<_> = plan.changes.iter().filter(is_update).collect();
        if updates.is_empty() {
            return Ok(lost);
        }

        let reported_zeros =
            ReportedZeros::of(exchanges.iter().filter_map(Exchange::response_json));
        let view = self.copy.open_state()?.view()?;
        for change in updates {
            let stored = view.record(&change.address)?.and_then(|one| one.object);
            let (Some(schema), Some(stored)) = (schema_of(change, self.suite.current), stored)
            else {
                continue;
            };

            let earlier_address = change.previous.as_ref().unwrap_or(&change.address);
            let comparison = Comparison {
                volatile: &schema.volatile,
                sensitive: &change.sensitive,
                configured: self.configured.0.get(earlier_address),
                reported_zeros: &reported_zeros,
            };
            let versions = Versions {
                before: &change.before,
                planned: &change.after,
                after: &attributes_of_type(&stored, &schema.block.value_type()),
            };
            let paths = comparison.lost_values((&schema.block).into(), versions);
            lost.extend(
                paths
                    .iter()
                    .map(|path| format!("{}.{path}", change.address)),
            );
        }
        Ok(lost)
    }
}
