//! Tuples and objects that are written out.

use pravo_diag::Diagnostic;

use super::Evaluation;
use crate::syntax::{Expression, ExpressionKind, Item};
use crate::types::Type;
use crate::value::{Data, Entries, Marks, Value};

impl Evaluation<'_> {
    /// Evaluates the expressions in order. Stops early if their values together exceed the size
    /// limit, or the evaluation is stopped.
    pub(super) fn evaluate_all(&mut self, expressions: &[Expression]) -> Vec<Value> {
        let mut size = 0;
        expressions
            .iter()
            .map_while(|expression| {
                Some(self.evaluate(expression)).filter(|value| self.add_size(&mut size, value))
            })
            .collect()
    }

    /// Evaluates an object literal, which is unknown if any key is. With `may_repeat`, a repeated
    /// key replaces the earlier entry instead of being an error.
    pub(super) fn object(&mut self, items: &[Item], may_repeat: bool) -> Value {
        let mut entries = Entries::new();
        let mut marks = Marks::NONE;
        let mut is_known = true;
        let mut size = 0;
        for item in items {
            let key = self.key(&item.key);
            let value = self.evaluate(&item.value);
            marks |= key.marks();
            if self.budget().scan(&key).is_err()
                || !self.add_size(&mut size, &key)
                || !self.add_size(&mut size, &value)
            {
                break;
            }
            match key.data() {
                Data::String(name) if may_repeat || !entries.contains_key(name) => {
                    drop(entries.insert(name.clone(), value))
                }
                Data::String(_) => {
                    drop(self.fail("hcl.key", "the object has this key already", item.key.span))
                }
                _ => is_known = false,
            }
        }
        if is_known {
            Value::object(entries)
        } else {
            Value::untyped()
        }
        .marked(marks)
    }

    /// Evaluates the key of an object's item to a string. A bare name stands for itself.
    fn key(&mut self, key: &Expression) -> Value {
        match &key.kind {
            ExpressionKind::Variable(name) => Value::string(name),
            ExpressionKind::Traversal(..) if key.as_reference().is_some() => self.report(|| {
                let help =
                    "put it in parentheses if it is a reference, or in quotes if it is a name";
                Diagnostic::error("hcl.key", "this key is ambiguous")
                    .at(key.span, "")
                    .with_help(help)
            }),
            _ => self.evaluate_as(key, Type::String, "a key"),
        }
    }
}
