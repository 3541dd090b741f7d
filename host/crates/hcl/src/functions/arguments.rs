//! The arguments of a call, as the code of a function reads them.

use pravo_diag::Span;

use crate::eval::Evaluator;
use crate::failure::{Failure, Result};
use crate::host::{Host, Moment};
use crate::limits::Budget;
use crate::number::Number;
use crate::types::{Type, convert, unify};
use crate::value::{Entries, Value};

/// The prepared arguments of a call, and its context. The accessors take an argument's index, and
/// blame that argument if it has the wrong type.
pub(super) struct Arguments<'a> {
    pub(super) values: Vec<Value>,
    pub(super) evaluator: &'a Evaluator<'a>,
    /// The whole call.
    pub(super) span: Span,
    /// Whether the result will be marked as ephemeral because of an argument.
    pub(super) is_ephemeral: bool,
    /// Which state of the files the call sees.
    pub(super) moment: Moment,
}

/// A failure that blames the argument at `index`.
pub(super) fn invalid(index: usize, message: impl Into<String>) -> Failure {
    Failure::new(message).in_argument(index)
}

impl Arguments<'_> {
    pub(super) fn budget(&self) -> &Budget {
        &self.evaluator.budget
    }

    pub(super) fn host(&self) -> &dyn Host {
        self.evaluator.host()
    }

    /// The host, for questions about files only.
    pub(super) fn files(&self) -> &dyn Host {
        self.evaluator.files()
    }

    /// Returns `corrected`, which is Terraform's result, unless the host says that objects were
    /// made from the `earlier` result of older releases of pravo. The host may store a hash of
    /// both, so it is not asked about an ephemeral value.
    pub(super) fn corrected<T: PartialEq + ToString>(&self, earlier: T, corrected: T) -> T {
        let is_kept = earlier != corrected
            && !self.is_ephemeral
            && self
                .host()
                .keeps_earlier(&earlier.to_string(), &corrected.to_string());
        if is_kept { earlier } else { corrected }
    }

    pub(super) fn value(&self, index: usize) -> Result<&Value> {
        self.values
            .get(index)
            .ok_or_else(|| Failure::new("an argument is missing"))
    }

    /// The arguments from `index` on.
    pub(super) fn rest(&self, index: usize) -> &[Value] {
        self.values.get(index..).unwrap_or_default()
    }

    pub(super) fn ty(&self, index: usize) -> Result<&Type> {
        self.value(index).map(Value::ty)
    }

    pub(super) fn expected(&self, index: usize, what: &str) -> Failure {
        invalid(
            index,
            format!(
                "expected {what}, found {}",
                self.values.get(index).map_or("nothing", Value::describe)
            ),
        )
    }

    pub(super) fn text(&self, index: usize) -> Result<&str> {
        self.value(index)?
            .as_str()
            .ok_or_else(|| self.expected(index, "a string"))
    }

    pub(super) fn number(&self, index: usize) -> Result<&Number> {
        self.value(index)?
            .as_number()
            .ok_or_else(|| self.expected(index, "a number"))
    }

    pub(super) fn integer(&self, index: usize) -> Result<i64> {
        self.number(index)?
            .to_i64()
            .ok_or_else(|| invalid(index, "it must be a whole number that fits in 64 bits"))
    }

    pub(super) fn count(&self, index: usize) -> Result<usize> {
        usize::try_from(self.integer(index)?).map_err(|_| invalid(index, "it must not be negative"))
    }

    /// The elements of an argument that is a list, a set or a tuple.
    pub(super) fn elements(&self, index: usize) -> Result<&[Value]> {
        self.value(index)?
            .as_sequence()
            .ok_or_else(|| self.expected(index, "a list, a set or a tuple"))
    }

    /// The type of an argument, which must be a list or a tuple.
    pub(super) fn ordered_type(&self, index: usize) -> Result<&Type> {
        Some(self.ty(index)?)
            .filter(|ty| matches!(ty, Type::List(_) | Type::Tuple(_)))
            .ok_or_else(|| self.expected(index, "a list or a tuple"))
    }

    /// The elements of an argument that is a list or a tuple, and not a set.
    pub(super) fn ordered(&self, index: usize) -> Result<&[Value]> {
        self.ordered_type(index).and_then(|_| self.elements(index))
    }

    pub(super) fn texts(&self, index: usize) -> Result<Vec<&str>> {
        self.elements(index)?
            .iter()
            .map(|element| {
                element
                    .as_str()
                    .ok_or_else(|| invalid(index, "an element is null"))
            })
            .collect()
    }

    pub(super) fn entries(&self, index: usize) -> Result<&Entries> {
        self.value(index)?
            .as_mapping()
            .ok_or_else(|| self.expected(index, "a map or an object"))
    }

    pub(super) fn converted(&self, index: usize, ty: &Type) -> Result<Value> {
        convert(self.value(index)?, ty, self.budget()).map_err(|failure| failure.in_argument(index))
    }

    /// The type to which all of `types` can be converted.
    pub(super) fn unified<'t>(&self, types: impl IntoIterator<Item = &'t Type>) -> Result<Type> {
        unify(&types.into_iter().collect::<Vec<_>>(), self.budget())
            .ok_or_else(|| Failure::new("the values have no type in common"))
    }
}

/// For a function whose result has the type of its first argument.
pub(super) fn first_type(args: &Arguments<'_>) -> Result<Type> {
    args.ty(0).cloned()
}
