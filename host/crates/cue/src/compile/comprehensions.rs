//! Lowers comprehensions.

use super::lowering::Lowering;
use super::scopes::{NameBinding, Scope};
use crate::intern::Label;
use crate::program::{
    ComprehensionId, Declared, Expr, ExprId, LoweredClause, LoweredComprehension, StructId,
};
use crate::syntax::ast;

impl<'c, 'a> Lowering<'c, 'a> {
    /// Lowers a comprehension. Each clause that binds a name opens a scope, which lasts until the
    /// end of the body.
    ///
    /// References are lowered to a number of frames up, so the scopes that are opened here must
    /// match the frames that `Evaluator::clause` creates: one for `for`, `let` and a `try` with a
    /// name, and none for the others.
    pub(super) fn comprehension(
        &mut self,
        comprehension: &'a ast::Comprehension,
    ) -> ComprehensionId {
        let mut clauses = Vec::new();
        let mut frames = 0;
        for clause in &comprehension.clauses {
            match clause {
                ast::Clause::For(for_) => {
                    let source = self.expression(&for_.source);
                    let mut scope = Scope {
                        is_clause: true,
                        ..Scope::default()
                    };
                    if let Some(key) = &for_.key {
                        scope.names.insert(&key.name, NameBinding::FrameLabel);
                    }
                    scope.names.insert(&for_.value.name, NameBinding::This);
                    self.enter(scope);
                    frames += 1;
                    clauses.push(LoweredClause::For { source });
                }
                ast::Clause::If(if_) => {
                    clauses.push(LoweredClause::If(self.expression(&if_.condition)))
                }
                ast::Clause::Let(binding) => {
                    let value = self.expression(&binding.value);
                    let mut scope = Scope {
                        is_clause: true,
                        ..Scope::default()
                    };
                    scope.names.insert(&binding.name.name, NameBinding::This);
                    scope.must_be_used.push((&binding.name, false));
                    self.enter(scope);
                    frames += 1;
                    clauses.push(LoweredClause::Let(value));
                }
                ast::Clause::Try(try_) => match &try_.binding {
                    None => clauses.push(LoweredClause::Try(ExprId::NONE)),
                    Some(binding) => {
                        let value = self.expression(&binding.value);
                        let mut scope = Scope {
                            is_clause: true,
                            ..Scope::default()
                        };
                        scope.names.insert(&binding.name.name, NameBinding::This);
                        self.enter(scope);
                        frames += 1;
                        clauses.push(LoweredClause::TryLet(value));
                    }
                },
            }
        }

        let around = self.repeated_by;
        if frames > 0 {
            self.repeated_by = Some(comprehension.span);
        }
        let value = self.expression(&comprehension.value);
        self.repeated_by = around;

        // A `try` without a name tests the body, which has only now been lowered.
        for clause in &mut clauses {
            if let LoweredClause::Try(body) = clause {
                *body = value;
            }
        }

        // The fallback does not see the names of the clauses.
        for _ in 0..frames {
            self.pop_scope();
        }
        let fallback = comprehension.fallback.as_ref().map(|fallback| {
            let id = self.braces(&fallback.body);
            self.code.add(Expr::Struct(id.0), fallback.body.span)
        });

        let labels = match (self.code.expr(value), fallback) {
            (Expr::Struct(id), None) => self.static_labels(StructId(id)),
            _ => None,
        };
        self.code.comprehensions.push(LoweredComprehension {
            clauses,
            value,
            fallback,
            labels,
            span: comprehension.span,
        });
        ComprehensionId(self.code.comprehensions.len() as u32 - 1)
    }

    /// The labels of a struct literal, if it has nothing but fields with fixed labels.
    fn static_labels(&self, id: StructId) -> Option<Vec<Label>> {
        let literal = self.code.struct_literal(id)?;
        literal
            .declarations
            .iter()
            .map(|declared| match declared {
                Declared::Field(field) => Some(field.label),
                _ => None,
            })
            .collect()
    }
}
