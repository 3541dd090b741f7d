//! Starts the evaluation for an apply on its own thread, while the plan is shown and approved.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Path;
use pravo_model::front_end::{Batch, Conversation, Inputs, Locator, Needs, Outputs, Purpose};
use pravo_model::settings::EngineSettings;
use pravo_model::specification::{Answer, QuestionId};

use crate::front_end::FrontEnd;
use crate::plan::Plan;
use crate::run::failure::Failure;

type StartedConversation = Result<Box<dyn Conversation>, Failure>;

/// A front end that has already started the conversation for the apply of a plan.
///
/// Do not use this for a specification that can read the clock, because the review may take any
/// time.
pub struct EvaluatedAhead {
    front_end: Arc<dyn FrontEnd>,
    purpose: Purpose,
    thread: Mutex<Option<JoinHandle<StartedConversation>>>,
}

impl EvaluatedAhead {
    /// Evaluates the first batch on a thread with `stack` bytes of stack. If that thread cannot
    /// run, the apply starts as usual.
    pub fn new(front_end: impl FrontEnd + 'static, plan: &Plan, stack: usize) -> Self {
        let front_end = Arc::new(front_end);
        let purpose = plan.apply_purpose();
        let evaluate = {
            let front_end = Arc::clone(&front_end);
            let purpose = purpose.clone();
            move || -> StartedConversation {
                let mut conversation = FrontEnd::start(&*front_end, &purpose)?;
                Ok(Box::new(PrefetchedConversation {
                    first: Some(conversation.advance()),
                    conversation,
                }))
            }
        };
        let thread = thread::Builder::new()
            .name("evaluation".to_owned())
            .stack_size(stack)
            .spawn(evaluate);
        Self {
            front_end,
            purpose,
            thread: Mutex::new(thread.ok()),
        }
    }
}

impl FrontEnd for EvaluatedAhead {
    /// Hands over the conversation that was started early, if it has this `purpose` and has not
    /// been taken yet. Otherwise starts a new conversation.
    fn start(&self, purpose: &Purpose) -> StartedConversation {
        let thread = self
            .thread
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take_if(|_| *purpose == self.purpose);
        thread
            .and_then(|thread| thread.join().ok())
            .unwrap_or_else(|| self.front_end.start(purpose))
    }
}

/// A conversation whose first batch is ready.
struct PrefetchedConversation {
    first: Option<Result<Batch, Vec<Diagnostic>>>,
    conversation: Box<dyn Conversation>,
}

impl Conversation for PrefetchedConversation {
    fn settings(&self) -> EngineSettings {
        self.conversation.settings()
    }

    fn sources(&self) -> &SourceMap {
        self.conversation.sources()
    }

    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        self.first
            .take()
            .unwrap_or_else(|| self.conversation.advance())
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
