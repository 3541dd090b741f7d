//! The limits on a whole mount, and how much of them is used.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, codes};

use super::Mount;
use super::graph::NodeId;

/// How many instances of resources and modules a mount may have.
pub(super) const MAXIMUM_INSTANCES: usize = 500_000;
/// The work that each of them adds to the limit, so that a large project does not need a higher
/// one.
const WORK_PER_INSTANCE: usize = 5_000;

#[derive(Default)]
pub(super) struct Usage {
    pub(super) instances: usize,
    pub(super) work: usize,
}

pub(super) fn too_many() -> Diagnostic {
    Diagnostic::error(
        "terraform.limit",
        format!("there would be more than {MAXIMUM_INSTANCES} instances of resources and modules"),
    )
    .with_help("split the code into several roots")
}

impl Mount {
    pub(super) fn work_limit(&self) -> usize {
        let more = self.usage.instances.saturating_mul(WORK_PER_INSTANCE);
        self.setup.limits.work.saturating_add(more)
    }

    /// Whether a limit is exceeded. Every further node would only report that again.
    pub(super) fn is_exhausted(&self) -> bool {
        self.usage.instances > MAXIMUM_INSTANCES || self.usage.work > self.work_limit()
    }

    /// The error for the limit that was exceeded at a node.
    pub(super) fn exhaustion(&self, last: NodeId) -> Diagnostic {
        if self.usage.instances > MAXIMUM_INSTANCES {
            return too_many().at_known(self.describe(last).1);
        }
        let summary = format!("the evaluation takes more than {} steps", self.work_limit());
        let (name, span) = self.describe(self.costliest().unwrap_or(last));
        Diagnostic::error(codes::HCL_LIMIT, summary)
            .at_known(span)
            .with_detail(format!(
                "The largest share goes to {name}, counting all instances."
            ))
            .with_help("simplify it, or raise the limit with --eval-steps")
    }

    /// The first node of the declaration that has taken the most work in all module instances.
    fn costliest(&self) -> Option<NodeId> {
        let mut totals = HashMap::new();
        for (id, work) in self.graph.work() {
            let (module, item) = self.graph.place(id);
            let declaration = (Arc::as_ptr(&self.modules.get(module).tree), item);
            let (total, _) = totals.entry(declaration).or_insert((0, id));
            *total = work.saturating_add(*total);
        }
        totals.into_values().max().map(|(_, id)| id)
    }
}
