//! Finds the missing inputs and invalid variants to warn about. Those that decide something also
//! reach [`IncompleteCode`](super::incomplete::Incomplete), which turns them into errors.

use pravo_cue::program::Presence;
use pravo_cue::session::{FailureId, Session, Shape};
use pravo_cue::{Map, Node, Set};
use pravo_diag::{Diagnostic, codes};

use crate::nodes;

#[derive(Default)]
pub(super) struct MissingInputs {
    /// The required fields that are absent, outside hidden fields.
    fields: Vec<Node>,
    /// All structs that the walk has entered. Some may be copies that set the absent fields.
    structs: Vec<Node>,
    is_finished: bool,
}

impl MissingInputs {
    /// Notes the required fields of a struct that are not set.
    pub(super) fn add_fields_of(&mut self, session: &Session, node: Node) {
        let absent = session.unordered_arcs(node).filter(|arc| {
            arc.presence == Presence::Required
                && arc.label.is_regular()
                && session.shape(node) == Shape::Struct { open_ended: false }
                && !session.is_unknown(node)
                && !nodes::is_hidden(session, node)
        });
        self.fields.extend(absent.map(|arc| arc.node));
        self.structs.push(node);
    }

    /// Returns the diagnostics about missing inputs and invalid variants, in source order. Later
    /// calls return nothing.
    pub(super) fn finish(&mut self, session: &mut Session) -> Vec<Diagnostic> {
        if std::mem::replace(&mut self.is_finished, true) {
            return Vec::new();
        }
        let mut found = session.invalid_variants();
        let mut declarations = Set::default();
        found.extend(session.conflicts_in_tested_values());
        for field in self.fields_left_unset(session) {
            if declarations.insert(session.span(field)) {
                found.push(session.missing_field(field));
            }
        }
        found.extend(session.required_tags().into_iter().map(|(at, name)| {
            Diagnostic::warning(
                codes::CUE_TAG,
                format!("the variable {name} has no value and no default"),
            )
            .at(at, "")
            .with_help("set the variable, or give its field a default")
        }));
        found.sort_by_key(|one| {
            one.labels
                .first()
                .map(|label| (label.span.file, label.span.start))
        });
        found
    }

    /// The absent fields, without those of a struct that is only the base of others. Timoni's
    /// `values` is such a struct: the module unifies it with the fields that it lacks.
    fn fields_left_unset(&mut self, session: &Session) -> Vec<Node> {
        let mut fields = std::mem::take(&mut self.fields);
        let structs = std::mem::take(&mut self.structs);
        if fields.is_empty() {
            return fields;
        }

        let mut copies: Map<Node, Vec<Node>> = Map::default();
        for copy in structs {
            for origin in session.origins(copy) {
                copies.entry(origin.target).or_default().push(copy);
            }
        }
        fields.retain(|field| !is_set_in_every_copy(session, *field, &copies));
        fields
    }
}

/// Whether the structs around a field have been copied, and each copy gives the field a value. A
/// default does not count, because it would hide that the field was forgotten.
fn is_set_in_every_copy(session: &Session, field: Node, copies: &Map<Node, Vec<Node>>) -> bool {
    let mut has_copy = false;
    for original in nodes::ancestors(session, field).skip(1) {
        let path = nodes::relative_path(session, original, field);
        for copy in copies.get(&original).into_iter().flatten() {
            let copied = path
                .iter()
                .try_fold(*copy, |node, label| nodes::member(session, node, *label));
            let is_set = copied.is_some_and(|copied| {
                session.scalar(copied).is_some() && session.default_choice(copied).is_none()
            });
            if !is_set {
                return false;
            }
            has_copy = true;
        }
    }
    has_copy
}

/// Whether a failure is a required field of a hidden struct with a single declaration, or a variant
/// that lacks a value. Either may be in a template that its copies complete.
pub(super) fn may_be_parameter(session: &Session, id: FailureId) -> bool {
    let field = session.failure(id).map(|failure| failure.node);
    let holder = field.and_then(|field| session.parent(field));
    session.is_completable(id)
        || field.zip(holder).is_some_and(|(field, holder)| {
            let is_absent = |arc: pravo_cue::session::FieldArc| {
                arc.node == field && arc.presence == Presence::Required
            };
            nodes::is_hidden(session, holder)
                && session.spans(holder).len() == 1
                && session.unordered_arcs(holder).any(is_absent)
        })
}
