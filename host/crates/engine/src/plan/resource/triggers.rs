//! `replace_triggered_by`: an update or a replacement of one resource replaces another.

use std::collections::{BTreeSet, HashMap};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::ReplaceTrigger;
use pravo_model::plan::Action;

use crate::diagnostics::some_of;
use crate::plan::graph::dependencies::PlanGraph;

/// The triggers of a specification, by the resource that they replace.
#[derive(Default)]
pub(crate) struct ReplaceTriggers(HashMap<Address, Vec<ReplaceTrigger>>);

impl ReplaceTriggers {
    pub(crate) fn add(&mut self, trigger: ReplaceTrigger) {
        self.0
            .entry(trigger.resource.clone())
            .or_default()
            .push(trigger);
    }

    pub(crate) fn exist_for(&self, resource: &Address) -> bool {
        self.0.contains_key(resource)
    }

    /// Whether a resource has to be replaced. Its dependencies must be decided.
    pub(crate) fn fire_for(&self, graph: &PlanGraph, resource: &Address) -> bool {
        self.0
            .get(resource)
            .is_some_and(|triggers| triggers.iter().any(|trigger| fires(graph, trigger)))
    }

    /// For each source that fires, the recorded resources that it replaces, whether or not this
    /// plan gets to them. Those outside the scope are named in a warning.
    pub(crate) fn fired(
        &self,
        graph: &PlanGraph,
        in_scope: impl Fn(&Address) -> bool,
        warnings: &mut Vec<Diagnostic>,
    ) -> HashMap<&Address, Vec<Address>> {
        let has_record = |address| {
            graph
                .find(address)
                .is_some_and(|id| graph.node(id).head.is_some())
        };
        let mut fired = HashMap::<_, Vec<_>>::new();
        let mut postponed = BTreeSet::new();
        for trigger in self
            .0
            .values()
            .flatten()
            .filter(|trigger| has_record(&trigger.resource) && fires(graph, trigger))
        {
            if !in_scope(&trigger.resource) {
                postponed.insert(trigger.resource.clone());
            }
            fired
                .entry(&trigger.source)
                .or_default()
                .push(trigger.resource.clone());
        }

        warnings.extend(left_out(postponed));
        fired.values_mut().for_each(|resources| resources.sort());
        fired
    }
}

/// Whether the source of `trigger` changes in a way that replaces its resource.
fn fires(graph: &PlanGraph, trigger: &ReplaceTrigger) -> bool {
    let Some(source) = graph
        .find(&trigger.source)
        .and_then(|id| graph.node(id).visited())
    else {
        return false;
    };
    // Sending a recorded value again changes nothing that a dependent has been built on.
    let changes = source.action == Action::Update && !source.only_resends
        || source.action.is_replace()
        || source.action == Action::Create && trigger.includes_creation;
    changes
        && (trigger.attribute.steps().is_empty()
            || source.before.get(&trigger.attribute) != source.after.get(&trigger.attribute))
}

/// The warning about triggered `resources` that the plan leaves out, if there are any.
fn left_out(resources: BTreeSet<Address>) -> Option<Diagnostic> {
    if resources.is_empty() {
        return None;
    }
    let resources: Vec<Address> = resources.into_iter().collect();
    let summary = format!(
        "replace_triggered_by fires for {}, which this plan leaves out",
        some_of(&resources)
    );
    let help = "a later apply makes the replacement; to keep an object, remove replace_triggered_by \
                from its resource and apply";
    Some(Diagnostic::warning("plan.trigger", summary).with_help(help))
}
