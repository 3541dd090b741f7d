//! Checks imports. An object that is imported at two addresses would be managed twice.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::InstanceId;

use crate::bodies::Body;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::NodeOutcome;
use crate::plan::graph::report::PlanReport;
use crate::providers::calls::ImportKey;
use crate::providers::instances::ProviderInstances;
use crate::providers::subject::Subject;

/// An `$import` of the specification.
pub(crate) struct DeclaredImport {
    address: Address,
    type_name: Arc<str>,
    instance: InstanceId,
    id: String,
    /// A type that generates a secret may use that secret as its import id.
    may_be_secret: bool,
    span: Span,
}

impl DeclaredImport {
    /// The import that `body` asks for, if there is one.
    pub(crate) fn of(body: &Body, subject: &Subject) -> Option<Self> {
        let id = ImportKey::of(&body.meta)?.text();
        let may_be_secret = subject
            .shape()
            .attributes()
            .any(|(_, attribute)| attribute.sensitive && attribute.computed);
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

/// Warns about objects that more than one address imports, even if an earlier run did the import.
pub(crate) fn warn_of_duplicates(
    mut imports: Vec<DeclaredImport>,
    instances: &ProviderInstances,
    report: &mut PlanReport,
) {
    imports.sort_by(|a, b| a.address.cmp(&b.address));
    let mut adopted: HashMap<(&str, &str), Vec<&DeclaredImport>> = HashMap::new();
    for import in &imports {
        let same = adopted.entry((&import.type_name, &import.id)).or_default();
        match same
            .iter()
            .find(|other| are_alike(instances, other.instance, import.instance))
        {
            Some(first) => {
                let object = if import.may_be_secret {
                    "an object".to_owned()
                } else {
                    format!("{:?}", import.id)
                };
                let text = format!(
                    "{}: $import imports {object}, and so does {}",
                    import.address, first.address
                );
                let help = "an object can have only one address: remove one of the two, or make \
                            it an alias of the other";
                report.warnings.push(
                    Diagnostic::warning("import.twice", text)
                        .at(import.span, "")
                        .with_help(help),
                );
            }
            None => same.push(import),
        }
    }
}

/// Turns every planned change into a no-op, since `pravo import` imports an object and does nothing
/// else. The record gets no fingerprint, so the next run plans whatever its configuration requires.
pub(crate) fn only_adopt(graph: &mut PlanGraph) {
    for id in graph.ids() {
        let node = graph.node_mut(id);
        let Some(NodeOutcome::Visited(visited)) = &mut node.outcome else {
            continue;
        };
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

/// Whether an id means the same object to two provider instances, because they have the same
/// configuration.
fn are_alike(instances: &ProviderInstances, one: InstanceId, other: InstanceId) -> bool {
    let identity = |id| {
        instances
            .get(id)
            .map(|provider| (&provider.binding.package, &provider.instance.config))
    };
    one == other || identity(one) == identity(other)
}
