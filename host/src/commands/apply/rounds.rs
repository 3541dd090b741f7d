//! Shows the further rounds of an apply, and asks about each.

use async_trait::async_trait;
use pravo_engine::{Plan, Reviewer, Undo};

use super::{Arguments, approved};
use crate::commands::planning::Planned;
use crate::workspace::Context;

/// A command with its first plan.
pub(super) struct Review<'a> {
    pub(super) context: &'a Context,
    pub(super) arguments: &'a Arguments,
    pub(super) first: &'a Planned,
    /// An undo checks `prevent_destroy` itself.
    pub(super) undo: Option<&'a Undo>,
}

#[async_trait]
impl Reviewer for Review<'_> {
    async fn approve(&self, round: usize, plan: &Plan) -> bool {
        let Self { context, arguments, .. } = *self;
        let (terminal, is_saved) = (&context.terminal, arguments.file.is_some());
        terminal.live("");
        if let Some(Err(refusal)) = self.undo.map(|undo| undo.review(&mut plan.clone())) {
            terminal.report(&refusal.diagnostics, &refusal.sources);
            return false;
        }
        let planned = self.first.followed_by(plan.clone());
        if arguments.json {
            let mut document = planned.document(arguments.planning.show_sensitive);
            document.as_object_mut().into_iter().for_each(|fields| _ = fields.insert("round".into(), round.into()));
            terminal.line(&document.to_string());
        } else {
            let what = if is_saved { "is not part of the saved plan, and is left to do" } else { "follows from the changes so far" };
            terminal.line(&format!("\nRound {round} {what}:\n"));
            planned.show(context, arguments.planning.show_sensitive);
        }
        !is_saved && !planned.is_refused() && approved(context, arguments, plan).await
    }
}
