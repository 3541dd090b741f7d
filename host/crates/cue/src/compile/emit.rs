//! Appends to the tables of a program.

use pravo_diag::Span;

use crate::program::{Code, DEFAULT, Expr, ExprId, NULL_BY_DEFAULT, Operands};
use crate::{Kinds, Number};

impl Code {
    /// Notes the value of a pattern or of `...`.
    pub(super) fn note_general(&mut self, value: ExprId) {
        self.general.insert(value);
        if let Expr::Unify(operands) = self.expr(value) {
            let operands: Vec<ExprId> = self
                .operands(operands)
                .iter()
                .map(|operand| ExprId(*operand))
                .collect();
            self.general.extend(operands);
        }
    }

    /// Adds `*null | _`, right after expression 0.
    pub(super) fn add_null_by_default(&mut self, span: Span) {
        let null = self.add(Expr::Null, span);
        let top = self.add(Expr::Kind(Kinds::TOP), span);
        let first = self.operands.len() as u32;
        self.operands.extend([null.0 | DEFAULT, top.0]);
        let added = self.add(Expr::Disjunction(Operands { first, count: 2 }), span);
        debug_assert_eq!(
            added, NULL_BY_DEFAULT,
            "no expression but one was added before"
        );
    }

    /// Appends an expression and returns its id.
    pub(super) fn add(&mut self, expr: Expr, span: Span) -> ExprId {
        self.expressions.push(expr);
        self.spans.push(span);
        ExprId(self.expressions.len() as u32 - 1)
    }

    /// Appends the ids of some operands, and returns their range.
    pub(super) fn range(&mut self, operands: &[u32]) -> Operands {
        let first = self.operands.len() as u32;
        self.operands.extend_from_slice(operands);
        Operands {
            first,
            count: operands.len() as u32,
        }
    }

    /// Appends a number literal. A small integer is stored in the expression itself.
    pub(super) fn number(&mut self, number: Number, span: Span) -> ExprId {
        if let Number::Int(value) = number {
            return self.add(Expr::Int(value), span);
        }
        self.numbers.push(number);
        let index = self.numbers.len() as u32 - 1;
        self.add(Expr::Number(index), span)
    }
}
