//! Whether an expression names a field.

use super::{
    Code, ComprehensionId, DEFAULT, Declared, Element, Expr, ExprId, ListId, LoweredClause,
    StructId,
};
use crate::intern::Label;

/// After this many expressions, the search gives up and assumes a mention.
const MOST_VISITED: usize = 1_000;

impl Code {
    /// Whether an expression, or any expression inside it, may refer to a field with this label.
    /// The answer is also true if the expression is too large to search.
    pub(crate) fn mentions(&self, expr: ExprId, label: Label) -> bool {
        let mut stack = vec![expr];
        let mut looked = 0;
        while let Some(expr) = stack.pop() {
            looked += 1;
            if looked > MOST_VISITED {
                return true;
            }
            match self.expr(expr) {
                Expr::Field { label: other, .. } if other == label => return true,
                Expr::Select { label: other, .. } if other == label => return true,
                Expr::This { .. } => return true,
                Expr::Index { index, .. } if self.may_index(index, label) => return true,
                Expr::Index { base, index } => stack.extend([base, index]),
                Expr::Select { base, .. } => stack.push(base),
                Expr::Slice(operands)
                | Expr::Unify(operands)
                | Expr::Disjunction(operands)
                | Expr::Call(operands) => {
                    stack.extend(
                        self.operands(operands)
                            .iter()
                            .map(|operand| ExprId(operand & !DEFAULT)),
                    );
                }
                Expr::Interpolation { pieces, .. } => {
                    stack.extend(self.operands(pieces).iter().map(|operand| ExprId(*operand)))
                }
                Expr::Not(operand)
                | Expr::Negate(operand)
                | Expr::Plus(operand)
                | Expr::Open(operand)
                | Expr::Try(operand) => stack.push(operand),
                Expr::Binary { left, right, .. } => stack.extend([left, right]),
                Expr::Bound { operand, .. } => stack.push(operand),
                Expr::Struct(literal) => self.declared_parts(StructId(literal), &mut stack),
                Expr::List(list) => self.element_parts(ListId(list), &mut stack),
                _ => {}
            }
        }
        false
    }

    /// Whether the expression `index` may select the member with this label.
    fn may_index(&self, index: ExprId, label: Label) -> bool {
        match self.expr(index) {
            Expr::Int(value) => label.is_index() && i64::from(label.id()) == value,
            Expr::Text(text) => label == Label::regular(text),
            _ => true,
        }
    }

    /// Appends the expressions that a struct literal directly contains to `out`.
    fn declared_parts(&self, literal: StructId, out: &mut Vec<ExprId>) {
        for declared in self.declarations(literal) {
            match declared {
                Declared::Field(field) => out.push(field.slot.value),
                Declared::Dynamic { label, slot, .. } => out.extend([*label, slot.value]),
                Declared::Pattern { pattern, slot } => out.extend([*pattern, slot.value]),
                Declared::Embedding(value) => out.push(*value),
                Declared::Comprehension(id) => self.comprehension_parts(ComprehensionId(*id), out),
            }
        }
    }

    /// Appends the expressions that a list literal directly contains to `out`.
    fn element_parts(&self, list: ListId, out: &mut Vec<ExprId>) {
        for element in self.list(list).map_or(&[][..], |elements| elements) {
            match element {
                Element::Value(slot) => out.push(slot.value),
                Element::Rest(value) => out.extend(*value),
                Element::Comprehension(id) => self.comprehension_parts(ComprehensionId(*id), out),
            }
        }
    }

    /// Appends the body, the `else` and the clauses of a comprehension to `out`.
    fn comprehension_parts(&self, id: ComprehensionId, out: &mut Vec<ExprId>) {
        let Some(comprehension) = self.comprehension(id) else {
            return;
        };
        out.push(comprehension.value);
        out.extend(comprehension.fallback);
        for clause in &comprehension.clauses {
            match clause {
                LoweredClause::For { source: value }
                | LoweredClause::If(value)
                | LoweredClause::Let(value)
                | LoweredClause::Try(value)
                | LoweredClause::TryLet(value) => out.push(*value),
            }
        }
    }
}
