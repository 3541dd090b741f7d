//! Variables, attributes, indexes and splats.

use pravo_diag::{Diagnostic, Span, nearest};

use super::Evaluation;
use crate::failure::{Failure, quoted};
use crate::limits::with_stack;
use crate::syntax::{Expression, ExpressionKind, Reference, Step, StepKind};
use crate::types::Type;
use crate::value::{Marks, Refinement, Value};

impl Evaluation<'_> {
    /// Evaluates `root`, and applies the attribute, index and splat `steps` to the result.
    ///
    /// `self.failed` is cleared while the steps are applied, to tell their failure from an earlier
    /// one, and is merged back at the end. A mistake is stored as the error directly, because
    /// `report` stays quiet inside `try`.
    pub(super) fn traversal(&mut self, root: &Expression, steps: &[Step]) -> Value {
        let (value, taken) = match &root.kind {
            ExpressionKind::Variable(name) => self
                .variable(&Reference::new(name, root.span, steps))
                .unwrap_or_else(|error| (self.report(|| error), 0)),
            _ => (self.evaluate(root), 0),
        };

        let had_failed = std::mem::take(&mut self.failed);
        let value = self.follow_steps(value, steps.get(taken..).unwrap_or_default());

        // Some references are mistakes that `try` and `can` must not hide. The scope says which.
        if self.failed
            && self.evaluator.is_caught.get()
            && let ExpressionKind::Variable(name) = &root.kind
            && self.locals.iter().all(|(local, _)| local != name)
            && let Some(mistake) = self.scope.mistake(&Reference::new(name, root.span, steps))
        {
            // Prevent reuse, which would hide the mistake from a later evaluation that takes this
            // branch.
            self.evaluator.note_outside_call();
            if !self.is_skipped {
                self.error.get_or_insert(mistake);
            }
        }
        self.failed |= had_failed;
        value
    }

    /// Looks a reference up among the variables of `for`, and then in the scope. Returns the value,
    /// and the number of the reference's steps that the lookup has already applied.
    pub(super) fn variable(&self, reference: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        // The search only counts if names are very long, or very many.
        if self
            .budget()
            .spend(reference.root.len() * (1 + self.locals.len()) / 256)
            .is_err()
        {
            return Ok((Value::untyped(), 0));
        }
        match self
            .locals
            .iter()
            .rfind(|(local, _)| **local == *reference.root)
        {
            Some((_, value)) => Ok((value.clone(), 0)),
            None => self.scope.resolve(reference),
        }
    }

    /// Applies `steps` to `value` in order. Each part inherits the marks of the value that contains
    /// it.
    ///
    /// A mark says that a value is sensitive or ephemeral. If the budget runs out, the result is
    /// only a stand-in: the budget has recorded the stop, and `evaluate` reports it.
    fn follow_steps(&mut self, mut value: Value, steps: &[Step]) -> Value {
        for step in steps {
            let budget = self.budget();
            let is_paid = if value.is_known() {
                Ok(())
            } else {
                budget.scan(&value)
            };
            if is_paid
                .and(budget.scan_text(step.name().unwrap_or_default()))
                .and(budget.admit(&value))
                .is_err()
            {
                return Value::untyped();
            }

            let part = match &step.kind {
                StepKind::Attribute(name) => self.attribute(&value, name, step.span),
                StepKind::Index(key) => {
                    let key = self.evaluate(key);
                    let mut marks = key.marks();
                    // Terraform drops the key's `sensitive` mark here, although the result reveals
                    // something about the key. `concealed` hides the result without restricting its
                    // use.
                    if matches!(value.ty(), Type::Object(_) | Type::Dynamic) {
                        marks.concealed = marks.hides();
                        marks.sensitive = false;
                    }
                    self.index(&value, &key, step.span).marked(marks)
                }
                StepKind::Splat(steps) => with_stack(|| self.splat(&value, steps, step.span)),
            };
            value = part.marked(value.marks());
        }
        value
    }

    /// Evaluates `value.name`.
    fn attribute(&mut self, value: &Value, name: &str, span: Span) -> Value {
        match value.ty() {
            _ if value.is_null() => self.fail(
                "hcl.null",
                format!("cannot read the attribute `{name}` of null"),
                span,
            ),
            Type::Dynamic => Value::untyped(),
            Type::Map(_) | Type::Object(_) => self.mapping_entry(value, name, Marks::NONE, span),
            ty => self.report(|| {
                let help = if ty.is_sequence() {
                    format!("`[*].{name}` gives that attribute of each element")
                } else {
                    String::new()
                };
                Diagnostic::error(
                    "hcl.attribute",
                    format!("{} has no attributes", ty.describe()),
                )
                .at(span, "")
                .with_help(help)
            }),
        }
    }

    /// Looks `key` up in a map or an object, which may be unknown. The error for a missing key
    /// quotes the key only if it cannot be secret.
    fn mapping_entry(&mut self, value: &Value, key: &str, key_marks: Marks, span: Span) -> Value {
        let found = match (value.as_mapping(), value.ty()) {
            (Some(entries), _) => entries.get(key).cloned(),
            (None, Type::Object(types)) => types.get(key).cloned().map(Value::unknown),
            (None, ty) => ty.element().cloned().map(Value::unknown),
        };

        let (code, lacks) = if matches!(value.ty(), Type::Map(_)) {
            ("hcl.key", "the map has no key")
        } else {
            ("hcl.attribute", "the object has no attribute")
        };
        let largest_map_for_suggestions = self.evaluator.largest_map_for_suggestions;
        match found {
            Some(found) => found,
            None if (key_marks | self.enclosing_marks).any() => {
                self.fail(code, format!("{lacks} of this name"), span)
            }
            None => self.report(|| {
                let names = value
                    .as_mapping()
                    .filter(|entries| {
                        !value.marks().any() && entries.len() <= largest_map_for_suggestions
                    })
                    .into_iter()
                    .flatten()
                    .map(|(name, _)| &**name);
                let help = nearest(key, names)
                    .map(|near| format!("did you mean {}?", quoted(near)))
                    .unwrap_or_default();
                Diagnostic::error(code, format!("{lacks} {}", quoted(key)))
                    .at(span, "")
                    .with_help(help)
            }),
        }
    }

    /// Evaluates `value[key]`. The caller adds the marks of `value` and `key` to the result.
    fn index(&mut self, value: &Value, key: &Value, span: Span) -> Value {
        let any_element = || {
            value
                .ty()
                .element()
                .cloned()
                .map_or_else(Value::untyped, Value::unknown)
        };

        match value.ty() {
            _ if value.is_null() => self.fail("hcl.null", "null cannot be indexed", span),
            _ if key.is_null() => self.fail("hcl.null", "an index must not be null", span),
            _ if value.is_untyped() || key.is_untyped() || self.budget().scan(key).is_err() => {
                Value::untyped()
            }
            Type::List(_) | Type::Tuple(_) => {
                match self.convert_required(key, Type::Number, "the index", span) {
                    index
                        if index.is_known()
                            && (value.is_known() || value.ty().element().is_none()) =>
                    {
                        self.sequence_element(value, &index, span)
                    }
                    _ => any_element(),
                }
            }
            Type::Map(_) | Type::Object(_) => {
                match self
                    .convert_required(key, Type::String, "the key", span)
                    .as_str()
                {
                    // Unlike an attribute, an index into an unknown object has no type.
                    Some(name) => {
                        let found = self.mapping_entry(value, name, key.marks(), span);
                        if value.is_known() {
                            found
                        } else {
                            any_element()
                        }
                    }
                    None => any_element(),
                }
            }
            Type::Set(_) => self.report(|| {
                Diagnostic::error("hcl.index", "a set cannot be indexed")
                    .at(span, "")
                    .with_help("use `for`, or convert it with `tolist`")
            }),
            ty => self.fail(
                "hcl.index",
                format!("{} cannot be indexed", ty.describe()),
                span,
            ),
        }
    }

    /// Returns the element of a list or a tuple at a known `index`. An unknown tuple gives an
    /// unknown value of that element's type.
    fn sequence_element(&mut self, value: &Value, index: &Value, span: Span) -> Value {
        let position = index
            .as_number()
            .and_then(|index| usize::try_from(index.to_i64()?).ok());
        let (found, length) = match (value.as_sequence(), value.ty()) {
            (Some(elements), _) => (
                position.and_then(|at| elements.get(at)).cloned(),
                elements.len(),
            ),
            (None, ty) => (
                position
                    .and_then(|at| ty.parts().nth(at))
                    .cloned()
                    .map(Value::unknown),
                ty.parts().count(),
            ),
        };

        found.unwrap_or_else(|| {
            let reason = match position {
                Some(position) => format!("it is {position}, and the length is {length}"),
                None => "it must be a whole number from 0".to_owned(),
            };
            self.fail_with(
                "hcl.index",
                "the index is out of range",
                Failure::new(reason),
                value.marks() | index.marks(),
                span,
            )
        })
    }

    /// Evaluates `value[*]` or `value.*`, applying `steps` to each element. A value that is not a
    /// sequence counts as a tuple of one element, or as an empty tuple if it is null.
    fn splat(&mut self, value: &Value, steps: &[Step], span: Span) -> Value {
        let ty = value.ty();
        match (value.as_sequence(), ty) {
            _ if value.is_null() && ty.is_sequence() => self.fail(
                "hcl.null",
                format!("`*` cannot be applied to {} that is null", ty.describe()),
                span,
            ),
            _ if value.is_null() => Value::tuple(Vec::new()),
            (Some(elements), Type::Tuple(_)) => {
                Value::tuple(self.follow_steps_for_each(elements, value.marks(), steps))
            }

            // There is no element to look at, so an unknown stand-in gives the result's type.
            (Some([]) | None, Type::List(element) | Type::Set(element)) => {
                let element = self
                    .follow_steps(Value::unknown(Type::clone(element)), steps)
                    .ty()
                    .clone();
                Value::refined(
                    Type::list(element),
                    Refinement {
                        not_null: true,
                        ..value.bounds()
                    },
                )
            }

            // A list or a set gives a list if all results have one type, and otherwise a tuple.
            (Some(elements), _) => {
                let results = self.follow_steps_for_each(elements, value.marks(), steps);
                let element = results
                    .first()
                    .map(Value::ty)
                    .filter(|first| results.iter().all(|result| result.ty() == *first))
                    .cloned();
                Value::sequence(&element.map_or(Type::Dynamic, Type::list), results)
            }

            // The type of an unknown tuple still tells the type of each element.
            (None, Type::Tuple(types)) => {
                let elements: Vec<Value> = types.iter().cloned().map(Value::unknown).collect();
                Value::unknown_not_null(
                    Value::tuple(self.follow_steps_for_each(&elements, value.marks(), steps))
                        .ty()
                        .clone(),
                )
            }

            // A single value. If it may turn out to be null, even the result's length is unknown.
            (None, _) => {
                let result = Value::tuple(self.follow_steps_for_each(
                    &[value.clone().unmarked()],
                    value.marks(),
                    steps,
                ));
                if value.bounds().not_null {
                    result
                } else {
                    Value::untyped()
                }
            }
        }
    }

    /// Applies `steps` to each element of a collection that has `marks`. Stops early if the budget
    /// runs out.
    ///
    /// The elements do not carry `marks`, so these are added to `enclosing_marks` for the duration,
    /// which keeps error messages from quoting a secret.
    fn follow_steps_for_each(
        &mut self,
        elements: &[Value],
        marks: Marks,
        steps: &[Step],
    ) -> Vec<Value> {
        let outer = self.enclosing_marks;
        let mut size = 0;
        self.enclosing_marks |= marks;
        let mut results = Vec::new();
        for element in elements {
            let result = self.follow_steps(element.clone(), steps);
            if self.budget().scan(&result).is_err() || !self.add_size(&mut size, &result) {
                break;
            }
            results.push(result);
        }
        self.enclosing_marks = outer;
        results
    }
}
