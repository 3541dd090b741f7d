//! What is done for every function, so that its code sees only plain values.
//!
//! Unless a parameter says otherwise, its argument is converted to its type and must not be null,
//! all its marks move to the result, and the result is unknown if the argument is. An unknown
//! result is not null, unless the function says that it may be.

use pravo_diag::Span;

use super::arguments::Arguments;
use crate::eval::Evaluator;
use crate::failure::{Result, fail};
use crate::host::Moment;
use crate::limits::Budget;
use crate::types::{Type, convert};
use crate::value::{Marks, Refinement, Value};

/// A type that can be written in a constant.
#[derive(Clone, Copy)]
pub(super) enum StaticType {
    Any,
    Bool,
    Number,
    String,
    List(&'static StaticType),
    Set(&'static StaticType),
    Map(&'static StaticType),
}

impl StaticType {
    pub(super) fn ty(self) -> Type {
        match self {
            Self::Any => Type::Dynamic,
            Self::Bool => Type::Bool,
            Self::Number => Type::Number,
            Self::String => Type::String,
            Self::List(element) => Type::list(element.ty()),
            Self::Set(element) => Type::set(element.ty()),
            Self::Map(element) => Type::map(element.ty()),
        }
    }
}

/// How much of an argument a rule applies to.
#[derive(Clone, Copy)]
pub(super) enum Extent {
    Nothing,
    /// The value itself, but not its parts.
    Top,
    All,
}

#[derive(Clone, Copy)]
pub(super) struct Parameter {
    kind: StaticType,
    nullable: bool,
    known: Extent,
    unmarked: Extent,
}

pub(super) const ANY: Parameter = Parameter::of(StaticType::Any);
pub(super) const NUMBER: Parameter = Parameter::of(StaticType::Number);
pub(super) const STRING: Parameter = Parameter::of(StaticType::String);
pub(super) const LIST: Parameter = Parameter::of(StaticType::List(&StaticType::Any));
pub(super) const STRINGS: Parameter = Parameter::of(StaticType::List(&StaticType::String));
/// A collection whose elements keep their marks.
pub(super) const CONTAINER: Parameter = ANY.unmarked(Extent::Top);
/// Any value, as it is.
pub(super) const RAW: Parameter = ANY
    .nullable()
    .known(Extent::Nothing)
    .unmarked(Extent::Nothing);

impl Parameter {
    pub(super) const fn of(kind: StaticType) -> Self {
        Self {
            kind,
            nullable: false,
            known: Extent::Top,
            unmarked: Extent::All,
        }
    }

    pub(super) const fn nullable(self) -> Self {
        Self {
            nullable: true,
            ..self
        }
    }

    /// What must be known for the code to run.
    pub(super) const fn known(self, known: Extent) -> Self {
        Self { known, ..self }
    }

    /// Which marks move to the result.
    pub(super) const fn unmarked(self, unmarked: Extent) -> Self {
        Self { unmarked, ..self }
    }

    /// Checks an argument and converts it to the parameter's type. Moves into `marks` the marks
    /// that go to the result.
    fn prepare(self, argument: &Value, marks: &mut Marks, budget: &Budget) -> Result<Value> {
        if argument.is_null() && !self.nullable {
            return fail("it must not be null");
        }
        let argument = convert(argument, &self.kind.ty(), budget)?;
        let (moved, rest) = match self.unmarked {
            Extent::Nothing => (Marks::NONE, argument),
            Extent::Top => (argument.marks(), argument.unmarked()),
            Extent::All => (argument.all_marks(), argument.wholly_unmarked()),
        };
        *marks |= moved;
        Ok(rest)
    }

    /// Whether `argument` is too unknown for the function's code to run.
    fn waits_for(self, argument: &Value) -> bool {
        match self.known {
            Extent::Nothing => false,
            Extent::Top => !argument.is_known(),
            Extent::All => !argument.is_wholly_known(),
        }
    }
}

/// What a function uses that a template may not.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FunctionReach {
    Values,
    Files,
    Templates,
    TemplateFiles,
}

type Implementation<T> = fn(&Arguments<'_>) -> Result<T>;

/// The type of a result that is unknown.
#[derive(Clone, Copy)]
enum ReturnType {
    Fixed(StaticType),
    Computed(Implementation<Type>),
}

/// A built-in function: its signature and its code.
#[derive(Clone, Copy)]
pub(crate) struct Function {
    pub(super) name: &'static str,
    parameters: &'static [Parameter],
    rest: Option<Parameter>,
    returns: ReturnType,
    code: Implementation<Value>,
    nullable: bool,
    charges_own_work: bool,
    reach: FunctionReach,
}

/// Declares a function whose result has a fixed type.
pub(super) const fn function(
    name: &'static str,
    parameters: &'static [Parameter],
    returns: StaticType,
    code: Implementation<Value>,
) -> Function {
    Function {
        name,
        parameters,
        rest: None,
        returns: ReturnType::Fixed(returns),
        code,
        nullable: false,
        charges_own_work: false,
        reach: FunctionReach::Values,
    }
}

/// A function whose type depends on its arguments.
pub(super) const fn generic(
    name: &'static str,
    parameters: &'static [Parameter],
    returns: Implementation<Type>,
    code: Implementation<Value>,
) -> Function {
    Function {
        returns: ReturnType::Computed(returns),
        ..function(name, parameters, StaticType::Any, code)
    }
}

impl Function {
    /// Lets the function take any number of further arguments.
    pub(super) const fn rest(self, rest: Parameter) -> Self {
        Self {
            rest: Some(rest),
            ..self
        }
    }

    /// Declares that an unknown result may turn out to be null.
    pub(super) const fn nullable(self) -> Self {
        Self {
            nullable: true,
            ..self
        }
    }

    /// Declares that the function does not walk over collections, or charges the budget itself when
    /// it does. The call is then not charged for their size.
    pub(super) const fn charges_own_work(self) -> Self {
        Self {
            charges_own_work: true,
            ..self
        }
    }

    pub(super) const fn reaching(self, reach: FunctionReach) -> Self {
        Self { reach, ..self }
    }

    pub(crate) fn reach(&self) -> FunctionReach {
        self.reach
    }

    /// Checks and prepares the `given` arguments, and runs the function. If an argument that it
    /// needs is unknown, or its file has yet to be written, returns an unknown value instead.
    ///
    /// `waits` means that the code is not run. The unknown result then has the declared type, or
    /// none if an awaited argument has none. It gets the arguments' marks in either case. The
    /// budget is charged for each argument and for the result.
    pub(crate) fn call(
        &self,
        given: &[Value],
        evaluator: &Evaluator<'_>,
        span: Span,
    ) -> Result<Value> {
        self.check_count(given.len())?;
        let pay = |value: &Value| {
            let is_flat_rate = self.charges_own_work && !value.ty().is_primitive();
            evaluator
                .budget
                .spend(if is_flat_rate { 1 } else { value.size() })
        };

        let mut values = Vec::new();
        let mut marks = Marks::NONE;
        let mut waits = false;
        let mut is_untyped = false;
        for (index, (argument, parameter)) in given
            .iter()
            .zip(self.parameters.iter().chain(self.rest.iter().cycle()))
            .enumerate()
        {
            pay(argument)?;
            let argument = parameter
                .prepare(argument, &mut marks, &evaluator.budget)
                .map_err(|failure| failure.in_argument(index))?;
            if parameter.waits_for(&argument) {
                waits = true;
                is_untyped |= argument.is_untyped();
            }
            values.push(argument);
        }

        let mut arguments = Arguments {
            values,
            evaluator,
            span,
            is_ephemeral: marks.ephemeral,
            moment: Moment::Plan,
        };
        if !waits
            && matches!(
                self.reach,
                FunctionReach::Files | FunctionReach::TemplateFiles
            )
        {
            arguments.moment = super::files::moment(&arguments, given)?;
        }
        let waits = waits
            || (matches!(self.reach, FunctionReach::Files) && super::files::is_pending(&arguments));

        let result = match self.returns {
            _ if !waits => (self.code)(&arguments)?,
            _ if is_untyped => Value::untyped(),
            ReturnType::Fixed(kind) => Value::unknown(kind.ty()),
            ReturnType::Computed(returns) => Value::unknown(returns(&arguments)?),
        };
        pay(&result)?;

        if result.is_known() || self.nullable {
            return Ok(result.marked(marks));
        }
        Ok(Value::refined(
            result.ty().clone(),
            Refinement {
                not_null: true,
                ..result.bounds()
            },
        )
        .marked(marks | result.marks()))
    }

    fn check_count(&self, given: usize) -> Result<()> {
        let needed = self.parameters.len();
        if given == needed || (given > needed && self.rest.is_some()) {
            return Ok(());
        }
        let at_least = if self.rest.is_some() { "at least " } else { "" };
        let plural = if needed == 1 { "" } else { "s" };
        fail(format!(
            "it takes {at_least}{needed} argument{plural}, not {given}"
        ))
    }
}
