//! Errors as data: CUE's *bottom*.
//!
//! A [`Reason`] is worded when it is reported. The exceptions are those with a text, which is
//! formatted where the error arises, [`Reason::Custom`], which the program has worded, and
//! [`Reason::Failed`], which the host has. No decision depends on these texts.

use pravo_diag::{Diagnostic, Span};

use super::ids::BottomId;
use super::scalars::Scalar;
use crate::intern::Label;
use crate::program::{ExprId, ListId, Operator, StructId};
use crate::{Kinds, Node};

/// The class of an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    /// A final error.
    Eval,
    /// The program asked for it with `error(…)`.
    User,
    /// More information could resolve it.
    Incomplete,
    /// A value that needs itself.
    Cycle,
    /// A structure that contains itself.
    Structural,
}

impl ErrorCode {
    /// Whether the error stays, whatever else is unified with the value or becomes known.
    pub fn is_final(self) -> bool {
        !matches!(self, Self::Incomplete | Self::Cycle)
    }
}

/// What went wrong.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Reason {
    /// The value of the node so far, and the one that conflicts with it.
    Conflict(Culprit, Culprit),
    /// A refused field, and the closed struct that refuses it.
    NotAllowed(Label, Node),
    Text(String),
    /// The text for a function or an operator that has no result for its operands.
    Uncomputable(String),
    /// The text for a field that was added after its struct was counted or iterated over.
    AddedLate(String),
    /// The message of `error(…)`.
    Custom(String),
    /// A field that is not there, and the node that it was looked for in.
    Undefined(Label, Node),
    OptionalReference(Label),
    /// A field that is absent so far, but that its reader may add.
    MayChange(Label, Node),
    RequiredMissing(Label),
    NotConcrete(Kinds),
    /// A value is not concrete because its defaults, which are at these places, differ.
    ConflictingDefaults(Kinds, Vec<Span>),
    Cycle,
    Structural,
    OutOfBound(Scalar, Operator, Scalar),
    Explicit,
    Compile,
    Disjunction(Vec<BottomId>),
    Operands(Operator, Kinds, Kinds),
    /// A value that is not known yet, but cannot have a kind that is needed.
    WrongType {
        found: Kinds,
        wanted: Kinds,
    },
    Failed(Box<Diagnostic>),
    ListLength(u32, u32),
}

impl Reason {
    /// The bytes that the reason holds on the heap.
    pub(crate) fn size(&self) -> usize {
        match self {
            Self::Text(text)
            | Self::Uncomputable(text)
            | Self::AddedLate(text)
            | Self::Custom(text) => text.capacity(),
            Self::Disjunction(parts) => size_of_val(parts.as_slice()),
            _ => 0,
        }
    }
}

/// An error as data.
#[derive(Clone, Debug)]
pub(crate) struct BottomData {
    pub code: ErrorCode,
    pub node: Node,
    pub reason: Reason,
    pub spans: Vec<Span>,
    /// Whether it was made from something that must not be shown.
    pub secret: bool,
    /// Whether it has arisen at a selector such as `x.name`, whose label is written in the code.
    pub is_at_selector: bool,
    /// For a call that has failed because of a member of its argument, the error of that member,
    /// which is reported in place of the call's. Otherwise `BottomId::NONE`.
    pub member_error: BottomId,
}

/// One side of a conflict.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Culprit {
    Scalar(Scalar),
    Kinds(Kinds),
    /// A node that consists of this struct literal.
    Struct(StructId),
    /// A node that has this list literal.
    List(ListId),
    /// An expression, and the kinds to show if it has no short form.
    Expr(ExprId, Kinds),
}

/// Truncates a message that is too long to read.
pub(crate) fn truncate(text: &mut String) {
    const LONGEST: usize = 4_000;
    if text.len() > LONGEST {
        text.truncate(text.floor_char_boundary(LONGEST));
        text.push('…');
        text.shrink_to_fit();
    }
}
