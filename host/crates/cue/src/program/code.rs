//! The tables of a program.

use std::sync::Arc;

use pravo_diag::{Diagnostic, FileId, Span};

use super::expr::{DEFAULT, Expr, ExprId, NOWHERE, Operands};
use super::literals::{Element, LoweredComprehension, LoweredLet, StructLiteral};
use crate::intern::{Interner, Text};
use crate::{Map, Number, Set};

/// The result of an import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Imported {
    /// A package of the program.
    Package(u32),
    /// Nothing: there is a diagnostic.
    Missing,
}

/// All tables of a program.
#[derive(Debug, Default)]
pub struct Code {
    /// Expressions.
    pub expressions: Vec<Expr>,
    /// The span of each expression.
    pub spans: Vec<Span>,
    /// Operands of expressions.
    pub operands: Vec<u32>,
    /// Numbers.
    pub numbers: Vec<Number>,
    /// Bytes.
    pub bytes: Vec<Arc<[u8]>>,
    /// Struct literals.
    pub structs: Vec<StructLiteral>,
    /// List literals.
    pub lists: Vec<Vec<Element>>,
    /// Comprehensions.
    pub comprehensions: Vec<LoweredComprehension>,
    /// Lets.
    pub lets: Vec<LoweredLet>,
    /// Imports.
    pub imports: Vec<Imported>,
    /// Functions of standard packages, with the path of the package.
    pub functions: Vec<(&'static str, crate::builtin::Function)>,
    /// Each use of a pattern's label name, with the value of that pattern. Sorted.
    pub pattern_labels: Vec<(Span, Span)>,
    /// Expressions that came from a file with the experiment `shortcircuit`, sorted.
    pub short_circuit: Vec<ExprId>,
    /// The doc comments of fields, keyed by the expressions of their values. They are only kept if
    /// an imported package can ask for them.
    pub documentation: Map<ExprId, Vec<Text>>,
    /// Whether `documentation` is filled.
    pub is_documented: bool,
    /// Values with an alias (`X=a & {…}`), sorted. The alias means the node that the value is
    /// unified with.
    pub carried: Vec<ExprId>,
    /// The values of patterns and of `...` in lists, and their operands.
    pub general: Set<ExprId>,
    /// The sources whose lines diagnostics do not quote, so that an error may point at a secret there.
    pub unquoted_sources: Set<FileId>,
    /// Interned strings.
    pub interner: Interner,
}

impl Code {
    /// An expression.
    pub fn expr(&self, id: ExprId) -> Expr {
        self.expressions
            .get(id.0 as usize)
            .copied()
            .unwrap_or(Expr::Bad)
    }

    /// The span of an expression.
    pub fn span(&self, id: ExprId) -> Span {
        self.spans.get(id.0 as usize).copied().unwrap_or(NOWHERE)
    }

    /// The operands of a range.
    pub fn operands(&self, range: Operands) -> &[u32] {
        self.operands
            .get(range.first as usize..(range.first + range.count) as usize)
            .unwrap_or(&[])
    }

    /// The operands of a range, each with whether it is marked as a default.
    pub(crate) fn marked_operands(
        &self,
        range: Operands,
    ) -> impl DoubleEndedIterator<Item = (ExprId, bool)> {
        self.operands(range)
            .iter()
            .map(|operand| (ExprId(operand & !DEFAULT), operand & DEFAULT != 0))
    }

    /// The operands of a range, without default marks.
    pub(crate) fn operand_ids(&self, range: Operands) -> impl DoubleEndedIterator<Item = ExprId> {
        self.marked_operands(range).map(|(operand, _)| operand)
    }

    /// One operand.
    pub fn operand(&self, range: Operands, index: u32) -> ExprId {
        ExprId(
            self.operands
                .get((range.first + index) as usize)
                .map_or(0, |id| id & !DEFAULT),
        )
    }
}

/// A package of a program.
#[derive(Debug)]
pub struct LoweredPackage {
    /// The canonical import path; empty for the main package.
    pub path: Arc<str>,
    /// The structs of its files.
    pub files: Vec<u32>,
    /// Its functions, if it is a standard package.
    pub(crate) functions: &'static [crate::builtin::Function],
    /// The values of the fields and patterns that have `@sensitive()`, or are inside one that has.
    pub(crate) sensitive: Vec<ExprId>,
}

/// A program: the main package and all that it imports.
#[derive(Debug)]
pub struct Program {
    /// The tables.
    pub code: Code,
    /// The packages; the first is the main one.
    pub packages: Vec<LoweredPackage>,
    /// The package that holds [`Main::expressions`](super::Main::expressions), each a field, in
    /// order.
    pub asked: Option<u32>,
    /// Compile errors. The rest of the program can still be evaluated.
    pub diagnostics: Vec<Diagnostic>,
}
