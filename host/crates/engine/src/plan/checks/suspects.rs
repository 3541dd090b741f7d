//! Finds the objects that the changes may leave different from their records, although no
//! declaration says so. The apply reads them without drawing any conclusion but that the next plan
//! has to.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_model::plan::Action;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::state::StateError;
use pravo_model::{Address, Dependencies};

use super::referrers::AddressSet;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, VisitedNode};
use crate::plan::resource::dispatch::Dispatcher;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::LoadRecords;
use crate::secrets::marks;

/// The addresses that the apply has to read after its steps: objects that providers with unknown
/// effects write, objects that refer to a new object, and objects that have the type of one that
/// such a provider deletes and refer to the same instance.
///
/// A provider has unknown effects if it was written for Terraform and none of its types declares a
/// relation. Only resources in services count.
pub(crate) fn find(
    draft: &DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
) -> Result<BTreeSet<Address>, StateError> {
    let nodes = || draft.graph.iter().map(|(_, node)| node);
    let mut suspects = BTreeSet::new();
    let mut created = Vec::new();
    let mut deleted = BTreeMap::<&str, Vec<_>>::new();
    let mut unknown_providers = HashMap::new();
    for node in nodes().filter(|node| node.has_action()) {
        let Some(change) = node.visited().filter(|one| one.subject.is_in_service()) else {
            continue;
        };
        if change.action == Action::Create {
            created.push(node);
        }
        let is_unknown = *unknown_providers
            .entry(change.subject.package())
            .or_insert_with(|| {
                change
                    .subject
                    .has_unknown_effects(dispatcher.pool.providers())
            });
        if is_unknown && (change.creates() || change.action == Action::Update) {
            suspects.insert(node.address.clone());
        }
        if is_unknown && change.deletes() {
            let of_type = deleted.entry(&change.subject.type_name).or_default();
            of_type.push((node, change));
        }
    }
    if created.is_empty() && deleted.is_empty() {
        return Ok(suspects);
    }

    let mut created = AddressSet::of_nodes(created);
    let mut shared = Vec::new();
    for (type_name, objects) in deleted {
        let instances = referenced_instances(draft, &dispatcher.pool, &objects)?;
        shared.push((type_name, AddressSet::of_nodes(instances)));
    }

    let staying = nodes().filter(|node| {
        node.kind == Kind::Resource
            && node.storage == Storage::Service
            && matches!(node.action(), Action::NoOp | Action::Update)
    });
    for node in staying {
        let Some(head) = &node.head else { continue };
        let has_body = node.is_declared && !dispatcher.rules.mode.is_destroy();
        let references = if has_body {
            &node.references
        } else {
            &head.dependencies
        };
        let mut is_suspect = created.intersects(references) || created.intersects(&node.depends_on);
        for (type_name, instances) in &mut shared {
            if !is_suspect && instances.intersects(references) {
                let record = draft.refreshed_record(node)?;
                is_suspect = record.is_some_and(|record| record.type_name == *type_name);
            }
        }
        if is_suspect {
            suspects.insert(node.address.clone());
        }
    }
    Ok(suspects)
}

/// The resources that the `deleted` objects refer to.
///
/// A deleted object may have no body, and its stored edges may lead to whole blocks. So among the
/// dependencies of one type, only those count that a value of the deleted objects singles out. If
/// there is no such value, all of them count.
fn referenced_instances<'d>(
    draft: &'d DraftPlan<'_>,
    pool: &ProviderPool,
    deleted: &[(&Node, &VisitedNode)],
) -> Result<Vec<&'d Node>, StateError> {
    let held: HashSet<&str> = deleted
        .iter()
        .flat_map(|(_, change)| marks::texts(&change.before))
        .filter(|text| !text.is_empty())
        .collect();
    let heads = deleted.iter().filter_map(|(node, _)| node.head.as_ref());
    let stored = Dependencies::union_of(heads.map(|head| head.dependencies.clone()));

    let mut by_type = HashMap::<String, Vec<(&Node, HashSet<&str>)>>::new();
    let nodes = draft.graph.iter().map(|(_, node)| node);
    for node in nodes.filter(|node| stored.contains(node.stored_address())) {
        if let Some(record) = draft.prior.view.load(node.stored_address())?
            && let Ok(subject) = Subject::of_record(pool, &record)
        {
            let value = subject.restore_current(Some(&record));
            let texts = marks::texts(&value).into_iter();
            let matching = texts.filter_map(|text| held.get(text).copied()).collect();
            by_type
                .entry(record.type_name)
                .or_default()
                .push((node, matching));
        }
    }

    // A string that all candidates of a type have singles out none of them.
    let mut instances = Vec::new();
    for mut candidates in by_type.into_values() {
        let sets = candidates.iter().map(|(_, texts)| texts.clone());
        let common = sets.reduce(|all, one| &all & &one).unwrap_or_default();
        if candidates.iter().any(|(_, texts)| *texts != common) {
            candidates.retain(|(_, texts)| *texts != common);
        }
        instances.extend(candidates.into_iter().map(|(node, _)| node));
    }
    Ok(instances)
}
