//! The text of a plan as Terraform or OpenTofu prints it.
//!
//! Review tools cut this text at certain lines, look up resources in it, and compare it with the
//! text that somebody has approved. So it has the real programs' lines, including their oddities,
//! and depends on nothing but the plan, the code and the schemas. pravo's own diff, in
//! `render::diff`, pairs and folds values differently, and so cannot be used here.
//!
//! | Question | Module |
//! |---|---|
//! | Which sections and sentences are there? | `sections` |
//! | Which lines end an apply? | `applied` |
//! | Which objects and outputs are listed, and in which order? | `objects` |
//! | What do the comments above an object say? | `headers` |
//! | Which drift is shown? | `relevance` |
//! | How are two values compared? | `compare`, with `blocks` and `strings`. They turn `versions` into a `difference` |
//! | Which elements of two lists belong together? | `pairing` |
//! | How does a difference become lines? | `layout` |

mod applied;
mod blocks;
mod compare;
mod difference;
mod headers;
mod layout;
mod objects;
mod pairing;
mod relevance;
mod sections;
mod strings;
mod versions;

use std::sync::Arc;

use pravo_terraform::tree::Tree;
use pravo_workspace::records::Schemas;

use crate::context::CommandContext;
use crate::render::plan::PlanFormat;
use crate::terraform_mode::Program;

/// The width that Terraform assumes if its output does not go to a terminal.
const DEFAULT_COLUMNS: usize = 78;

/// Formats the plans of one root as Terraform or OpenTofu does.
pub(crate) struct PlanText {
    program: Program,
    format: PlanFormat,
    /// `None` if the root has no `.tf` files, or if a saved plan is shown without its code.
    project: Option<Arc<Tree>>,
    schemas: Schemas,
    /// The length of the longest line of prose.
    width: usize,
    /// Whether `TF_IN_AUTOMATION` asks to leave out the advice on what to run next.
    is_in_automation: bool,
}

impl PlanText {
    /// `None` if plans get pravo's own text: outside Terraform mode, and with `-full`. The root's
    /// code must have been read already.
    pub(crate) fn new(context: &CommandContext, format: PlanFormat) -> Option<Self> {
        if format.full {
            return None;
        }
        let program = Program::of_wording(format.wording)?;
        let columns = context.terminal.stdout_columns.unwrap_or(DEFAULT_COLUMNS);
        let automation = context.base.environment().get("TF_IN_AUTOMATION");
        Some(Self {
            program,
            format,
            project: format.wording.addresses?.project(),
            schemas: Schemas::new(&context.base),
            width: columns.saturating_sub(1),
            is_in_automation: automation.is_some_and(|value| !value.is_empty()),
        })
    }
}
