//! The order in which `cue` inserts the fields of a struct with computed labels.
//!
//! It inserts the plain labels of a literal at once. References, comprehensions and computed labels
//! join one queue, and so does whatever they bring. This replays that queue on an evaluated node.

use std::collections::VecDeque;

use super::iteration::{LabelRanks, rank_named};
use super::view::{DynamicArcs, OrderView};
use crate::graph::{Conjunct, FrameId, Graph, NodeData, Term};
use crate::program::{ComprehensionId, Declared, Expr, ExprId, LoweredClause, Operands, StructId};
use crate::{Map, Node, Set};

/// Code that `cue` puts on its queue instead of inserting its fields at once.
enum QueuedWork {
    Reference(ExprId),
    Call(ExprId, Operands, FrameId),
    Comprehension(ComprehensionId, FrameId),
    /// A computed label, by the value of its field.
    Label(ExprId),
}

struct InsertionReplay<'g> {
    graph: &'g Graph,
    data: OrderView<'g>,
    ranks: &'g mut LabelRanks,
    queue: VecDeque<QueuedWork>,
    computed: DynamicArcs,
    /// The targets of each reference, of which it has several in a `for`.
    targets: Map<ExprId, VecDeque<Node>>,
    copies: LiteralFrames,
    /// The frames of the literals that have been inserted.
    inserted: Set<FrameId>,
}

/// The frames of a literal, by the frame in which it, or the comprehension around it, is written.
type LiteralFrames = Map<(StructId, FrameId), Vec<FrameId>>;

/// Ranks the labels of a node in the order in which `cue` would insert them.
pub(super) fn rank(
    graph: &Graph,
    data: OrderView<'_>,
    computed: DynamicArcs,
    ranks: &mut LabelRanks,
) {
    let mut targets: Map<_, VecDeque<_>> = Map::default();
    for origin in data.state.iter().flat_map(|state| &state.origins) {
        targets
            .entry(origin.expr)
            .or_default()
            .push_back(origin.target);
    }
    let mut replay = InsertionReplay {
        graph,
        data,
        ranks,
        queue: VecDeque::new(),
        computed,
        targets,
        copies: copies(graph, &data),
        inserted: Set::default(),
    };
    replay.conjuncts(&data.conjuncts);
    replay.drain();
    // What is left comes from disjunctions, or from more references than a node remembers.
    for one in &data.structs {
        replay.literal(one.literal, one.frame);
        replay.drain();
    }
}

/// Indexes the frames of a node's literals by the frame in which each literal is written. For the
/// body of a comprehension, this skips the frames of the clauses.
fn copies(graph: &Graph, data: &NodeData) -> LiteralFrames {
    let code = graph.code();
    let literals = data
        .structs
        .iter()
        .filter_map(|one| code.struct_literal(one.literal));
    let mut clause_frames = Map::default();
    for declared in literals.flat_map(|literal| &literal.declarations) {
        if let Declared::Comprehension(id) = declared
            && let Some(comprehension) = code.comprehension(ComprehensionId(*id))
            && let Expr::Struct(body) = code.expr(comprehension.value)
        {
            let binds =
                |clause: &&_| !matches!(clause, LoweredClause::If(_) | LoweredClause::Try(_));
            clause_frames.insert(
                StructId(body),
                comprehension.clauses.iter().filter(binds).count(),
            );
        }
    }
    let mut copies = LiteralFrames::default();
    for one in &data.structs {
        let between = clause_frames.get(&one.literal).copied().unwrap_or(0);
        let around = (0..=between).fold(one.frame, |frame, _| graph.frame(frame).up);
        copies
            .entry((one.literal, around))
            .or_default()
            .push(one.frame);
    }
    copies
}

impl InsertionReplay<'_> {
    /// Processes the queue until it is empty.
    fn drain(&mut self) {
        let graph = self.graph;
        while let Some(next) = self.queue.pop_front() {
            match next {
                QueuedWork::Reference(expr) => self.follow(expr),
                // `and` brings the elements of a list, and `close` brings its argument.
                QueuedWork::Call(expr, operands, env) => {
                    for target in self.targets.remove(&expr).unwrap_or_default() {
                        self.conjuncts(&self.data.conjuncts_of(graph, target));
                    }
                    for argument in graph.code().operand_ids(operands).skip(1) {
                        if graph.code().is_reference(argument) {
                            self.follow(argument);
                        } else {
                            self.value(argument, env);
                        }
                    }
                }
                QueuedWork::Comprehension(id, env) => {
                    if let Some(comprehension) = graph.code().comprehension(id) {
                        for body in [comprehension.value]
                            .into_iter()
                            .chain(comprehension.fallback)
                        {
                            self.value(body, env);
                        }
                    }
                }
                QueuedWork::Label(value) => {
                    let position = self.computed.get_mut(&value).and_then(VecDeque::pop_front);
                    if let Some(arc) = position.and_then(|at| self.data.arcs.get(at)) {
                        self.ranks.add(graph.node(*arc).label);
                    }
                }
            }
        }
    }

    /// Inserts the conjuncts of the next unused target of a reference.
    fn follow(&mut self, reference: ExprId) {
        if let Some(target) = self
            .targets
            .get_mut(&reference)
            .and_then(VecDeque::pop_front)
        {
            self.conjuncts(&self.data.conjuncts_of(self.graph, target));
        }
    }

    fn conjuncts(&mut self, all: &[Conjunct]) {
        for conjunct in all {
            self.value(conjunct.expr, conjunct.env);
        }
    }

    /// Inserts the struct literals in an expression at once, and queues its calls and references.
    fn value(&mut self, expr: ExprId, env: FrameId) {
        let code = self.graph.code();
        stacker::maybe_grow(96 * 1024, 1024 * 1024, || {
            match (expr.term(), code.expr(expr)) {
                (Term::File(StructId(id)), _) | (_, Expr::Struct(id)) => {
                    for frame in self.copies.remove(&(StructId(id), env)).unwrap_or_default() {
                        self.literal(StructId(id), frame);
                    }
                }
                (_, Expr::Unify(operands)) => code
                    .operand_ids(operands)
                    .for_each(|operand| self.value(operand, env)),
                (_, Expr::Call(operands)) => {
                    self.queue.push_back(QueuedWork::Call(expr, operands, env))
                }
                _ => self.queue.push_back(QueuedWork::Reference(expr)),
            }
        });
    }

    /// Ranks the plain labels of a literal, and inserts or queues the rest of it. Does nothing if
    /// the literal was already inserted with this frame.
    fn literal(&mut self, id: StructId, frame: FrameId) {
        let graph = self.graph;
        let Some(literal) = graph
            .code()
            .struct_literal(id)
            .filter(|_| self.inserted.insert(frame))
        else {
            return;
        };
        rank_named(graph, literal, self.ranks);
        for declared in &literal.declarations {
            match declared {
                Declared::Embedding(value) => self.value(*value, frame),
                Declared::Comprehension(id) => self
                    .queue
                    .push_back(QueuedWork::Comprehension(ComprehensionId(*id), frame)),
                Declared::Dynamic { slot, .. } => {
                    self.queue.push_back(QueuedWork::Label(slot.value))
                }
                Declared::Field(_) | Declared::Pattern { .. } => {}
            }
        }
    }
}
