//! Replaces the expressions in a shape by the literals that they may lead to.

use pravo_cue::Kinds;
use pravo_cue::program::{Core, Declared, Expr, ExprId, Operands};

use super::{ANYTHING, MemberKey, PlaceOrigin, PlaceTable, is_reference};
use crate::dead_tests::shapes::Combination::{Either, Embedded, Unified};
use crate::dead_tests::shapes::{Closing, PlaceId, ScopeId, ValueShape, Verdict};

/// How many levels of lists are followed through `list.FlattenN`.
const FLATTENED: usize = 6;

impl PlaceTable<'_> {
    /// Replaces the expressions and copies in `shape` with the literals that they may lead to at
    /// `place`. `is_copy` says that the shape has come through a reference. Recursive references
    /// and exceeded limits yield [`ANYTHING`].
    pub(super) fn expand(
        &mut self,
        shape: &ValueShape,
        place: PlaceId,
        is_copy: bool,
    ) -> ValueShape {
        let expanded = self.nested(|this| match shape {
            ValueShape::Group(group) => {
                let parts = group.parts.iter();
                ValueShape::group(
                    group.how,
                    parts.map(|part| this.expand(part, place, is_copy)),
                )
            }
            ValueShape::Closed(how, inner) => {
                this.expand(inner, place, is_copy).closed(match how {
                    Closing::Inherited if is_copy => Closing::Copied,
                    _ => *how,
                })
            }
            ValueShape::Code(expr, scope) => this.expand_code(*expr, *scope, place),
            ValueShape::Copy(target) if !this.copying.insert((*target, place)) => ANYTHING,
            ValueShape::Copy(target) => {
                let declarations = this.declarations(*target);
                let copy = this.expand(&declarations, place, true);
                this.copying.remove(&(*target, place));
                copy
            }
            other => other.clone(),
        });
        expanded.unwrap_or(ANYTHING)
    }

    /// The shape of a package, which unifies its files. What the files embed is included only if
    /// `place` is the package itself.
    pub(super) fn expand_files(&mut self, package: u32, place: PlaceId) -> ValueShape {
        let root = self.place(PlaceOrigin::Package(package));
        let package = self.program.packages.get(package as usize);
        let files = package.iter().flat_map(|package| &package.files);
        let files = files.map(|file| {
            if place == root {
                self.expand_struct(*file, Self::OUTSIDE, root)
            } else {
                ValueShape::Struct(*file, self.enter(Self::OUTSIDE, root))
            }
        });
        ValueShape::group(Unified, files)
    }

    /// The expanded shape of one expression that is evaluated at `place`.
    fn expand_code(&mut self, expr: ExprId, scope: ScopeId, place: PlaceId) -> ValueShape {
        let code = self.code;
        let scope = self.rebind(expr, scope, place);
        let all =
            |of: Operands| (0..of.count).map(move |n| ValueShape::Code(code.operand(of, n), scope));
        let shape = match code.expr(expr) {
            Expr::Struct(literal) => return self.expand_struct(literal, scope, place),
            Expr::List(literal) => ValueShape::List(literal, scope),
            Expr::Unify(operands) => ValueShape::group(Unified, all(operands)),
            Expr::Disjunction(operands) => ValueShape::group(Either, all(operands)),
            Expr::Slice(operands) => ValueShape::Code(code.operand(operands, 0), scope),
            Expr::Try(inner) => ValueShape::Code(inner, scope),
            Expr::Open(inner) => {
                ValueShape::group(Embedded, [ValueShape::Code(inner, scope), ANYTHING])
            }
            Expr::Call(operands) => self.result(operands, scope),
            // In generated code, it stands for whatever a provider or a module returns.
            Expr::Kind(Kinds::TOP) if !self.written.contains(&code.span(expr).file) => ANYTHING,
            Expr::Kind(Kinds::TOP) | Expr::Function(_) | Expr::Bound { .. } => {
                ValueShape::Always(Verdict::Top)
            }
            other if is_reference(other) => ValueShape::Copy(self.resolve(expr, scope)),
            _ => ValueShape::NoMembers,
        };
        self.expand(&shape, place, false)
    }

    /// The expanded shape of the struct literal `id`, with what it embeds and what its
    /// comprehensions yield.
    fn expand_struct(&mut self, id: u32, outer: ScopeId, place: PlaceId) -> ValueShape {
        let Some(literal) = self.code.structs.get(id as usize) else {
            return ANYTHING;
        };
        let scope = self.enter(outer, place);
        let mut parts = Vec::new();
        if !literal.braces {
            parts.push(ValueShape::Struct(id, scope));
        }
        if literal.embeds {
            for declared in &literal.declarations {
                match declared {
                    Declared::Embedding(value) => parts.push(ValueShape::Code(*value, scope)),
                    Declared::Comprehension(id) => parts.push(self.yielded(*id, scope).or_absent()),
                    _ => {}
                }
            }
        }
        self.expand(&ValueShape::group(Embedded, parts), place, false)
    }

    /// What a comprehension yields.
    pub(super) fn yielded(&mut self, id: u32, scope: ScopeId) -> ValueShape {
        let Some(comprehension) = self.code.comprehensions.get(id as usize) else {
            return ANYTHING;
        };
        let clauses = comprehension.clauses.iter();
        let inner = clauses.fold(scope, |scope, clause| self.enter_clause(scope, *clause));
        let fallback = comprehension
            .fallback
            .map(|value| ValueShape::Code(value, scope));
        let body = ValueShape::Code(comprehension.value, inner);
        ValueShape::group(Either, fallback.into_iter().chain([body]))
    }

    /// The shape of the result of a call. It is known only for the functions that pass on parts of
    /// their arguments.
    fn result(&mut self, operands: Operands, scope: ScopeId) -> ValueShape {
        let code = self.code;
        let argument = self.resolve(code.operand(operands, 1), scope);
        let mut element = self.member(argument, MemberKey::Element);
        let function = match code.expr(code.operand(operands, 0)) {
            Expr::Core(Core::Close) => return ValueShape::Copy(argument).closed(Closing::Shallow),
            Expr::Core(Core::Or) => return ValueShape::Copy(element),
            Expr::Function(index) => code.functions.get(index as usize),
            _ => None,
        };
        match function.map(|(package, function)| (*package, function.name)) {
            Some((
                "list",
                "Drop" | "Repeat" | "Reverse" | "Slice" | "Sort" | "SortStable" | "Take",
            )) => ValueShape::ListOf(element),
            Some(("list", "Concat")) => {
                ValueShape::ListOf(self.member(element, MemberKey::Element))
            }
            Some(("list", "FlattenN")) => {
                let mut levels = Vec::new();
                let is_list = |part: &ValueShape| {
                    matches!(part, ValueShape::List(..) | ValueShape::ListOf(_))
                };
                while levels.len() < FLATTENED {
                    levels.push(ValueShape::ListOf(element));
                    if !self.shape(element).parts().any(is_list) {
                        return ValueShape::group(Either, levels);
                    }
                    element = self.member(element, MemberKey::Element);
                }
                ANYTHING
            }
            Some(("pravo.dev/fn", "Values")) => {
                ValueShape::ListOf(self.place(PlaceOrigin::Each(argument)))
            }
            Some(("pravo.dev/fn", "Concat")) => {
                let lists =
                    (1..operands.count).map(|n| ValueShape::Code(code.operand(operands, n), scope));
                ValueShape::group(Either, lists)
            }
            _ => ANYTHING,
        }
    }
}
