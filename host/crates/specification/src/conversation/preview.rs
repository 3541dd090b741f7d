//! Evaluations for an editor, which call no provider and keep a copy of their values.

use std::sync::{Arc, OnceLock};

use pravo_cue::export::values::MAXIMUM_FOUND;
use pravo_cue::session::{self, Marks, Want};
use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Path;
use pravo_model::front_end::{Batch, Conversation, Event, Locator, Needs};
use pravo_model::settings::EngineSettings;
use pravo_model::specification::{Answer, Question, QuestionId, QuestionKind};

use super::CueConversation;
use super::registry::Registry;
use super::values::Values;
use crate::evaluator::RootEvaluator;

/// A conversation in which the result of every provider function is unknown.
pub(crate) struct PreviewConversation {
    pub(crate) inner: CueConversation,
    /// Set when everything is evaluated.
    pub(crate) values: Arc<OnceLock<Values>>,
}

impl Conversation for PreviewConversation {
    fn settings(&self) -> EngineSettings {
        self.inner.settings()
    }

    fn sources(&self) -> &SourceMap {
        self.inner.sources()
    }

    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        let mut batch = self.inner.advance()?;
        batch.events.retain(|event| {
            let Event::Question(Question {
                id,
                kind: QuestionKind::Call { .. },
                ..
            }) = event
            else {
                return true;
            };
            self.inner.answer(
                *id,
                Answer::Unknown {
                    sensitive: false,
                    ephemeral: false,
                },
            );
            batch.more = true;
            false
        });
        if batch.done {
            let cx = &self.inner.cx;
            self.values
                .get_or_init(|| Values::of(&cx.evaluator, &cx.registry, &cx.sources));
        }
        Ok(batch)
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.inner.answer(question, answer);
    }

    fn answer_with_marks(&mut self, question: QuestionId, answer: Answer, marks: &[Path]) {
        self.inner.answer_with_marks(question, answer, marks);
    }

    fn resolve_false_cycles(&mut self, needs: Needs) -> bool {
        self.inner.resolve_false_cycles(needs)
    }

    fn locator(&self) -> &dyn Locator {
        self.inner.locator()
    }
}

/// Evaluates a package that is not a root. Its values may be incomplete.
pub(crate) fn evaluate_package(
    mut evaluator: RootEvaluator,
    sources: &SourceMap,
) -> Result<Values, Vec<Diagnostic>> {
    let root = evaluator.session.root();
    evaluator.evaluate([root], Want::Final)?;
    while let questions @ [_, ..] = evaluator.session.open_questions().as_slice() {
        questions.iter().for_each(|question| {
            evaluator
                .session
                .answer(*question, session::Answer::Unknown, Marks::default())
        });
        evaluator.run()?;
    }
    let failed = evaluator
        .session
        .errors(root)
        .into_iter()
        .filter(|(_, code)| code.is_final())
        .take(MAXIMUM_FOUND);
    let mut errors = Vec::new();
    for error in failed.filter_map(|(node, _)| evaluator.session.error(node)) {
        if !errors.contains(&error) {
            errors.push(error);
        }
    }
    if errors.is_empty() {
        Ok(Values::of(&evaluator, &Registry::default(), sources))
    } else {
        Err(errors)
    }
}
