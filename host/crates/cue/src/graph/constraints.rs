//! Constraints that stay with a node: bounds, validators and patterns.

use std::sync::Arc;

use pravo_cue_library::packages::Pattern as Regex;

use super::ids::{FrameId, InfoId, OccurrenceId};
use super::scalars::Scalar;
use crate::intern::Text;
use crate::program::{Core, ExprId, FunctionId, Operator, Slot};
use crate::{Kinds, Node, Value};

/// A bound on a scalar.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Bound {
    pub operator: Operator,
    pub value: Scalar,
    pub expr: ExprId,
}

/// A function that must accept the value.
#[derive(Clone, Debug)]
pub(crate) struct Validator {
    /// The occurrence for which it allows any field, as `matchN` and `matchIf` do.
    pub opens: Option<OccurrenceId>,
    pub expr: ExprId,
    pub env: FrameId,
    pub check: ValidatorCheck,
}

/// What a validator checks.
#[derive(Clone, Debug)]
pub(crate) enum ValidatorCheck {
    /// A function of a standard package, with all arguments but the first.
    Call(FunctionId, Arc<[Value]>),
    /// `matchN` or `matchIf`, with its arguments.
    Match(Core, Arc<[Node]>),
    /// `==x` or `!=x`, for a struct or list.
    Equality(Operator, Node),
}

/// A pattern constraint of a node.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    pub matcher: LabelMatcher,
    pub slot: Slot,
    pub env: FrameId,
    pub info: InfoId,
}

/// Which labels a pattern covers.
#[derive(Clone, Debug)]
pub(crate) enum LabelMatcher {
    Kinds(Kinds),
    Text(Text),
    /// A regular expression, and whether a label has to match it (`=~`) or must not (`!~`).
    Regex(Arc<Regex>, bool),
    Node(Node),
}
