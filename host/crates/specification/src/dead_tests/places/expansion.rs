//! Replaces the expressions in a shape by the literals that they may lead to.

use pravo_cue::Kinds;
use pravo_cue::program::{Core, Declared, Expr, ExprId, Operands};

use super::{ANYTHING, Key, Origin, Places, is_reference};
use crate::dead_tests::shapes::Combination::{Either, Embedded, Unified};
use crate::dead_tests::shapes::{Closing, Place, Scope, Shape, Verdict};

/// How many levels of lists are followed through `list.FlattenN`.
const FLATTENED: usize = 6;

impl Places<'_> {
    /// Replaces the expressions and copies in `shape` with the literals that they may lead to at
    /// `place`. `is_copy` says that the shape has come through a reference. Recursive references
    /// and exceeded limits yield [`ANYTHING`].
    pub(super) fn expand(&mut self, shape: &Shape, place: Place, is_copy: bool) -> Shape {
        let expanded = self.nested(|this| match shape {
            Shape::Group(group) => {
                let parts = group.parts.iter();
                Shape::group(
                    group.how,
                    parts.map(|part| this.expand(part, place, is_copy)),
                )
            }
            Shape::Closed(how, inner) => this.expand(inner, place, is_copy).closed(match how {
                Closing::Inherited if is_copy => Closing::Copied,
                _ => *how,
            }),
            Shape::Code(expr, scope) => this.expand_code(*expr, *scope, place),
            Shape::Copy(target) if !this.copying.insert((*target, place)) => ANYTHING,
            Shape::Copy(target) => {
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
    pub(super) fn expand_files(&mut self, package: u32, place: Place) -> Shape {
        let root = self.place(Origin::Package(package));
        let package = self.program.packages.get(package as usize);
        let files = package.iter().flat_map(|package| &package.files);
        let files = files.map(|file| {
            if place == root {
                self.expand_struct(*file, Self::OUTSIDE, root)
            } else {
                Shape::Struct(*file, self.enter(Self::OUTSIDE, root))
            }
        });
        Shape::group(Unified, files)
    }

    /// The expanded shape of one expression that is evaluated at `place`.
    fn expand_code(&mut self, expr: ExprId, scope: Scope, place: Place) -> Shape {
        let code = self.code;
        let scope = self.rebind(expr, scope, place);
        let all =
            |of: Operands| (0..of.count).map(move |n| Shape::Code(code.operand(of, n), scope));
        let shape = match code.expr(expr) {
            Expr::Struct(literal) => return self.expand_struct(literal, scope, place),
            Expr::List(literal) => Shape::List(literal, scope),
            Expr::Unify(operands) => Shape::group(Unified, all(operands)),
            Expr::Disjunction(operands) => Shape::group(Either, all(operands)),
            Expr::Slice(operands) => Shape::Code(code.operand(operands, 0), scope),
            Expr::Try(inner) => Shape::Code(inner, scope),
            Expr::Open(inner) => Shape::group(Embedded, [Shape::Code(inner, scope), ANYTHING]),
            Expr::Call(operands) => self.result(operands, scope),
            // In generated code, it stands for whatever a provider or a module returns.
            Expr::Kind(Kinds::TOP) if !self.written.contains(&code.span(expr).file) => ANYTHING,
            Expr::Kind(Kinds::TOP) | Expr::Function(_) | Expr::Bound { .. } => {
                Shape::Always(Verdict::Top)
            }
            other if is_reference(other) => Shape::Copy(self.resolve(expr, scope)),
            _ => Shape::NoMembers,
        };
        self.expand(&shape, place, false)
    }

    /// The expanded shape of the struct literal `id`, with what it embeds and what its
    /// comprehensions yield.
    fn expand_struct(&mut self, id: u32, outer: Scope, place: Place) -> Shape {
        let Some(literal) = self.code.structs.get(id as usize) else {
            return ANYTHING;
        };
        let scope = self.enter(outer, place);
        let mut parts = Vec::new();
        if !literal.braces {
            parts.push(Shape::Struct(id, scope));
        }
        if literal.embeds {
            for declared in &literal.declarations {
                match declared {
                    Declared::Embedding(value) => parts.push(Shape::Code(*value, scope)),
                    Declared::Comprehension(id) => parts.push(self.yielded(*id, scope).or_absent()),
                    _ => {}
                }
            }
        }
        self.expand(&Shape::group(Embedded, parts), place, false)
    }

    /// What a comprehension yields.
    pub(super) fn yielded(&mut self, id: u32, scope: Scope) -> Shape {
        let Some(comprehension) = self.code.comprehensions.get(id as usize) else {
            return ANYTHING;
        };
        let clauses = comprehension.clauses.iter();
        let inner = clauses.fold(scope, |scope, clause| self.enter_clause(scope, *clause));
        let fallback = comprehension
            .fallback
            .map(|value| Shape::Code(value, scope));
        let body = Shape::Code(comprehension.value, inner);
        Shape::group(Either, fallback.into_iter().chain([body]))
    }

    /// The shape of the result of a call. It is known only for the functions that pass on parts of
    /// their arguments.
    fn result(&mut self, operands: Operands, scope: Scope) -> Shape {
        let code = self.code;
        let argument = self.resolve(code.operand(operands, 1), scope);
        let mut element = self.member(argument, Key::Element);
        let function = match code.expr(code.operand(operands, 0)) {
            Expr::Core(Core::Close) => return Shape::Copy(argument).closed(Closing::Shallow),
            Expr::Core(Core::Or) => return Shape::Copy(element),
            Expr::Function(index) => code.functions.get(index as usize),
            _ => None,
        };
        match function.map(|(package, function)| (*package, function.name)) {
            Some((
                "list",
                "Drop" | "Repeat" | "Reverse" | "Slice" | "Sort" | "SortStable" | "Take",
            )) => Shape::ListOf(element),
            Some(("list", "Concat")) => Shape::ListOf(self.member(element, Key::Element)),
            Some(("list", "FlattenN")) => {
                let mut levels = Vec::new();
                let is_list = |part: &Shape| matches!(part, Shape::List(..) | Shape::ListOf(_));
                while levels.len() < FLATTENED {
                    levels.push(Shape::ListOf(element));
                    if !self.shape(element).parts().any(is_list) {
                        return Shape::group(Either, levels);
                    }
                    element = self.member(element, Key::Element);
                }
                ANYTHING
            }
            Some(("pravo.dev/fn", "Values")) => Shape::ListOf(self.place(Origin::Each(argument))),
            Some(("pravo.dev/fn", "Concat")) => {
                let lists =
                    (1..operands.count).map(|n| Shape::Code(code.operand(operands, n), scope));
                Shape::group(Either, lists)
            }
            _ => ANYTHING,
        }
    }
}
