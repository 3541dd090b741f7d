//! Checks that the walk postpones until more has been evaluated.

use pravo_cue::session::{Session, Want};
use pravo_cue::{Kinds, Node, Set};
use pravo_diag::{Diagnostic, nearest};

use super::registry::Registry;
use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind, Readiness};
use crate::package::{BUNDLE_MARK, EMBEDDED_MARK};

#[derive(Default)]
pub(super) struct PostponedChecks {
    /// Plain structs, each with a field that only a resource should have.
    meta_fields: Vec<(Node, Node)>,
    misspelt: Vec<MisspeltField>,
    /// Scalars and function calls.
    leaves: Vec<Node>,
    /// Structs and lists that do not satisfy a validator, although none of their code was skipped.
    unsatisfied: Vec<Node>,
}

/// A field of a plain struct whose name is almost that of a meta field.
struct MisspeltField {
    group: Node,
    field: Node,
    /// The name of the meta field.
    meant: &'static str,
}

impl PostponedChecks {
    /// Notes the fields of a plain struct that only a resource should have.
    pub(super) fn add_meta_fields_of(&mut self, session: &Session, node: Node) {
        let fields = ["$lifecycle", "$import"]
            .into_iter()
            .chain((node == session.root()).then_some(crate::meta::DEPENDS_ON))
            .filter_map(|name| nodes::field(session, node, name));
        self.meta_fields.extend(fields.map(|field| (node, field)));
    }

    /// Notes a field of a plain struct, in case it is meant for a group.
    pub(super) fn add_field(&mut self, group: Node, name: &str, field: Node) {
        const OF_GROUPS: [&str; 2] = ["$from", crate::meta::DEPENDS_ON];
        if name.starts_with('$') && !OF_GROUPS.contains(&name) {
            self.misspelt
                .extend(nearest(name, OF_GROUPS).map(|meant| MisspeltField {
                    group,
                    field,
                    meant,
                }));
        }
    }

    /// Warns about the noted fields whose names are almost `$from` or `$depends_on`. Only strings
    /// and lists in a group of resources count, since a struct such as the provider instance
    /// `$prom` is not meant as a meta field.
    pub(super) fn misspelt_meta_fields(
        &mut self,
        evaluator: &RootEvaluator,
        registry: &Registry,
    ) -> Vec<Diagnostic> {
        let session = &evaluator.session;
        let mut reported = Set::default();
        let mut warnings = Vec::new();
        for MisspeltField {
            group,
            field,
            meant,
        } in std::mem::take(&mut self.misspelt)
        {
            let is_meant = (Kinds::STRING | Kinds::LIST).contains(session.kinds(field))
                && !registry.resources_below(evaluator, group).is_empty()
                && reported.insert(evaluator.span(field));
            if !is_meant {
                continue;
            }

            let summary = format!(
                "{} is an ordinary field and has no effect",
                session.path(field)
            );
            warnings.push(
                Diagnostic::warning("specification.habit", summary)
                    .at_known(evaluator.span(field))
                    .with_help(format!("did you mean \"{meant}\"?")),
            );
        }
        warnings
    }

    /// Has a scalar or a function call evaluated, and notes it for [`Self::failed_leaves`].
    pub(super) fn add_leaf(&mut self, session: &mut Session, node: Node) {
        session.want(node, Want::Final);
        self.leaves.push(node);
    }

    pub(super) fn add_unsatisfied(&mut self, node: Node) {
        self.unsatisfied.push(node);
    }

    /// The errors of the groups of resources that do not satisfy a validator. A validator such as
    /// `struct.MinFields` may be meant to keep a group from being emptied.
    pub(super) fn unsatisfied_groups(
        &self,
        evaluator: &RootEvaluator,
        registry: &Registry,
    ) -> Vec<Diagnostic> {
        let groups = self
            .unsatisfied
            .iter()
            .filter(|node| !registry.resources_below(evaluator, **node).is_empty());
        groups.flat_map(|node| evaluator.errors(*node)).collect()
    }

    /// The errors for meta fields such as `$lifecycle` on a group, where they would have no effect.
    pub(super) fn misplaced_meta_fields(
        &mut self,
        evaluator: &RootEvaluator,
        registry: &Registry,
    ) -> Vec<Diagnostic> {
        let session = &evaluator.session;
        let mut reported = Set::default();
        let mut errors = Vec::new();
        for (group, field) in std::mem::take(&mut self.meta_fields) {
            let address = evaluator.address(group);
            let below = registry.resources_below(evaluator, group);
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
                    "set {name} on each resource; a group supports only $from and $depends_on"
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

    /// The errors of the noted scalars and function calls. Being incomplete is not an error for
    /// them.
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

/// The error for a function call that has a `$depends_on`. CUE itself lets every struct have that
/// field, because any struct may be a group.
pub(super) fn depends_on_of_call(evaluator: &RootEvaluator, call: Node) -> Option<Diagnostic> {
    let field = nodes::field(&evaluator.session, call, crate::meta::DEPENDS_ON)?;
    let summary = format!(
        "{}: field not allowed: a function depends only on its arguments",
        evaluator.session.path(field)
    );
    Some(Diagnostic::error("specification.meta", summary).at_known(evaluator.span(field)))
}

/// The error for a bundle without an `@embed`. It would be empty, and a plan would delete its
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
