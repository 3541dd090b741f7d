//! The data of the schedule.

use std::collections::BTreeSet;

use super::assumptions::Assumptions;
use super::clocks::Clocks;
use super::parked::ParkedNodes;
use crate::graph::{BottomId, Conjunct, FrameId, InfoId, MAP_ENTRY};
use crate::program::ExprId;
use crate::{Node, Set};

/// How deep settling recurses before it queues.
const DEPTH: u32 = 400;

/// Which node is evaluated next, and what is checked at the end.
#[derive(Default)]
pub(crate) struct Schedule {
    /// Nodes whose evaluation has begun and can go on.
    pub(super) queue: Vec<Node>,
    /// Nodes that the caller wants; taken when the queue is empty.
    pub(super) wanted: Vec<Node>,
    pub(super) parked: ParkedNodes,
    /// Parked nodes that have finished some work, which may have ended the waits of others.
    pub progressed: BTreeSet<Node>,
    /// How many nodes are on the call stack.
    depth: u32,
    /// Where the running task came from.
    running: InfoId,
    pub assumptions: Assumptions,
    pub clocks: Clocks,
    /// The choices that a question about a hosted node in one of their variants has waited for.
    pub hosting_choices: Set<Node>,
    /// Fields that were taken as absent although they could still be added.
    assumed: Vec<AssumedAbsence>,
    /// Bounds whose operand waits for the node that they bound.
    pub(super) postponed: Vec<(Node, Conjunct)>,
}

/// A comparison with bottom that assumed a field to be absent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AssumedAbsence {
    pub at: Node,
    pub operand: ExprId,
    pub env: FrameId,
    pub bottom: BottomId,
}

impl Schedule {
    /// Assumes that a field stays absent. The assumption is verified when evaluation ends.
    pub(crate) fn assume_absent(
        &mut self,
        at: Node,
        operand: ExprId,
        env: FrameId,
        bottom: BottomId,
    ) {
        self.assumed.push(AssumedAbsence {
            at,
            operand,
            env,
            bottom,
        });
    }

    /// Counts one more node on the call stack. Returns false if the stack is full.
    pub(crate) fn descend(&mut self) -> bool {
        let has_room = self.depth < DEPTH;
        self.depth += u32::from(has_room);
        has_room
    }

    pub(crate) fn ascend(&mut self) {
        self.depth -= 1;
    }

    pub(crate) fn has_woken_nodes(&self) -> bool {
        !self.queue.is_empty()
    }

    pub(crate) fn running(&self) -> InfoId {
        self.running
    }

    /// Sets the info of the running task. Returns the previous one.
    pub(crate) fn set_running(&mut self, info: InfoId) -> InfoId {
        std::mem::replace(&mut self.running, info)
    }

    pub(crate) fn take_assumed(&mut self) -> Vec<AssumedAbsence> {
        std::mem::take(&mut self.assumed)
    }

    pub(crate) fn take_postponed(&mut self) -> Vec<(Node, Conjunct)> {
        std::mem::take(&mut self.postponed)
    }

    /// An estimate of the bytes in use.
    pub(crate) fn memory(&self) -> usize {
        (self.queue.capacity() + self.wanted.capacity()) * 2 * size_of::<Node>()
            + self.assumptions.entries() * MAP_ENTRY
            + self.clocks.memory()
    }
}
