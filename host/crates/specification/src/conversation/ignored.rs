//! Prevents the configured value of an ignored attribute from being mistaken for the object's
//! actual value.
//!
//! A reference to an attribute that the body sets evaluates to the body's value, but under
//! `ignore_changes` the object may have a different one. The evaluator therefore reports which
//! attributes of such a resource are read. Their actual values are requested from the engine, and a
//! difference is an error. Bodies that read the resource are held back until the check is done.
//! Outputs show the object's values instead of failing. Resources without `ignore_changes` cost
//! nothing here.

use std::collections::BTreeSet;

use pravo_cue::session::{Session, Shape, Want, WatchedRead};
use pravo_cue::{Map, Node, QuestionId};
use pravo_diag::Diagnostic;
use pravo_model::specification::{Body, IgnoreChanges};
use pravo_model::{Address, Name, Path, PathStep, Value};

use super::context::Context;
use super::parked::ParkedItems;
use super::registry::{BodyState, Resource, ResourceId};
use crate::convert::{path_from_cue, to_cue};
use crate::names::qualified;
use crate::nodes;
use crate::package::VIEW;
use crate::schema::ignored::Ignored;
use crate::tree::{self, Data, Tree};

#[derive(Default)]
pub(super) struct IgnoredAttributes {
    /// Emitted resources with `ignore_changes` that nothing has read yet.
    unread: Map<ResourceId, IgnoreChanges>,
    /// Resources with `ignore_changes` that have been read.
    ignoring: Map<ResourceId, IgnoringResource>,
    /// Reads of structs that the walk has not reached yet.
    early: Vec<WatchedRead>,
    /// Reads that have not been checked yet, keyed by the resource that is read.
    unchecked: Map<ResourceId, Vec<AttributeRead>>,
    /// The resources in `unchecked` that have been read or emitted since the last check.
    due: BTreeSet<ResourceId>,
    /// The resources in `unchecked` whose checks wait for answers.
    waiting: ParkedItems<ResourceId>,
    /// The resources in `unchecked`, by address.
    awaited: Map<Address, ResourceId>,
    /// Whether an output will be read.
    pub(super) has_output: bool,
}

/// A resource with `ignore_changes` whose attributes are read.
struct IgnoringResource {
    ignored: Ignored,
    /// The attributes as the body sets them.
    configured: Value,
    /// The object's attributes that have been requested, each with the node of the answer.
    object: Map<Name, (Node, Value)>,
}

/// A reference to an attribute of a resource that may have `ignore_changes`.
struct AttributeRead {
    path: Path,
    /// `None` for an output.
    reader: Option<Node>,
}

impl IgnoredAttributes {
    pub(super) fn wake_all(&mut self) {
        self.waiting.wake_all();
    }

    /// Registers an emitted body.
    ///
    /// With `ignore_changes`, the object may differ from the body. If an output will be read, every
    /// configured attribute is queued as a read without a reader, so that the output can show the
    /// object's value. Otherwise nothing is requested until something refers to the resource.
    pub(super) fn add(&mut self, cx: &Context, id: ResourceId, body: &Body) {
        if self.unchecked.contains_key(&id) {
            self.due.insert(id);
        }
        if body.meta.ignore_changes == IgnoreChanges::None {
            return;
        }
        if !self.has_output {
            self.unread.insert(id, body.meta.ignore_changes.clone());
        } else if let Some(ignoring) = IgnoringResource::new(cx, id, &body.meta.ignore_changes) {
            for (name, _) in ignoring.configured.as_map().into_iter().flatten() {
                self.queue(
                    cx,
                    id,
                    AttributeRead {
                        path: Path::attribute(name.clone()),
                        reader: None,
                    },
                );
            }
            self.ignoring.insert(id, ignoring);
        }
    }

    /// Returns a resource that the body reads and whose check is still pending.
    pub(super) fn awaited_by(&self, cx: &Context, body: &Body) -> Option<ResourceId> {
        if self.awaited.is_empty() {
            return None;
        }
        let through_instance = cx
            .registry
            .instance(body.instance)
            .dependencies
            .iter()
            .flat_map(|dependencies| dependencies.iter());
        self.awaited_among(body.references.iter().chain(through_instance))
    }

    /// Returns the first resource among `addresses` whose check is still pending.
    pub(super) fn awaited_among<'a>(
        &self,
        mut addresses: impl Iterator<Item = &'a Address>,
    ) -> Option<ResourceId> {
        if self.awaited.is_empty() {
            return None;
        }
        addresses.find_map(|address| self.awaited.get(address).copied())
    }

    /// Checks the reads that the engine has answered, and requests the rest. Returns the resources
    /// that have no pending reads left.
    ///
    /// A read is a reference to an attribute that `ignore_changes` may cover. It can be checked
    /// only after the resource's body is emitted, and [`Self::add`] makes it due again then. The
    /// caller must release the bodies that were held back for the returned resources.
    pub(super) fn check(&mut self, cx: &mut Context) -> Result<Vec<ResourceId>, Vec<Diagnostic>> {
        self.collect(cx);

        let mut checked = Vec::new();
        self.due.extend(self.waiting.wake(&cx.evaluator.session));
        self.due
            .retain(|id| cx.registry.resource(*id).state == BodyState::Emitted);
        for id in std::mem::take(&mut self.due) {
            let Some(mut reads) = self.unchecked.remove(&id) else {
                continue;
            };
            if let Some(ignore) = self.unread.remove(&id)
                && let Some(ignoring) = IgnoringResource::new(cx, id, &ignore)
            {
                self.ignoring.insert(id, ignoring);
            }

            let mut questions = Vec::new();
            match self.ignoring.get_mut(&id) {
                Some(ignoring) => {
                    reads = ignoring.check(
                        cx,
                        id,
                        reads,
                        self.has_output || cx.uses_values(),
                        &mut questions,
                    )?
                }
                None => reads.clear(),
            }

            if reads.is_empty() {
                self.awaited.remove(&cx.registry.resource(id).address);
                checked.push(id);
            } else {
                self.unchecked.insert(id, reads);
                questions.sort_unstable();
                questions.dedup();
                self.waiting.park(id, &questions);
            }
        }
        Ok(checked)
    }

    /// Takes the reads that the evaluator has reported, and queues those of resources that may have
    /// `ignore_changes`.
    ///
    /// A read whose owner the walk has not registered yet is kept in `early` for the next call. All
    /// reads are dropped if the command neither shows an output nor creates or updates objects.
    fn collect(&mut self, cx: &mut Context) {
        let new = cx.evaluator.session.take_watched_reads();
        if !self.has_output && !cx.uses_values() {
            return;
        }
        let session = &cx.evaluator.session;
        for read in std::mem::take(&mut self.early).into_iter().chain(new) {
            match cx.registry.resolve(session, read.owner) {
                Some(id) if may_ignore(session, cx.registry.resource(id).node) => {
                    self.queue(
                        cx,
                        id,
                        AttributeRead {
                            path: path_from_cue(session, &read.path),
                            reader: Some(read.reader),
                        },
                    );
                }
                Some(_) => {}
                None => self.early.push(read),
            }
        }
    }

    fn queue(&mut self, cx: &Context, id: ResourceId, read: AttributeRead) {
        self.awaited
            .insert(cx.registry.resource(id).address.clone(), id);
        self.unchecked.entry(id).or_default().push(read);
        self.due.insert(id);
    }

    /// Replaces the ignored values in an output with the objects' actual values.
    pub(super) fn overlay(&self, cx: &Context, tree: &mut Tree) {
        if self.ignoring.is_empty() {
            return;
        }
        let session = &cx.evaluator.session;
        let around = nodes::ancestors(session, tree.node)
            .find_map(|node| Some((node, cx.registry.resolve(session, node)?)));
        let mut path = around.map_or_else(Path::root, |(node, _)| {
            path_from_cue(session, &nodes::relative_path(session, node, tree.node))
        });
        self.overlay_at(cx, tree, around.map(|(_, id)| id), &mut path);
    }

    /// Does the work of [`Self::overlay`] for a subtree. `path` leads to `tree` from the resource
    /// `within`.
    fn overlay_at(
        &self,
        cx: &Context,
        tree: &mut Tree,
        within: Option<ResourceId>,
        path: &mut Path,
    ) {
        let session = &cx.evaluator.session;
        if let Some(id) = session
            .owner(tree.node)
            .and_then(|owner| cx.registry.resolve(&cx.evaluator.session, owner))
            .filter(|id| Some(*id) != within)
        {
            return self.overlay_at(cx, tree, Some(id), &mut Path::root());
        }
        if let Some((answer, value)) =
            within.and_then(|id| self.ignoring.get(&id)?.differing(cx, id, path))
        {
            let node = if session.trace(answer).marks.sensitive {
                answer
            } else {
                tree.node
            };
            *tree = Tree::exported(session, node, to_cue(value.clone()));
            return;
        }
        for (step, child) in tree.children_mut() {
            path.0.push(step);
            self.overlay_at(cx, child, within, path);
            path.0.pop();
        }
    }
}

impl IgnoringResource {
    fn new(cx: &Context, id: ResourceId, ignore: &IgnoreChanges) -> Option<Self> {
        let resource = cx.registry.resource(id);
        let fields = tree::configured_fields(&cx.evaluator.session, resource.node)
            .into_iter()
            .filter(|(name, _)| !name.starts_with('$'));
        let configured = Tree {
            node: resource.node,
            data: Data::Struct(fields.collect()),
        }
        .into_value();
        Some(Self {
            ignored: Ignored::new(&cx.registry.schema(resource)?.block, ignore),
            configured,
            object: Map::default(),
        })
    }

    /// Compares reads with the object, and reports those that differ if `refuses` is set. Returns
    /// the reads that are still waiting, and adds what they wait for to `questions`.
    fn check(
        &mut self,
        cx: &mut Context,
        id: ResourceId,
        reads: Vec<AttributeRead>,
        refuses: bool,
        questions: &mut Vec<QuestionId>,
    ) -> Result<Vec<AttributeRead>, Vec<Diagnostic>> {
        let mut waiting = Vec::new();
        for read in reads {
            let Some(PathStep::Attribute(name)) = read.path.steps().first() else {
                continue;
            };
            if !self.ignored.touches(&read.path) || self.configured.get(&read.path).is_none() {
                continue;
            }
            if let Some(answer) = self.request_attribute(cx, id, name)? {
                questions.extend(cx.evaluator.session.waits_for(answer));
                waiting.push(read);
            } else if let Some(reader) = read.reader
                && refuses
                && self.differing(cx, id, &read.path).is_some()
            {
                cx.errors.push(self.refusal(cx, id, &read.path, reader));
            }
        }
        Ok(waiting)
    }

    /// Requests an attribute of the object. Returns the node of the answer if that is still
    /// pending.
    ///
    /// `Ok(None)` means that there is nothing to wait for: the value is now in `self.object`, or
    /// the object has no such attribute.
    fn request_attribute(
        &mut self,
        cx: &mut Context,
        id: ResourceId,
        name: &Name,
    ) -> Result<Option<Node>, Vec<Diagnostic>> {
        if self.object.contains_key(name) {
            return Ok(None);
        }
        let evaluator = &mut cx.evaluator;
        let Some(view) = evaluator
            .session
            .unset_field(cx.registry.resource(id).node, VIEW)
        else {
            return Ok(None);
        };
        evaluator.evaluate([view], Want::Value)?;
        // Objects do not contain write-only attributes.
        let Some(attribute) = evaluator.session.member(view, name) else {
            return Ok(None);
        };
        evaluator.evaluate([attribute], Want::Value)?;

        // The run reports an exceeded limit.
        let _ = evaluator.session.want_answer(attribute);
        evaluator.run()?;
        let answer = evaluator.session.answered_node(attribute);
        if evaluator.session.shape(answer) == Shape::Waiting {
            return Ok(Some(answer));
        }
        self.object.insert(
            name.clone(),
            (
                answer,
                Tree::answered(&evaluator.session, answer).into_value(),
            ),
        );
        Ok(None)
    }

    /// If the object differs from the body in an ignored value at `path`, returns the node of the
    /// answer and the object's value.
    fn differing(&self, cx: &Context, id: ResourceId, path: &Path) -> Option<(Node, &Value)> {
        let (PathStep::Attribute(name), below) = path.steps().split_first()? else {
            return None;
        };
        let (answer, object) = self.object.get(name)?;
        let schema = cx.registry.schema(cx.registry.resource(id))?;
        let differs = self.ignored.hides_difference(
            &schema.block,
            path,
            self.configured.attribute(name),
            object,
        );
        differs.then(|| {
            (
                *answer,
                object.get(&Path(below.to_vec())).unwrap_or(&Value::Null),
            )
        })
    }

    /// The error for reading an ignored attribute whose actual value differs from the configured
    /// one.
    fn refusal(&self, cx: &Context, id: ResourceId, path: &Path, reader: Node) -> Diagnostic {
        let session = &cx.evaluator.session;
        let Resource { address, node, .. } = cx.registry.resource(id);
        // A field of a copied struct has the position of the original, so the reference is the more
        // useful location.
        let mut references = nodes::ancestors(session, reader).flat_map(|at| session.origins(at));
        let reference = references.find(|origin| nodes::is_within(session, origin.target, *node));

        let read = qualified(address, path);
        let actual = qualified(format!("{address}.{VIEW}"), path);
        let has = if self.configured.get(path).is_some_and(Value::is_unknown) {
            "may have"
        } else {
            "has"
        };
        Diagnostic::error(
            "specification.ignored",
            format!(
                "{read} is referenced, but because of ignore_changes the object {has} a different \
                 value"
            ),
        )
        .with_path(read)
        .at_known(
            reference
                .map(|reference| reference.at)
                .or_else(|| cx.evaluator.value_span(reader)),
        )
        .with_help(format!(
            "use {actual} to get the object's actual value; to use the configured value, move it \
             to a separate field and refer to that"
        ))
    }
}

/// Whether a resource has `ignore_changes`, or may have it once a question is answered.
fn may_ignore(session: &Session, resource: Node) -> bool {
    match session.member(resource, "$lifecycle") {
        Some(lifecycle) => {
            session.shape(lifecycle) == Shape::Waiting
                || nodes::field(session, lifecycle, "ignore_changes").is_some()
        }
        None => session.shape(resource) == Shape::Waiting,
    }
}
