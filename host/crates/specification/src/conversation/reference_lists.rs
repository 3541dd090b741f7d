//! `$depends_on` and the triggers in `$lifecycle`. Only the targets of their elements matter: the
//! values are never read, so an action may read the resource that triggers it.

use pravo_cue::session::{FieldClass, Session, Shape, Want};
use pravo_cue::{Kinds, Map, Node, QuestionId};
use pravo_diag::{Diagnostic, Span};
use pravo_model::specification::{Demand, InstanceId, Trigger};
use pravo_model::{Address, Dependencies};

use super::context::Context;
use super::parked::awaited;
use super::registry::{MAXIMUM_ALIASES, Members, MountId, RegisteredMount, Resource, ResourceId};
use super::walk::Walk;
use crate::evaluator::NO_SPAN;
use crate::meta::DEPENDS_ON;
use crate::{cycle, nodes};

/// Why a body cannot be emitted, or a mount cannot go on.
pub(super) enum NotReady {
    Waiting(QuestionId),
    /// Its provider instance has not been emitted.
    Unconfigured(InstanceId),
    /// It waits for something else.
    Blocked,
    /// It reads a resource whose ignored attributes are not checked yet.
    Held(ResourceId),
    Invalid(Vec<Diagnostic>),
}

impl From<Diagnostic> for NotReady {
    fn from(error: Diagnostic) -> Self {
        Self::Invalid(vec![error])
    }
}

impl NotReady {
    pub(super) fn waiting_for(questions: &[QuestionId]) -> Self {
        awaited(questions).map_or(Self::Blocked, Self::Waiting)
    }
}

/// Why a reference does not resolve to any resources.
enum Unresolved {
    /// It names a group that may grow when these questions are answered.
    Waiting(Vec<QuestionId>),
    NoResource,
}

/// What references resolve to. The resources in a mount are known only later.
#[derive(Clone, Default)]
struct DependencyTargets {
    resources: Dependencies,
    mounts: Vec<MountId>,
}

impl DependencyTargets {
    fn union(all: Vec<Self>) -> Self {
        let mounts = all
            .iter()
            .flat_map(|targets| &targets.mounts)
            .copied()
            .collect();
        Self {
            resources: Dependencies::union_of(all.into_iter().map(|targets| targets.resources)),
            mounts,
        }
    }

    fn is_empty(&self) -> bool {
        self.resources.is_empty() && self.mounts.is_empty()
    }
}

#[derive(Default)]
pub(super) struct DependsOn {
    /// The members of each group that has been referenced so far.
    groups: Map<Node, DependencyTargets>,
}

impl DependsOn {
    /// The resources that a resource depends on through its own `$depends_on` and those of its
    /// groups.
    pub(super) fn of_resource(
        &mut self,
        cx: &mut Context,
        walk: &Walk,
        id: ResourceId,
    ) -> Result<Dependencies, NotReady> {
        let Resource {
            node, ref address, ..
        } = *cx.registry.resource(id);
        let address = address.clone();
        let own = self.read(cx, walk, node, &address, |cx, list, target| {
            is_self_reference(cx, id, list, target)
        })?;
        self.with_groups(cx, walk, node, &address, own)
    }

    /// The resources that a mount depends on through its own `$depends_on` and those of its groups.
    pub(super) fn of_mount(
        &mut self,
        cx: &mut Context,
        walk: &Walk,
        id: MountId,
    ) -> Result<Dependencies, NotReady> {
        let RegisteredMount {
            node, ref address, ..
        } = *cx.registry.mount(id);
        let address = address.clone();
        let own = self.read(cx, walk, node, &address, |cx, _, target| {
            target == node
                || cx.evaluator.session.parent(target) == Some(node)
                    && cx.registry.resource_at(target).is_none()
        })?;
        self.with_groups(cx, walk, node, &address, own)
    }

    /// Adds the `$depends_on` of each group around a resource or mount.
    ///
    /// `all` starts with the member's own dependencies. The root and hosted structs, such as
    /// resources, do not count as groups. The member's own `address` is removed from what the
    /// groups add, so that it never waits for itself.
    fn with_groups(
        &mut self,
        cx: &mut Context,
        walk: &Walk,
        member: Node,
        address: &Address,
        mut all: Dependencies,
    ) -> Result<Dependencies, NotReady> {
        let session = &cx.evaluator.session;
        let groups = nodes::ancestors(session, member)
            .filter(|node| *node != session.root() && session.host_kind(*node).is_none());
        let lists: Vec<_> = groups
            .filter_map(|group| Some((group, session.member(group, DEPENDS_ON)?)))
            .collect();

        for (group, list) in lists {
            let owner = cx
                .evaluator
                .address(group)
                .unwrap_or_else(|| address.clone());
            check_list_of_group(cx, &owner, list)?;
            let is_member =
                |cx: &Context, list, target| is_resource_in_group(cx, group, list, target);
            all = all.union(
                &self
                    .read(cx, walk, group, &owner, is_member)?
                    .without(address),
            );
        }
        Ok(all)
    }

    /// Resolves the `$depends_on` of the struct `owner` to resources. `is_self_reference` is called
    /// with the list and the target of an element, and says whether that element is a cycle.
    fn read(
        &mut self,
        cx: &mut Context,
        walk: &Walk,
        owner: Node,
        address: &Address,
        is_self_reference: impl Fn(&Context, Node, Node) -> bool,
    ) -> Result<Dependencies, NotReady> {
        let Some(list) = cx.evaluator.session.member(owner, "$depends_on") else {
            return Ok(Dependencies::default());
        };
        let list = nodes::resolve_default(&cx.evaluator.session, list);
        let elements = elements(cx, address, "$depends_on", list)?;
        evaluate_bindings(cx, list, &elements)?;
        check_members_known(cx, walk, address, &elements)?;

        let mut found = Vec::new();
        let mut errors = Vec::new();
        let mut questions = Vec::new();
        for (span, target) in elements {
            if target.is_some_and(|target| is_self_reference(cx, list, target)) {
                errors.push(cycle::diagnostic(&[address], |_| Some(span)));
                continue;
            }
            match target.map(|target| self.resolve(cx, walk, target, 0)) {
                Some(Ok(more)) => found.push(more),
                Some(Err(Unresolved::Waiting(awaited))) => questions.push(awaited),
                Some(Err(Unresolved::NoResource)) | None => errors.push(no_resource(address, span)),
            }
        }
        if !errors.is_empty() {
            return Err(NotReady::Invalid(errors));
        }
        if !questions.is_empty() {
            return Err(NotReady::waiting_for(&questions.concat()));
        }

        // Every mount must be asked for its resources before the first one that is not ready blocks
        // this list.
        let DependencyTargets { resources, mounts } = DependencyTargets::union(found);
        let own = cx.registry.mount_at(owner);
        let in_mounts: Vec<_> = mounts
            .into_iter()
            .filter(|id| Some(*id) != own)
            .map(|id| cx.registry.await_mount(id, address))
            .collect();
        let in_mounts = in_mounts
            .into_iter()
            .collect::<Option<Vec<_>>>()
            .ok_or(NotReady::Blocked)?;
        Ok(in_mounts
            .iter()
            .fold(resources.without(address), |all, more| all.union(more)))
    }

    /// The resource or mount that contains a node or, for a group, those in it.
    ///
    /// `depth` counts the plain fields that have been followed, and starts at 0. A group is cached
    /// only once the walk can find nothing more below it; until then the result is
    /// `Unresolved::Waiting`.
    fn resolve(
        &mut self,
        cx: &Context,
        walk: &Walk,
        node: Node,
        depth: u32,
    ) -> Result<DependencyTargets, Unresolved> {
        let session = &cx.evaluator.session;
        let registry = &cx.registry;
        let node = registry
            .follow_aliases(session, node)
            .ok_or(Unresolved::NoResource)?;
        for ancestor in nodes::ancestors(session, node) {
            if let Some(id) = registry.resource_at(ancestor) {
                return Ok(DependencyTargets {
                    resources: registry.addresses(&[id]),
                    mounts: Vec::new(),
                });
            }
            if let Some(id) = registry.mount_at(ancestor) {
                return Ok(DependencyTargets {
                    resources: Dependencies::default(),
                    mounts: vec![id],
                });
            }
            // `[for x in [pet, web] {x.id}]`
            if session.is_reference_list(ancestor) {
                let reference = nodes::ancestors(session, node)
                    .find(|node| !nodes::origins(session, *node).is_empty());
                return self.resolve_origins(cx, walk, reference.unwrap_or(node), depth);
            }
        }

        // The node is not in a resource or a mount, so it may be a group.
        if session.is_template(node) {
            return Err(Unresolved::NoResource);
        }
        if let Some(found) = self.groups.get(&node) {
            return Ok(found.clone());
        }
        if let Some(questions) = walk.awaited_below(session, node) {
            return Err(Unresolved::Waiting(questions));
        }

        let Members { resources, mounts } = registry.members(&cx.evaluator, node);
        let found = DependencyTargets {
            resources: registry.addresses(&resources),
            mounts,
        };
        // A command that does not read data sources cannot know whether the group has members.
        let may_be_unknown = matches!(cx.purpose.demand, Demand::Meta | Demand::Nothing);
        if found.is_empty() && !(may_be_unknown && nodes::has_unknown_members(session, node)) {
            return self.resolve_origins(cx, walk, node, depth);
        }
        self.groups.insert(node, found.clone());
        Ok(found)
    }

    /// The resources behind a plain field such as `x: pet.id`.
    fn resolve_origins(
        &mut self,
        cx: &Context,
        walk: &Walk,
        node: Node,
        depth: u32,
    ) -> Result<DependencyTargets, Unresolved> {
        if depth >= MAXIMUM_ALIASES {
            return Err(Unresolved::NoResource);
        }
        let origins = nodes::walked_origins(&cx.evaluator.session, node);
        let found = DependencyTargets::union(
            origins
                .map(|origin| self.resolve(cx, walk, origin.target, depth + 1))
                .collect::<Result<_, _>>()?,
        );
        if found.is_empty() {
            Err(Unresolved::NoResource)
        } else {
            Ok(found)
        }
    }
}

/// Checks that the `$depends_on` of a group is a list, and evaluates its elements. No schema
/// declares this field, so it is evaluated like any other value.
fn check_list_of_group(cx: &mut Context, group: &Address, list: Node) -> Result<(), NotReady> {
    let session = &cx.evaluator.session;
    if !session.kinds(list).intersects(Kinds::LIST) && session.shape(list) != Shape::Bottom {
        let span = cx.evaluator.value_span(list).unwrap_or(NO_SPAN);
        return Err(invalid_list(
            group,
            DEPENDS_ON,
            span,
            "must be a list of references, such as [db, network]",
        )
        .into());
    }

    // The walk does not go into a list that is declared elsewhere.
    let is_new = |element: &Node| {
        session.shape(*element) == Shape::Waiting && session.waits_for(*element).is_empty()
    };
    let new: Vec<_> = nodes::members(session, list).filter(is_new).collect();
    if !new.is_empty() {
        cx.evaluator
            .evaluate(new, Want::Value)
            .map_err(NotReady::Invalid)?;
    }
    let session = &cx.evaluator.session;
    match nodes::members(session, list).find(|element| session.shape(*element) == Shape::Waiting) {
        Some(element) => Err(NotReady::waiting_for(&session.waits_for(element))),
        None => Ok(()),
    }
}

/// The actions that a resource triggers.
///
/// Each comes with the event in `$lifecycle` that lists it. The order within an event is the
/// written one, and must be kept, because the actions run in it.
pub(super) fn triggers(
    cx: &Context,
    walk: &Walk,
    id: ResourceId,
) -> Result<Vec<(Trigger, Address)>, NotReady> {
    let session = &cx.evaluator.session;
    let resource = cx.registry.resource(id);
    let mut found = Vec::new();
    let Some(lifecycle) = session.member(resource.node, "$lifecycle") else {
        return Ok(found);
    };

    for trigger in Trigger::ALL {
        let Some(list) = session.member(lifecycle, trigger.name()) else {
            continue;
        };

        let field = format!("$lifecycle.{}", trigger.name());
        for (span, target) in elements(cx, &resource.address, &field, list)? {
            match target
                .and_then(|node| cx.registry.resolve(session, node))
                .map(|id| cx.registry.resource(id))
            {
                Some(action) if action.is_action => found.push((trigger, action.address.clone())),
                None if let Some(questions) =
                    target.and_then(|node| walk.awaited_below(session, node)) =>
                {
                    return Err(NotReady::waiting_for(&questions));
                }
                _ => {
                    let help = format!(
                        "assign the action to a field, restart: $provider.#Action.TYPE & {{…}}, \
                         then write {}: [restart]",
                        trigger.name()
                    );
                    let error = invalid_list(
                        &resource.address,
                        &field,
                        span,
                        "has an element that does not refer to an action",
                    );
                    return Err(NotReady::Invalid(vec![error.with_help(help)]));
                }
            }
        }
    }
    Ok(found)
}

/// Refuses a list that names a group whose members are unknown, if a partial plan selects its
/// owner. A full plan refuses the group itself.
pub(super) fn check_members_known(
    cx: &Context,
    walk: &Walk,
    owner: &Address,
    elements: &[(Span, Option<Node>)],
) -> Result<(), Diagnostic> {
    let Some(selected) = &cx.purpose.selected else {
        return Ok(());
    };
    let error = elements.iter().find_map(|(span, node)| {
        let group = cx
            .registry
            .follow_aliases(&cx.evaluator.session, (*node)?)?;
        let error = walk
            .presence()
            .undecided_in(&cx.evaluator.address(group)?)?;
        Some(
            error
                .clone()
                .at(*span, format!("{owner} depends on the whole group")),
        )
    });
    match error {
        Some(error) if selected.iter().any(|address| owner.contains(address)) => Err(error),
        _ => Ok(()),
    }
}

/// Evaluates the targets that are a `let`, or an inner list as in `[for x in [pet, web] {x}]`. They
/// have no origins before that.
pub(super) fn evaluate_bindings(
    cx: &mut Context,
    list: Node,
    elements: &[(Span, Option<Node>)],
) -> Result<(), NotReady> {
    let session = &cx.evaluator.session;
    let is_binding =
        |target: &Node| session.is_binding(*target) || nodes::is_within(session, *target, list);
    let bindings = elements
        .iter()
        .filter_map(|(_, target)| *target)
        .filter(is_binding);
    let unevaluated: Vec<Node> = bindings
        .filter(|target| nodes::origins(session, *target).is_empty())
        .collect();
    if unevaluated.is_empty() {
        Ok(())
    } else {
        cx.evaluator
            .evaluate(unevaluated, Want::Value)
            .map_err(NotReady::Invalid)
    }
}

/// The position of each element of a reference list, and its target if the element is a reference.
/// Fails if the list is not evaluated yet, has an error, or is unknown. `owner` and `field` name
/// the list in errors.
pub(super) fn elements(
    cx: &Context,
    owner: &Address,
    field: &str,
    list: Node,
) -> Result<Vec<(Span, Option<Node>)>, NotReady> {
    let session = &cx.evaluator.session;
    match session.shape(list) {
        Shape::Waiting => return Err(NotReady::waiting_for(&session.waits_for(list))),
        Shape::Bottom => return Err(NotReady::Invalid(cx.evaluator.errors(list))),
        _ if !nodes::failures(session, list).is_empty() => {
            return Err(NotReady::Invalid(cx.evaluator.errors(list)));
        }
        _ => {}
    }

    // An element has no target before it is evaluated.
    for element in
        nodes::members(session, list).filter(|element| session.origins(*element).is_empty())
    {
        if let questions @ [_, ..] = session.waits_for(element).as_slice() {
            return Err(NotReady::waiting_for(questions));
        }
    }

    if session.is_unknown(list)
        && session.open_comprehensions(list).is_empty()
        && cx.purpose.demand != Demand::Nothing
    {
        let span = cx.evaluator.value_span(list).unwrap_or(NO_SPAN);
        let error = invalid_list(owner, field, span, "must be known when planning");
        return Err(error
            .with_help("list.Concat reads the resources' values; join lists of references with fn.Concat from pravo.dev/fn")
            .into());
    }
    if let Some(open) = session.open_comprehensions(list).first()
        && cx.purpose.demand != Demand::Nothing
    {
        if open.asks.iter().any(|question| session.is_open(*question)) {
            return Err(NotReady::Blocked);
        }
        let what = format!(
            "must be known when planning, but it depends on {}",
            cx.evaluator.describe_unknown(&open.asks)
        );
        return Err(NotReady::Invalid(vec![invalid_list(
            owner, field, open.at, &what,
        )]));
    }

    Ok(session
        .arcs(list)
        .into_iter()
        .filter(|arc| arc.class == FieldClass::Element)
        .map(|arc| element(session, arc.node))
        .collect())
}

/// The position of an element, and the node that it refers to. A target that is not a template is
/// preferred.
fn element(session: &Session, node: Node) -> (Span, Option<Node>) {
    // The source of a comprehension may not be evaluated yet; then only the direct origin is known.
    match nodes::origins(session, node)
        .into_iter()
        .min_by_key(|origin| session.is_template(origin.target))
        .or_else(|| session.origins(node).into_iter().next())
    {
        Some(origin) => (origin.at, Some(origin.target)),
        None => (session.span(node).unwrap_or(NO_SPAN), None),
    }
}

/// Whether a target is the resource itself or one of its attributes. Nested resources and parts of
/// `list` are neither.
fn is_self_reference(cx: &Context, id: ResourceId, list: Node, target: Node) -> bool {
    let session = &cx.evaluator.session;
    let registry = &cx.registry;
    registry
        .follow_aliases(session, target)
        .is_some_and(|target| {
            nodes::ancestors(session, target).find_map(|node| registry.resource_at(node))
                == Some(id)
                && (target == registry.resource(id).node
                    || registry.resources_below(&cx.evaluator, target).is_empty())
                && !nodes::is_within(session, target, list)
        })
}

/// Whether a target is a resource in `group`, other than one that is written inside `list`.
fn is_resource_in_group(cx: &Context, group: Node, list: Node, target: Node) -> bool {
    let session = &cx.evaluator.session;
    let Some(target) = cx.registry.follow_aliases(session, target) else {
        return false;
    };
    cx.registry.resource_at(target).is_some()
        && nodes::is_within(session, target, group)
        && !nodes::is_within(session, target, list)
}

fn invalid_list(owner: &Address, field: &str, span: Span, what: &str) -> Diagnostic {
    Diagnostic::error("specification.meta", format!("{owner}: {field} {what}"))
        .with_path(format!("{owner}.{field}"))
        .at(span, "")
}

fn no_resource(owner: &Address, span: Span) -> Diagnostic {
    let summary = format!("{owner}: an element of $depends_on does not refer to a resource");
    let help = "elements must refer to resources, data sources, their attributes, or groups of \
                them: $depends_on: [pet, web.server]; join such lists with fn.Concat, since \
                list.Concat returns only values";
    Diagnostic::error("specification.depends_on", summary)
        .with_path(format!("{owner}.$depends_on"))
        .at(span, "")
        .with_help(help)
}
