//! A conversation with as many turns as possible: each takes in one answer and gives out one event.
//!
//! Real turns carry about a hundred, which hides work that every turn repeats until there are tens
//! of thousands of resources.

use std::collections::VecDeque;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::front_end::{Batch, Conversation, Event, Locator, Outputs};
use pravo_model::settings::EngineSettings;
use pravo_model::specification::{Answer, QuestionId};

pub(super) struct Stepwise {
    inner: Box<dyn Conversation>,
    events: VecDeque<Event>,
    answers: VecDeque<(QuestionId, Answer)>,
}

impl Stepwise {
    pub(super) fn new(inner: Box<dyn Conversation>) -> Self {
        Self {
            inner,
            events: VecDeque::new(),
            answers: VecDeque::new(),
        }
    }
}

impl Conversation for Stepwise {
    fn settings(&self) -> EngineSettings {
        self.inner.settings()
    }

    fn sources(&self) -> &SourceMap {
        self.inner.sources()
    }

    /// Never announces more, so the engine finishes a job between two events and uses no second
    /// thread.
    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        loop {
            if let Some((question, answer)) = self.answers.pop_front() {
                self.inner.answer(question, answer);
            }
            let Batch {
                events, more, done, ..
            } = self.inner.advance()?;
            self.events.extend(events);
            if !self.events.is_empty() || !more && self.answers.is_empty() {
                let event = self.events.pop_front();
                return Ok(Batch::new(
                    Vec::from_iter(event),
                    false,
                    done && self.events.is_empty(),
                ));
            }
        }
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.answers.push_back((question, answer));
    }

    fn locator(&self) -> &dyn Locator {
        self.inner.locator()
    }

    fn outputs(&mut self) -> Option<&mut dyn Outputs> {
        self.inner.outputs()
    }
}
