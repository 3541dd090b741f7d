//! The computed labels that are known not to come from a secret.
//!
//! In `for name, value in logins if value != null {(name): value}`, a secret decides which fields
//! exist, and so marks the whole struct. The marks alone cannot show that the names are public.

use crate::check::frames;
use crate::graph::{FrameId, Graph};
use crate::intern::Label;
use crate::{Node, Set};

#[derive(Default)]
pub(crate) struct PublicLabels {
    /// The iterations of the loops whose sources have no marks.
    iterations: Set<FrameId>,
    fields: Set<Node>,
}

impl PublicLabels {
    /// Notes an iteration of a loop whose source has no marks.
    pub(super) fn add_iteration(&mut self, iteration: FrameId) {
        self.iterations.insert(iteration);
    }

    /// Notes a field whose label was computed in the scope `env` from values without marks.
    ///
    /// The key of a loop or of a pattern has no marks of its own, so the label is only public if
    /// each key in that scope is.
    pub(super) fn add_field(&mut self, graph: &Graph, field: Node, env: FrameId) {
        let has_public_key = |frame: FrameId| {
            graph.frame(frame).label == Label::NONE || self.iterations.contains(&frame)
        };
        if frames(graph, env, FrameId::NONE).all(has_public_key) {
            self.fields.insert(field);
        }
    }

    pub(crate) fn contains(&self, field: Node) -> bool {
        self.fields.contains(&field)
    }
}
