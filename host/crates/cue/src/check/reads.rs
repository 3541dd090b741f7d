//! What a piece of code has seen, and whether that is still true.

use pravo_diag::{Diagnostic, Span};

use crate::Node;
use crate::graph::{
    BottomId, Disjunct, Flags, FrameId, Graph, NO_NODE, Phase, Scalar, TaskCode, spans, versions,
};
use crate::intern::Label;
use crate::program::{Declared, Expr, ExprId, NOWHERE, Presence, StructId};

/// The top level of a value, with its default taken.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ReadSummary {
    Scalar(Scalar),
    /// The number of regular fields or elements.
    Members(usize),
    Unknown,
    Incomplete,
}

impl ReadSummary {
    pub(crate) fn of(graph: &Graph, node: Node) -> Self {
        let node = chosen(graph, node);
        let data = graph.node(node);
        match (data.scalar, graph.default_of(node)) {
            _ if data.bottom != BottomId::NONE => Self::Incomplete,
            (Some(scalar), _) | (_, Some(Disjunct::Scalar(scalar))) => Self::Scalar(scalar),
            _ if graph.has(node, Flags::OPEN_ENDED) => Self::Unknown,
            _ if graph.is_composite(node) => Self::Members(graph.data_arcs(node).len()),
            _ if graph.has(node, Flags::UNKNOWN) => Self::Unknown,
            _ => Self::Incomplete,
        }
    }

    /// Whether this earlier summary still fits a node. An unfinished or unknown value cannot be
    /// compared yet, and a failed value has its own error, so these count as fitting.
    fn describes(self, graph: &Graph, node: Node) -> bool {
        let data = graph.node(chosen(graph, node));
        match (self, Self::of(graph, node)) {
            _ if graph.is_final(data.bottom) => true,
            _ if data.bottom != BottomId::NONE && data.flags.contains(Flags::TEMPLATE) => true,
            (_, Self::Unknown) => true,
            (Self::Scalar(then), Self::Scalar(now)) => graph.scalars.same(then, now),
            (Self::Members(then), Self::Members(now)) if now > then => false,
            (then, now) => then == now || data.phase != Phase::Settled,
        }
    }
}

/// What was true of a node when it was read.
#[derive(Clone, Copy)]
pub(crate) enum Seen {
    Value(ReadSummary),
    /// It had no such field.
    Absent(Label),
    /// It had no error at any depth.
    Valid,
    /// It had this many conjuncts, which the reader has copied. A subscriber gets them all.
    Conjuncts(usize),
    /// It was unified with the body of a condition or a loop, or with the value of a computed
    /// label.
    Body(ExprId),
}

/// The work that has made a read.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct ReadOrigin {
    pub reader: Node,
    pub code: Option<TaskCode>,
    /// For a comprehension: the frame of the clause.
    pub frame: FrameId,
}

/// One observation: the work at `origin` has found `seen` to be true of `node`.
#[derive(Clone, Copy)]
pub(crate) struct Read {
    pub node: Node,
    pub seen: Seen,
    pub origin: ReadOrigin,
}

impl Read {
    /// The node and the field whose change can make the read wrong.
    pub(crate) fn key(&self) -> (Node, Label) {
        match self.seen {
            Seen::Absent(label) => (self.node, label),
            _ => (self.node, Label::NONE),
        }
    }

    /// Repeats the read on the current values. Returns the node that differs from what was seen, or
    /// `None` if the read still holds.
    ///
    /// The read is repeated at the same path, since a variant of a disjunction may have replaced
    /// the node that was read. For a field that was absent, the result is that field. If the path
    /// no longer exists, the read only counts as wrong once the last node on the path is settled
    /// and not unknown.
    pub(crate) fn difference(&self, graph: &Graph) -> Option<Node> {
        let node = match final_version(graph, self.node, self.origin.reader) {
            Ok(node) => node,
            Err(parent) if graph.has(parent, Flags::UNKNOWN) => return None,
            Err(parent) => {
                return (graph.node(parent).phase == Phase::Settled).then_some(self.node);
            }
        };
        let holds = match self.seen {
            Seen::Absent(label) => {
                return graph.field(visible(graph, node, self.origin.reader), label);
            }
            Seen::Value(then) => then.describes(graph, node),
            Seen::Valid => {
                graph.error_code(node).is_none()
                    && graph.final_error_in(chosen(graph, node)) == BottomId::NONE
            }
            Seen::Body(body) => contains(graph, node, body),
            Seen::Conjuncts(_) if node != graph.deref(self.node) => {
                match ReadSummary::of(graph, self.node) {
                    ReadSummary::Incomplete => has_copied(graph, self.node, node, 0),
                    then => then.describes(graph, node),
                }
            }
            Seen::Conjuncts(count) => has_copied(graph, self.origin.reader, node, count),
        };
        (!holds).then_some(node)
    }

    /// The node that had a known value, or a known variant, and has become unknown. A struct that
    /// may only get more fields does not count, since any computed label can do that.
    pub(crate) fn now_unknown(&self, graph: &Graph) -> Option<Node> {
        if !matches!(self.seen, Seen::Value(then) if then != ReadSummary::Unknown) {
            return None;
        }
        let node = match final_version(graph, self.node, self.origin.reader) {
            Ok(node) if ReadSummary::of(graph, node) != ReadSummary::Unknown => return None,
            Ok(node) | Err(node) => node,
        };
        graph
            .has(chosen(graph, node), Flags::UNKNOWN)
            .then_some(node)
    }

    /// The error for a read that no longer holds because of the node `changed`, whose path is
    /// `path`. If skipped code has made that node unknown, `skipped` is the span of the code.
    pub(crate) fn error(
        &self,
        graph: &Graph,
        changed: Node,
        path: &str,
        skipped: Option<Span>,
    ) -> Diagnostic {
        let name = if path.is_empty() { "a value" } else { path };
        let label = match self.seen {
            Seen::Absent(_) => "this found it absent",
            Seen::Value(ReadSummary::Members(_)) => "this saw other members",
            Seen::Valid => "this found no error in it",
            Seen::Value(_) | Seen::Conjuncts(_) => "this saw another value",
            Seen::Body(_) => "the result lacks what this declares",
        };
        let reader = self.origin.code.map(|code| spans::of_task(graph, code));
        let places = [
            (
                reader.or_else(|| spans::of_node(graph, self.origin.reader)),
                label,
            ),
            match skipped {
                Some(_) => (skipped, "this may set it"),
                None => (spans::of_conjuncts(graph, changed).pop(), "it is set here"),
            },
        ];
        let mut error = Diagnostic::error("cue.order", format!("{name} changed after it was used"));
        for (span, label) in places {
            if let Some(span) = span.filter(|span| *span != NOWHERE) {
                error = error.at(span, label);
            }
        }
        error
            .with_detail("The code gives another result on the final values, so this evaluation cannot be trusted.")
            .with_help("keep the fields that a loop or a condition reads apart from those that it sets; if nothing here depends on its own result, please report this as a bug in pravo")
            .with_path(path)
    }
}

/// A node, or the variant that is its default.
pub(crate) fn chosen(graph: &Graph, node: Node) -> Node {
    let node = graph.deref(node);
    graph.default_node(node).unwrap_or(node)
}

/// The version of a node that `reader` sees. Code inside a value sees its own variant, and other
/// code sees the default variant.
fn visible(graph: &Graph, node: Node, reader: Node) -> Node {
    if !graph.is_variant_or_choice(node) {
        return node;
    }
    let choice = versions::choice_of(graph, node);
    let mut around = graph.ancestors(reader);
    if around.any(|at| versions::choice_of(graph, at) == choice) {
        node
    } else {
        chosen(graph, choice)
    }
}

/// The node that `reader` would now find at the path of `node`. If the path no longer exists, the
/// error is the last node on it that does.
fn final_version(graph: &Graph, node: Node, reader: Node) -> Result<Node, Node> {
    let named = |at: &Node| graph.node(*at).label != Label::NONE;
    let parents = graph.ancestors(node).take_while(named);
    let replaced = parents
        .map(|at| graph.node(at).parent)
        .filter(|parent| visible(graph, *parent, reader) != *parent)
        .last();
    let Some(top) = replaced else {
        let is_own = graph.node(node).forward == NO_NODE || graph.is_at_or_below(reader, node);
        return Ok(if is_own { node } else { graph.deref(node) });
    };
    let mut labels = graph.labels_below(top, node).into_iter();
    labels.try_fold(top, |at, label| {
        let parent = visible(graph, at, reader);
        graph.field(parent, label).ok_or(parent)
    })
}

/// Whether a reader has the conjuncts that a node got after the first `count`. Each reader asks the
/// host for itself, so answers do not count.
fn has_copied(graph: &Graph, reader: Node, node: Node, count: usize) -> bool {
    let has_answer = graph.state(node).is_some_and(|own| !own.asked.is_empty());
    let mut later = graph.node(node).conjuncts.iter().skip(count);
    later.all(|conjunct| {
        let mut own = graph.node(graph.deref(reader)).conjuncts.iter();
        has_answer && conjunct.expr.is_datum() || own.any(|own| own.expr == conjunct.expr)
    })
}

/// Whether a node has the fields and the scalars that an expression spells out.
///
/// This checks that the body of a condition or a loop has reached the result. Only presence is
/// checked, because a different scalar would be a conflict. A node that is unsettled or has an
/// error passes.
fn contains(graph: &Graph, node: Node, expr: ExprId) -> bool {
    let node = chosen(graph, node);
    let data = graph.node(node);
    if data.phase != Phase::Settled || data.bottom != BottomId::NONE {
        return true;
    }
    let Expr::Struct(literal) = graph.code().expr(expr) else {
        return graph.scalar_of(expr).is_none() || data.scalar.is_some();
    };
    let mut declarations = graph.code().declarations(StructId(literal)).iter();
    declarations.all(|declared| match declared {
        Declared::Field(field) if field.presence == Presence::Member => graph
            .field(node, field.label)
            .is_some_and(|arc| contains(graph, arc, field.slot.value)),
        _ => true,
    })
}
