//! Finds the violations in a policy that has been unified with a plan.

use std::collections::HashSet;

use pravo_cue::session::{Answer, Marks, Shape, Want};
use pravo_diag::Diagnostic;

use crate::evaluator::RootEvaluator;
use crate::nodes;

/// Every violation: conflicts, `error(…)`, and what cannot be decided before the apply.
pub(super) fn violations(evaluator: &mut RootEvaluator) -> Vec<Diagnostic> {
    if let Err(errors) = evaluate_all(evaluator) {
        return errors;
    }
    let session = &evaluator.session;
    let (mut found, mut seen, mut stack) = (Vec::new(), HashSet::new(), vec![session.root()]);
    while let Some(node) = stack.pop() {
        if !seen.insert(node) {
            continue;
        }
        for comprehension in session.open_comprehensions(node) {
            let summary = format!(
                "{} cannot be decided before apply: a condition depends on a value that is not \
                 known yet",
                name(session.path(node))
            );
            found.push(
                Diagnostic::error("policy.undecided", summary)
                    .at(comprehension.at, "")
                    .with_path(session.path(node)),
            );
        }
        if nodes::is_final_error(session, node) {
            found.extend(failures(evaluator, node));
        } else if matches!(session.shape(node), Shape::Pending(_)) && session.is_constrained(node)
            || session.is_provisional(node)
        {
            let path = session.path(node);
            let diagnostic = Diagnostic::error(
                "policy.undecided",
                format!("{path} cannot be decided before apply"),
            )
            .with_path(path);
            found.push(diagnostic.at_known(evaluator.span(node)));
        }
        stack.extend(evaluator.children(node).rev().map(|(_, child)| child));
    }
    found.dedup();
    found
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
    let (mut wanted, mut new) = (HashSet::new(), vec![evaluator.session.root()]);
    while !new.is_empty() {
        evaluator.evaluate(
            new.into_iter().rev().filter(|node| wanted.insert(*node)),
            Want::Final,
        )?;
        for question in evaluator.session.open_questions() {
            evaluator
                .session
                .answer(question, Answer::Unknown, Marks::default());
        }
        evaluator.run()?;
        new = wanted
            .iter()
            .flat_map(|node| evaluator.children(*node))
            .map(|(_, child)| child)
            .filter(|child| !wanted.contains(child))
            .collect();
    }
    Ok(())
}

fn failures(evaluator: &RootEvaluator, node: pravo_cue::Node) -> Vec<Diagnostic> {
    let trace = evaluator.session.trace(node);
    let hidden = trace.marks.with(trace.guard_marks).sensitive;
    let violation = |failure: Diagnostic| {
        let failure = Diagnostic {
            code: "policy.violation".to_owned(),
            ..failure
        };
        if !hidden {
            return failure;
        }
        // The message may contain the value.
        let summary = format!(
            "{} violates the policy; the message is hidden because it is derived from a \
             (sensitive value)",
            name(failure.path.clone())
        );
        Diagnostic {
            summary,
            detail: String::new(),
            ..failure
        }
    };
    evaluator.errors(node).into_iter().map(violation).collect()
}
