//! Walks the regular and hidden fields of a specification, and registers what it finds. Templates
//! are not entered.
//!
//! A node that is not final is entered as far as it goes, since the answer that it waits for may
//! need a data source inside it. It is visited again whenever the evaluator has worked on it.

use pravo_cue::program::Presence;
use pravo_cue::session::{Session, Shape, Want};
use pravo_cue::{Label, Node, QuestionId, Set};
use pravo_diag::Diagnostic;
use pravo_model::front_end::Event;
use pravo_model::specification::Demand;
use pravo_model::{Address, Dependencies, Segment};

use super::checks::{PostponedChecks, bundle_without_files, depends_on_of_call};
use super::context::Context;
use super::copies::{CopyTracker, EnclosingCopies};
use super::definitions::DefinitionCheck;
use super::groups::{FromField, GroupId};
use super::missing::MissingInputs;
use super::presence::PresenceCheck;
use super::registry::{BodyState, Resource, ResourceId};
use super::template::TemplateCache;
use super::unfinished::UnfinishedNodes;
use super::{instances, mounts};
use crate::evaluator::{NO_SPAN, RootEvaluator};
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

    fn differs_from(&self, other: &Self) -> bool {
        let key = |one: &Self| (one.resource, one.group, one.copies.count());
        key(self) != key(other)
    }

    /// What the children of a struct inherit. `resource` is set if that struct is one.
    fn enter(&self, cx: &mut Context, node: Node, resource: Option<ResourceId>) -> Self {
        let address = self.address_of(&cx.evaluator, node);
        let session = &mut cx.evaluator.session;
        let from = if node == session.root() {
            None
        } else {
            nodes::field(session, node, "$from")
        };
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

/// A node, and what its earlier visits have done.
struct NodeVisit {
    node: Node,
    enclosing: Enclosing,
    /// While it is not final: the labels of the children that were queued, and what they inherit.
    entered: Option<(Set<Label>, Enclosing)>,
}

impl NodeVisit {
    fn new(node: Node, enclosing: Enclosing) -> Self {
        Self {
            node,
            enclosing,
            entered: None,
        }
    }
}

/// The progress of the walk, and the checks that it has postponed.
#[derive(Default)]
pub(super) struct Walk {
    frontier: Vec<(Node, Enclosing)>,
    unfinished: UnfinishedNodes<NodeVisit>,
    /// The nodes that are only assumed to be final. Skipped code may still leave gaps in them.
    assumed: Vec<Node>,
    templates: TemplateCache,
    presence: PresenceCheck,
    checks: PostponedChecks,
    missing: MissingInputs,
    copies: CopyTracker,
    definitions: DefinitionCheck,
}

impl Walk {
    pub(super) fn new(root: Node) -> Self {
        Self {
            frontier: vec![(root, Enclosing::default())],
            ..Self::default()
        }
    }

    /// Visits everything that does not need an answer. Returns whether there was anything.
    pub(super) fn run(&mut self, cx: &mut Context) -> Result<bool, Vec<Diagnostic>> {
        let mut has_visited = false;
        loop {
            cx.evaluator.run()?;
            let progressed = self.unfinished.progressed(&mut cx.evaluator.session);
            if progressed.is_empty() && self.frontier.is_empty() {
                self.frontier.shrink_to_fit();
                return Ok(has_visited);
            }
            has_visited = true;
            for node in progressed {
                if let Some(visit) = self.unfinished.remove(node) {
                    self.revisit(cx, visit);
                }
            }
            while !self.frontier.is_empty() {
                let chunk = self
                    .frontier
                    .split_off(self.frontier.len().saturating_sub(CHUNK));
                cx.evaluator
                    .evaluate(chunk.iter().map(|(node, _)| *node), Want::Value)?;
                for (node, enclosing) in chunk {
                    self.visit(cx, NodeVisit::new(node, enclosing));
                }
            }
        }
    }

    /// Runs the checks that need the whole specification.
    ///
    /// An apply leaves out the warnings about missing inputs and incomplete code. Only a plan fails
    /// for incomplete code that nothing was blamed on, or for a group that does not satisfy its
    /// validator.
    pub(super) fn finish(&mut self, cx: &mut Context) {
        for node in std::mem::take(&mut self.assumed) {
            self.presence.check(cx, node);
        }

        let missing = if cx.purpose.is_apply {
            Vec::new()
        } else {
            self.missing.finish(&mut cx.evaluator.session)
        };
        let remaining = cx.incomplete.finish(&cx.evaluator.session, missing);
        let (errors, warnings): (Vec<_>, Vec<_>) =
            remaining.into_iter().partition(Diagnostic::is_error);
        if matches!(cx.purpose.demand, Demand::All | Demand::Part { .. }) {
            cx.errors.extend(errors);
            cx.errors.extend(self.unsatisfied_groups(cx));
        }
        if !cx.purpose.is_apply {
            cx.events
                .extend(warnings.into_iter().map(Box::new).map(Event::Warning));
        }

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

    pub(super) fn unsatisfied_groups(&self, cx: &Context) -> Vec<Diagnostic> {
        self.checks.unsatisfied_groups(&cx.evaluator, &cx.registry)
    }

    /// What the walk has left out so far.
    pub(super) fn take_definitions(&mut self) -> DefinitionCheck {
        std::mem::take(&mut self.definitions)
    }

    pub(super) fn is_done(&self) -> bool {
        self.frontier.is_empty() && self.unfinished.is_empty()
    }

    pub(super) fn is_unfinished(&self, node: Node) -> bool {
        self.unfinished.contains(node)
    }

    pub(super) fn unfinished(&self, session: &Session) -> impl Iterator<Item = Node> {
        self.unfinished.at_or_below(session.root())
    }

    /// If resources may still appear at or below a node, returns some of the questions that have to
    /// be answered first.
    pub(super) fn awaited_below(&self, session: &Session, node: Node) -> Option<Vec<QuestionId>> {
        Some(session.waits_for(self.unfinished.at_or_below(node).next()?))
    }

    pub(super) fn presence(&self) -> &PresenceCheck {
        &self.presence
    }

    /// Visits an unfinished node again. If the node has been replaced or has become a disjunction,
    /// its earlier visits are undone first.
    fn revisit(&mut self, cx: &mut Context, mut visit: NodeVisit) {
        let session = &cx.evaluator.session;
        let node = visit.node;
        if session.current(node) != node || matches!(session.shape(node), Shape::Disjunction(_)) {
            self.withdraw(cx, &mut visit);
        }
        self.visit(cx, visit);
    }

    /// Undoes the earlier visits of a node. Nothing in it has been emitted, because the code that
    /// has now changed its nature kept all of it from being final.
    fn withdraw(&mut self, cx: &mut Context, visit: &mut NodeVisit) {
        visit.entered = None;
        let withdrawn: Vec<_> = self
            .unfinished
            .at_or_below(visit.node)
            .chain([visit.node])
            .collect();
        for node in withdrawn {
            self.unfinished.remove(node);
            cx.registry.withdraw(node);
        }
    }

    /// Visits an evaluated node. A node that is not final is entered as far as possible, and is
    /// then set aside for another visit.
    ///
    /// A node is final once its value and its set of fields are decided. A node that is only
    /// assumed to be final may still get gaps from skipped code, so its check for hidden resources
    /// waits until [`Self::finish`].
    fn visit(&mut self, cx: &mut Context, mut visit: NodeVisit) {
        let session = &cx.evaluator.session;
        let node = nodes::resolve_default(session, session.current(visit.node));
        visit.node = node;
        if nodes::is_final_error(session, node) {
            return cx.errors.extend(cx.evaluator.errors(node));
        }

        let shape = session.shape(node);
        let has_members = session.unordered_arcs(node).next().is_some();
        if !session.is_final(node) && !matches!(shape, Shape::Scalar(_)) {
            if has_members && session.is_resolved(node) {
                self.visit_composite(cx, &mut visit);
            }
            return self
                .unfinished
                .insert(&mut cx.evaluator.session, node, visit);
        }

        if session.is_assumed_final(node) {
            self.assumed.push(node);
        } else if !session.is_template(node) {
            self.presence.check(cx, node);
        }

        let session = &mut cx.evaluator.session;
        match shape {
            Shape::Struct { .. } | Shape::List { .. } => self.visit_composite(cx, &mut visit),
            Shape::Bottom => {
                // The node is incomplete although no code was skipped, so it fails a validator.
                // Keep the objects below it from being deleted.
                if session.failures_at(node).is_empty() {
                    self.checks.add_unsatisfied(node);
                    if !cx.is_destroy() {
                        for error in cx.evaluator.errors(node) {
                            cx.kept.add(cx.evaluator.address(node), error);
                        }
                    }
                }
                if has_members {
                    self.visit_composite(cx, &mut visit);
                }
            }
            _ => {
                if has_members {
                    self.definitions.add_skipped(node);
                }
                self.checks.add_leaf(session, node);
            }
        }
    }

    /// Visits a struct or list according to what it is: an alias, a provider instance, a resource,
    /// a module, a function call or plain data.
    fn visit_composite(&mut self, cx: &mut Context, visit: &mut NodeVisit) {
        let session = &mut cx.evaluator.session;
        let node = visit.node;
        // A short name for the types of an instance: `_R: $aws.#Resource`.
        if session.is_template(node) {
            return self.definitions.add_skipped(node);
        }

        let mut enclosing = visit.enclosing.clone();
        match Relation::of(session, node) {
            Relation::Original => {}
            Relation::Alias(target) => {
                self.definitions.add_alias_of(session, target);
                return cx.registry.add_alias(node, target);
            }
            Relation::Copy => {
                cx.registry.remove_alias(node);
                enclosing.copies = enclosing.copies.with(session, node);
            }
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
            return self.withdraw(cx, visit);
        }
        if kind.is_some() && cx.evaluator.session.is_final(node) {
            self.definitions.add_hosted(node);
        }

        match kind {
            Some(HostKind::Provider) => _ = instances::register(cx, node),
            Some(HostKind::Body(_)) => self.visit_resource(cx, visit, &enclosing),
            Some(HostKind::Module) => self.visit_mount(cx, visit, &enclosing),
            Some(HostKind::Function | HostKind::Unknown) => {
                cx.errors.extend(depends_on_of_call(&cx.evaluator, node));
                self.checks.add_leaf(&mut cx.evaluator.session, node)
            }
            None => self.visit_plain(cx, visit, &enclosing),
        }
    }

    /// Queues the members of a struct or list that is not hosted. Once it is final, it is also
    /// noted for the checks at the end of the walk.
    fn visit_plain(&mut self, cx: &mut Context, visit: &mut NodeVisit, enclosing: &Enclosing) {
        let inner = enclosing.enter(cx, visit.node, None);
        let node = visit.node;
        let session = &cx.evaluator.session;
        let reserved = if inner.address.is_none() {
            "$settings"
        } else {
            "$from"
        };
        let is_walked = |(segment, _): &(Segment, Node)| !matches!(segment, Segment::Field(name) if name == reserved);

        let children = if session.is_final(node) {
            self.checks.add_meta_fields_of(session, node);
            self.missing.add_fields_of(session, node);
            self.definitions.add_fields_of(session, node);
            cx.errors.extend(bundle_without_files(&cx.evaluator, node));
            let mut children = Vec::new();
            for (segment, child) in cx.evaluator.children(node).filter(is_walked) {
                if let Segment::Field(name) = &segment
                    && inner.address.is_some()
                {
                    self.checks.add_field(node, name, child);
                }
                children.push(child);
            }
            children
        } else {
            // This happens after every answer, so it does not sort all fields again.
            let arcs = session
                .unordered_arcs(node)
                .filter(|arc| arc.presence == Presence::Member);
            let new = arcs.filter(|arc| {
                visit
                    .entered
                    .as_ref()
                    .is_none_or(|(queued, _)| !queued.contains(&arc.label))
            });
            let new = new.filter_map(|arc| Some((cx.evaluator.segment_of(arc.label)?, arc.node)));
            new.filter(is_walked).map(|(_, child)| child).collect()
        };
        self.queue(cx, visit, children, inner);
    }

    /// Queues the children that are new. The others are visited again if what they inherit has
    /// changed.
    ///
    /// `inner` is what the children inherit: the enclosing resource, group and copies. A node that
    /// is not final is visited several times, so `visit.entered` remembers which labels were
    /// queued, and no child is queued twice.
    fn queue(
        &mut self,
        cx: &mut Context,
        visit: &mut NodeVisit,
        children: Vec<Node>,
        inner: Enclosing,
    ) {
        let (mut queued, before) = visit
            .entered
            .take()
            .unwrap_or_else(|| (Set::default(), inner.clone()));
        let session = &cx.evaluator.session;
        let is_only_visit = queued.is_empty() && session.is_final(visit.node);
        let new = children
            .into_iter()
            .filter(|child| is_only_visit || queued.insert(session.label(*child)));
        self.frontier
            .extend(new.map(|child| (child, inner.clone())));

        if inner.differs_from(&before) {
            let below = self.unfinished.at_or_below(visit.node);
            let unfinished_children: Vec<_> = below
                .filter(|node| session.parent(*node) == Some(visit.node))
                .collect();
            for child in unfinished_children {
                if let Some(earlier) = self.unfinished.remove(child) {
                    self.revisit(
                        cx,
                        NodeVisit {
                            enclosing: inner.clone(),
                            ..earlier
                        },
                    );
                }
            }
        }
        visit.entered = Some((queued, inner));
    }

    /// Registers a resource and queues its hidden fields, which may hold nested ones.
    fn visit_resource(&mut self, cx: &mut Context, visit: &mut NodeVisit, enclosing: &Enclosing) {
        let node = visit.node;
        let Some(id) = self.register(cx, node, enclosing) else {
            return;
        };
        let hidden = cx.evaluator.session.hidden_fields(node);
        if !hidden.is_empty() {
            let inner = enclosing.enter(cx, node, Some(id));
            self.queue(cx, visit, hidden, inner);
        }
    }

    /// Registers a Terraform module, which is a group for its `$from` and its hidden fields.
    fn visit_mount(&mut self, cx: &mut Context, visit: &mut NodeVisit, enclosing: &Enclosing) {
        let inner = enclosing.enter(cx, visit.node, None);
        let node = visit.node;
        if let Some(address) = inner.address.clone()
            && cx.evaluator.session.is_final(node)
        {
            mounts::register(cx, node, address, inner.group);
        }
        let hidden = cx.evaluator.session.hidden_fields(node);
        self.queue(cx, visit, hidden, inner);
    }

    /// Registers the resource at a node, or updates what encloses it if it is already registered.
    /// Returns `None` after an error.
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
        if let Some(id) = cx.registry.resource_at(node) {
            cx.registry.place(id, enclosing.resource, enclosing.group);
            return Some(id);
        }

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
            references: Dependencies::default(),
        };
        let id = cx.registry.add_resource(resource);
        cx.evaluator.session.want(node, Want::Body);
        Some(id)
    }
}
