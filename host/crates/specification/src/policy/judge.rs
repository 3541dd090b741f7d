//! Finds the violations in a policy that has been unified with a plan.

use std::collections::HashSet;

use pravo_cue::program::Presence;
use pravo_cue::session::{Answer, FieldClass, Marks, Shape, Want};
use pravo_cue::{Kinds, LabelKind, Node, QuestionId};
use pravo_diag::{Diagnostic, FileId, Span};

use super::tags;
use super::text::UNKNOWN;
use crate::evaluator::RootEvaluator;
use crate::names::{nearest, suggestion};
use crate::nodes;

const VIOLATION: &str = "policy.violation";

/// What a policy has found.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) violations: Vec<Diagnostic>,
    /// The rules that depend on unknowns, each with the names of the fields that those come from.
    pub(super) undecided: Vec<(Diagnostic, Vec<String>)>,
}

pub(super) struct Judge<'a> {
    pub(super) evaluator: RootEvaluator,
    /// The generated file with the plan.
    pub(super) plan_file: FileId,
    /// The names that the policy refers to.
    pub(super) referenced: &'a HashSet<String>,
    /// Whether there is a resource at an address that the plan does not change.
    pub(super) exists: &'a dyn Fn(&str) -> bool,
}

impl Judge<'_> {
    /// Evaluates the policy, and visits each of its fields to collect the violations and the
    /// undecided rules.
    pub(super) fn run(mut self) -> Result<Findings, Vec<Diagnostic>> {
        self.evaluator.session.check_given_data(self.plan_file);
        evaluate_all(&mut self.evaluator)?;
        let mut found = Findings::default();
        let mut seen = HashSet::new();
        let mut stack = vec![(self.evaluator.session.root(), false)];

        while let Some((node, is_in_helper)) = stack.pop() {
            let session = &self.evaluator.session;
            if !seen.insert(node) || self.label(node).starts_with(UNKNOWN) {
                continue;
            }

            // The policy names a resource or an output that the plan does not list.
            if let Some(parent) = session
                .parent(node)
                .filter(|parent| self.is_change_list(*parent) && !self.is_planned(node))
            {
                let is_required = !self.is_unchanged(parent, &self.label(node))
                    || nodes::is_final_error(session, node);
                if is_required {
                    found.violations.extend(self.not_in_plan(node));
                }
                continue;
            }

            let is_in_helper = is_in_helper || self.is_helper(node);
            self.find_undecided(node, &mut found);
            let session = &self.evaluator.session;
            let errors = self.errors(node, is_in_helper);
            let is_absent = session
                .absent_field(node)
                .is_some_and(|(_, label)| label == session.label(node));
            if errors.is_empty() || !is_absent {
                stack.extend(
                    self.evaluator
                        .children(node)
                        .rev()
                        .map(|(_, child)| (child, is_in_helper)),
                );
            }
            found.violations.extend(errors);
        }

        found.violations.dedup();
        found.undecided.dedup();
        Ok(found)
    }

    fn label(&self, node: Node) -> String {
        self.evaluator
            .session
            .label_name(self.evaluator.session.label(node))
    }

    /// Whether the generated file with the plan gives a value to a node.
    fn is_planned(&self, node: Node) -> bool {
        self.evaluator
            .session
            .spans(node)
            .iter()
            .any(|span| span.file == self.plan_file)
    }

    /// Whether a span is in the policy's own code.
    fn is_in_policy(&self, span: Span) -> bool {
        span.file != self.plan_file && self.evaluator.is_written(span)
    }

    /// The first place where the policy constrains a node.
    fn rule_of(&self, node: Node) -> Option<Span> {
        let mut spans = self.evaluator.session.spans(node).into_iter();
        spans.find(|span| self.is_in_policy(*span))
    }

    /// The errors of a node as violations. Their messages are hidden if the node is derived from a
    /// sensitive value.
    fn failures(&self, node: Node) -> Vec<Diagnostic> {
        let session = &self.evaluator.session;
        let trace = session.trace(node);
        let is_hidden = trace.marks.with(trace.guard_marks).sensitive;

        let mut failures = self.evaluator.errors(node);
        for failure in &mut failures {
            failure.code = VIOLATION.to_owned();
        }
        if is_hidden {
            let hide = |failure| self.without_message(failure, node);
            failures = failures.into_iter().map(hide).collect();
        }
        failures
    }

    /// A violation at `node` without its message, which may contain a sensitive value.
    fn without_message(&self, failure: Diagnostic, node: Node) -> Diagnostic {
        let summary = format!(
            "{} violates the policy; the message is hidden because it is derived from a \
             (sensitive value)",
            name(failure.path.clone())
        );
        let hidden = Diagnostic {
            summary: summary.into(),
            detail: Default::default(),
            help: Default::default(),
            ..failure
        };

        // Only the rule can tell the reader what is wrong, so there has to be a position in it.
        if hidden
            .labels
            .iter()
            .any(|label| self.is_in_policy(label.span))
        {
            return hidden;
        }
        let mut around = nodes::ancestors(&self.evaluator.session, node);
        hidden.at_known(around.find_map(|above| self.rule_of(above)))
    }

    fn part_of_plan(&self, name: &str) -> Option<Node> {
        let session = &self.evaluator.session;
        nodes::field(
            session,
            nodes::field(session, session.root(), "plan")?,
            name,
        )
    }

    /// Whether a node is one of the structs that list only what changes.
    fn is_change_list(&self, node: Node) -> bool {
        ["resources", "published"]
            .iter()
            .any(|name| self.part_of_plan(name) == Some(node))
    }

    /// Whether `name`, which the struct `index` does not list, is merely unchanged. A rule about
    /// something that exists but does not change has nothing to check.
    fn is_unchanged(&self, index: Node, name: &str) -> bool {
        self.part_of_plan("published") == Some(index)
            || self.part_of_plan("resources") == Some(index) && (self.exists)(name)
    }

    /// Whether a node is a hidden or top-level field of the policy's own that rules refer to. Such
    /// a helper may be incomplete where the rules do not use it.
    fn is_helper(&self, node: Node) -> bool {
        let session = &self.evaluator.session;
        let is_own = match session.label(node).kind() {
            LabelKind::Hidden => true,
            LabelKind::Regular => {
                session.parent(node) == Some(session.root()) && !self.is_planned(node)
            }
            _ => false,
        };
        is_own && self.referenced.contains(&self.label(node))
    }

    /// The violations at a node: failed constraints, and fields that the policy requires but the
    /// plan lacks. Within a helper, being incomplete is not a violation.
    ///
    /// A helper is a hidden or top-level field of the policy's own that rules refer to.
    /// `absent_field` gives the struct and the label of a missing field: the first arm is for a
    /// node that is this field itself, and the next two are for a node that merely refers to it.
    fn errors(&self, node: Node, is_in_helper: bool) -> Vec<Diagnostic> {
        let session = &self.evaluator.session;
        let mut errors = match session.absent_field(node) {
            Some((whole, label))
                if session.parent(node) == Some(whole) && label == session.label(node) =>
            {
                if self.is_planned(node) || session.is_given(node) && !self.is_planned(whole) {
                    self.failures(node)
                } else {
                    self.not_in_plan(node)
                }
            }
            Some((whole, label))
                if is_in_helper || self.is_unchanged(whole, &session.label_name(label)) =>
            {
                Vec::new()
            }
            Some(_) => {
                let mut errors = self.failures(node);
                for error in &mut errors {
                    if error.help.is_empty() {
                        error.help =
                            "if the field may be missing, test for it first: if FIELD != _|_"
                                .into();
                    }
                }
                errors
            }
            None if nodes::is_final_error(session, node)
                || session.shape(node) == Shape::Bottom && !is_in_helper =>
            {
                self.failures(node)
            }
            None if self.is_misspelt(node) => self.not_in_plan(node),
            None if session.is_given(node) => {
                tags::unset(&self.evaluator, node).into_iter().collect()
            }
            None => Vec::new(),
        };

        if errors.is_empty()
            && !session.is_unknown(node)
            && (self.is_planned(node) || self.is_change_list(node) || !is_in_helper)
        {
            let required = session
                .arcs(nodes::resolve_default(session, node))
                .into_iter()
                .filter(|arc| {
                    arc.class == FieldClass::Regular && arc.presence == Presence::Required
                });
            errors.extend(required.flat_map(|arc| self.not_in_plan(arc.node)));
        }
        errors
    }

    /// The names that the plan has next to a field.
    fn planned_siblings(&self, node: Node) -> Vec<String> {
        let siblings = self
            .evaluator
            .session
            .parent(node)
            .into_iter()
            .flat_map(|parent| self.evaluator.fields(parent));
        siblings
            .filter(|(_, sibling)| {
                self.is_planned(*sibling) || self.evaluator.session.is_given(*sibling)
            })
            .map(|(name, _)| name)
            .collect()
    }

    /// Whether a node is an unused field of a change whose name is close to one in the plan. A
    /// change may have fields of the policy's own, but an unused `afterr` is not meant as one.
    fn is_misspelt(&self, node: Node) -> bool {
        let session = &self.evaluator.session;
        nodes::ancestors(session, node)
            .nth(2)
            .is_some_and(|index| self.is_change_list(index))
            && session.label(node).kind() == LabelKind::Regular
            && !self.is_planned(node)
            && !session.is_given(node)
            && !self.referenced.contains(&self.label(node))
            && nearest(
                &self.label(node),
                self.planned_siblings(node).iter().map(String::as_str),
            )
            .is_some()
    }

    /// The violation for a field that the policy requires, but that the plan does not have.
    fn not_in_plan(&self, node: Node) -> Vec<Diagnostic> {
        let session = &self.evaluator.session;
        if session.absent_field(node).is_none() && nodes::is_final_error(session, node) {
            return self.failures(node);
        }
        let path = session.path(node);
        let name = self.label(node);
        let is_secret =
            nodes::ancestors(session, node).any(|above| session.trace(above).marks.sensitive);
        // The names of the fields in a sensitive value are secret too.
        let siblings = if is_secret {
            Vec::new()
        } else {
            self.planned_siblings(node)
        };
        let mut help = suggestion(&name, siblings.iter().map(String::as_str));
        if help.is_empty() {
            help = format!(
                "if the rule should apply only where the plan has this field, write {}?: …",
                session.label_text(session.label(node))
            );
        }
        vec![
            Diagnostic::error(
                VIOLATION,
                format!("{path}: the policy requires this field, but the plan does not have it"),
            )
            .with_path(path)
            .at_known(self.evaluator.span(node))
            .with_help(help),
        ]
    }

    /// Adds the rules at a node that cannot be decided because they depend on an unknown value.
    ///
    /// These are the comprehensions that wait for an unknown, and the constraints that cannot be
    /// checked against one. Each is recorded with the names of the generated fields that its
    /// unknowns come from, which tell the caller what a deferred rule has to wait for.
    fn find_undecided(&mut self, node: Node, found: &mut Findings) {
        let session = &mut self.evaluator.session;
        let of_alternatives = match session.shape(node) {
            Shape::Disjunction(_) => session.undecided_by(node),
            _ => None,
        };
        let session = &self.evaluator.session;
        let mut add = |why: &str, at, questions: &[QuestionId]| {
            let summary = format!(
                "{} cannot be decided before apply{why}",
                name(session.path(node))
            );
            let sources = questions
                .iter()
                .filter_map(|id| nodes::question_owner(session, *id))
                .map(|owner| self.label(owner));
            found.undecided.push((
                Diagnostic::error("policy.undecided", summary)
                    .with_path(session.path(node))
                    .at_known(at),
                sources.collect(),
            ));
        };

        for open in session.open_comprehensions(node) {
            add(
                ": the rule depends on a value that is not known yet",
                Some(open.at),
                &open.asks,
            );
        }

        let is_constrained = match session.shape(node) {
            Shape::Bottom => false,
            Shape::Pending(_) if session.is_constrained(node) => true,
            _ if session.is_provisional(node) => true,
            // A rule about the members of an unknown struct or list.
            _ => {
                session.is_unknown(node)
                    && (session.is_struct(node)
                        || session.is_constrained(node)
                        || session.kinds(node) == Kinds::LIST && session.spans(node).len() > 1)
            }
        };
        if is_constrained || of_alternatives.is_some() {
            let rule = self.rule_of(node);
            add(
                "",
                rule.or_else(|| self.evaluator.span(node)),
                &of_alternatives.unwrap_or_else(|| session.questions(session.trace(node).asks)),
            );
        }
    }
}

fn name(path: String) -> String {
    if path.is_empty() {
        "the policy".to_owned()
    } else {
        path
    }
}

/// Evaluates all regular and hidden fields, and answers every question with "unknown".
fn evaluate_all(evaluator: &mut RootEvaluator) -> Result<(), Vec<Diagnostic>> {
    let mut wanted = HashSet::new();
    let mut new = vec![evaluator.session.root()];
    while !new.is_empty() {
        evaluator.evaluate(
            new.into_iter().rev().filter(|node| wanted.insert(*node)),
            Want::Final,
        )?;
        while let open @ [_, ..] = evaluator.session.open_questions().as_slice() {
            for question in open {
                evaluator
                    .session
                    .answer(*question, Answer::Unknown, Marks::default());
            }
            evaluator.run()?;
        }
        new = wanted
            .iter()
            .flat_map(|node| evaluator.children(*node))
            .map(|(_, child)| child)
            .filter(|child| !wanted.contains(child))
            .collect();
    }
    evaluator.check()
}
