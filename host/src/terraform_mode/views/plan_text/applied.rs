//! The lines that end a successful apply.

use pravo_engine::StoredOutputs;
use pravo_model::state::TransactionRecord;

use super::PlanText;
use crate::render::paint::Color;
use crate::terraform_mode::Program;
use crate::terraform_mode::views::outputs::assignments;

impl PlanText {
    /// The line that ends the command `destroy`. Any `apply` ends with [`Self::apply_complete`],
    /// even if its plan is a destroy plan.
    pub(crate) fn destroy_complete(&self, counts: &TransactionRecord) -> String {
        let destroyed = counts.destroyed;
        self.success(&format!(
            "Destroy complete! Resources: {destroyed} destroyed."
        ))
    }

    pub(crate) fn apply_complete(&self, counts: &TransactionRecord, forgotten: usize) -> String {
        let mut parts = Vec::new();
        if counts.imported > 0 {
            parts.push(format!("{} imported", counts.imported));
        }
        parts.push(format!("{} added", counts.added));
        parts.push(format!("{} changed", counts.changed));
        parts.push(format!("{} destroyed", counts.destroyed));
        if forgotten > 0 && self.program == Program::OpenTofu {
            parts.push(format!("{forgotten} forgotten"));
        }
        self.success(&format!("Apply complete! Resources: {}.", parts.join(", ")))
    }

    /// The section with the values of the outputs, unless all are null.
    pub(crate) fn outputs(&self, outputs: &StoredOutputs) -> String {
        let lines = assignments(outputs, self.format.view.show_sensitive);
        if lines.is_empty() {
            return lines;
        }
        format!("{}\n{lines}", self.success("Outputs:"))
    }

    fn success(&self, line: &str) -> String {
        format!("\n{}\n", self.format.view.paint.strong(Color::Green, line))
    }
}
