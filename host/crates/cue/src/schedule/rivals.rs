//! Comprehensions that read a draft which the others can change.
//!
//! Each sees what those before it have added. If they ran as their answers arrive, the same program
//! would be complete in one plan and refused in the next. So none finishes while another waits for
//! an answer that might already have arrived.

use super::risk::{self, Risk};
use super::sealing::{self, Work};
use super::state::Schedule;
use crate::graph::{Graph, Task, TaskCode, Wait};
use crate::program::ComprehensionId;
use crate::{Map, Node, Set};

#[derive(Default)]
pub(crate) struct Rivals {
    /// The comprehensions that have been held back.
    pub held: Vec<(Node, ComprehensionId)>,
    /// The comprehensions that must not be held back, because the host needs their result for its
    /// answers.
    pub released: Set<(Node, ComprehensionId)>,
    /// The tasks of broken cycles that wait for such an answer, with the number of answers so far.
    pub suspended: Map<Node, (usize, Set<TaskCode>)>,
}

impl Schedule {
    /// What the rivals of a comprehension wait for, given the nodes that it has read.
    pub(crate) fn waits_of_rivals(
        &self,
        graph: &Graph,
        own: ComprehensionId,
        read: impl Iterator<Item = Node>,
    ) -> Vec<Wait> {
        let mut waits = Vec::new();
        let mut seen = Set::default();
        for draft in
            read.filter(|node| self.assumptions.drafted.contains(node) && seen.insert(*node))
        {
            let seal = Wait::Sealed(draft);
            sealing::any_blocker(graph, seal, |blocker| {
                if let Work::Task(task @ Task::Comprehension { id, .. }) = blocker.work
                    && id != own
                    && risk::of(graph, seal, &blocker) > Risk::Unrelated
                {
                    waits.extend(graph.finality.wait_of(blocker.holder, task));
                }
                false
            });
        }
        waits
    }

    /// Lets the held comprehensions finish. Returns whether there were any.
    pub(crate) fn release_rivals(&mut self, graph: &mut Graph) -> bool {
        let held = std::mem::take(&mut self.assumptions.rivals.held);
        for &(node, id) in &held {
            self.assumptions.rivals.released.insert((node, id));
            self.retry(graph, node);
        }
        !held.is_empty()
    }
}
