//! `-refresh-only`: updates the records and the outputs, and changes no object.

use async_trait::async_trait;
use pravo_model::plan::Action;
use pravo_model::state::TransactionRecord;
use pravo_workspace::{CheckedPlan, FollowUp, PlanOptions, Reviewer, require_complete};

use super::{PlanText, confirm};
use crate::cli::Command;
use crate::commands;
use crate::commands::drift::Drift;
use crate::commands::planning::Detail;
use crate::context::{CommandContext, Startup};
use crate::evaluation::Evaluation;
use crate::exit::{Done, Outcome};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Refresh {
    Show,
    /// Like `Show`, but drift gives exit code 2.
    Detect,
    /// Like `Show`, and then `Record` if the user agrees.
    Ask,
    Record,
}

impl Refresh {
    /// Shows the drift and, if this variant asks for it, records the drift and updates the outputs.
    pub(super) async fn run(self, startup: &Startup) -> Outcome {
        if self != Self::Record {
            let done = commands::run(startup, Command::Drift(Drift::default())).await?;
            if self != Self::Ask
                && done == Done::Difference
                && let Some(text) = plan_text(&startup.enter()?)
            {
                startup.terminal.print(&text.next_step(None));
            }
            if self == Self::Detect || done == Done::Failed {
                return Ok(done);
            }
            if self == Self::Show {
                return Ok(Done::Success);
            }
            confirm(
                startup,
                "Do you want to update the state and its outputs?",
                "-auto-approve",
            )
            .await?;
        }

        let accept = Drift {
            accept: true,
            ..Drift::default()
        };
        match commands::run(startup, Command::Drift(accept)).await? {
            Done::Failed => Ok(Done::Failed),
            _ => store_outputs(startup).await,
        }
    }
}

/// Stores the outputs that the code has added or edited, by applying a plan that has nothing but
/// reads. Accepting the drift has already updated or marked the outputs of the changed objects.
async fn store_outputs(startup: &Startup) -> Outcome {
    let context = startup.enter()?;
    let workspace = context.open(&Evaluation::default())?;
    let pending = workspace.lock()?.plan(&PlanOptions::default()).await?;
    if only_reads(pending.plan()) {
        require_complete(pending.apply(&OnlyReads).await?)?;
    }

    if let Some(text) = plan_text(&context) {
        let terminal = &startup.terminal;
        terminal.print(&text.apply_complete(&TransactionRecord::default(), 0));
    }
    Ok(Done::Success)
}

fn plan_text(context: &CommandContext) -> Option<PlanText> {
    PlanText::new(context, Detail::default().format(&context.terminal, false))
}

fn only_reads(plan: &CheckedPlan) -> bool {
    let document = plan.document();
    document.invocations.is_empty()
        && document
            .changes
            .iter()
            .all(|change| change.action == Action::Read)
}

struct OnlyReads;

#[async_trait]
impl Reviewer for OnlyReads {
    fn show(&self, _: FollowUp, _: &CheckedPlan) {}

    async fn approve(&self, plan: &CheckedPlan) -> bool {
        only_reads(plan)
    }
}
