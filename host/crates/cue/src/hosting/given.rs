//! Keeps track of *given data*: what the host hands to the code for checking, and what functions
//! and loops derive from that. `rules::completion` keeps the code from adding to it.

use pravo_diag::FileId;

use crate::graph::{Datum, FrameId, Graph};
use crate::program::{Expr, ExprId};
use crate::{Map, Node, Set, Value};

#[derive(Default)]
pub(crate) struct GivenData {
    /// The file in which the host has written the data.
    pub file: Option<FileId>,
    /// The results of functions and their parts.
    computed: Set<ExprId>,
    pub structs: Map<Node, GivenStruct>,
    /// The fields that loops have copied.
    pub copied_fields: Set<Node>,
}

/// How given data has got into a struct.
#[derive(Default)]
pub(crate) struct GivenStruct {
    /// The host has written it.
    pub is_written: bool,
    /// The host has also called `close` on it.
    pub is_closed: bool,
    /// A function has returned it.
    pub is_computed: bool,
    /// The frames of the literals whose loops copy data into it.
    pub loops: Set<FrameId>,
}

impl GivenData {
    pub(crate) fn add(&mut self, datum: ExprId) {
        self.computed.insert(datum);
    }

    /// The parts of given data are given too.
    pub(crate) fn add_part(&mut self, whole: ExprId, part: ExprId) {
        if self.is_computed(whole) {
            self.add(part);
        }
    }

    /// Whether an expression is a function's result that is derived from given data, or a part of
    /// such a result.
    pub(crate) fn is_computed(&self, expr: ExprId) -> bool {
        self.computed.contains(&expr)
    }

    /// Whether an expression is in the file that the host has written the data to.
    pub(crate) fn is_written(&self, graph: &Graph, expr: ExprId) -> bool {
        self.file == Some(graph.code().span(expr).file)
    }

    /// Whether a field comes from the given data, and not only from the code.
    pub(crate) fn has(&self, graph: &Graph, field: Node) -> bool {
        let mut conjuncts = graph.node(field).conjuncts.iter();
        self.copied_fields.contains(&field)
            || conjuncts.any(|one| self.is_computed(one.expr) || self.is_written(graph, one.expr))
    }

    /// Notes that a node is unified with an expression. Returns whether that is given data.
    pub(super) fn note(&mut self, graph: &Graph, node: Node, expr: ExprId) -> bool {
        if self.is_written(graph, expr) {
            match graph.code().expr(expr) {
                Expr::Struct(_) => self.structs.entry(node).or_default().is_written = true,
                Expr::Call(_) => self.structs.entry(node).or_default().is_closed = true,
                _ => {}
            }
            return true;
        }
        if !self.is_computed(expr) {
            return false;
        }
        if let Some(Datum::Value(Value::Struct(_))) = graph.datum_of(expr) {
            self.structs.entry(node).or_default().is_computed = true;
        }
        true
    }
}
