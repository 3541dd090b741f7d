//! Tells the apply where to get the provider configuration for each deletion, so that it uses the
//! one that the plan used.

use std::collections::BTreeSet;

use pravo_model::plan::Action;

use super::actions::PlannedAction;
use crate::plan::data::plan::DeletionInstances;
use crate::plan::graph::draft::Draft;
use crate::plan::graph::ephemerals::NeededEphemerals;
use crate::plan::graph::node::RecordWrite;
use crate::plan::resource::dispatch::Dispatcher;
use crate::run::failure::Failure;

pub(crate) fn deletion_instances(
    draft: &mut Draft<'_>,
    dispatcher: &mut Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<DeletionInstances, Failure> {
    let mut used = BTreeSet::new();
    for action in actions {
        match draft
            .graph
            .node(action.node)
            .visited()
            .map(|visited| &visited.write)
        {
            _ if !matches!(action.target.action, Action::Delete | Action::DeleteDeposed)
                && !action.target.action.is_replace() =>
            {
                continue;
            }
            _ if action.target.action == Action::Delete => used.insert((
                action.target.instance.clone(),
                action.target.binding.package.clone(),
            )),
            Some(RecordWrite::Put(record)) => {
                used.insert((record.instance.clone(), record.binding.package.clone()))
            }
            _ => draft
                .load(action.node)
                .map_err(Failure::of)?
                .is_some_and(|record| used.insert((record.instance, record.binding.package))),
        };
        // A deposed object is deleted through the instance that its record has by then.
        if let Some(visited) = draft.graph.node(action.node).visited().filter(|_| {
            action.deposed.is_some() || action.target.action == Action::CreateThenDelete
        }) {
            used.insert((
                visited.instance_address.clone(),
                visited.subject.package().to_owned(),
            ));
        }
    }

    let (mut deleters, mut ephemerals) =
        (DeletionInstances::default(), NeededEphemerals::default());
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
                other.iter().for_each(|provider| {
                    ephemerals.add(&draft.graph, &provider.instance.dependencies)
                });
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
