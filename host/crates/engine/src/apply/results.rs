//! The objects that an apply has produced so far, and the questions that wait for the others.

use std::collections::HashMap;

use pravo_model::specification::{Answer, QuestionId};
use pravo_model::{Address, Path, Value};

use crate::front_end::answers::{self, PendingAnswers, UNKNOWN};
use crate::providers::subject::Subject;

/// An object that was created, updated, read or opened.
pub(super) struct ProducedObject {
    pub(super) subject: Subject,
    pub(super) value: Value,
    pub(super) sensitive: Vec<Path>,
}

/// Answers the front end's questions from the objects that the steps produce.
pub(super) struct StepResults {
    /// `None` for what failed or was skipped.
    objects: HashMap<Address, Option<ProducedObject>>,
    waiting: HashMap<Address, Vec<(QuestionId, Path)>>,
    pub(super) answers: PendingAnswers,
}

impl StepResults {
    pub(super) fn new(answers: PendingAnswers) -> Self {
        Self {
            objects: HashMap::new(),
            waiting: HashMap::new(),
            answers,
        }
    }

    /// Answers a question about `path` in the object of `owner`. If the step of `owner` has not
    /// ended, the question waits for [`Self::resolve`].
    pub(super) fn ask(&mut self, question: QuestionId, owner: &Address, path: Path) {
        match self.objects.get(owner) {
            Some(Some(object)) => self.answers.push(
                question,
                answers::from_object(&object.subject, &object.value, &object.sensitive, &path),
            ),
            Some(None) => self.answers.push(question, Answer::Failed),
            None => self
                .waiting
                .entry(owner.clone())
                .or_default()
                .push((question, path)),
        }
    }

    pub(super) fn is_resolved(&self, owner: &Address) -> bool {
        self.objects.contains_key(owner)
    }

    /// Sets the object of an address, or notes that there will be none, and answers the questions
    /// that have waited for it.
    pub(super) fn resolve(&mut self, owner: &Address, object: Option<ProducedObject>) {
        self.objects.insert(owner.clone(), object);
        for (question, path) in self.waiting.remove(owner).unwrap_or_default() {
            self.ask(question, owner, path);
        }
    }

    /// Answers the questions about some owners with "unknown". Returns whether there are answers to
    /// deliver.
    pub(super) fn give_up(&mut self, is_left_out: impl Fn(&Address) -> bool) -> bool {
        let mut abandoned: Vec<_> = self
            .waiting
            .extract_if(|owner, _| is_left_out(owner))
            .flat_map(|(_, questions)| questions)
            .collect();
        abandoned.sort_by_key(|(question, _)| *question);
        for (question, _) in abandoned {
            self.answers.push(question, UNKNOWN);
        }
        !self.answers.is_empty()
    }
}
