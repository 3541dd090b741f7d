//! The actions that a plan runs: those that `--invoke` names, those that its changes trigger, and
//! those that an earlier apply has left undone.

use std::collections::HashSet;

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::Locator;
use pravo_model::plan::{Action, Invocation, Reason};
use pravo_model::specification::Trigger;

use super::Dispatcher;
use crate::bodies::{Body, BodyRole};
use crate::plan::data::plan::StepTarget;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{NodeId, NodeOutcome};
use crate::plan::resource::jobs::Job;
use crate::providers::subject::Subject;
use crate::records::LoadRecords;
use crate::records::unfinished::PendingAction;
use crate::run::failure::state_diagnostic;
use crate::secrets::marks;
use crate::shape::{clear, without_write_only};

/// One run of an action: what is shown, and what the apply needs.
pub(crate) struct PlannedInvocation {
    pub(crate) shown: Invocation,
    pub(crate) target: StepTarget,
}

impl Dispatcher<'_> {
    /// Notes the `after_` actions that an earlier apply has left undone for a resource. Its record
    /// is decoded only if its body lists such actions.
    pub(super) fn find_pending_actions(
        &mut self,
        draft: &DraftPlan<'_>,
        id: NodeId,
        body: &Body,
    ) -> Result<(), Diagnostic> {
        let triggers = &body.meta.triggers;
        if !triggers.iter().any(|(trigger, _)| is_after(*trigger)) {
            return Ok(());
        }

        // The object of an interrupted create is only in its intent.
        let node = draft.graph.node(id);
        let intents = draft.prior.intents_of(node);
        let record = match intents.iter().find_map(|intent| intent.record.as_deref()) {
            Some(intended) => Some(intended.clone()),
            None if node.head.is_none() => None,
            None => draft
                .prior
                .view
                .load(node.stored_address())
                .map_err(|error| state_diagnostic(&error))?,
        };
        let Some(object) = record.and_then(|record| record.object) else {
            return Ok(());
        };

        for pending in &object.handle.unfinished().actions {
            if pending.is_among(triggers) {
                self.pending_actions.push((id, pending.clone()));
            }
        }
        Ok(())
    }

    /// Whether this plan runs an action that an earlier apply has left undone for the node `id`.
    fn repeats(&self, draft: &DraftPlan<'_>, id: NodeId, pending: &PendingAction) -> bool {
        let node = draft.graph.node(id);
        let action = draft.graph.find(&pending.action);
        let is_action_held = action.is_some_and(|id| draft.graph.node(id).hold().is_some());
        // A change that triggers the action anyway, or that replaces the object, takes its place.
        let is_superseded = node
            .visited()
            .is_some_and(|visited| visited.creates() || fires(pending.trigger, visited.action));

        self.in_scope(&node.address)
            && !self.rules.mode.has_planned(&node.address)
            && node.hold().is_none()
            && !is_action_held
            && !is_superseded
    }

    /// The resources for which a successful run of `action` is no longer pending. One run by hand
    /// counts for all of them.
    fn completed_by(
        &self,
        draft: &DraftPlan<'_>,
        action: &Address,
        trigger: Option<&(Address, Trigger)>,
    ) -> Vec<(Address, Trigger)> {
        match trigger {
            Some((resource, trigger)) if is_after(*trigger) => vec![(resource.clone(), *trigger)],
            Some(_) => Vec::new(),
            None => self
                .pending_actions
                .iter()
                .filter(|(_, pending)| pending.action == *action)
                .map(|(id, pending)| (draft.graph.node(*id).address.clone(), pending.trigger))
                .collect(),
        }
    }

    /// Finds the invocations, and queues a job for each action among them.
    pub(crate) fn plan_invocations(
        &mut self,
        draft: &mut DraftPlan<'_>,
        locator: &dyn Locator,
    ) -> Vec<PlannedInvocation> {
        let original = |name: &Address| match locator.originals(name).as_slice() {
            [original] => original.clone(),
            _ => name.clone(),
        };
        let mut wanted: Vec<_> = self
            .rules
            .mode
            .requested_actions()
            .iter()
            .map(|name| (original(name), None))
            .collect();

        // `pravo import` changes nothing, so it triggers nothing.
        if !self.rules.mode.is_import() {
            for (id, pending) in &self.pending_actions {
                if self.repeats(draft, *id, pending) {
                    let resource = draft.graph.node(*id).address.clone();
                    wanted.push((pending.action.clone(), Some((resource, pending.trigger))));
                }
            }
            for visited in draft.graph.iter().filter_map(|(_, node)| node.visited()) {
                for (trigger, action) in &visited.triggers {
                    if fires(*trigger, visited.action) {
                        let resource = visited.subject.address().clone();
                        wanted.push((action.clone(), Some((resource, *trigger))));
                    }
                }
            }
        }
        wanted.sort_by_cached_key(|(_, trigger)| {
            trigger.as_ref().map(|(resource, _)| resource.clone())
        });

        let mut planned = Vec::new();
        let mut queued = HashSet::new();
        for (action, trigger) in wanted {
            match self.plan_invocation(draft, &action, trigger, queued.insert(action.clone())) {
                Ok(invocation) => planned.push(invocation),
                Err(error) => draft.report.errors.push(error),
            }
        }
        planned
    }

    /// Plans one run of the action at `address`. `trigger` is the resource and the event that cause
    /// it, or `None` for `--invoke`. The provider checks the action only if this `is_first` among
    /// its runs.
    fn plan_invocation(
        &mut self,
        draft: &mut DraftPlan<'_>,
        address: &Address,
        trigger: Option<(Address, Trigger)>,
        is_first: bool,
    ) -> Result<PlannedInvocation, Diagnostic> {
        let error = |what: &str, help: &str| {
            Diagnostic::error("plan.action", format!("{address} {what}"))
                .with_path(address.to_string())
                .with_help(help)
        };
        let no_action = || {
            error(
                "is not an action in the specification",
                "an action is a field such as restart: $provider.#Action.TYPE & {…}",
            )
        };
        let not_ready = || {
            error(
                "reads something that has not been applied yet",
                "apply what it depends on first",
            )
        };

        let id = draft
            .graph
            .find(address)
            .filter(|id| draft.graph.node(*id).role == BodyRole::Action)
            .ok_or_else(no_action)?;
        let Some(NodeOutcome::Action(body)) = &draft.graph.node(id).outcome else {
            return Err(not_ready());
        };

        let body = body.clone();
        let mut dependencies = draft.graph.node(id).edges.clone();
        let provider = self
            .instances
            .get(body.instance)
            .cloned()
            .ok_or_else(no_action)?;
        let subject = Subject::of_action(&self.pool, &provider.binding, &body)?;
        let slot = self.slot(&draft.graph, id, &body, &provider);
        let is_known = slot.is_some() && body.config.is_wholly_known();
        match &trigger {
            None if !is_known => return Err(not_ready()),
            // It may read the planned values of the resource, without waiting for it.
            Some((resource, Trigger::BeforeCreate | Trigger::BeforeUpdate)) if is_known => {
                dependencies = dependencies.without(resource)
            }
            _ => {}
        }

        let mut config = body.config.clone();
        for path in &body.ephemeral {
            clear(&mut config, path.steps());
        }
        let config = without_write_only(subject.shape(), &config);
        let sensitive = marks::union([&body.sensitive, &subject.sensitive(&config)]);
        let target = StepTarget {
            dependencies,
            completes: self.completed_by(draft, address, trigger.as_ref()),
            body: Some(provider.body_digest(&self.pool, &self.key, &body)),
            ..StepTarget::new(
                &subject,
                &provider.instance.address,
                Action::NoOp,
                Reason::Requested,
            )
        };
        let shown = Invocation {
            address: address.clone(),
            type_name: target.type_name.clone(),
            provider: target.binding.package.clone(),
            trigger,
            config,
            sensitive,
        };

        if is_first && let Some(slot) = slot {
            self.jobs.push(
                None,
                Job::Action {
                    subject,
                    slot,
                    config: body.config,
                },
            );
        }
        Ok(PlannedInvocation { shown, target })
    }
}

fn is_after(trigger: Trigger) -> bool {
    matches!(trigger, Trigger::AfterCreate | Trigger::AfterUpdate)
}

/// Whether `action` on a resource is the event that `trigger` waits for.
fn fires(trigger: Trigger, action: Action) -> bool {
    match trigger {
        Trigger::BeforeCreate | Trigger::AfterCreate => {
            action == Action::Create || action.is_replace()
        }
        Trigger::BeforeUpdate | Trigger::AfterUpdate => action == Action::Update,
    }
}
