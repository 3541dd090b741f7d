//! Evaluates the top-level fields that are needed before any provider can be asked.

use pravo_cue::session::{Place, Session, Want};
use pravo_diag::{Diagnostic, codes};
use pravo_model::Path;

use super::PUBLISH;
use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind};
use crate::tree::Tree;

/// The value of a field, if the root has it.
///
/// No provider can answer yet, so the evaluator is told to assume that the loops and conditions
/// which still wait will not change the field. Fails if skipped code or code that needs a provider
/// might declare it, since a setting must never be silently missed.
pub(super) fn root_field(
    evaluator: &mut RootEvaluator,
    name: &str,
) -> Result<Option<Tree>, Vec<Diagnostic>> {
    let session = &mut evaluator.session;
    let root = nodes::resolve_default(session, session.root());
    let label = session.regular_label(name);
    while evaluator.session.break_cycles_through(root, Some(label)) {
        evaluator.run()?;
    }
    let session = &mut evaluator.session;
    let gaps = session
        .gaps(root)
        .into_iter()
        .filter(|gap| gap.place == Place::Field(label));
    let failures = gaps.flat_map(|gap| session.failures(gap.asks));
    let mut errors: Vec<_> = failures
        .filter_map(|id| Some(session.failure(id)?.error))
        .collect();
    errors.extend(set_too_late(evaluator, name));

    let mut tree = None;
    if let Some(node) = evaluator.session.field(root, label) {
        evaluator.evaluate([node], Want::Final)?;
        while evaluator.session.break_cycles_through(node, None) {
            evaluator.run()?;
        }
        errors.extend(evaluator.errors(node));
        let value = tree.insert(Tree::answered(&evaluator.session, node));
        value.visit(&mut Path::root(), &mut |_, part| {
            if errors.is_empty() && !nodes::failures(&evaluator.session, part.node).is_empty() {
                errors = evaluator.errors(part.node);
            }
        });
    }
    if errors.is_empty() {
        Ok(tree)
    } else {
        Err(errors)
    }
}

/// The error for a field in a condition or a loop that needs a provider. An unknown tag is allowed,
/// because the settings are then not used.
fn set_too_late(evaluator: &mut RootEvaluator, name: &str) -> Option<Diagnostic> {
    let label = evaluator.session.regular_label(name);
    let session = &evaluator.session;
    let pending = session.pending_declarations(session.root(), label);
    pending.into_iter().find_map(|(at, questions)| {
        let question = questions.into_iter().find(|question| {
            let owner = nodes::question_owner(session, *question);
            owner.and_then(|owner| HostKind::of(session, owner)) != Some(HostKind::Unknown)
        })?;
        let summary = format!(
            "{name} is needed before any provider runs, but it depends on {}",
            evaluator.describe_question(question)
        );
        let error = Diagnostic::error(codes::SPECIFICATION_SETTINGS, summary).at(at, "");
        Some(error.with_help("decide this with a variable or an embedded file instead"))
    })
}

/// Whether the root has `$publish`, or may get it from code that has not been evaluated.
pub(super) fn may_publish(session: &mut Session) -> bool {
    let root = nodes::resolve_default(session, session.root());
    let label = session.regular_label(PUBLISH);
    session.field(root, label).is_some()
        || !session.pending_declarations(root, label).is_empty()
        || session
            .gaps(root)
            .iter()
            .any(|gap| gap.place == Place::Field(label))
}
