//! `for`. The marks of the collection, the conditions and the keys go to the whole result.

use std::collections::BTreeMap;

use super::Evaluation;
use crate::failure::{Failure, quoted};
use crate::syntax::{Expression, For};
use crate::types::Type;
use crate::value::{Data, Marks, Name, Value};

/// What the iterations of a `for` expression have produced so far.
#[derive(Default)]
struct ForResults {
    /// The values, if the result is a tuple.
    elements: Vec<Value>,
    /// The values for each key, if the result is an object.
    groups: BTreeMap<Name, Vec<Value>>,
    size: usize,
    marks: Marks,
    is_unknown: bool,
}

impl Evaluation<'_> {
    /// Evaluates `[for … : …]` to a tuple, or `{for … : … => …}` to an object. The whole result is
    /// unknown if the collection, a condition or a key is.
    pub(super) fn comprehension(&mut self, each: &For) -> Value {
        let collection = self.evaluate(&each.collection);
        let ty = collection.ty();
        if collection.is_null() || ty.is_primitive() {
            return self.fail(
                "hcl.type",
                format!("`for` cannot iterate over {}", collection.describe()),
                each.collection.span,
            );
        }

        let mut results = ForResults {
            marks: collection.marks(),
            is_unknown: !collection.is_known(),
            ..ForResults::default()
        };
        let outer = self.enclosing_marks;
        self.enclosing_marks |= collection.marks();
        for (key, value) in collection.items() {
            self.with_loop_variables(each, key, value.clone(), |run| {
                run.run_iteration(each, &mut results)
            });
            if self.budget().is_stopped() {
                break;
            }
        }
        // A condition that cannot be right for any element is an error even if there is none.
        if collection.is_known() && collection.items().next().is_none() {
            self.with_loop_variables(each, Value::untyped(), Value::untyped(), |run| {
                drop(run.condition(each))
            });
        }
        self.enclosing_marks = outer;

        let value = if results.is_unknown {
            Value::untyped()
        } else if each.key.is_some() {
            let entries = results.groups.into_iter().map(|(key, mut group)| {
                // Without `...`, a group has exactly one value.
                if !each.groups
                    && let Some(only) = group.pop()
                {
                    return (key, only);
                }
                (key, Value::tuple(group))
            });
            Value::object(entries.collect())
        } else {
            Value::tuple(results.elements)
        };
        value.marked(results.marks)
    }

    /// Runs `inside` with the variables of `each` bound to `key` and `value`.
    fn with_loop_variables(
        &mut self,
        each: &For,
        key: Value,
        value: Value,
        inside: impl FnOnce(&mut Self),
    ) {
        let outer = self.locals.len();
        self.locals
            .extend(each.key_name.clone().map(|name| (name, key)));
        self.locals.push((each.value_name.clone(), value));
        inside(self);
        self.locals.truncate(outer);
    }

    /// Evaluates the `if` clause of a `for`. A missing clause counts as true.
    fn condition(&mut self, each: &For) -> Value {
        each.condition.as_ref().map_or_else(
            || true.into(),
            |condition| self.evaluate_as(condition, Type::Bool, "the condition"),
        )
    }

    /// Evaluates one iteration, whose variables are already bound, and adds its value to `results`
    /// if the condition holds.
    fn run_iteration(&mut self, each: &For, results: &mut ForResults) {
        let condition = self.condition(each);
        results.marks |= condition.marks();
        match (condition.as_bool(), &each.key) {
            (None, _) => results.is_unknown = true,
            (Some(false), _) => {}
            (Some(true), Some(key)) => self.add_entry(each, key, results),
            (Some(true), None) => {
                let value = self.evaluate(&each.value);
                self.add_size(&mut results.size, &value);
                results.elements.push(value);
            }
        }
    }

    /// Evaluates the key `expression` and the value of one iteration, and adds them to `results`. A
    /// repeated key is an error unless `...` groups the values.
    fn add_entry(&mut self, each: &For, expression: &Expression, results: &mut ForResults) {
        let key = self.evaluate_as(expression, Type::String, "a key");
        results.marks |= key.marks();
        let (Data::String(name), Ok(())) = (key.data(), self.budget().scan(&key)) else {
            results.is_unknown = true;
            return;
        };

        let value = self.evaluate(&each.value);
        self.add_size(&mut results.size, &value);
        let group = results.groups.entry(name.clone()).or_default();
        if each.groups || group.is_empty() {
            return group.push(value);
        }
        let failure = Failure::new(format!(
            "it is {}; `...` after the value would group them",
            quoted(name)
        ));
        self.fail_with(
            "hcl.key",
            "two elements have the same key",
            failure,
            key.marks(),
            expression.span,
        );
    }
}
