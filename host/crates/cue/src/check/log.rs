//! The record of what an evaluation has read.

use pravo_diag::Diagnostic;

use super::reads::{Read, Seen, is_set_by};
use crate::graph::{Flags, Graph, TaskCode};
use crate::intern::Label;
use crate::program::ComprehensionId;
use crate::{Map, Node};

#[derive(Default)]
pub(crate) struct Log {
    reads: Vec<Read>,
    /// The reads of the work on the call stack. Work that has to wait starts again, so its reads
    /// are dropped.
    pending: Vec<Read>,
    /// The code of the innermost work.
    code: Option<TaskCode>,
    /// The operands and `let`s that were created for the clauses of a comprehension.
    operands: Map<Node, ComprehensionId>,
    /// How many reads [`Self::check_news`] has seen, and their positions by [`Read::key`].
    checked: usize,
    positions: Map<(Node, Label), Vec<usize>>,
    /// The positions of those whose nodes have been worked on since.
    due: Vec<usize>,
}

/// What [`Log::end`] restores.
pub(crate) struct Outer(usize, Option<TaskCode>);

impl Log {
    pub fn begin(&mut self, code: Option<TaskCode>) -> Outer {
        Outer(self.pending.len(), std::mem::replace(&mut self.code, code))
    }

    #[inline]
    pub fn end(&mut self, Outer(start, code): Outer, is_finished: bool) {
        self.code = code;
        if is_finished && self.pending.len() > start {
            self.reads.extend_from_slice(&self.pending[start..]);
        }
        self.pending.truncate(start);
    }

    pub fn record(&mut self, reader: Node, node: Node, seen: Seen) {
        self.pending.push(Read {
            node,
            seen,
            reader,
            code: self.code,
        });
    }

    pub fn note_operand(&mut self, operand: Node) {
        if let Some(TaskCode::Comprehension(id)) = self.code {
            self.operands.insert(operand, id);
        }
    }

    /// Notes that a node has got a field or, without a label, a value.
    #[inline]
    pub fn note_change(&mut self, node: Node, label: Label) {
        if !self.positions.is_empty() {
            let positions = self.positions.remove(&(node, label));
            self.due.extend(positions.unwrap_or_default());
        }
    }

    /// Notes that another variant may take the place of a node and of all its fields.
    pub fn note_replaced(&mut self, graph: &Graph, node: Node) {
        let mut open = Vec::from_iter((!self.positions.is_empty()).then_some(node));
        while let Some(node) = open.pop() {
            self.note_change(node, Label::NONE);
            open.extend(&graph.node(node).arcs);
        }
    }

    pub fn check_all(&self, graph: &Graph) -> Result<(), Diagnostic> {
        let mut all = self.reads.iter();
        all.try_for_each(|read| self.check(graph, read))
    }

    /// Checks the reads that are new since the last call, and those of nodes that have changed.
    pub fn check_news(&mut self, graph: &Graph) -> Result<(), Diagnostic> {
        let new = std::mem::replace(&mut self.checked, self.reads.len())..self.reads.len();
        for position in std::mem::take(&mut self.due).into_iter().chain(new) {
            let read = &self.reads[position];
            self.check(graph, read)?;
            self.positions.entry(read.key()).or_default().push(position);
        }
        Ok(())
    }

    fn check(&self, graph: &Graph, read: &Read) -> Result<(), Diagnostic> {
        match read.difference(graph) {
            Some(changed) if !self.is_own_change(graph, read, changed) => {
                Err(read.error(graph, changed))
            }
            _ => Ok(()),
        }
    }

    /// Whether the comprehension that has read a node is also what has changed it.
    fn is_own_change(&self, graph: &Graph, read: &Read, changed: Node) -> bool {
        let own = match (read.seen, read.code) {
            (Seen::Body(_) | Seen::Valid, _) => return false,
            // A list that goes through its own elements, or a branch that selects from its own struct.
            (Seen::Value(_) | Seen::Absent(_), Some(TaskCode::Expr(_)))
                if read.reader == read.node =>
            {
                return true;
            }
            (_, Some(TaskCode::Comprehension(id))) => Some(id),
            _ => None,
        };
        let operands = graph.ancestors(read.reader);
        operands
            .take_while(|at| graph.has(*at, Flags::BINDING))
            .filter_map(|operand| self.operands.get(&operand).copied())
            .chain(own)
            .any(|id| is_set_by(graph, changed, id))
    }

    pub fn memory(&self) -> usize {
        self.reads.capacity() * size_of::<Read>()
    }
}
