//! One pass over a value that collects its marks, what it was computed from, and its defects.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use pravo_cue::session::{FailureId, NodeSet, QuestionSet, Session};
use pravo_cue::{Node, Set};
use pravo_diag::{Diagnostic, codes};
use pravo_model::Path;
use pravo_model::schema::Block;

use crate::cycle;
use crate::evaluator::RootEvaluator;
use crate::names::qualified;
use crate::nodes::{self, HostKind};
use crate::schema::path::SchemaPath;
use crate::tree::{Data, Defect, Field, Tree};

/// What a pass over a value has found.
#[derive(Default)]
pub(super) struct ValueScan {
    /// The hosted structs that were read.
    pub(super) owners: Vec<NodeSet>,
    /// The questions whose answers were read.
    pub(super) questions: Vec<QuestionSet>,
    /// The outermost sensitive values.
    pub(super) sensitive: Vec<(Path, Node)>,
    /// The outermost ephemeral values.
    pub(super) ephemeral: Vec<(Path, Node)>,
    /// The incomplete code that makes values unknown.
    pub(super) failures: Vec<FailureId>,
    pub(super) defects: Vec<(Path, Node, Defect)>,
}

impl ValueScan {
    pub(super) fn of(session: &Session, tree: &Tree) -> Self {
        let mut scan = Self::default();
        tree.visit(&mut Path::root(), &mut |path, tree| {
            scan.add(session, path, tree)
        });
        scan
    }

    pub(super) fn of_fields(session: &Session, fields: &[Field]) -> Self {
        let mut scan = Self::default();
        for (name, field) in fields {
            field.visit(&mut Path::attribute(name.clone()), &mut |path, tree| {
                scan.add(session, path, tree)
            });
        }
        scan
    }

    /// What a node itself has read, without its fields.
    pub(super) fn of_node(session: &Session, node: Node) -> Self {
        let mut scan = Self::default();
        scan.add_reads(session, node);
        scan
    }

    /// Adds the hosted structs and the answers that a node has read.
    pub(super) fn add_reads(&mut self, session: &Session, node: Node) {
        let trace = session.trace(node);
        push_new(&mut self.owners, trace.owners);
        push_new(&mut self.questions, trace.asks);
        push_new(&mut self.questions, trace.guards);
    }

    fn add(&mut self, session: &Session, path: &Path, tree: &Tree) {
        self.add_reads(session, tree.node);
        let marks = tree.marks(session);
        for (is_marked, paths) in [
            (marks.sensitive, &mut self.sensitive),
            (marks.ephemeral, &mut self.ephemeral),
        ] {
            // The visit is depth-first, so a marked ancestor can only be the last entry.
            if is_marked && !paths.last().is_some_and(|(last, _)| last.contains(path)) {
                paths.push((path.clone(), tree.node));
            }
        }
        if tree.is_unknown() {
            self.failures.extend(nodes::failures(session, tree.node));
        }
        if let Data::Invalid(defect) = tree.data {
            self.defects.push((path.clone(), tree.node, defect));
        }
    }

    /// The errors for the defects. `owner` is the scanned value, and `name` is what to call it.
    pub(super) fn errors(
        &self,
        evaluator: &RootEvaluator,
        owner: Node,
        name: impl Display,
    ) -> Vec<Diagnostic> {
        self.defects
            .iter()
            .flat_map(|(path, node, defect)| {
                let path = nodes::without_secret_keys(&evaluator.session, owner, path);
                explain(evaluator, &qualified(&name, &path), *node, *defect)
            })
            .collect()
    }
}

/// Converts marked paths to paths in the provider's value.
pub(super) fn schema_paths(block: &Block, marked: &[(Path, Node)]) -> Vec<Path> {
    marked
        .iter()
        .map(|(path, _)| SchemaPath::resolve(block, path).path)
        .collect()
}

/// Appends a set unless it is empty or repeats the last one. Neighbouring values mostly have the
/// same trace.
fn push_new<T: PartialEq + Default>(sets: &mut Vec<T>, set: T) {
    if set != T::default() && sets.last() != Some(&set) {
        sets.push(set);
    }
}

/// The errors for one defect in the value at `path`.
fn explain(evaluator: &RootEvaluator, path: &str, node: Node, defect: Defect) -> Vec<Diagnostic> {
    let (what, help) = match defect {
        Defect::Error => return evaluator.errors(node),
        Defect::Missing => (
            "the attribute is required, but is not set".to_owned(),
            "give it a value",
        ),
        Defect::Incomplete(kinds) => {
            let causes = reference_cycle(evaluator, node)
                .map_or_else(|| evaluator.errors(node), |cycle| vec![cycle]);
            if !causes.is_empty() {
                return causes;
            }
            (
                format!("the value is not concrete: {kinds}"),
                "give it a value, or omit the field",
            )
        }
    };
    let error = Diagnostic::error(codes::SPECIFICATION_VALUE, format!("{path}: {what}"))
        .with_path(path)
        .with_help(help)
        .at_known(evaluator.span(node));
    vec![evaluator.session.explain_defaults(node, error)]
}

/// The error for resources whose attributes only refer to each other: `a: x: b.x` and `b: x: a.x`.
///
/// It follows the references from `node`, and adds an edge whenever one leads into a resource.
/// Returns `None` if `node` is in no resource, or if those edges form no cycle.
fn reference_cycle(evaluator: &RootEvaluator, node: Node) -> Option<Diagnostic> {
    let session = &evaluator.session;
    let resource_of = |node| {
        nodes::ancestors(session, node)
            .find(|node| matches!(HostKind::of(session, *node), Some(HostKind::Body(_))))
    };
    let mut edges: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut resources = BTreeMap::new();
    let mut seen = Set::from_iter([node]);
    let mut stack = vec![(node, resource_of(node)?)];
    while let Some((node, reader)) = stack.pop() {
        for origin in nodes::walked_origins(session, node) {
            let owner = resource_of(origin.target);
            if let Some(owner) = owner {
                resources.insert(session.path(owner), owner);
                edges
                    .entry(session.path(reader))
                    .or_default()
                    .insert(session.path(owner));
            }
            if seen.insert(origin.target) {
                stack.push((origin.target, owner.unwrap_or(reader)));
            }
        }
    }
    Some(cycle::diagnostic(&cycle::find(&edges)?, |name| {
        evaluator.span(*resources.get(*name)?)
    }))
}
