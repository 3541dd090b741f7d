//! The results of resolving a reference and of evaluating an operand.

use super::ids::BottomId;
use super::scalars::Scalar;
use crate::program::ExprId;
use crate::{Kinds, Node};

/// The value of an operand.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Operand {
    Scalar(Scalar),
    /// A struct, a list, or something that is not concrete.
    Node(Node),
    /// An unknown of these kinds.
    Unknown(Kinds),
    Bottom(BottomId),
}

/// What a reference resolves to.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    /// A node, and whether the path to it names a definition.
    Node(Node, bool),
    Scalar(Scalar),
    /// An unknown, with its declared type where there is one.
    Unknown(Kinds, Option<ExprId>),
    Bottom(BottomId),
}

/// Why there is no value.
pub(crate) enum NoValue {
    /// It is not known before an answer.
    Unknown,
    /// It is an error.
    Bottom(BottomId),
    /// It is not concrete.
    Open(Kinds),
}
