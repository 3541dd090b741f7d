//! Walks the regular and hidden fields of a specification, and registers what it finds. Templates
//! are not entered.
//!
//! A struct whose comprehensions wait for an answer is parked, and visited again for its new
//! fields.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_cue::session::{Session, Shape, Want};
use pravo_cue::{Map, Node, QuestionId, Set};
use pravo_diag::Diagnostic;
use pravo_model::front_end::Event;
use pravo_model::{Address, Segment};

use super::checks::{Checks, bundle_without_files, depends_on_of_call};
use super::context::Context;
use super::copies::{Copies, EnclosingCopies};
use super::groups::{FromField, GroupId};
use super::parked::scattered;
use super::presence::PresenceCheck;
use super::registry::{BodyState, Resource, ResourceId};
use super::template::Templates;
use super::{instances, mounts};
use crate::evaluator::{NO_SPAN, RootEvaluator};
use crate::load::Package;
use crate::meta::DEPENDS_ON;
use crate::nodes::{self, HostKind, Relation};

/// How many nodes are evaluated together.
const CHUNK: usize = 1_000;
const MAXIMUM_DEPTH: u32 = 250;

/// What a node inherits from the structs around it.
#[derive(Clone, Default)]
struct Enclosing {
    /// The parent's address, or `None` at the root.
    address: Option<Address>,
    resource: Option<ResourceId>,
    group: Option<GroupId>,
    copies: EnclosingCopies,
    depth: u32,
}

impl Enclosing {
    fn address_of(&self, evaluator: &RootEvaluator, node: Node) -> Option<Address> {
        let segment = evaluator.segment(node)?;
        match &self.address {
            Some(parent) => Some(parent.below(&segment)),
            None => Address::from_segments(&[segment]).ok(),
        }
    }

    /// What the children of a struct inherit. `resource` is set if that struct is one.
    fn enter(&self, cx: &mut Context, node: Node, resource: Option<ResourceId>) -> Self {
        let address = self.address_of(&cx.evaluator, node);
        let session = &mut cx.evaluator.session;
        let from = nodes::field(session, node, "$from").filter(|_| node != session.root());
        let group = from.zip(address.clone()).map(|(node, owner)| {
            session.want(node, Want::Final);
            cx.groups.add(FromField {
                owner,
                node,
                is_resource: resource.is_some(),
                outer: self.group,
            })
        });
        Self {
            address,
            resource: resource.or(self.resource),
            group: group.or(self.group),
            copies: self.copies.clone(),
            depth: self.depth + 1,
        }
    }
}

pub(super) struct Walk {
    frontier: Vec<(Node, Enclosing)>,
    parked: Map<QuestionId, Vec<(Node, Enclosing)>>,
    /// The parked nodes and their ancestors, each with the questions that are awaited at or below
    /// it, in the order of [`scattered`].
    awaited: BTreeSet<(Node, u32, QuestionId)>,
    /// The nodes in `awaited` for each question.
    awaiting: Map<QuestionId, Vec<Node>>,
    /// The children of parked structs that were visited already.
    visited: Map<Node, Set<Node>>,
    templates: Templates,
    presence: PresenceCheck,
    checks: Checks,
    copies: Copies,
}

impl Walk {
    pub(super) fn new(root: Node, packages: Arc<Vec<Package>>) -> Self {
        let (parked, awaited, awaiting, visited, templates, checks) = Default::default();
        Self {
            frontier: vec![(root, Enclosing::default())],
            parked,
            awaited,
            awaiting,
            visited,
            templates,
            presence: PresenceCheck::new(packages),
            checks,
            copies: Copies::default(),
        }
    }

    /// Visits everything that does not need an answer. Fails only if a limit is exceeded.
    pub(super) fn run(&mut self, cx: &mut Context) -> Result<(), Vec<Diagnostic>> {
        while !self.frontier.is_empty() {
            let chunk = self
                .frontier
                .split_off(self.frontier.len().saturating_sub(CHUNK));
            cx.evaluator
                .evaluate(chunk.iter().map(|(node, _)| *node), Want::Value)?;
            for (node, enclosing) in chunk {
                self.visit(cx, node, enclosing);
            }
        }
        self.frontier.shrink_to_fit();

        Ok(())
    }

    /// Runs the checks that need the whole specification.
    pub(super) fn finish(&mut self, cx: &mut Context) {
        cx.errors.extend(
            self.presence
                .undecided_targets(&cx.purpose.demand, &cx.registry),
        );
        cx.errors.extend(
            self.checks
                .misplaced_meta_fields(&cx.evaluator, &cx.registry),
        );
        cx.errors.extend(self.checks.failed_leaves(&cx.evaluator));
        let misspelt = self
            .checks
            .misspelt_meta_fields(&cx.evaluator, &cx.registry);
        cx.events
            .extend(misspelt.into_iter().map(Box::new).map(Event::Warning));
        let changed = self.copies.errors(cx);
        cx.errors.extend(changed);
    }

    pub(super) fn wake(&mut self, answered: QuestionId) {
        self.frontier
            .extend(self.parked.remove(&answered).into_iter().flatten());
        for node in self.awaiting.remove(&answered).unwrap_or_default() {
            self.awaited.remove(&(node, scattered(answered), answered));
        }
    }

    fn park(&mut self, session: &Session, question: QuestionId, node: Node, enclosing: Enclosing) {
        self.parked
            .entry(question)
            .or_default()
            .push((node, enclosing));
        let new = nodes::ancestors(session, node)
            .filter(|above| self.awaited.insert((*above, scattered(question), question)));
        self.awaiting.entry(question).or_default().extend(new);
    }

    pub(super) fn is_done(&self) -> bool {
        self.frontier.is_empty() && self.parked.is_empty()
    }

    /// The parked nodes, each with the question that it waits for.
    pub(super) fn parked(&self) -> impl Iterator<Item = (QuestionId, Node)> {
        self.parked
            .iter()
            .flat_map(|(question, parked)| parked.iter().map(|(node, _)| (*question, *node)))
    }

    /// One of the questions whose answers may still reveal resources at or below a node.
    pub(super) fn awaited_below(&self, node: Node) -> Option<QuestionId> {
        let (above, _, question) = self.awaited.range((node, 0, QuestionId(0))..).next()?;
        (*above == node).then_some(*question)
    }

    pub(super) fn presence(&self) -> &PresenceCheck {
        &self.presence
    }

    fn visit(&mut self, cx: &mut Context, node: Node, enclosing: Enclosing) {
        let session = &cx.evaluator.session;
        match session.shape(node) {
            Shape::Struct { .. } | Shape::List { .. } => self.visit_composite(cx, node, enclosing),
            // An answer can add fields, but never takes one away.
            Shape::Waiting if !session.open_comprehensions(node).is_empty() => {
                self.visit_composite(cx, node, enclosing)
            }
            Shape::Waiting => {
                if let Some(question) = session.waits_for(node).first() {
                    self.park(session, *question, node, enclosing);
                }
            }
            Shape::Bottom if nodes::is_final_error(session, node) => {
                cx.errors.extend(cx.evaluator.errors(node))
            }
            Shape::Bottom => {
                match self
                    .presence
                    .check_incomplete(&cx.evaluator, &cx.purpose.demand, node)
                {
                    Err(errors) => cx.errors.extend(errors),
                    Ok(()) if nodes::members(session, node).next().is_some() => {
                        self.visit_composite(cx, node, enclosing)
                    }
                    Ok(()) => {}
                }
            }
            Shape::Scalar(_)
            | Shape::Constraint { .. }
            | Shape::Disjunction(_)
            | Shape::Pending(_) => {
                let default = nodes::resolve_default(session, node);
                if default != node {
                    return self.visit(cx, default, enclosing);
                }
                for comprehension in session.open_comprehensions(node) {
                    cx.errors.extend(self.presence.check_unknown(
                        &cx.evaluator,
                        &cx.purpose.demand,
                        node,
                        &comprehension,
                    ));
                }
                self.checks.add_leaf(&mut cx.evaluator.session, node);
            }
        }
    }

    fn visit_composite(&mut self, cx: &mut Context, node: Node, mut enclosing: Enclosing) {
        let session = &mut cx.evaluator.session;
        // A short name for the types of an instance: `_R: $aws.#Resource`.
        if session.is_template(node) {
            return;
        }
        match Relation::of(session, node) {
            Relation::Original => {}
            Relation::Alias(target) => return cx.registry.add_alias(node, target),
            Relation::Copy => enclosing.copies = enclosing.copies.with(session, node),
        }
        if enclosing.depth >= MAXIMUM_DEPTH {
            let summary = format!(
                "{} is nested deeper than {MAXIMUM_DEPTH} levels",
                session.path(node)
            );
            return cx.errors.push(
                Diagnostic::error("specification.depth", summary).at_known(cx.evaluator.span(node)),
            );
        }
        let kind = HostKind::of(session, node);
        if matches!(kind, Some(HostKind::Body(_) | HostKind::Module))
            && !self.copies.is_original(cx, node, &enclosing.copies)
        {
            return;
        }
        match kind {
            Some(HostKind::Provider) => _ = instances::register(cx, node),
            Some(HostKind::Body(_)) => self.visit_resource(cx, node, &enclosing),
            Some(HostKind::Module) => self.visit_mount(cx, node, &enclosing),
            Some(HostKind::Function | HostKind::Unknown) => {
                cx.errors.extend(depends_on_of_call(&cx.evaluator, node));
                self.checks.add_leaf(&mut cx.evaluator.session, node)
            }
            None => self.visit_children(cx, node, enclosing),
        }
    }

    /// Queues the new children of a plain struct or list, and parks it if more may follow.
    fn visit_children(&mut self, cx: &mut Context, node: Node, enclosing: Enclosing) {
        if let Some(question) = awaited_for_depends_on(&cx.evaluator.session, node) {
            return self.park(&cx.evaluator.session, question, node, enclosing);
        }
        let inner = enclosing.enter(cx, node, None);
        let session = &cx.evaluator.session;
        self.checks.add_meta_fields_of(session, node);
        cx.errors.extend(bundle_without_files(&cx.evaluator, node));

        let reserved = if node == session.root() {
            "$settings"
        } else {
            "$from"
        };
        let children = cx
            .evaluator
            .children(node)
            .filter(|(segment, _)| !matches!(segment, Segment::Field(name) if name == reserved));
        let children = Vec::from_iter(children.map(|(segment, child)| {
            if let (Segment::Field(name), Some(_)) = (&segment, &inner.address) {
                self.checks.add_field(node, name, child);
            }
            child
        }));
        let visited = self.visited.remove(&node).unwrap_or_default();
        self.frontier.extend(
            children
                .iter()
                .filter(|child| !visited.contains(child))
                .map(|child| (*child, inner.clone())),
        );

        let mut awaited = None;
        for comprehension in session.open_comprehensions(node) {
            match comprehension
                .asks
                .iter()
                .find(|question| session.is_open(**question))
            {
                Some(question) => awaited = awaited.or(Some(*question)),
                None => cx.errors.extend(self.presence.check_unknown(
                    &cx.evaluator,
                    &cx.purpose.demand,
                    node,
                    &comprehension,
                )),
            }
        }
        if let Some(question) = awaited {
            self.visited.insert(node, children.into_iter().collect());
            self.park(session, question, node, enclosing);
        }
    }

    /// Registers a resource and queues its hidden fields, which may hold nested ones.
    fn visit_resource(&mut self, cx: &mut Context, node: Node, enclosing: &Enclosing) {
        let Some(id) = cx
            .registry
            .resource_at(node)
            .or_else(|| self.register(cx, node, enclosing))
        else {
            return;
        };
        let hidden = cx.evaluator.session.hidden_fields(node);
        if !hidden.is_empty() {
            let inner = enclosing.enter(cx, node, Some(id));
            self.frontier
                .extend(hidden.into_iter().map(|field| (field, inner.clone())));
        }
    }

    /// Registers a Terraform module, which is a group for its `$from` and its hidden fields.
    fn visit_mount(&mut self, cx: &mut Context, node: Node, enclosing: &Enclosing) {
        let inner = enclosing.enter(cx, node, None);
        let Some(address) = inner
            .address
            .clone()
            .filter(|_| cx.registry.mount_at(node).is_none())
        else {
            return;
        };
        mounts::register(cx, node, address, inner.group);
        self.frontier.extend(
            cx.evaluator
                .session
                .hidden_fields(node)
                .into_iter()
                .map(|field| (field, inner.clone())),
        );
    }

    fn register(
        &mut self,
        cx: &mut Context,
        node: Node,
        enclosing: &Enclosing,
    ) -> Option<ResourceId> {
        let template = self
            .templates
            .of(&cx.evaluator, node)
            .map_err(|error| cx.errors.push(error))
            .ok()?;
        let HostKind::Body(kind) = template.kind else {
            return None;
        };
        let resource = Resource {
            node,
            address: enclosing.address_of(&cx.evaluator, node)?,
            kind,
            is_action: template.is_action,
            type_name: template.name,
            instance: instances::register(cx, template.instance)?,
            outer: enclosing.resource,
            group: enclosing.group,
            span: cx.evaluator.span(node).unwrap_or(NO_SPAN),
            state: BodyState::Pending,
            open_questions: 0,
        };
        let id = cx.registry.add_resource(resource);
        cx.evaluator.session.want(node, Want::Body);
        Some(id)
    }
}

/// A question whose answer may give a group a `$depends_on`, which its members have to wait for.
fn awaited_for_depends_on(session: &Session, group: Node) -> Option<QuestionId> {
    session
        .open_comprehensions(group)
        .into_iter()
        .filter(|open| {
            open.labels
                .iter()
                .flatten()
                .any(|label| session.label_name(*label) == DEPENDS_ON)
        })
        .flat_map(|open| open.asks)
        .find(|question| session.is_open(*question))
}
