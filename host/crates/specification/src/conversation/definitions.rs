//! Finds the errors in what the walk does not enter, such as definitions, as `cue vet` does.
//!
//! A module often takes its inputs in a definition. If one of them is misspelt or invalid, a
//! condition on it is merely false, and the resources under that condition disappear.
//!
//! This runs when everything else is final, so it cannot change a result or the order of fields. It
//! asks the engine nothing, and stays out of the code that pravo generates from schemas.

use pravo_cue::program::Presence;
use pravo_cue::session::{Answer, FieldArc, Marks, Session, Want};
use pravo_cue::{Node, QuestionId, Set};
use pravo_diag::Diagnostic;

use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind};
use crate::settings::SETTINGS;

/// The values that the walk has noted, to be checked once it has ended.
#[derive(Default)]
pub(super) struct DefinitionCheck {
    /// The values that the walk has met but not entered.
    skipped: Vec<Node>,
    /// Resources, provider instances, modules and function calls. They are evaluated together with
    /// the definitions in them, but only the errors of their other fields are reported.
    hosted: Vec<Node>,
}

impl DefinitionCheck {
    /// Notes the fields of a plain struct that the walk leaves out: its definitions, and the root's
    /// settings.
    pub(super) fn add_fields_of(&mut self, session: &Session, node: Node) {
        let skipped = set_fields(session, node).filter(|arc| arc.label.is_definition());
        self.skipped.extend(skipped.map(|arc| arc.node));
        if node == session.root() {
            self.skipped.extend(nodes::field(session, node, SETTINGS));
        }
    }

    /// Notes the target of an alias if it is in another package, since the walk covers only the
    /// root package.
    pub(super) fn add_alias_of(&mut self, session: &Session, target: Node) {
        if !nodes::is_within(session, target, session.root()) {
            self.skipped.push(target);
        }
    }

    /// Notes a value whose fields the walk has no use for, such as a string with definitions.
    pub(super) fn add_skipped(&mut self, node: Node) {
        self.skipped.push(node);
    }

    pub(super) fn add_hosted(&mut self, node: Node) {
        self.hosted.push(node);
    }

    /// Evaluates what was noted, and returns its errors. What is only incomplete is no error.
    pub(super) fn errors(self, evaluator: &mut RootEvaluator) -> Vec<Diagnostic> {
        let session = &evaluator.session;
        let mut failed: Vec<Node> = self
            .hosted
            .into_iter()
            .flat_map(|node| session.errors(node))
            .filter(|(node, code)| code.is_final() && session.is_template(*node))
            .map(|(node, _)| node)
            .collect();

        let mut seen = Set::default();
        let mut level = self.skipped;
        while !level.is_empty() {
            level.retain(|node| !is_generated(evaluator, *node) && seen.insert(*node));
            if let Err(errors) = evaluate(evaluator, &level) {
                return errors;
            }

            let session = &evaluator.session;
            let mut next = Vec::new();
            for node in level {
                if nodes::is_final_error(session, node) {
                    failed.push(node);
                } else {
                    add_parts(session, node, &mut next);
                }
            }
            level = next;
        }

        // A mistake in a definition shows again in each of its uses.
        let mut reported = Set::default();
        let errors = failed.into_iter().flat_map(|node| evaluator.errors(node));
        errors
            .filter(|error| {
                let spans: Vec<_> = error.labels.iter().map(|label| label.span).collect();
                spans.is_empty() || reported.insert(spans)
            })
            .collect()
    }
}

/// Whether a value comes from generated packages alone. Embedded data has no spans at all.
fn is_generated(evaluator: &RootEvaluator, node: Node) -> bool {
    let spans = evaluator.session.spans(node);
    !spans.is_empty() && spans.iter().all(|span| !evaluator.is_written(*span))
}

/// The fields of a struct that are set. Like `cue`, this ignores the constraints of optional and
/// required fields that are not set.
fn set_fields(session: &Session, node: Node) -> impl Iterator<Item = FieldArc> {
    let fields = session.unordered_arcs(node);
    fields.filter(|arc| arc.presence == Presence::Member)
}

/// Adds what is left to check of a value that has no error itself.
fn add_parts(session: &Session, node: Node, parts: &mut Vec<Node>) {
    // The errors of a resource are reported with its body, and only if the command needs it.
    if HostKind::of(session, node).is_some() && !session.is_template(node) {
        return;
    }

    // A mere reference has the errors of its target. Schemas refer to the same definitions again
    // and again, so checking each copy could take exponential time.
    let origin = session.origins(node).into_iter().next();
    match origin {
        Some(origin) if origin.bare && origin.target != node => parts.push(origin.target),
        _ => parts.extend(set_fields(session, node).map(|arc| arc.node)),
    }
}

/// Evaluates some values, without their fields. An attribute that nothing else has read is unknown.
fn evaluate(evaluator: &mut RootEvaluator, values: &[Node]) -> Result<(), Vec<Diagnostic>> {
    let session = &mut evaluator.session;
    for &node in values {
        session.want(node, Want::Value);
    }

    let mut answered = session.raised();
    while session.run().is_ok() && answered < session.raised() {
        let raised = session.raised();
        for question in (answered..raised).map(QuestionId) {
            session.answer(question, Answer::Unknown, Marks::default());
        }
        answered = raised;
    }

    // Nothing acts on these values, so it does not matter what they have read, or in which order.
    session.take_changed();
    session.take_watched_reads();

    // This reports a limit that was exceeded.
    evaluator.run()
}
