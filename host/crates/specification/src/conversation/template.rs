//! Finds the type and the provider instance of a hosted struct, by following its references to
//! `INSTANCE.#Resource.TYPE`.

use std::sync::Arc;

use pravo_cue::session::Session;
use pravo_cue::{LabelKind, Map, Node, Set};
use pravo_diag::{Diagnostic, Span};
use pravo_model::specification::Kind;

use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind};

/// How many references are followed from a struct to its type.
const MAXIMUM_DEPTH: usize = 64;

/// A type or a function, selected from a provider instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Template {
    pub(super) instance: Node,
    pub(super) kind: HostKind,
    pub(super) is_action: bool,
    pub(super) name: Arc<str>,
}

/// A cache, since most resources share their template with many others.
#[derive(Default)]
pub(super) struct TemplateCache {
    /// Keyed by the target of a resource's only reference.
    by_origin: Map<Node, Template>,
    names: Set<Arc<str>>,
}

impl TemplateCache {
    /// The template of a resource, which must have exactly one.
    pub(super) fn of(
        &mut self,
        evaluator: &RootEvaluator,
        node: Node,
    ) -> Result<Template, Diagnostic> {
        let origin = if let [only] = nodes::origins(&evaluator.session, node)[..] {
            Some(only.target)
        } else {
            None
        };
        if let Some(cached) = origin.and_then(|origin| self.by_origin.get(&origin)) {
            return Ok(cached.clone());
        }

        let mut template = only_template(evaluator, node)?;
        match self.names.get(&template.name) {
            Some(shared) => template.name = Arc::clone(shared),
            None => _ = self.names.insert(Arc::clone(&template.name)),
        }
        if let Some(origin) = origin {
            self.by_origin.insert(origin, template.clone());
        }
        Ok(template)
    }
}

/// The distinct templates that a node's references lead to, each with the position of the
/// reference.
///
/// A template is a type or a function that is selected from a provider instance, such as
/// `$aws.#Resource.aws_vpc`. Other references, such as those to definitions, are followed until
/// they reach one. A valid resource has exactly one template.
pub(super) fn templates(session: &Session, node: Node) -> Vec<(Template, Span)> {
    let mut found: Vec<(Template, Span)> = Vec::new();
    let mut seen = vec![node];
    let mut stack = vec![(node, 0)];
    while let Some((node, depth)) = stack.pop() {
        for origin in nodes::origins(session, node) {
            let selected = as_templates(session, origin.target);
            if selected.is_empty() && depth < MAXIMUM_DEPTH && !seen.contains(&origin.target) {
                seen.push(origin.target);
                stack.push((origin.target, depth + 1));
            }
            for template in selected {
                if found.iter().all(|(other, _)| *other != template) {
                    found.push((template, origin.at));
                }
            }
        }
    }
    found
}

/// The types that a node denotes, if its parent is a struct of types or a short name for one:
/// `let R = $aws.#Resource`.
fn as_templates(session: &Session, node: Node) -> Vec<Template> {
    let Some(parent) = session.parent(node) else {
        return Vec::new();
    };
    match as_template(session, parent, node) {
        Some(template) => vec![template],
        None => session
            .origins(parent)
            .into_iter()
            .filter_map(|origin| as_template(session, origin.target, node))
            .collect(),
    }
}

/// If `definition` is a struct such as `#Resource` in a provider instance, returns the type in it
/// that has the name of `node`.
fn as_template(session: &Session, definition: Node, node: Node) -> Option<Template> {
    let name = |node, kind| {
        Some(session.label(node))
            .filter(|label| label.kind() == kind)
            .map(|label| session.label_name(label))
    };
    let (kind, is_action) = match name(definition, LabelKind::Definition)?.as_str() {
        "#Resource" => (HostKind::Body(Kind::Resource), false),
        "#Data" => (HostKind::Body(Kind::Data), false),
        "#Ephemeral" => (HostKind::Body(Kind::Ephemeral), false),
        "#Action" => (HostKind::Body(Kind::Ephemeral), true),
        "#Function" => (HostKind::Function, false),
        _ => return None,
    };

    let holder = session.parent(definition)?;
    // A `let` or an operand is a copy of the instance.
    let instance = if session.is_binding(holder) {
        session.owner(holder).unwrap_or(holder)
    } else {
        holder
    };
    let name = name(node, LabelKind::Regular)?.into();
    (HostKind::of(session, instance) == Some(HostKind::Provider)).then_some(Template {
        instance,
        kind,
        is_action,
        name,
    })
}

/// The template that a resource selects. Fails if it selects none or several, or if its provider
/// instance is itself only a template.
fn only_template(evaluator: &RootEvaluator, node: Node) -> Result<Template, Diagnostic> {
    let session = &evaluator.session;
    let error = |what: &str| {
        Diagnostic::error(
            "specification.type",
            format!("{} {what}", session.path(node)),
        )
        .with_path(session.path(node))
    };

    match templates(session, node).as_slice() {
        [] => {
            let help = "select the type from an instance: $random: rnd.#Provider, then \
                        $random.#Resource.random_pet";
            Err(error("does not select its type from a provider instance")
                .at_known(evaluator.span(node))
                .with_help(help))
        }
        [(only, at)] if session.is_template(only.instance) => {
            let what = format!(
                "selects its type from {}, which is a template, not a provider instance",
                session.path(only.instance)
            );
            Err(error(&what).at(*at, "").with_help(
                "declare an instance in a regular field, such as $random: rnd.#Provider, and \
                 select the type from it",
            ))
        }
        [(only, _)] => Ok(only.clone()),
        [(first, first_at), (second, second_at), ..] => {
            let what = if (first.kind, &first.name) == (second.kind, &second.name) {
                format!(
                    "has two provider instances, {} and {}",
                    session.path(first.instance),
                    session.path(second.instance)
                )
            } else {
                format!("has two types, {} and {}", first.name, second.name)
            };
            Err(error(&what)
                .at(*second_at, "")
                .at(*first_at, "the other")
                .with_help(
                    "a resource has exactly one type and one provider instance; declare two \
                     resources instead",
                ))
        }
    }
}
