//! Questions about an expression that its syntax alone answers.

use super::expr::Core;
use super::{Code, Declared, Element, Expr, ExprId, FunctionId, LetId, ListId, Operands, StructId};
use crate::intern::Label;
use crate::{Kinds, Number};

/// The longest chain of `let`s that is followed to a predeclared function.
const FUNCTION_ALIASES: u32 = 16;

impl Code {
    /// Whether an expression is resolved to a node rather than computed.
    pub(crate) fn is_reference(&self, expr: ExprId) -> bool {
        matches!(
            self.expr(expr),
            Expr::Field { .. }
                | Expr::This { .. }
                | Expr::Let { .. }
                | Expr::Import(_)
                | Expr::Select { .. }
                | Expr::Index { .. }
                | Expr::Try(_)
        )
    }

    pub(crate) fn is_top(&self, expr: ExprId) -> bool {
        matches!(self.expr(expr), Expr::Kind(kinds) if kinds == Kinds::TOP)
    }

    /// Whether an expression is only braces around one value.
    pub(crate) fn is_braces(&self, expr: Expr) -> bool {
        let Expr::Struct(literal) = expr else {
            return false;
        };
        self.struct_literal(StructId(literal))
            .is_some_and(|literal| literal.braces)
    }

    /// Whether an expression is a struct literal that embeds nothing.
    pub(crate) fn is_one_struct(&self, expr: ExprId) -> bool {
        let Expr::Struct(literal) = self.expr(expr) else {
            return false;
        };
        !self
            .declarations(StructId(literal))
            .iter()
            .any(|declared| matches!(declared, Declared::Embedding(_)))
    }

    /// Whether an expression, or an operand of its `&`, is a call of `close`.
    pub(crate) fn calls_close(&self, expr: ExprId) -> bool {
        let is_call = |expr: ExprId| match self.expr(expr) {
            Expr::Call(operands) => self.expr(self.callee(operands)) == Expr::Core(Core::Close),
            _ => false,
        };
        if let Expr::Unify(operands) = self.expr(expr) {
            self.operand_ids(operands).any(is_call)
        } else {
            is_call(expr)
        }
    }

    /// Whether `whole` is `part`, possibly in braces or opened with `...`.
    pub(crate) fn is_wrapper_of(&self, whole: ExprId, part: ExprId) -> bool {
        if whole == part {
            return true;
        }
        if let Expr::Open(operand) = self.expr(whole) {
            return self.is_wrapper_of(operand, part);
        }
        let Expr::Struct(literal) = self.expr(whole) else {
            return false;
        };
        match self
            .struct_literal(StructId(literal))
            .map(|literal| literal.declarations.as_slice())
        {
            Some([Declared::Embedding(value)]) => self.is_wrapper_of(*value, part),
            _ => false,
        }
    }

    /// Whether `whole` is `part`, or only chooses between it and other values.
    pub(crate) fn may_yield(&self, whole: ExprId, part: ExprId) -> bool {
        match self.expr(whole) {
            _ if whole == part => true,
            Expr::Open(operand) => self.may_yield(operand, part),
            Expr::Call(call) if self.expr(self.callee(call)) == Expr::Core(Core::CloseAll) => {
                self.may_yield(self.operand(call, 1), part)
            }
            Expr::Disjunction(operands) => self
                .marked_operands(operands)
                .any(|(operand, _)| self.may_yield(operand, part)),
            Expr::Struct(literal) => match self.declarations(StructId(literal)) {
                [Declared::Embedding(value)] => self.may_yield(*value, part),
                declarations => {
                    let bodies = declarations.iter().map(|declared| match declared {
                        Declared::Comprehension(id) => {
                            self.comprehension(super::ComprehensionId(*id))
                        }
                        _ => None,
                    });
                    bodies.clone().all(|body| body.is_some())
                        && bodies
                            .flatten()
                            .flat_map(|body| body.fallback.into_iter().chain([body.value]))
                            .any(|body| self.may_yield(body, part))
                }
            },
            _ => false,
        }
    }

    /// Whether a disjunction, or one nested in it, marks a default.
    pub(crate) fn marks_default(&self, expr: ExprId) -> bool {
        let Expr::Disjunction(operands) = self.expr(expr) else {
            return false;
        };
        self.marked_operands(operands)
            .any(|(operand, is_default)| is_default || self.marks_default(operand))
    }

    /// Whether an expression may have a default, judged by its syntax.
    pub(crate) fn may_have_default(&self, expr: ExprId) -> bool {
        match self.expr(expr) {
            Expr::Disjunction(operands) | Expr::Unify(operands) => self
                .marked_operands(operands)
                .any(|(operand, is_default)| is_default || self.may_have_default(operand)),
            Expr::Struct(literal) => self
                .struct_literal(StructId(literal))
                .is_none_or(|literal| literal.embeds),
            Expr::Kind(_) | Expr::List(_) | Expr::Bound { .. } => false,
            other => !other.is_literal(),
        }
    }

    /// The kinds that an expression may have.
    ///
    /// This goes by the syntax alone, and gives `Kinds::TOP` for references, calls and anything
    /// else that it cannot tell. Callers drop branches by the result, so it may have too many kinds
    /// but never too few.
    pub(crate) fn possible_kinds(&self, expr: ExprId) -> Kinds {
        match self.expr(expr) {
            Expr::Null => Kinds::NULL,
            Expr::Bool(_) => Kinds::BOOL,
            Expr::Int(_) => Kinds::INT,
            Expr::Number(number)
                if self
                    .numbers
                    .get(number as usize)
                    .is_some_and(Number::is_integer) =>
            {
                Kinds::INT
            }
            Expr::Number(_) => Kinds::FLOAT,
            Expr::Text(_) => Kinds::STRING,
            Expr::Interpolation { bytes, .. } => {
                if bytes {
                    Kinds::BYTES
                } else {
                    Kinds::STRING
                }
            }
            Expr::Bytes(_) => Kinds::BYTES,
            Expr::Kind(kinds) => kinds,
            Expr::List(_) => Kinds::LIST,
            Expr::Struct(literal) => match self.struct_literal(StructId(literal)) {
                Some(literal) if !literal.embeds => Kinds::STRUCT,
                _ => Kinds::TOP,
            },
            Expr::Unify(operands) => self
                .operand_ids(operands)
                .fold(Kinds::TOP, |kinds, operand| {
                    kinds & self.possible_kinds(operand)
                }),
            Expr::Disjunction(operands) => {
                let branches = self.operand_ids(operands);
                branches.fold(Kinds::NONE, |kinds, operand| {
                    kinds | self.possible_kinds(operand)
                })
            }
            _ => Kinds::TOP,
        }
    }

    /// The kinds of a disjunction that names only kinds, and no default.
    pub(crate) fn kind_union(&self, expr: ExprId) -> Option<Kinds> {
        let Expr::Disjunction(operands) = self.expr(expr) else {
            return None;
        };
        self.marked_operands(operands)
            .try_fold(Kinds::NONE, |union, (operand, is_default)| {
                match self.expr(operand) {
                    _ if is_default => None,
                    Expr::Null => Some(union | Kinds::NULL),
                    Expr::Kind(kinds) => Some(union | kinds),
                    _ => None,
                }
            })
    }

    /// The function operand of a call, looking through `let`s that rename a predeclared function.
    pub(crate) fn callee(&self, operands: Operands) -> ExprId {
        let written = self.operand(operands, 0);
        let mut function = written;
        for _ in 0..FUNCTION_ALIASES {
            match self.expr(function) {
                Expr::Core(_) => return function,
                Expr::Let { id, .. } => {
                    function = self
                        .binding(LetId(id))
                        .map_or(written, |lowered| lowered.value)
                }
                _ => break,
            }
        }
        written
    }

    /// Whether two uses of functions name the same one.
    pub(crate) fn same_function(&self, a: FunctionId, b: FunctionId) -> bool {
        let name = |id| {
            self.function(id)
                .map(|(package, function)| (*package, function.name))
        };
        name(a) == name(b)
    }

    /// Whether a reference starts at the field of a struct or an imported package, and not at a
    /// `let` or an alias.
    pub(crate) fn starts_at_field(&self, expr: ExprId) -> bool {
        match self.expr(expr) {
            Expr::Field { .. } | Expr::Import(_) => true,
            Expr::Select { base, .. } | Expr::Index { base, .. } => self.starts_at_field(base),
            _ => false,
        }
    }

    /// The `T` of a type `null | T`. Any other type is returned unchanged.
    pub(crate) fn non_null_type(&self, declared: ExprId) -> ExprId {
        let code = self;
        let Expr::Disjunction(operands) = code.expr(declared) else {
            return declared;
        };
        let mut branches = code
            .operand_ids(operands)
            .filter(|branch| code.expr(*branch) != Expr::Null);
        match branches.next() {
            Some(only) if branches.next().is_none() => only,
            _ => declared,
        }
    }

    /// The type that a list or struct literal gives to a label.
    pub(crate) fn part_type(&self, declared: ExprId, label: Label) -> Option<ExprId> {
        let code = self;
        match code.expr(declared) {
            Expr::List(list) => match code.list(ListId(list))?.as_slice() {
                [Element::Rest(element)] => *element,
                _ => None,
            },
            Expr::Struct(literal) => code
                .struct_literal(StructId(literal))?
                .declarations
                .iter()
                .find_map(|declared| match declared {
                    Declared::Field(field) if field.label == label => Some(field.slot.value),
                    Declared::Pattern { pattern, slot }
                        if code.expr(*pattern) == Expr::Kind(Kinds::STRING) =>
                    {
                        Some(slot.value)
                    }
                    _ => None,
                }),
            _ => None,
        }
    }

    /// Whether a type is a struct literal that has no fields but those which it names.
    pub(crate) fn lists_its_fields(&self, declared: ExprId) -> bool {
        let Expr::Struct(literal) = self.expr(declared) else {
            return false;
        };
        let literal = self
            .struct_literal(StructId(literal))
            .filter(|literal| !literal.open);
        literal.is_some_and(|literal| {
            literal
                .declarations
                .iter()
                .all(|declared| matches!(declared, Declared::Field(_)))
        })
    }
}
