//! `condition ? a : b`. Both branches are evaluated, because the result has the type that they have
//! in common, and the marks of both.

use pravo_diag::Diagnostic;

use super::Evaluation;
use crate::syntax::Conditional;
use crate::types::{Type, convert, unify};
use crate::value::Value;

impl Evaluation<'_> {
    /// Evaluates `condition ? then : otherwise`. Only the errors of the branch that is taken are
    /// reported, but both branches contribute their types and marks.
    pub(super) fn conditional(&mut self, choice: &Conditional) -> Value {
        let condition = match self.evaluate(&choice.condition) {
            unknown if !unknown.is_known() => unknown,
            known => {
                self.convert_required(&known, Type::Bool, "the condition", choice.condition.span)
            }
        };
        let taken = condition.as_bool();
        let [then, otherwise] = match taken {
            Some(true) => [
                self.evaluate(&choice.then),
                self.attempt_skipped(&choice.otherwise).value,
            ],
            Some(false) => [
                self.attempt_skipped(&choice.then).value,
                self.evaluate(&choice.otherwise),
            ],
            None => self.undecided_branches(choice),
        };

        let Some(ty) = self.common_type(&then, &otherwise) else {
            return self.report(|| {
                Diagnostic::error(
                    "hcl.type",
                    "the two results of the conditional have no type in common",
                )
                .at(choice.then.span, then.describe())
                .at(choice.otherwise.span, otherwise.describe())
            });
        };

        let marks = condition.marks() | then.marks() | otherwise.marks();
        let (result, span) = match taken {
            Some(true) => (then, choice.then.span),
            Some(false) => (otherwise, choice.otherwise.span),
            None => return either(&then, &otherwise, ty).marked(marks),
        };
        let converted = convert(&result, &ty, self.budget()).unwrap_or_else(|failure| {
            self.fail_with(
                "hcl.type",
                "this does not fit the other result of the conditional",
                failure,
                result.all_marks(),
                span,
            );
            Value::unknown(ty)
        });
        converted.marked(marks)
    }

    /// Evaluates both branches of an unknown condition, without reporting their errors.
    ///
    /// A file call in such a branch is tentative: the host is told that its result is not used yet.
    /// `file_uses` shows whether either branch has used a file at all.
    fn undecided_branches(&mut self, choice: &Conditional) -> [Value; 2] {
        let evaluator = self.evaluator;
        let mut evaluate =
            || [&choice.then, &choice.otherwise].map(|branch| self.attempt(branch).value);

        // A tentative call may read its files again during the apply.
        let file_uses = evaluator.file_uses.get();
        let was_tentative = evaluator.is_tentative.replace(true);
        let branches = evaluate();
        evaluator.is_tentative.set(was_tentative);

        // That is safe only if nothing is known about one branch, as when its file is missing.
        // Otherwise the plan could rely on what both branches have in common, such as a length, so
        // they are evaluated again, this time not tentatively.
        let reveals_nothing = branches
            .iter()
            .any(|branch| branch.is_untyped() && !branch.bounds().not_null);
        if was_tentative || reveals_nothing || evaluator.file_uses.get() == file_uses {
            branches
        } else {
            evaluate()
        }
    }

    /// The type of a conditional whose branches are `a` and `b`. An untyped null takes the type of
    /// the other branch. Returns `None` if there is no common type, or the budget runs out.
    fn common_type(&self, a: &Value, b: &Value) -> Option<Type> {
        match (a.ty(), b.ty()) {
            (Type::Dynamic, other) if a.is_null() => Some(other.clone()),
            (other, Type::Dynamic) if b.is_null() => Some(other.clone()),
            (Type::Dynamic, _) | (_, Type::Dynamic) => Some(Type::Dynamic),
            (first, second) => self
                .budget()
                .scan(a)
                .and(self.budget().scan(b))
                .ok()
                .and_then(|()| unify(&[first, second], self.budget())),
        }
    }
}

/// Returns a value of type `ty` that stands for "`a` or `b`", and keeps what is true of both.
fn either(a: &Value, b: &Value, ty: Type) -> Value {
    if a.is_null() && b.is_null() {
        return Value::null(ty);
    }
    let known = a.bounds().either(b.bounds());
    if a.ty() == b.ty() {
        Value::refined(ty, known)
    } else if known.not_null {
        Value::unknown_not_null(ty)
    } else {
        Value::unknown(ty)
    }
}
