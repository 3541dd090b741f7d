//! Checks that the walk postpones until more has been evaluated.

use pravo_cue::session::{Origin, Session, Want};
use pravo_cue::{Node, Set};
use pravo_diag::Diagnostic;

use super::registry::{Registry, ResourceId};
use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind, Readiness};
use crate::package::{BUNDLE_MARK, EMBEDDED_MARK};

/// A struct that unifies an ordinary (non-template) struct with something else: `prod: web & {…}`.
#[derive(Clone, Copy)]
pub(super) struct CopiedStruct {
    pub(super) node: Node,
    pub(super) origin: Origin,
}

impl CopiedStruct {
    /// What the original has in the place of a node at or below the copy.
    fn kind_of_original(self, session: &Session, node: Node) -> Option<HostKind> {
        let path = nodes::relative_path(session, self.node, node);
        HostKind::of(
            session,
            path.into_iter()
                .try_fold(self.origin.target, |node, label| {
                    nodes::member(session, node, label)
                })?,
        )
    }
}

#[derive(Default)]
pub(super) struct Checks {
    /// Resources at or below a copy.
    copies: Vec<(ResourceId, CopiedStruct)>,
    copied_mounts: Vec<(Node, CopiedStruct)>,
    /// Plain structs, each with a field that only a resource should have.
    meta_fields: Vec<(Node, Node)>,
    /// Scalars and function calls.
    leaves: Vec<Node>,
}

impl Checks {
    pub(super) fn add_copy(
        &mut self,
        session: &mut Session,
        resource: ResourceId,
        copy: CopiedStruct,
    ) {
        session.want(copy.origin.target, Want::Value);
        self.copies.push((resource, copy));
    }

    pub(super) fn add_copied_mount(
        &mut self,
        session: &mut Session,
        mount: Node,
        copy: CopiedStruct,
    ) {
        session.want(copy.origin.target, Want::Value);
        self.copied_mounts.push((mount, copy));
    }

    pub(super) fn add_meta_fields_of(&mut self, session: &Session, node: Node) {
        let fields = ["$depends_on", "$lifecycle", "$import"]
            .into_iter()
            .filter_map(|name| nodes::field(session, node, name));
        self.meta_fields.extend(fields.map(|field| (node, field)));
    }

    pub(super) fn add_leaf(&mut self, session: &mut Session, node: Node) {
        session.want(node, Want::Final);
        self.leaves.push(node);
    }

    /// A copied resource would silently create a second object. Resources that the copy adds are
    /// fine.
    pub(super) fn copied_resources(
        &mut self,
        evaluator: &RootEvaluator,
        registry: &Registry,
    ) -> Vec<Diagnostic> {
        let session = &evaluator.session;
        let (mut refused, mut reported, mut errors) = (Set::default(), Set::default(), Vec::new());
        for (id, copy) in std::mem::take(&mut self.copies) {
            let resource = registry.resource(id);
            if resource.outer.is_some_and(|outer| refused.contains(&outer)) {
                continue;
            }
            if let Some(HostKind::Body(_)) = copy.kind_of_original(session, resource.node) {
                refused.insert(id);
                errors.extend(
                    reported
                        .insert(copy.node)
                        .then(|| copy_error(session, copy)),
                );
            }
        }
        for (mount, copy) in std::mem::take(&mut self.copied_mounts) {
            if copy.kind_of_original(session, mount) == Some(HostKind::Module)
                && reported.insert(copy.node)
            {
                errors.push(copy_error(session, copy));
            }
        }
        errors
    }

    /// A resource's meta field would have no effect on a group.
    pub(super) fn misplaced_meta_fields(
        &mut self,
        evaluator: &RootEvaluator,
        registry: &Registry,
    ) -> Vec<Diagnostic> {
        let session = &evaluator.session;
        let (mut reported, mut errors) = (Set::default(), Vec::new());
        for (group, field) in std::mem::take(&mut self.meta_fields) {
            let (address, below) = (
                evaluator.address(group),
                registry.resources_below(evaluator, group),
            );
            let owns_resources = below.iter().any(|resource| {
                address
                    .as_ref()
                    .is_none_or(|group| group.contains(resource))
            });
            if owns_resources && reported.insert(field) {
                let name = session.label_name(session.label(field));
                let summary = format!(
                    "{} is only valid on a resource, but this is a group of resources",
                    session.path(field)
                );
                let help = format!(
                    "set {name} on each resource; the only meta field that a group supports is \
                     $from"
                );
                errors.push(
                    Diagnostic::error("specification.meta", summary)
                        .at_known(evaluator.span(field))
                        .with_help(help),
                );
            }
        }
        errors
    }

    /// Plain values may be incomplete, but must not be errors.
    pub(super) fn failed_leaves(&mut self, evaluator: &RootEvaluator) -> Vec<Diagnostic> {
        let session = &evaluator.session;
        let has_failed = |node: &Node| match HostKind::of(session, *node) {
            Some(_) => matches!(
                Readiness::of(session, *node),
                Readiness::Failed { is_final: true }
            ),
            None => nodes::is_final_error(session, *node),
        };
        std::mem::take(&mut self.leaves)
            .into_iter()
            .filter(has_failed)
            .flat_map(|node| evaluator.errors(node))
            .collect()
    }
}

/// A bundle whose `@embed` is missing or has no effect would be empty, and a plan would delete its
/// objects.
pub(super) fn bundle_without_files(evaluator: &RootEvaluator, node: Node) -> Option<Diagnostic> {
    let session = &evaluator.session;
    let attributes = session.attributes(node);
    let has = |mark: &str| attributes.iter().any(|attribute| attribute == mark);
    (has(BUNDLE_MARK) && !has(EMBEDDED_MARK)).then(|| {
        let help = "add @embed(file=NAME,type=kubernetes) to the field, and start its file with \
                    @extern(embed)";
        Diagnostic::error(
            "specification.bundle",
            format!("the bundle {} has no files", session.path(node)),
        )
        .at_known(evaluator.span(node))
        .with_help(help)
    })
}

fn copy_error(session: &Session, CopiedStruct { node, origin }: CopiedStruct) -> Diagnostic {
    let (copy, target) = (session.path(node), session.path(origin.target));
    let summary = format!("{copy} copies {target}; make it a definition");
    let help = format!(
        "a copy would create a second object; move the body of {target} into a definition (#Name: \
         …) and use it in both places, or refer to {target} without changing it"
    );
    Diagnostic::error("specification.copy", summary)
        .with_path(copy)
        .at(origin.at, "")
        .with_help(help)
}
