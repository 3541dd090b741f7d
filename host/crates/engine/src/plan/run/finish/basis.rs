//! Notes what a plan is based on, so that its apply can tell whether other runs matter to it.

use std::collections::{BTreeSet, HashMap, HashSet};

use pravo_model::Address;
use pravo_model::front_end::Language;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::TransactionId;

use crate::plan::data::basis::{Basis, Need, abandoned, instance_digest};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, NodeOutcome, RecordWrite};
use crate::plan::moves::declared::DeclaredMoves;
use crate::plan::order::actions::PlannedAction;
use crate::plan::resource::block_rules::BlockRules;
use crate::records::fingerprint::FingerprintMatch;
use crate::run::failure::Failure;

/// The objects whose replacement loses nothing and runs nothing.
pub(super) fn disposable(
    graph: &PlanGraph,
    rules: &BlockRules,
    actions: &[PlannedAction],
) -> BTreeSet<Address> {
    let replacements = actions.iter().filter(|PlannedAction { target, .. }| {
        target.action.is_replace()
            && target.before_destroy.is_empty()
            && rules.after_create(&target.address).is_empty()
    });
    replacements
        .map(|action| graph.node(action.node))
        .filter(|node| {
            node.visited().is_some_and(|change| {
                change.subject.is_disposable()
                    && change.replaces_type.is_none()
                    && change.triggers.is_empty()
            })
        })
        .map(|node| node.stored_address().clone())
        .collect()
}

/// Completes `of_changes`, which has what is known about the plan's changes, with what the plan has
/// seen of the state.
pub(super) fn basis(
    of_changes: Basis,
    draft: &mut DraftPlan<'_>,
    moves: &DeclaredMoves,
    actions: &[PlannedAction],
) -> Result<Basis, Failure> {
    let state = draft.prior.view;
    let last = state.last_transaction()?;
    let at_risk = draft
        .report
        .losses
        .keys()
        .filter_map(|address| draft.graph.find(address));
    let instances = state.instances()?.into_iter();
    let mut basis = Basis {
        transaction: Some(TransactionId(last.as_ref().map_or(0, |last| last.id))),
        was_open: last.is_some_and(|last| last.ended.is_none()),
        at_risk: at_risk
            .map(|id| draft.graph.node(id).stored_address().clone())
            .collect(),
        abandoned: abandoned(draft.prior.intents.values().flatten()),
        instances: instances
            .map(|(address, instance)| (address, instance_digest(&state.key(), &instance)))
            .collect(),
        ..of_changes
    };

    for action in actions {
        let node = draft.graph.node(action.node);
        let stored = node.stored_address().clone();
        if node.head.is_none() {
            basis.absent.push(stored);
        } else if action.deposed.is_none()
            && (action.target.action == Action::Delete || action.target.action.is_replace())
        {
            basis.destroyed.push(stored);
        }
    }
    if !basis.destroyed.is_empty() {
        basis.dependents = state.dependents(&basis.destroyed)?;
    }

    // The destination of a move has to be free, unless its own record moves away.
    let mut destinations: Vec<_> = moves.records.values().cloned().collect();
    destinations.sort_by(|a, b| a.as_str().cmp(b.as_str()));
    basis.absent.extend(destinations);
    basis
        .absent
        .retain(|address| !moves.records.contains_key(address));
    add_records(&mut basis, draft, actions)?;
    Ok(basis)
}

/// Adds the records that the plan has loaded, and those that its changes refer to.
///
/// A need says how much of a record must still hold when the plan is applied. `records`, `needs`
/// and `written_in` are matched by position, so they must grow together. A loaded record without a
/// need of its own needs all of itself.
fn add_records(
    basis: &mut Basis,
    draft: &mut DraftPlan<'_>,
    actions: &[PlannedAction],
) -> Result<(), Failure> {
    let changed: HashSet<NodeId> = actions.iter().map(|action| action.node).collect();
    let referenced = draft.graph.upstream(
        |node| node.is_declared && node.has_action(),
        |node| Some(&node.references),
    );

    let mut needs = HashMap::new();
    for id in draft.graph.ids() {
        let node = draft.graph.node(id);
        let is_loaded = draft.prior.stamps.contains_key(node.stored_address());
        let is_changed = changed.contains(&id);
        let is_referenced = referenced.contains(&id);
        if node.head.is_none() || !(is_loaded || is_changed || is_referenced) {
            continue;
        }
        let was_interrupted = !draft.prior.intents_of(node).is_empty();
        let need = match node.kind {
            _ if node.previous.is_some() || was_interrupted => Need::Record,
            Kind::Data if is_changed || !keeps_arguments(node) => Need::Nothing,
            Kind::Data => Need::Values,
            _ if is_changed || !is_only_read(node) => Need::Record,
            _ if !is_referenced => Need::Values,
            _ if node.language == Language::Terraform => Need::Object,
            _ => Need::Body(node.fingerprint),
        };
        needs.insert(node.stored_address().clone(), need);
        if !is_loaded {
            draft.load(id).map_err(Failure::of)?;
        }
    }

    let mut stamps: Vec<_> = std::mem::take(&mut draft.prior.stamps)
        .into_iter()
        .collect();
    stamps.sort_by(|a, b| a.0.as_str().cmp(b.0.as_str()));
    for (address, stamps) in stamps {
        let need = needs.get(&address).copied().unwrap_or(Need::Record);
        basis.needs.push((need, stamps.head));
        basis.written_in.push(stamps.written_in);
        basis.records.push((address, stamps.record));
    }
    Ok(())
}

/// Whether the record of a data source stays, and stands for the same arguments as before.
fn keeps_arguments(node: &Node) -> bool {
    let recorded = node.head.as_ref().and_then(|head| head.fingerprint);
    let is_same = recorded == node.fingerprint
        || matches!(
            node.matched,
            FingerprintMatch::OtherLogin | FingerprintMatch::EarlierFormat
        );
    is_only_read(node) && (node.visited().is_none() || is_same)
}

/// Whether the plan does no more to a record than to bring it up to date, which any later plan can
/// do as well.
fn is_only_read(node: &Node) -> bool {
    let is_kept = match &node.outcome {
        Some(NodeOutcome::Recorded | NodeOutcome::Blocked(_)) => true,
        Some(NodeOutcome::Visited(visited)) => {
            visited.action == Action::NoOp
                && visited.import.is_none()
                && visited.write != RecordWrite::Remove
        }
        _ => false,
    };
    is_kept && !node.is_relocated && node.moved_instance.is_none()
}
