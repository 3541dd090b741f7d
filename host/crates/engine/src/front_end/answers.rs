//! Answers a specification's questions from objects, records and function calls.

use pravo_diag::Diagnostic;
use pravo_model::schema::AttributeKind;
use pravo_model::specification::{Answer, Kind, Question, QuestionId, QuestionKind};
use pravo_model::{Address, Name, Path, Value};
use pravo_secrets::Secrets;

use crate::bodies::Body;
use crate::diagnostics::redact_message;
use crate::providers::functions::{FunctionCall, FunctionCalls};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::{Record, recorded_marks};
use crate::secrets::marks;

/// The answer for something that has no object yet.
pub(crate) const UNKNOWN: Answer = Answer::Unknown {
    sensitive: false,
    ephemeral: false,
};

/// An answer and, if that is a whole object, the paths that are hidden in it.
pub(crate) struct MarkedAnswer {
    pub(crate) answer: Answer,
    pub(crate) marks: Option<Vec<Path>>,
}

impl From<Answer> for MarkedAnswer {
    fn from(answer: Answer) -> Self {
        Self {
            answer,
            marks: None,
        }
    }
}

/// The answers that have not been delivered yet, and the function calls that will produce more.
pub(crate) struct PendingAnswers {
    ready: Vec<(QuestionId, MarkedAnswer)>,
    pub(crate) functions: FunctionCalls,
    calls: Vec<FunctionCall>,
    /// What a function's messages must not quote.
    secrets: Secrets,
}

impl PendingAnswers {
    pub(crate) fn new(functions: FunctionCalls) -> Self {
        Self {
            ready: Vec::new(),
            functions,
            calls: Vec::new(),
            secrets: Secrets::default(),
        }
    }

    /// Handles a question about a function call. Returns a question about an attribute to the
    /// caller, with its owner and path.
    ///
    /// `None` means that the question is taken care of. Its answer is either ready, or comes once
    /// the call from [`Self::take_calls`] has been passed to [`Self::finish_call`].
    pub(crate) fn route(&mut self, question: Question) -> Option<(QuestionId, Address, Path)> {
        match question.kind {
            QuestionKind::Attribute { owner, path } => Some((question.id, owner, path)),
            QuestionKind::Call {
                binding,
                function,
                arguments,
                at,
            } => {
                self.calls.extend(self.functions.ask(
                    question.id,
                    FunctionCall {
                        binding,
                        function,
                        arguments,
                        at,
                    },
                    &mut self.ready,
                ));
                None
            }
        }
    }

    /// Queues the answer to a question, and remembers a secret in it for redacting messages.
    pub(crate) fn push(&mut self, question: QuestionId, answer: impl Into<MarkedAnswer>) {
        let marked = answer.into();
        // Not every front end reports its secret arguments. Objects are left out, because most of
        // a sensitive one is usually public.
        if let Answer::Known {
            value,
            sensitive,
            ephemeral,
        } = &marked.answer
            && (*sensitive || *ephemeral)
            && marked.marks.is_none()
        {
            self.secrets.add(value);
        }
        self.ready.push((question, marked));
    }

    /// Keeps an argument out of the messages of functions.
    pub(crate) fn hide(&mut self, argument: &Value) {
        self.secrets.add_parts(argument, &[Path::root()], &[]);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.ready.is_empty()
    }

    pub(crate) fn take(&mut self) -> Vec<(QuestionId, MarkedAnswer)> {
        std::mem::take(&mut self.ready)
    }

    /// The function calls that are ready to be made.
    pub(crate) fn take_calls(&mut self) -> Vec<FunctionCall> {
        std::mem::take(&mut self.calls)
    }

    /// Answers the questions that waited for a call, and makes its diagnostics safe to show.
    pub(crate) fn finish_call(
        &mut self,
        call: &FunctionCall,
        result: Option<Value>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        for diagnostic in diagnostics.iter_mut() {
            diagnostic.summary = redact_message(&self.secrets, &diagnostic.summary);
            diagnostic.detail = redact_message(&self.secrets, &diagnostic.detail);
        }
        let (answers, contradiction) = self.functions.done(call, result);
        for (question, answer) in answers {
            self.push(question, answer);
        }
        diagnostics.extend(contradiction);
    }
}

/// Answers from an object that was planned, applied, read or opened.
pub(crate) fn from_object(
    subject: &Subject,
    object: &Value,
    sensitive: &[Path],
    path: &Path,
) -> MarkedAnswer {
    let sensitive = [sensitive, &subject.schema().sensitive_by_rule(object)].concat();
    marked_answer(
        subject,
        object.get(path).cloned().unwrap_or_default(),
        &sensitive,
        path,
    )
}

/// Answers from a record. Only the requested attribute is decoded, unless its sensitivity depends
/// on others.
pub(crate) fn from_record(
    pool: &ProviderPool,
    record: &Record,
    path: &Path,
) -> Result<MarkedAnswer, Diagnostic> {
    let subject = Subject::of_record(pool, record)?;
    Ok(match &record.object {
        Some(object) if !subject.schema().sensitive_rules.is_empty() => {
            from_object(&subject, &subject.restore(object), &object.sensitive, path)
        }
        Some(object) => marked_answer(
            &subject,
            subject.restore_attribute(object, path),
            &object.sensitive,
            path,
        ),
        None => marked_answer(&subject, Value::Unknown, &[], path),
    })
}

/// Revises an answer from an object that was planned without its provider. Null becomes unknown,
/// because the provider may have a default for whatever is not set.
pub(crate) fn provisional(
    MarkedAnswer { answer, marks }: MarkedAnswer,
    path: &Path,
) -> MarkedAnswer {
    let answer = match answer {
        Answer::Known {
            value: Value::Null,
            sensitive,
            ephemeral,
        } => Answer::Unknown {
            sensitive,
            ephemeral,
        },
        Answer::Known {
            value,
            sensitive,
            ephemeral,
        } if path.steps().is_empty() => Answer::Known {
            value: without_nulls(value),
            sensitive,
            ephemeral,
        },
        answer => answer,
    };
    MarkedAnswer { answer, marks }
}

/// Replaces every null in a value with unknown.
fn without_nulls(value: Value) -> Value {
    match value {
        Value::Null => Value::Unknown,
        Value::List(elements) => Value::List(elements.into_iter().map(without_nulls).collect()),
        Value::Map(entries) => Value::Map(
            entries
                .into_iter()
                .map(|(name, value)| (name, without_nulls(value)))
                .collect(),
        ),
        value => value,
    }
}

/// Answers with the closest that a survey can get to the object that a plan would give a body: the
/// configured attributes, and the other attributes from its record. Nested attributes and blocks
/// are not taken from the body, where they lack what the provider computes.
pub(crate) fn expected_object(
    subject: &Subject,
    body: &Body,
    record: Option<&Record>,
) -> MarkedAnswer {
    let object = record.and_then(|record| record.object.as_ref());
    let recorded = object.map_or(Value::Unknown, |object| subject.restore(object));
    let shape = subject.shape();

    let is_plain = |name: &str| {
        shape
            .attribute(name)
            .is_some_and(|one| !one.write_only && matches!(one.kind, AttributeKind::Type(_)))
    };
    let member = |name: &Name| match body.config.attribute(name) {
        set if is_plain(name) && !set.is_null() && (object.is_none() || set.is_wholly_known()) => {
            set.clone()
        }
        _ if object.is_none() => Value::Unknown,
        _ => recorded.attribute(name).clone(),
    };

    let block = &subject.schema().block;
    let expected = Value::object(
        block
            .attributes
            .keys()
            .chain(block.blocks.keys())
            .map(|name| (name.clone(), member(name))),
    );
    from_object(
        subject,
        &expected,
        &marks::union([recorded_marks(record), &body.sensitive]),
        &Path::root(),
    )
}

/// Builds the answer for `value`, which is the part of an object at `path`. The answer is sensitive
/// if the schema or the paths in `sensitive` say so. Only a whole object comes with marks.
///
/// Marks are the paths that are hidden although the schema does not declare them sensitive. The
/// empty path asks for the whole object, which is sensitive as soon as any secret in it is set.
fn marked_answer(subject: &Subject, value: Value, sensitive: &[Path], path: &Path) -> MarkedAnswer {
    let is_set = |secret: &Path| value.get(secret).is_some_and(|secret| !secret.is_null());
    let holds_secret = path.steps().is_empty() && subject.sensitive(&value).iter().any(is_set);
    let marks = path.steps().is_empty().then(|| sensitive.to_vec());
    let sensitive = holds_secret || subject.is_sensitive(path) || marks::touch(sensitive, path);

    let ephemeral = subject.kind == Kind::Ephemeral;
    let answer = match value {
        Value::Unknown => Answer::Unknown {
            sensitive,
            ephemeral,
        },
        value => Answer::Known {
            value,
            sensitive,
            ephemeral,
        },
    };
    MarkedAnswer { answer, marks }
}
