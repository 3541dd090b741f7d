//! Packs an expression, file or datum into one id. The two highest bits are the tag, which keeps a
//! conjunct at twelve bytes.

use super::ids::{DatumId, Id};
use crate::program::{ExprId, StructId};

const DATUM: u32 = 1 << 31;

const FILE: u32 = 1 << 30;

/// An unpacked [`ExprId`]. The program reads the id of a file or datum as `Expr::Bad`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Term {
    /// An expression of the program.
    Expr,
    /// The top-level struct of a file.
    File(StructId),
    Datum(DatumId),
}

impl ExprId {
    pub(crate) fn file(literal: StructId) -> Self {
        Self(literal.0 | FILE)
    }

    pub(crate) fn datum(id: DatumId) -> Self {
        Self(id.index() | DATUM)
    }

    pub(crate) fn term(self) -> Term {
        match self.0 {
            id if id & DATUM != 0 => Term::Datum(DatumId::new(id & !DATUM)),
            id if id & FILE != 0 => Term::File(StructId(id & !FILE)),
            _ => Term::Expr,
        }
    }

    pub(crate) fn is_expression(self) -> bool {
        self.term() == Term::Expr
    }

    pub(crate) fn is_datum(self) -> bool {
        matches!(self.term(), Term::Datum(_))
    }
}
