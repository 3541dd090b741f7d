//! `replace_triggered_by`: an update or a replacement of one resource replaces another.

use std::collections::HashMap;

use pravo_model::Address;
use pravo_model::front_end::ReplaceTrigger;
use pravo_model::plan::Action;

use super::graph::Graph;

/// The triggers of a specification, by the resource that they replace.
#[derive(Default)]
pub(super) struct Triggers(HashMap<Address, Vec<ReplaceTrigger>>);

impl Triggers {
    pub(super) fn add(&mut self, trigger: ReplaceTrigger) {
        self.0
            .entry(trigger.resource.clone())
            .or_default()
            .push(trigger);
    }

    /// Whether a resource has to be replaced. Its dependencies must be decided.
    pub(super) fn fire_for(&self, graph: &Graph, resource: &Address) -> bool {
        self.0
            .get(resource)
            .is_some_and(|triggers| triggers.iter().any(|trigger| fires(graph, trigger)))
    }

    /// For each source that fires, the recorded resources that it replaces, whether or not this
    /// plan gets to them.
    pub(super) fn fired(&self, graph: &Graph) -> HashMap<&Address, Vec<Address>> {
        let has_record = |address| {
            graph
                .find(address)
                .is_some_and(|id| graph.node(id).head.is_some())
        };
        let mut fired = HashMap::<_, Vec<_>>::new();
        for trigger in self
            .0
            .values()
            .flatten()
            .filter(|trigger| has_record(&trigger.resource) && fires(graph, trigger))
        {
            fired
                .entry(&trigger.source)
                .or_default()
                .push(trigger.resource.clone());
        }
        fired.values_mut().for_each(|resources| resources.sort());
        fired
    }
}

fn fires(graph: &Graph, trigger: &ReplaceTrigger) -> bool {
    let Some(source) = graph
        .find(&trigger.source)
        .and_then(|id| graph.node(id).visited())
    else {
        return false;
    };
    let changes = source.action == Action::Update || source.action.is_replace();
    changes
        && (trigger.attribute.steps().is_empty()
            || source.before.get(&trigger.attribute) != source.after.get(&trigger.attribute))
}
