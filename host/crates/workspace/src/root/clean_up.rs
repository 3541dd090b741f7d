//! Hides a specification's resources from the engine, and with them `prevent_destroy` and every
//! other rule against their deletion. Destroy-time provisioners still run, or cause a warning.
//!
//! What remains are the provider instances and what they are configured from. References to
//! resources are still answered from the records.

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Path;
use pravo_model::front_end::{Batch, Conversation, Effect, Event, Inputs, Locator, Needs, Outputs};
use pravo_model::settings::EngineSettings;
use pravo_model::specification::{Answer, Kind, QuestionId};

pub(crate) fn without_resources(conversation: Box<dyn Conversation>) -> Box<dyn Conversation> {
    Box::new(WithoutResources {
        conversation,
        relations: None,
    })
}

struct WithoutResources {
    conversation: Box<dyn Conversation>,
    /// Held back until the body that follows it, which may be in the next batch.
    relations: Option<Event>,
}

impl Conversation for WithoutResources {
    fn settings(&self) -> EngineSettings {
        self.conversation.settings()
    }

    fn sources(&self) -> &SourceMap {
        self.conversation.sources()
    }

    /// The next batch of events, without the resources and without the events that only concern
    /// resources.
    ///
    /// An `Event::Relations` describes the body that follows it, so it is held back, and is dropped
    /// if that body is a resource. The only rules that pass are those that run before a destroy.
    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        let mut batch = self.conversation.advance()?;
        for event in std::mem::take(&mut batch.events) {
            match &event {
                Event::Relations(_) => self.relations = Some(event),
                Event::Body(body) if body.kind == Kind::Resource => self.relations = None,
                Event::Rule(rule) if matches!(rule.effect, Effect::BeforeDestroy(_)) => {
                    batch.events.push(event)
                }
                Event::Action(_) | Event::ReplaceTrigger(_) | Event::Group(_) | Event::Rule(_) => {}
                _ => batch
                    .events
                    .extend(self.relations.take().into_iter().chain([event])),
            }
        }
        Ok(batch)
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.conversation.answer(question, answer);
    }

    fn answer_with_marks(&mut self, question: QuestionId, answer: Answer, marks: &[Path]) {
        self.conversation.answer_with_marks(question, answer, marks);
    }

    fn resolve_false_cycles(&mut self, needs: Needs) -> bool {
        self.conversation.resolve_false_cycles(needs)
    }

    fn locator(&self) -> &dyn Locator {
        self.conversation.locator()
    }

    fn inputs(&self) -> &dyn Inputs {
        self.conversation.inputs()
    }

    fn outputs(&mut self) -> Option<&mut dyn Outputs> {
        self.conversation.outputs()
    }
}
