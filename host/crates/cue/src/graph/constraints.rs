//! Constraints that stay with a node: bounds, validators and patterns.

use std::sync::Arc;

use pravo_cue_library::packages::Pattern as Regex;

use super::ids::{FrameId, InfoId, OccurrenceId};
use super::scalars::Scalar;
use crate::intern::Text;
use crate::program::{Core, ExprId, FunctionId, Operator, Slot};
use crate::{Node, Value};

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
    pub function: FunctionId,
    pub arguments: Arc<[Value]>,
    /// For what the language itself checks.
    pub core: Option<(Check, Arc<[Node]>)>,
}

/// A validator that is built into the language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// `matchN` and `matchIf`
    Match(Core),
    /// `==x` of a struct or list
    Equal,
    /// `!=x` of a struct or list
    NotEqual,
}

/// A pattern constraint of a node.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    pub matcher: Matcher,
    pub slot: Slot,
    pub env: FrameId,
    pub info: InfoId,
}

/// Which labels a pattern covers.
#[derive(Clone, Debug)]
pub(crate) enum Matcher {
    All,
    Text(Text),
    Regex(Arc<Regex>, bool),
    Node(Node),
}
