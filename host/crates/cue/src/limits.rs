//! The limits of an evaluation, and the budget that enforces them.
//!
//! Time is counted in steps; scanning a long string or a large value counts in proportion to its
//! size. Memory is measured every few steps by the size of the tables. Exports draw on the same
//! budget ([`Budget::hold`]), so encoders need no limits of their own.

use pravo_cue_library::INTEGER_BITS;
use pravo_diag::Span;

use crate::Node;
use crate::graph::{Conjunct, Graph, NodeData, ROOT, Run, Scalar, Stop, spans};
use crate::program::ExprId;

/// How many bytes one text may take.
const VALUE_BYTES: usize = 64 << 20;

/// Scanning this many bytes costs one step.
const BYTES_PER_STEP: usize = 64;

/// An allocation up to this size does not trigger a check of the memory limit.
const UNCHECKED_BYTES: usize = 1 << 16;

/// The greatest depth of an exported value. It is lower than the limit during evaluation.
const EXPORTED_LEVELS: u32 = 1_000;

/// Visiting this many list entries costs one step.
const ENTRIES_PER_STEP: usize = 16;

/// The number of steps between two checks of the memory and the visited entries.
const STEPS_PER_CHECK: u64 = 256;

// The resources whose limits depend on an option, as [`LimitExceeded::what`] names them.
const STEPS: &str = "steps";
const NODES: &str = "nodes";
const BYTES: &str = "bytes";
const BYTES_OF_ONE_VALUE: &str = "bytes of one value";

/// Bounds on what a session may do.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Steps: conjuncts that are unified and expressions that are computed.
    pub steps: u64,
    /// Nodes.
    pub nodes: u32,
    /// Branches of disjunctions that are tried.
    pub branches: u64,
    /// Bytes in the session's tables, including strings and numbers.
    pub bytes: usize,
    /// Nodes inside each other.
    pub depth: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            steps: 25_000_000,
            nodes: 8_000_000,
            branches: 250_000,
            bytes: 1 << 30,
            depth: 5_000,
        }
    }
}

/// What a session did, as counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// The number of nodes that were created.
    pub nodes: u64,
    /// Conjuncts that were unified.
    pub conjuncts: u64,
    /// Steps.
    pub steps: u64,
    /// Branches of disjunctions that were tried.
    pub branches: u64,
    /// Times that a node was parked.
    pub parked: u64,
}

/// A limit was exceeded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "evaluation needs more than the limit of {limit} {what} (at {path}; so far {} steps, {} nodes, {} branches)",
    stats.steps, stats.nodes, stats.branches
)]
pub struct LimitExceeded {
    /// The resource, such as `steps`.
    pub what: &'static str,
    /// How much was allowed.
    pub limit: u64,
    /// The path of the node.
    pub path: String,
    /// The span of what was evaluated.
    pub span: Option<Span>,
    /// What was done until then.
    pub stats: Stats,
}

impl LimitExceeded {
    /// What to do about the limit. It names an option only if that option raises this limit.
    pub fn help(&self) -> &'static str {
        // Less memory lowers the limits on nodes and on one value, but more does not raise them.
        let is_lowered = match self.what {
            NODES => self.limit < u64::from(Limits::default().nodes),
            BYTES_OF_ONE_VALUE => self.limit < VALUE_BYTES as u64,
            _ => false,
        };
        if self.what == STEPS {
            "simplify the code, or raise the limit with --eval-steps"
        } else if self.what == BYTES || is_lowered {
            "simplify the code, or raise the limit with --eval-memory"
        } else {
            "no option raises this limit, so simplify the code or split it"
        }
    }
}

/// The limits of a session, and what was spent.
#[derive(Default)]
pub(crate) struct Budget {
    limits: Limits,
    stats: Stats,
    /// The first limit that was exceeded. Its path is empty until the error is reported.
    exceeded: Option<LimitExceeded>,
    /// The node at which that limit was exceeded.
    exceeded_at: Option<Node>,
    /// How many expressions are being evaluated inside each other.
    nesting: u32,
    /// The bytes that a running export holds.
    outside: usize,
    /// The bytes of the evaluator's tables outside of the graph, when they were last measured.
    tables: usize,
    /// The step at which all limits are checked next.
    next_check: u64,
}

impl Budget {
    pub(crate) fn new(limits: Limits) -> Self {
        Self {
            limits,
            ..Self::default()
        }
    }

    /// Counts a step of the work on a node. Returns whether the limits have to be checked now.
    #[inline]
    pub(crate) fn count_step(&mut self, graph: &Graph, at: Node) -> bool {
        self.stats.steps += 1;
        self.stats.steps >= self.next_check
            || graph.node_count() > self.limits.nodes as usize
            || graph.node(at).level > self.limits.depth
    }

    /// Charges for the list entries that were visited, and checks all limits.
    ///
    /// Most steps skip this check. It also sets the step at which `count_step` asks for the next
    /// one, which is never later than the first step beyond the limit.
    pub(crate) fn check(&mut self, graph: &Graph, at: Node, expr: ExprId) -> Run<()> {
        self.stats.steps += graph.take_visits(ENTRIES_PER_STEP) as u64;
        if self.is_out_of_steps() {
            return Err(self.exceed(graph, STEPS, self.limits.steps, at, expr));
        }
        if graph.node_count() > self.limits.nodes as usize {
            return Err(self.exceed(graph, NODES, u64::from(self.limits.nodes), at, expr));
        }
        if self.stats.branches > self.limits.branches {
            return Err(self.exceed(
                graph,
                "branches of disjunctions",
                self.limits.branches,
                at,
                expr,
            ));
        }
        if graph.node(at).level > self.limits.depth {
            return Err(self.exceed(graph, "levels", u64::from(self.limits.depth), at, expr));
        }
        if self.memory(graph) > self.limits.bytes {
            return Err(self.exceed(graph, BYTES, self.limits.bytes as u64, at, expr));
        }
        self.next_check =
            (self.stats.steps + STEPS_PER_CHECK).min(self.limits.steps.saturating_add(1));
        Ok(())
    }

    /// Charges for copying, comparing or searching a scalar.
    pub(crate) fn charge_scalar(&mut self, graph: &Graph, scalar: Scalar) {
        let size = graph.scalars.size(scalar);
        self.charge(if matches!(scalar, Scalar::Number(_)) {
            size
        } else {
            size / 16
        });
    }

    /// Checks that a value of this size may be allocated, including a temporary copy.
    pub(crate) fn reserve(
        &mut self,
        graph: &Graph,
        bytes: usize,
        at: Node,
        expr: ExprId,
    ) -> Run<()> {
        self.check_size(graph, bytes, at, expr)?;
        if bytes > UNCHECKED_BYTES
            && self.memory(graph).saturating_add(bytes.saturating_mul(2)) > self.limits.bytes
        {
            return Err(self.exceed(graph, BYTES, self.limits.bytes as u64, at, expr));
        }
        Ok(())
    }

    /// Sets the memory that a running export holds, and checks the limits. The export passes 0 when
    /// it ends.
    pub(crate) fn hold(&mut self, graph: &Graph, bytes: usize, at: Node) -> Run<()> {
        self.charge(bytes.saturating_sub(self.outside));
        self.outside = bytes;
        if self.count_step(graph, at) {
            self.check(graph, at, ExprId::NONE)
        } else {
            Ok(())
        }
    }

    /// The length of the longest text that an export can pay for. A growing text holds up to twice
    /// its length.
    pub(crate) fn room(&self, graph: &Graph) -> usize {
        let steps = usize::try_from(self.limits.steps.saturating_sub(self.stats.steps))
            .unwrap_or(usize::MAX);
        (self.limits.bytes.saturating_sub(self.memory(graph)) / 2)
            .min(steps.saturating_mul(BYTES_PER_STEP))
    }

    /// Checks the memory limit now.
    pub(crate) fn check_memory(&mut self, graph: &Graph) -> Run<()> {
        if self.memory(graph) > self.limits.bytes {
            return Err(self.exceed(graph, BYTES, self.limits.bytes as u64, ROOT, ExprId::NONE));
        }
        Ok(())
    }

    /// Refuses texts and bytes that are too large to work with.
    pub(crate) fn check_size(
        &mut self,
        graph: &Graph,
        bytes: usize,
        at: Node,
        expr: ExprId,
    ) -> Run<()> {
        if bytes > VALUE_BYTES {
            return Err(self.exceed(graph, BYTES_OF_ONE_VALUE, VALUE_BYTES as u64, at, expr));
        }
        Ok(())
    }

    /// Refuses integers that are too large to work with.
    pub(crate) fn check_bits(
        &mut self,
        graph: &Graph,
        bits: u64,
        at: Node,
        expr: ExprId,
    ) -> Run<()> {
        if bits > INTEGER_BITS {
            return Err(self.exceed(graph, "bits of an integer", INTEGER_BITS, at, expr));
        }
        Ok(())
    }

    /// Records the limit that a function call has run into: the steps if they are used up, or else
    /// the size of a value.
    pub(crate) fn exceeded_in_call(&mut self, graph: &Graph, at: Node, expr: ExprId) -> Stop {
        if self.is_out_of_steps() {
            return self.exceed(graph, STEPS, self.limits.steps, at, expr);
        }
        self.exceed(
            graph,
            BYTES_OF_ONE_VALUE,
            self.available(graph) as u64,
            at,
            expr,
        )
    }

    /// The bytes that the values of a call may still take.
    pub(crate) fn available(&self, graph: &Graph) -> usize {
        let nodes = (self.limits.nodes as usize).saturating_sub(graph.node_count());
        self.limits
            .bytes
            .saturating_sub(self.memory(graph))
            .min(VALUE_BYTES)
            .min(nodes.saturating_mul(size_of::<NodeData>()))
    }

    /// Checks the nesting depth of an exported value.
    pub(crate) fn check_export_depth(
        &mut self,
        graph: &Graph,
        node: Node,
        depth: usize,
    ) -> Run<()> {
        let limit = self.limits.depth.min(EXPORTED_LEVELS);
        if depth <= limit as usize {
            return Ok(());
        }
        Err(self.exceed(graph, "levels", u64::from(limit), node, ExprId::NONE))
    }

    /// Records that the limit on `what` is exceeded at a node, unless another limit was exceeded
    /// before. Returns the value that stops the evaluation.
    pub(crate) fn exceed(
        &mut self,
        graph: &Graph,
        what: &'static str,
        limit: u64,
        at: Node,
        expr: ExprId,
    ) -> Stop {
        if self.exceeded.is_none() {
            let is_written = expr != ExprId::NONE && expr.is_expression();
            let span = if is_written {
                Some(graph.code().span(expr))
            } else {
                spans::of_node(graph, at)
            };
            self.exceeded = Some(LimitExceeded {
                what,
                limit,
                path: String::new(),
                span,
                stats: self.stats(graph),
            });
            self.exceeded_at = Some(at);
        }
        Stop::Limit
    }

    /// The limit that was exceeded. `path_of` names the place, because the budget cannot tell which
    /// keys are secret.
    pub(crate) fn limit_error(
        &self,
        graph: &Graph,
        path_of: impl FnOnce(Node) -> String,
    ) -> LimitExceeded {
        let mut error = self.exceeded.clone().unwrap_or_else(|| LimitExceeded {
            what: "steps",
            limit: self.limits.steps,
            path: String::new(),
            span: None,
            stats: self.stats(graph),
        });
        if let Some(node) = self.exceeded_at {
            error.path = shortened(path_of(node));
        }
        error
    }

    /// An estimate of the bytes in use.
    fn memory(&self, graph: &Graph) -> usize {
        // A conjunct also leaves entries in the lists of its node.
        const CONJUNCT: usize = 3 * size_of::<Conjunct>();
        [
            graph.memory(),
            self.stats.conjuncts as usize * CONJUNCT,
            self.tables,
            self.outside,
        ]
        .into_iter()
        .fold(0, usize::saturating_add)
    }

    /// Charges for scanning bytes. The next step checks the limit.
    pub(crate) fn charge(&mut self, bytes: usize) {
        self.stats.steps = self
            .stats
            .steps
            .saturating_add((bytes / BYTES_PER_STEP) as u64);
    }

    /// Replaces the limit on steps, for further work after the evaluation. That work may take as
    /// many steps as the evaluation has taken, and `spare` more.
    pub(crate) fn renew_steps(&mut self, spare: u64) {
        self.limits.steps = self.stats.steps.saturating_mul(2).saturating_add(spare);
        self.next_check = 0;
    }

    /// Whether the steps are used up.
    pub(crate) fn is_out_of_steps(&self) -> bool {
        self.stats.steps > self.limits.steps
    }

    /// What was done so far.
    pub(crate) fn stats(&self, graph: &Graph) -> Stats {
        let steps = self
            .stats
            .steps
            .saturating_add((graph.visits() / ENTRIES_PER_STEP) as u64);
        Stats {
            nodes: graph.node_count() as u64,
            steps,
            ..self.stats
        }
    }

    pub(crate) fn count_conjunct(&mut self) {
        self.stats.conjuncts += 1;
    }

    pub(crate) fn count_branch(&mut self) {
        self.stats.branches += 1;
        if self.stats.branches > self.limits.branches {
            self.next_check = 0;
        }
    }

    pub(crate) fn count_parking(&mut self) {
        self.stats.parked += 1;
    }

    /// Sets the size of the evaluator's tables outside of the graph.
    pub(crate) fn set_tables(&mut self, bytes: usize) {
        self.tables = bytes;
    }

    /// Enters a nested expression, unless that is too deep.
    pub(crate) fn enter_expression(&mut self, graph: &Graph, at: Node, expr: ExprId) -> Run<()> {
        if self.nesting > self.limits.depth {
            return Err(self.exceed(graph, "levels", u64::from(self.limits.depth), at, expr));
        }
        self.nesting += 1;
        Ok(())
    }

    pub(crate) fn leave_expression(&mut self) {
        self.nesting -= 1;
    }
}

/// Cuts the middle out of a long path.
fn shortened(path: String) -> String {
    const ENDS: usize = 60;
    if path.len() <= 3 * ENDS {
        return path;
    }
    let head: String = path.chars().take(ENDS).collect();
    let tail: Vec<char> = path.chars().rev().take(ENDS).collect();
    format!("{head} … {}", tail.into_iter().rev().collect::<String>())
}
