//! Tells the apply where to get the provider configuration for each deletion, so that it uses the
//! one that the plan used.

use std::collections::BTreeSet;

use pravo_model::plan::Action;

use super::actions::PlannedAction;
use crate::plan::data::plan::DeletionInstances;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::ephemerals::NeededEphemerals;
use crate::plan::graph::node::RecordWrite;
use crate::plan::resource::dispatch::Dispatcher;
use crate::run::failure::Failure;

/// Finds the provider instances through which `actions` delete objects, and decides where the apply
/// gets the configuration of each.
///
/// The cases are tried in order. A known configuration that reads nothing is constant. Another one
/// that is valid before the apply is surveyed, which means evaluated from the records before the
/// first step. The stored one is used if the specification's is not valid yet and has no ephemeral
/// values, or if the instance is gone. Anything else is left to the survey.
pub(crate) fn deletion_instances(
    draft: &mut DraftPlan<'_>,
    dispatcher: &mut Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<DeletionInstances, Failure> {
    let mut used = BTreeSet::new();
    for action in actions {
        let target = &action.target;
        if !target.deletes() {
            continue;
        }

        let write = draft
            .graph
            .node(action.node)
            .visited()
            .map(|visited| &visited.write);
        if target.action == Action::Delete {
            used.insert((target.instance.clone(), target.binding.package.clone()));
        } else if let Some(RecordWrite::Put(record)) = write {
            used.insert((record.instance.clone(), record.binding.package.clone()));
        } else if let Some(record) = draft.load(action.node).map_err(Failure::of)? {
            used.insert((record.instance, record.binding.package));
        }

        // A deposed object is deleted through the instance that its record has by then.
        let deletes_deposed = action.deposed.is_some() || target.action == Action::CreateThenDelete;
        if deletes_deposed && let Some(visited) = draft.graph.node(action.node).visited() {
            used.insert((
                visited.instance_address.clone(),
                visited.subject.package().to_owned(),
            ));
        }
    }

    let mut deleters = DeletionInstances::default();
    let mut ephemerals = NeededEphemerals::default();
    for (address, package) in used {
        let current = dispatcher
            .instances
            .at(&address)
            .filter(|provider| provider.binding.package == package)
            .cloned();
        let list = match current {
            Some(provider)
                if provider.instance.dependencies.is_empty()
                    && provider.instance.config.is_wholly_known() =>
            {
                deleters
                    .surveyed
                    .extend(dispatcher.late_instances.get(&address).cloned());
                &mut deleters.constant
            }
            Some(provider)
                if provider.instance.config.is_wholly_known()
                    && !dispatcher.is_pending(&draft.graph, &provider.instance) =>
            {
                ephemerals.add(&draft.graph, &provider.instance.dependencies);
                &mut deleters.surveyed
            }
            Some(provider)
                if dispatcher.instances.has_stored(&address, &provider.binding)
                    && provider.instance.ephemeral.is_empty() =>
            {
                &mut deleters.stored
            }
            None if dispatcher.instances.has(&address)
                || dispatcher.instances.is_implied(&address, &package) =>
            {
                &mut deleters.stored
            }
            other => {
                if let Some(provider) = other {
                    ephemerals.add(&draft.graph, &provider.instance.dependencies);
                }
                &mut deleters.surveyed
            }
        };
        list.insert(address);
    }

    deleters.inputs = if dispatcher.rules.mode.is_destroy() {
        std::mem::take(&mut dispatcher.provider_inputs)
    } else {
        ephemerals.addresses
    };
    Ok(deleters)
}
