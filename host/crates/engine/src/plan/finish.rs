//! From decided nodes to a plan: what is done, what is recorded, what it rests on.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::plan::{Action, PlanDocument, Reason};
use pravo_model::state::{Deposed, Head, Intent, Record};
use pravo_model::{Address, Dependencies, Value};

use super::data::{Basis, Content, Plan, Target};
use super::invocations::PlannedInvocation;
use super::node::{Decided, NodeId, RecordWrite, Visited};
use super::order::{Constraints, Ordered};
use super::planner::Planner;
use super::stored_edges::StoredEdges;
use super::{identities, order, propagate};
use crate::failure::Failure;

/// The action of a node, or the deletion of one of its deposed objects.
pub(super) struct PlannedAction {
    pub(super) node: NodeId,
    pub(super) target: Target,
    pub(super) deposed: Option<String>,
}

impl Planner<'_> {
    /// The plan.
    pub(super) fn finish(mut self, invocations: Vec<PlannedInvocation>) -> Result<Plan, Failure> {
        let options = self.rules.options;
        if options.import.is_some() {
            self.only_adopt();
        }
        identities::check(&mut self.graph, self.request.state, &mut self.report)?;
        let held_back = propagate::hold_back_deletions(&mut self.graph);
        self.writes.closes.retain(|(address, _)| !held_back.contains(address));
        let successors = propagate::successors(&self.graph);
        propagate::make_way(&mut self.graph, &successors);
        let mut destroyed_first = propagate::spread_create_before_destroy(&mut self.graph);
        let actions = self.planned_actions()?;
        actions.iter().filter(|action| action.deposed.is_some()).for_each(|action| self.need_ephemerals_of(&action.target.instance));
        let stored = self.stored_edges(&actions);

        destroyed_first.extend(successors.iter().map(|(old, _)| old.clone()));
        let constraints = Constraints { invocations: &invocations, successors: &successors };
        let mut content = Content {
            destroy: options.destroy,
            partial: options.is_limited() && options.import.is_none(),
            adopts_only: options.import.is_some(),
            lock: options.lock.clone(),
            key: crate::fingerprint::plan_key(&self.key),
            moves: self.sorted_moves(),
            instances: self.instances.changed(&self.services.pool),
            steps: order::steps(&ordered(&actions, &stored, &destroyed_first), constraints).map_err(Failure::of)?,
            calls: self.answers.functions.digests(),
            ephemerals: self.ephemerals.addresses.iter().cloned().collect(),
            ..std::mem::take(&mut self.writes)
        };
        let (shown, invoked): (Vec<_>, Vec<_>) = invocations.into_iter().map(|invocation| (invocation.shown, invocation.target)).unzip();
        let document = PlanDocument { invocations: shown, ..self.document(&actions)? };
        self.add_writes(&mut content, &stored)?;
        content.basis = self.basis(&actions)?;
        content.targets = actions.into_iter().map(|action| action.target).chain(invoked).map(Arc::new).collect();
        Ok(Plan { document, blocked: self.report.blocked, content, ..Plan::default() })
    }

    fn sorted_moves(&self) -> Vec<(Address, Address)> {
        let recorded = self.moves.records.iter().filter(|(from, _)| !self.prior.begun.contains(*from));
        let mut moves: Vec<(Address, Address)> = recorded.map(|(from, to)| (from.clone(), to.clone())).collect();
        moves.sort_by(|a, b| a.0.as_str().cmp(b.0.as_str()));
        moves
    }

    /// Everything that has an action, in the order of addresses.
    fn planned_actions(&mut self) -> Result<Vec<PlannedAction>, Failure> {
        let mut actions = Vec::new();
        let ids: Vec<NodeId> = self.graph.ids().collect();
        for id in ids {
            let node = self.graph.node(id);
            if let Some(visited) = node.visited().filter(|visited| visited.action != Action::NoOp) {
                let target = Target {
                    after: visited.after.clone(),
                    dependencies: node.edges.clone(),
                    private: visited.private.clone(),
                    planned_from: visited.planned_from,
                    sensitive: visited.sensitive_after.clone(),
                    ..Target::new(&visited.subject, &visited.instance_address, visited.action, visited.reason.unwrap_or(Reason::Configuration))
                };
                actions.push(PlannedAction { node: id, target, deposed: None });
            }
            let in_scope = self.in_scope(&node.address);
            let is_blocked = matches!(node.decided, Some(Decided::Blocked));
            if node.head.as_ref().is_some_and(|head| head.has_deposed) && in_scope && !is_blocked {
                let record = self.prior.load(self.graph.node(id)).map_err(Failure::of)?;
                actions.extend(record.iter().flat_map(|record| record.deposed.iter().map(move |deposed| deposed_deletion(id, record, deposed))));
            }
        }
        actions.sort_by_cached_key(|action| (action.target.address.segments(), action.deposed.clone()));
        Ok(actions)
    }

    /// What the recorded objects of the nodes with an action depend on.
    fn stored_edges(&self, actions: &[PlannedAction]) -> HashMap<NodeId, Dependencies> {
        let mut edges = StoredEdges::new(&self.graph, &self.moves.records);
        let resolve = |action: &PlannedAction| {
            Some((action.node, edges.resolve(&self.graph.node(action.node).head.as_ref()?.dependencies).without(&action.target.address)))
        };
        actions.iter().filter(|action| action.deposed.is_none()).filter_map(resolve).collect()
    }

    /// Adds what is written before the first step. A record with an action gets its resolved edges, so that the order outlives a
    /// failed apply that has already forgotten the data sources.
    fn add_writes(&mut self, content: &mut Content, stored: &HashMap<NodeId, Dependencies>) -> Result<(), Failure> {
        for (id, node) in self.graph.iter() {
            let is_current = node.walked && !node.has_action();
            let updated = |head: &Head| match is_current {
                true => Head { fingerprint: node.fingerprint, dependencies: node.edges.clone(), ..head.clone() },
                // An action whose body is the recorded one must not look done before it is.
                false => Head {
                    fingerprint: head.fingerprint.filter(|recorded| node.fingerprint != Some(*recorded)),
                    dependencies: stored.get(&id).unwrap_or(&head.dependencies).clone(),
                    ..head.clone()
                },
            };
            match (node.visited(), &node.head) {
                (Some(Visited { write: RecordWrite::Put(record), import, .. }), _) => {
                    content.imports.extend(import.clone().map(|import| (node.address.clone(), import)));
                    content.puts.push(Record { head: updated(&record.head), ..(**record).clone() });
                }
                (Some(Visited { write: RecordWrite::Remove, .. }), _) => content.removes.push(node.address.clone()),
                (_, Some(head)) if is_current && node.head_changed || node.has_action() && updated(head) != *head => {
                    match self.prior.load(node).map_err(Failure::of)? {
                        Some(record) if is_current && node.moved_instance.is_some() => content.puts.push(Record { head: updated(head), ..record }),
                        _ => content.heads.push((node.address.clone(), updated(head))),
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn basis(&mut self, actions: &[PlannedAction]) -> Result<Basis, Failure> {
        let mut basis = Basis { abandoned: abandoned(self.prior.intents.values().flatten()), ..Basis::default() };
        for action in actions {
            let node = self.graph.node(action.node);
            let stored = node.stored_address().clone();
            if node.head.is_none() {
                basis.absent.push(stored);
            } else if action.deposed.is_none() {
                if action.target.action == Action::Delete || action.target.action.is_replace() {
                    basis.destroyed.push(stored);
                }
                self.prior.load(self.graph.node(action.node)).map_err(Failure::of)?;
            }
        }
        if !basis.destroyed.is_empty() {
            basis.dependents = self.request.state.dependents(&basis.destroyed)?;
        }
        basis.absent.extend(self.moves.records.values().cloned());
        basis.records = std::mem::take(&mut self.prior.stamps).into_iter().collect();
        basis.records.sort_by(|a, b| a.0.as_str().cmp(b.0.as_str()));
        Ok(basis)
    }
}

/// What an apply compares of intents that were left open.
pub(crate) fn abandoned<'i>(intents: impl Iterator<Item = &'i Intent>) -> Vec<(Address, u64)> {
    let mut abandoned: Vec<(Address, u64)> = intents.map(|intent| (intent.address.clone(), intent.transaction.0)).collect();
    abandoned.sort();
    abandoned
}

fn deposed_deletion(node: NodeId, record: &Record, deposed: &Deposed) -> PlannedAction {
    let target = Target {
        address: record.address.clone(),
        kind: record.head.kind,
        type_name: record.type_name.clone(),
        binding: record.binding.clone(),
        instance: record.instance.clone(),
        action: Action::DeleteDeposed,
        reason: Reason::Deposed,
        after: Value::Null,
        dependencies: record.head.dependencies.clone(),
        private: deposed.object.private.clone(),
        planned_from: None,
        sensitive: Vec::new(),
    };
    PlannedAction { node, target, deposed: Some(deposed.key.clone()) }
}

fn ordered(actions: &[PlannedAction], stored: &HashMap<NodeId, Dependencies>, destroyed_first: &HashSet<Address>) -> Vec<Ordered> {
    let ordered = |PlannedAction { node, target, deposed }: &PlannedAction| {
        let (dependencies, mut stored) = match deposed {
            None => (target.dependencies.clone(), stored.get(node).cloned().unwrap_or_default()),
            Some(_) => Default::default(),
        };
        // Its old object goes last, so what has to be destroyed first cannot wait for that.
        if target.action == Action::CreateThenDelete && !destroyed_first.is_empty() {
            stored = stored.iter().filter(|address| !destroyed_first.contains(*address)).cloned().collect();
        }
        Ordered { address: target.address.clone(), action: target.action, deposed: deposed.clone(), dependencies, stored }
    };
    actions.iter().map(ordered).collect()
}
