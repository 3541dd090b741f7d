//! Imports: an object that is adopted at two addresses would be managed twice.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::{Body, InstanceId};

use super::graph::Graph;
use super::node::NodeOutcome;
use super::report::Report;
use crate::providers::calls::ImportKey;
use crate::providers::instances::Instances;
use crate::providers::subject::Subject;

/// An `$import` of the specification.
pub(super) struct Import {
    address: Address,
    type_name: Arc<str>,
    instance: InstanceId,
    id: String,
    /// A type that generates a secret may be imported by it.
    may_be_secret: bool,
    span: Span,
}

impl Import {
    pub(super) fn of(body: &Body, subject: &Subject) -> Option<Self> {
        let id = ImportKey::of(&body.meta)?.text();
        let may_be_secret = subject.shape().attributes().any(|(_, attribute)| attribute.sensitive && attribute.computed);
        Some(Self {
            address: body.address.clone(),
            type_name: Arc::clone(&body.type_name),
            instance: body.instance,
            may_be_secret,
            id,
            span: body.span,
        })
    }
}

/// Warns of objects that more than one address adopts, also where they did so in an earlier run.
pub(super) fn warn_of_duplicates(mut imports: Vec<Import>, instances: &Instances, report: &mut Report) {
    imports.sort_by(|a, b| a.address.cmp(&b.address));
    let mut adopted: HashMap<(&str, &str), Vec<&Import>> = HashMap::new();
    for import in &imports {
        let same = adopted.entry((&import.type_name, &import.id)).or_default();
        match same.iter().find(|other| are_alike(instances, other.instance, import.instance)) {
            Some(first) => {
                let object = if import.may_be_secret { "an object".to_owned() } else { format!("{:?}", import.id) };
                let text = format!("{}: $import adopts {object}, and so does {}", import.address, first.address);
                let help = "one object has one address: remove one of the two, or let it be another name of the other";
                report.warnings.push(Diagnostic::warning("import.twice", text).at(import.span, "").with_help(help));
            }
            None => same.push(import),
        }
    }
}

/// `pravo import` adopts an object and does nothing else: what its configuration asks for is planned by the next run, which finds no
/// fingerprint.
pub(super) fn only_adopt(graph: &mut Graph) {
    for id in graph.ids() {
        let node = graph.node_mut(id);
        let Some(NodeOutcome::Visited(visited)) = &mut node.outcome else { continue };
        if visited.action == Action::NoOp {
            continue;
        }
        visited.action = Action::NoOp;
        visited.after.clone_from(&visited.before);
        node.fingerprint = None;
        if visited.import.is_none() {
            node.head_changed = false;
        }
    }
}

/// Whether an id means the same object to two provider instances: they are configured alike.
fn are_alike(instances: &Instances, one: InstanceId, other: InstanceId) -> bool {
    let identity = |id| instances.get(id).map(|provider| (&provider.binding.package, &provider.instance.config));
    one == other || identity(one) == identity(other)
}
