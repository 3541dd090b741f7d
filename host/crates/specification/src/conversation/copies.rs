//! Resources that appear a second time, in a struct that refers to them or to their group.
//!
//! If that reference is passed whole, as in `app: #App & {key: main}`, the resource is an alias.
//! The definition may constrain it, but must not change it. Any other copy would silently create a
//! second object, and is refused.

use std::sync::Arc;

use pravo_cue::session::{Origin, QuestionSet, Session, Shape, Want};
use pravo_cue::{Node, Set};
use pravo_diag::Diagnostic;
use pravo_model::{Path, PathStep, Value};

use super::context::Context;
use crate::evaluator::RootEvaluator;
use crate::meta::DEPENDS_ON;
use crate::names::qualified;
use crate::nodes::{self, HostKind, Readiness};
use crate::tree::{Data, Defect, Tree};

/// A struct that is unified from a walked struct and something else.
#[derive(Clone, Copy)]
struct CopiedStruct {
    node: Node,
    origin: Origin,
}

impl CopiedStruct {
    /// Given a `node` at or below the copy, finds the resource or module at the same path in the
    /// original struct.
    fn original(self, evaluator: &mut RootEvaluator, node: Node) -> Option<Node> {
        let mut path = nodes::relative_path(&evaluator.session, self.node, node).into_iter();
        let mut original = self.origin.target;
        loop {
            if evaluator.session.shape(original) == Shape::Waiting {
                // The next run reports an exceeded limit.
                evaluator.evaluate([original], Want::Value).ok()?;
            }
            let Some(label) = path.next() else { break };
            original = nodes::member(&evaluator.session, original, label)?;
        }
        let original = nodes::resolve_default(&evaluator.session, original);
        let is_hosted = matches!(
            HostKind::of(&evaluator.session, original),
            Some(HostKind::Body(_) | HostKind::Module)
        );
        (is_hosted && original != node).then_some(original)
    }
}

/// The copies that a node is in, innermost first.
#[derive(Clone, Default)]
pub(super) struct EnclosingCopies(Arc<[CopiedStruct]>);

impl EnclosingCopies {
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// These copies, plus `node` itself for each struct that it copies.
    pub(super) fn with(&self, session: &Session, node: Node) -> Self {
        let own = nodes::passed_origins(session, node).map(|origin| CopiedStruct { node, origin });
        Self(
            own.chain(self.0.iter().copied().filter(|copy| copy.node != node))
                .collect(),
        )
    }
}

/// A resource in a struct that was passed whole.
struct PassedResource {
    node: Node,
    original: Node,
    through: CopiedStruct,
    /// The resources that the other copies around `node` have at the same path.
    others: Vec<(Node, CopiedStruct)>,
    /// Whether the copy may have constraints of its own, and so must be compared with the original.
    is_constrained: bool,
}

#[derive(Default)]
pub(super) struct CopyTracker {
    passed: Vec<PassedResource>,
    /// The resources that a struct has although the one that was passed to it does not.
    added: Vec<(Node, CopiedStruct)>,
    reported: Set<Node>,
}

impl CopyTracker {
    /// Whether a resource or module is declared at this node. If not, the node is registered as an
    /// alias or reported.
    ///
    /// `around` are the structs around `node` that were unified from other structs. If one of those
    /// others has a resource at the same path, `node` is a second appearance of that resource.
    /// Whether an alias has really left its original unchanged is checked later, by
    /// [`Self::errors`].
    pub(super) fn is_original(
        &mut self,
        cx: &mut Context,
        node: Node,
        around: &EnclosingCopies,
    ) -> bool {
        let mut others: Vec<_> = around
            .0
            .iter()
            .filter_map(|copy| Some((copy.original(&mut cx.evaluator, node)?, *copy)))
            .collect();
        let Some(&(_, first)) = others.first() else {
            self.added.extend(
                around
                    .0
                    .iter()
                    .filter(|copy| copy.origin.bare)
                    .map(|copy| (node, *copy)),
            );
            return true;
        };

        // Only a bare reference makes an alias. Any other copy would create a second object.
        let session = &mut cx.evaluator.session;
        let Some(index) = others.iter().position(|(_, copy)| copy.origin.bare) else {
            if self.reported.insert(first.node) {
                cx.errors.push(copy_error(session, first));
            }
            return false;
        };

        let (original, through) = others.remove(index);
        let is_top = |span: &pravo_diag::Span| {
            cx.sources
                .get(span.file)
                .and_then(|source| source.text().get(span.start as usize..span.end as usize))
                == Some("_")
        };
        let is_constrained = session
            .spans(through.node)
            .iter()
            .filter(|span| !is_top(span))
            .count()
            > 1
            || session
                .origins(through.node)
                .first()
                .is_none_or(|direct| direct.target != through.origin.target);
        if is_constrained {
            session.want(node, Want::Body);
            session.want(original, Want::Body);
        }

        cx.registry.add_alias(node, original);
        cx.groups.note_passed(through.node);
        self.passed.push(PassedResource {
            node,
            original,
            through,
            others,
            is_constrained,
        });
        false
    }

    /// Checks that what was passed is unchanged. Everything must have been evaluated.
    pub(super) fn errors(&mut self, cx: &Context) -> Vec<Diagnostic> {
        let session = &cx.evaluator.session;
        let mut errors = Vec::new();
        let passed_structs: Set<Node> = self
            .passed
            .iter()
            .map(|passed| passed.through.node)
            .collect();
        for (node, copy) in std::mem::take(&mut self.added) {
            if passed_structs.contains(&copy.node) && self.reported.insert(copy.node) {
                errors.push(changed_copy_error(
                    session,
                    copy,
                    &format!("adds the resource {}", session.path(node)),
                ));
            }
        }

        for passed in std::mem::take(&mut self.passed) {
            if !self.reported.contains(&passed.through.node) {
                let found = passed.errors(cx);
                if !found.is_empty() {
                    self.reported.insert(passed.through.node);
                }
                errors.extend(found);
            }
        }
        errors
    }
}

impl PassedResource {
    /// The errors if the passed resource is not simply an alias, because it has several originals
    /// or differs from its original.
    fn errors(&self, cx: &Context) -> Vec<Diagnostic> {
        let evaluator = &cx.evaluator;
        let session = &cx.evaluator.session;
        let end = |node| cx.registry.follow_aliases(session, node);
        if end(self.original).is_none() {
            return vec![copy_error(session, self.through)];
        }
        if let Some((_, copy)) = self
            .others
            .iter()
            .find(|(other, _)| end(*other) != end(self.original))
        {
            return vec![copy_error(session, *copy)];
        }

        if !self.is_constrained {
            return Vec::new();
        }
        if let Readiness::Failed { .. } = Readiness::of(session, self.node) {
            return evaluator.errors(self.node);
        }

        let original = Tree::configured(session, self.original).into_value();
        let mut difference = None;
        Tree::configured(session, self.node).visit(&mut Path::root(), &mut |path, part| {
            if difference.is_none()
                && let Some(verb) = describe_change(session, part, value_at(&original, path))
            {
                difference = Some((verb, path.clone(), part.node));
            }
        });

        // The trees leave out reference lists, so `$depends_on` is compared separately.
        let depends_on = session.member(self.node, DEPENDS_ON);
        let inherited = session.member(self.original, DEPENDS_ON);
        if difference.is_none()
            && inherited.is_none()
            && let Some(list) = depends_on
        {
            difference = Some(("sets", Path::attribute(DEPENDS_ON), list));
        }

        let Some((verb, path, node)) = difference else {
            return Vec::new();
        };
        let what = format!("{verb} {}", qualified(session.path(self.node), &path));
        vec![changed_copy_error(session, self.through, &what).at_known(evaluator.value_span(node))]
    }
}

/// The part of a value at a path. Every part of an unknown is unknown.
fn value_at<'v>(value: &'v Value, path: &Path) -> &'v Value {
    path.steps()
        .iter()
        .fold(value, |value, step| match (value, step) {
            (Value::Unknown, _) => value,
            (Value::List(elements), PathStep::Index(index)) => {
                elements.get(*index as usize).unwrap_or(&Value::Null)
            }
            (_, PathStep::Attribute(name)) => value.attribute(name),
            _ => &Value::Null,
        })
}

/// Compares a `part` of an alias with the same part of the original. If they differ, returns the
/// verb for the error message.
fn describe_change(session: &Session, part: &Tree, original: &Value) -> Option<&'static str> {
    match part.data {
        Data::Invalid(Defect::Missing) => Some("requires"),
        // An alias in a hidden field of a resource has the computed attributes too.
        _ if session.trace(part.node).asks != QuestionSet::default() && original.is_null() => None,
        Data::Bool(_) | Data::Number(_) | Data::String(_) | Data::Bytes(_) => {
            (!original.is_unknown() && part.clone().into_value() != *original).then_some("sets")
        }
        _ => None,
    }
}

/// The error for a definition that changes a resource that was passed to it.
fn changed_copy_error(session: &Session, copy: CopiedStruct, what: &str) -> Diagnostic {
    let name = session.path(copy.node);
    let target = session.path(copy.origin.target);
    Diagnostic::error("specification.copy", format!("{name} refers to {target}, but also {what}"))
        .with_path(name)
        .at(copy.origin.at, "")
        .with_help(format!("a definition can constrain the resources that are passed to it, but cannot change them; make the change in {target} itself"))
}

fn copy_error(session: &Session, CopiedStruct { node, origin }: CopiedStruct) -> Diagnostic {
    let copy = session.path(node);
    let target = session.path(origin.target);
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
