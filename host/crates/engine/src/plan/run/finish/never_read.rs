//! Lists the objects that the plan has skipped although pravo has never read them.

use std::collections::BTreeSet;

use pravo_model::Address;

use crate::plan::data::never_read::NeverRead;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::resource::dispatch::Dispatcher;
use crate::providers::instances;

/// Lists the skipped objects that pravo has never read, and decides whether the apply reads them.
/// If so, also marks the ephemerals that their provider instances need, so that the apply opens
/// them. `displaced` are the provider instances that point to another location than their records.
pub(super) fn list(
    draft: &DraftPlan<'_>,
    dispatcher: &mut Dispatcher<'_>,
    displaced: &[Address],
) -> NeverRead {
    let rules = dispatcher.rules;
    let mut never_read = NeverRead::default();
    let mut instance_addresses = BTreeSet::new();
    for (_, node) in draft.graph.iter() {
        if node.is_assumed()
            && node.hold().is_none()
            && !rules.mode.has_planned(&node.address)
            && let Some(instance) = &node.instance
            && !displaced.contains(instance)
        {
            never_read.addresses.insert(node.address.clone());
            instance_addresses.insert(instance);
        }
    }
    if never_read.is_empty() || !dispatcher.covers_everything() {
        return never_read;
    }

    never_read.is_due = true;
    for address in instance_addresses {
        dispatcher.need_ephemerals_of(&draft.graph, address);

        let Some(provider) = dispatcher.instances.at(address) else {
            continue;
        };
        if !provider.instance.config.is_wholly_known() {
            continue;
        }
        // Only a running provider knows its account.
        let slot = instances::slot(&dispatcher.pool, provider);
        let location = match slot.running() {
            Some(running) => running.site.location().cloned(),
            None => dispatcher.pool.site(&slot).location().cloned(),
        };
        if let Some(location) = location {
            never_read.locations.insert(address.clone(), location);
        }
    }
    never_read
}
