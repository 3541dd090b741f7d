//! Keeps a change from being computed from outdated values.
//!
//! A question about an unchanged resource is answered from its record, before anyone knows whether
//! the answer ends up in a change. Once all changes are known, the records that they read from are
//! refreshed. If an object differs from its record, the plan starts over with what was read.
//!
//! An attribute that a body sets in CUE causes no question, and therefore no refresh.

use std::collections::{BTreeSet, HashMap, HashSet};

use futures::{StreamExt, stream};
use pravo_model::front_end::{Expansion, Language};
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies};

use super::graph::Graph;
use super::node::{Node, NodeId};
use super::planner::{Halt, Planner};
use super::request::PlanRun;
use crate::providers::services::Services;
use crate::providers::subject::Subject;
use crate::records::LastRead;
use crate::run::failure::Failure;
use crate::run::observer::RunEvent;

#[derive(Default)]
pub(super) struct Inputs {
    /// The resources that an earlier pass should have refreshed.
    pub(super) due: HashSet<Address>,
    /// Unchanged resources that can change outside of pravo, and are older than their refresh age.
    aged: HashSet<NodeId>,
    /// Those of them that have answered a question.
    used: BTreeSet<NodeId>,
    /// What the `count` or `for_each` of each block and module has read.
    expansions: HashMap<Address, Dependencies>,
    /// The same for those whose records may be at any address.
    moved_expansions: Vec<Dependencies>,
}

impl Inputs {
    pub(super) fn add_aged(&mut self, id: NodeId) {
        self.aged.insert(id);
    }

    pub(super) fn note_answer(&mut self, id: NodeId) {
        self.used.extend(self.aged.get(&id));
    }

    pub(super) fn add_expansion(&mut self, expansion: Expansion) {
        if expansion.may_have_moved {
            self.moved_expansions.push(expansion.references);
        } else {
            self.expansions
                .insert(expansion.block, expansion.references);
        }
    }

    /// For each deletion, what the `count` and `for_each` around it have read.
    fn of_deletions<'g>(&self, graph: &'g Graph) -> HashMap<&'g Address, Dependencies> {
        let moved = Dependencies::union_of(self.moved_expansions.iter().cloned());
        let around = |address: &Address| {
            let segments = address.segments();
            let blocks = (1..=segments.len())
                .filter_map(|length| Address::from_segments(segments.get(..length)?).ok());
            let sets = blocks.filter_map(|block| self.expansions.get(&block).cloned());
            Dependencies::union_of(sets).union(&moved)
        };
        graph
            .iter()
            .filter(|(_, node)| node.action() == Action::Delete)
            .map(|(_, node)| (&node.address, around(&node.address)))
            .collect()
    }

    /// A value can pass through the body of an unchanged resource, so references are followed all
    /// the way.
    fn of_changes(&self, graph: &Graph, language: Language) -> Vec<NodeId> {
        if self.used.is_empty() {
            return Vec::new();
        }
        let deletions = self.of_deletions(graph);
        let uses_values = |node: &Node| match (node.kind, node.visited()) {
            // In CUE, a data source that returns what it did before is no reason to read more.
            (Kind::Data, visited) => visited.is_some() || language == Language::Terraform,
            (_, Some(visited)) => visited.action == Action::Update || visited.creates(),
            (_, None) => false,
        };
        let read = graph.upstream(
            |node| uses_values(node) || deletions.contains_key(&node.address),
            |node| deletions.get(&node.address).or(Some(&node.references)),
        );
        self.used
            .iter()
            .copied()
            .filter(|id| read.contains(id))
            .collect()
    }
}

/// Every node must be decided.
pub(super) async fn refresh(
    request: &PlanRun<'_>,
    services: &Services,
    planner: &mut Planner<'_>,
    parallelism: usize,
) -> Result<(), Halt> {
    let Planner {
        draft, dispatcher, ..
    } = planner;
    let (pool, rules) = (&services.pool, dispatcher.rules);
    let mut ids = dispatcher.inputs.of_changes(&draft.graph, rules.language);
    if !rules.mode.is_first_round() {
        // What an earlier round has read or written is fresh.
        ids.retain(|id| {
            let last_read = draft
                .graph
                .node(*id)
                .head
                .as_ref()
                .map(|head| head.last_read);
            !matches!(last_read, Some(LastRead::At(time)) if time >= request.planned_at)
        });
    }
    let mut reads = Vec::new();
    for id in &ids {
        let Some(record) = draft.load(*id).map_err(Failure::of)? else {
            continue;
        };
        let subject = Subject::of_record(pool, &record)
            .map_err(Failure::of)?
            .hiding_record(Some(&record));
        let slot = dispatcher
            .instances
            .current_slot(pool, &record.instance, &record.binding);
        // Whatever goes wrong here, the next pass tries again and reports it.
        reads.push(async move {
            if services.cached_read(&record.address).is_none() {
                let (recorded, current) = pool
                    .refresh(&*slot?, &subject, &record, &mut Vec::new())
                    .await
                    .ok()?;
                services.observer.event(RunEvent::Refreshing {
                    address: record.address.clone(),
                    id: subject.id(&recorded),
                });
                services.cache_read(&record.address, current);
            }
            Some(
                services.cached_read(&record.address)?.value
                    == subject.restore_current(Some(&record)),
            )
        });
    }
    let as_recorded: Vec<Option<bool>> = tokio::select! {
            biased;
            results = stream::iter(reads).buffer_unordered(parallelism.max(1)).collect() => results,
            () = request.engine.interrupt.reached(1) => {
                pool.stop().await;
                return Err(Failure::interrupted().into());
            }
    };
    if as_recorded.iter().any(|result| *result != Some(true)) {
        dispatcher
            .inputs
            .due
            .extend(ids.iter().map(|id| draft.graph.node(*id).address.clone()));
        return Err(Halt::Restart);
    }
    for id in ids {
        let (node, counts) = (draft.graph.node_mut(id), &mut draft.report.counts);
        counts.not_read = counts.not_read.saturating_sub(1);
        counts.refreshed += 1;
        if let Some(head) = node
            .head
            .as_mut()
            .filter(|head| head.fingerprint == node.fingerprint)
        {
            head.last_read = LastRead::At(rules.options.now);
            node.head_changed = true;
        }
    }
    Ok(())
}
