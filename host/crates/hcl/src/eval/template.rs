//! Joins the parts of a template.

use pravo_diag::Span;

use super::Evaluation;
use crate::syntax::{Expression, For};
use crate::types::Type;
use crate::value::{Marks, Value};

/// The text up to the first unknown part.
#[derive(Default)]
struct JoinedText {
    text: String,
    marks: Marks,
    is_unknown: bool,
}

impl Evaluation<'_> {
    /// Joins the values of `parts` to a string. If one is unknown, the result is an unknown string
    /// that starts with the text before it.
    pub(super) fn template(&mut self, parts: &[Expression]) -> Value {
        let mut joined = JoinedText::default();
        for part in parts {
            let value = self.evaluate(part);
            self.append(&mut joined, &value, part.span);
        }
        if joined.is_unknown {
            Value::starting_with(&joined.text)
        } else {
            Value::string(joined.text)
        }
        .marked(joined.marks)
    }

    /// Evaluates a `%{for}` directive, and joins its results to a string.
    pub(super) fn repetition(&mut self, each: &For) -> Value {
        let parts = self.comprehension(each);
        let mut joined = JoinedText {
            marks: parts.marks(),
            is_unknown: !parts.is_known(),
            ..JoinedText::default()
        };
        for part in parts.as_sequence().unwrap_or_default() {
            self.append(&mut joined, part, each.value.span);
        }
        if joined.is_unknown {
            Value::unknown(Type::String)
        } else {
            Value::string(joined.text)
        }
        .marked(joined.marks)
    }

    /// Converts `part` to a string and appends it. From the first part that is unknown or exceeds
    /// the budget, only marks are collected.
    fn append(&mut self, joined: &mut JoinedText, part: &Value, span: Span) {
        joined.marks |= part.marks();
        let part = if part.is_known() {
            self.convert_required(part, Type::String, "a value in a template", span)
        } else {
            part.clone()
        };
        let budget = self.budget();
        if let Some(text) = part.as_str()
            && !joined.is_unknown
            && budget
                .spend(part.size())
                .and(budget.fit_text(joined.text.len() + text.len()))
                .is_ok()
        {
            joined.text.push_str(text);
        } else {
            joined.is_unknown = true;
        }
    }
}
