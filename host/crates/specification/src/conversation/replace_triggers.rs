//! `$lifecycle.replace_triggered_by`: the resources and attributes whose changes replace a
//! resource.

use pravo_cue::session::{Session, Shape};
use pravo_cue::{LabelKind, Node, QuestionId};
use pravo_diag::{Diagnostic, Span};
use pravo_model::front_end::ReplaceTrigger;
use pravo_model::specification::Kind;
use pravo_model::{Address, Path};

use super::context::Context;
use super::parked::awaited;
use super::reference_lists::{NotReady, check_members_known, elements, evaluate_bindings};
use super::registry::{MAXIMUM_ALIASES, Members, Resource, ResourceId};
use super::walk::Walk;
use crate::convert::path_from_cue;
use crate::names::qualified;
use crate::nodes::{self, HostKind};
use crate::package::{REPLACE_TRIGGERED_BY, without_view};
use crate::schema::path::{SchemaPath, is_declared};

const FORMS: &str = "refer to a resource, a group of resources, or one attribute: \
                     replace_triggered_by: [db, config.version]";

/// What an element of the list refers to.
enum TriggerTarget {
    /// A resource of any kind, and an attribute of it or the root.
    Resource(ResourceId, Path),
    Group(Vec<ResourceId>),
    /// A group that may grow when this question is answered.
    Growing(QuestionId),
    /// A resource that the walk has not reached.
    Undecided,
    /// A Terraform module, one of its outputs, or a group that has one.
    Mount,
    Nothing,
}

/// Returns a resource's triggers, without duplicates.
///
/// These are the entries of `$lifecycle.replace_triggered_by`. A group stands for each of its other
/// managed resources, and the root path for a whole resource. The errors of all invalid entries are
/// collected, but an entry that has to wait makes the whole list wait.
pub(super) fn read(
    cx: &mut Context,
    walk: &Walk,
    id: ResourceId,
) -> Result<Vec<ReplaceTrigger>, NotReady> {
    let session = &cx.evaluator.session;
    let resource = cx.registry.resource(id);
    let list = session
        .member(resource.node, "$lifecycle")
        .and_then(|lifecycle| nodes::field(session, lifecycle, REPLACE_TRIGGERED_BY));
    let Some(list) = list else {
        return Ok(Vec::new());
    };
    let address = resource.address.clone();
    let elements = elements(
        cx,
        &address,
        &format!("$lifecycle.{REPLACE_TRIGGERED_BY}"),
        list,
    )?;
    check_evaluated(cx, list)?;
    evaluate_bindings(cx, list, &elements)?;
    check_members_known(cx, walk, &address, &elements)?;

    let mut sources = Vec::new();
    let mut errors = Vec::new();
    for (span, node) in elements {
        let found = match node.map_or(TriggerTarget::Nothing, |node| {
            resolve_target(cx, walk, node, 0)
        }) {
            TriggerTarget::Resource(source, path) => {
                trigger_attribute(cx, id, source, &path).map(|attribute| vec![(source, attribute)])
            }
            TriggerTarget::Group(members) => group_sources(cx, id, members),
            TriggerTarget::Growing(question) => return Err(NotReady::Waiting(question)),
            TriggerTarget::Undecided => return Err(NotReady::Blocked),
            TriggerTarget::Mount => Err(InvalidTrigger::new(
                "cannot refer to a Terraform module",
                FORMS,
            )),
            TriggerTarget::Nothing => Err(InvalidTrigger::new(
                "has an element that does not refer to a resource",
                FORMS,
            )),
        };
        match found {
            Ok(found) => sources.extend(found.into_iter().map(|(source, attribute)| {
                (cx.registry.resource(source).address.clone(), attribute)
            })),
            Err(refusal) => errors.push(refusal.diagnostic(&address, span)),
        }
    }
    if !errors.is_empty() {
        return Err(NotReady::Invalid(errors));
    }

    sources.sort();
    sources.dedup();
    Ok(sources
        .into_iter()
        .map(|(source, attribute)| ReplaceTrigger::new(address.clone(), source, attribute))
        .collect())
}

/// Fails if an element of the list has an error, such as a misspelt attribute, or still waits for
/// an answer.
fn check_evaluated(cx: &Context, list: Node) -> Result<(), NotReady> {
    let session = &cx.evaluator.session;
    for element in nodes::members(session, list) {
        if session.shape(element) == Shape::Bottom {
            return Err(NotReady::Invalid(cx.evaluator.errors(element)));
        }
        if let Some(question) = session.waits_for(element).last() {
            return Err(NotReady::Waiting(*question));
        }
    }
    Ok(())
}

/// Finds out what an element of `replace_triggered_by` refers to. `depth` counts the plain fields
/// that have been followed.
fn resolve_target(cx: &Context, walk: &Walk, node: Node, depth: u32) -> TriggerTarget {
    let session = &cx.evaluator.session;
    let registry = &cx.registry;
    if let Some((hosted, path)) = place_in_body(session, node) {
        let source = registry
            .resolve(session, hosted)
            .or_else(|| registry.resource_at(session.owner(hosted)?));
        match source {
            Some(source) => return TriggerTarget::Resource(source, without_view(path)),
            None if !walk.is_done()
                && !session.is_template(hosted)
                && !session.is_binding(hosted) =>
            {
                return TriggerTarget::Undecided;
            }
            None => return TriggerTarget::Nothing,
        }
    }

    let Some(node) = registry
        .follow_aliases(session, node)
        .filter(|node| !session.is_template(*node))
    else {
        return TriggerTarget::Nothing;
    };
    if let Some(source) = registry.resource_at(node) {
        return TriggerTarget::Resource(source, Path::root());
    }
    if let Some(questions) = walk.awaited_below(session, node) {
        return awaited(&questions).map_or(TriggerTarget::Undecided, TriggerTarget::Growing);
    }

    let members = if session.is_binding(node) {
        Members::default()
    } else {
        registry.members(&cx.evaluator, node)
    };
    if !members.mounts.is_empty()
        || nodes::ancestors(session, node).any(|above| registry.mount_at(above).is_some())
    {
        return TriggerTarget::Mount;
    }
    if !members.resources.is_empty() {
        return TriggerTarget::Group(members.resources);
    }

    // Follow a plain field such as `version: config.version` to its target.
    match nodes::walked_origins(session, node).next() {
        Some(origin) if depth < MAXIMUM_ALIASES => {
            resolve_target(cx, walk, origin.target, depth + 1)
        }
        _ => TriggerTarget::Nothing,
    }
}

/// If a node is a resource, an alias of one, or an attribute of either, returns that resource or
/// alias and the path from it to the node.
fn place_in_body(session: &Session, node: Node) -> Option<(Node, Path)> {
    for ancestor in nodes::ancestors(session, node) {
        if matches!(HostKind::of(session, ancestor), Some(HostKind::Body(_))) {
            return Some((
                ancestor,
                path_from_cue(session, &nodes::relative_path(session, ancestor, node)),
            ));
        }
        if session.is_reference_list(ancestor)
            || !matches!(
                session.label(ancestor).kind(),
                LabelKind::Regular | LabelKind::Index
            )
        {
            break;
        }
    }
    None
}

/// Checks that changes to the attribute at `path` of the resource `source` can replace the resource
/// `id`. Returns the path of the attribute in the provider's value.
fn trigger_attribute(
    cx: &Context,
    id: ResourceId,
    source: ResourceId,
    path: &Path,
) -> Result<Path, InvalidTrigger> {
    let resource = cx.registry.resource(source);
    let name = qualified(&resource.address, path);
    if source == id {
        let help = "to replace it whenever a value changes, put the value in the keepers of a \
                    random_id and refer to that resource";
        return Err(InvalidTrigger::new(
            format!("refers to {name}, but a resource cannot trigger its own replacement"),
            help,
        ));
    }

    if let Some(kind) = unmanaged(resource) {
        let help = "only managed resources can trigger a replacement: put a non-ephemeral value \
                    in the keepers of a random_id and refer to that resource";
        return Err(InvalidTrigger::new(
            format!("refers to {name}, but {} is {kind}", resource.address),
            help,
        ));
    }

    let Some(schema) = cx
        .registry
        .schema(resource)
        .filter(|schema| is_declared(&schema.block, path))
    else {
        return Err(InvalidTrigger::new(
            format!(
                "refers to {name}, but the type {} has no attribute {path}",
                resource.type_name
            ),
            FORMS,
        ));
    };

    let resolved = SchemaPath::resolve(&schema.block, path);
    if resolved.write_only {
        let help = "refer to the resource, or to the attribute that holds the version of the value";
        return Err(InvalidTrigger::new(
            format!("refers to {name}, which is write-only, so a plan cannot detect changes to it"),
            help,
        ));
    }
    Ok(resolved.path)
}

/// The managed resources of a group, other than `id`.
fn group_sources(
    cx: &Context,
    id: ResourceId,
    members: Vec<ResourceId>,
) -> Result<Vec<(ResourceId, Path)>, InvalidTrigger> {
    let managed = members
        .into_iter()
        .filter(|member| *member != id && unmanaged(cx.registry.resource(*member)).is_none());
    let sources: Vec<_> = managed.map(|member| (member, Path::root())).collect();
    if sources.is_empty() {
        Err(InvalidTrigger::new(
            "refers to a group that has no other managed resource",
            FORMS,
        ))
    } else {
        Ok(sources)
    }
}

/// If a resource is not a managed one, says what it is instead, for a message.
fn unmanaged(resource: &Resource) -> Option<&'static str> {
    match resource.kind {
        Kind::Resource => None,
        Kind::Data => Some("a data source"),
        Kind::Ephemeral if resource.is_action => Some("an action"),
        Kind::Ephemeral => Some("ephemeral"),
    }
}

/// What is wrong with an element.
struct InvalidTrigger {
    what: String,
    help: &'static str,
}

impl InvalidTrigger {
    fn new(what: impl Into<String>, help: &'static str) -> Self {
        Self {
            what: what.into(),
            help,
        }
    }

    fn diagnostic(self, owner: &Address, span: Span) -> Diagnostic {
        let field = format!("$lifecycle.{REPLACE_TRIGGERED_BY}");
        let error = Diagnostic::error(
            "specification.meta",
            format!("{owner}: {field} {}", self.what),
        );
        error
            .with_path(format!("{owner}.{field}"))
            .at(span, "")
            .with_help(self.help)
    }
}
