//! Keeps the old objects of the resources that a targeted plan includes only as dependencies, as
//! Terraform does. Resources outside of the plan may still use them.

use std::collections::HashSet;

use pravo_diag::{Diagnostic, codes};
use pravo_model::Address;
use pravo_model::front_end::Language;
use pravo_model::plan::Action;

use super::actions::PlannedAction;
use crate::plan::data::plan::{Step, Work};
use crate::plan::resource::dispatch::Dispatcher;

/// Whether an address is in a targeted plan of Terraform's code only because a target depends on
/// it.
pub(super) fn is_only_needed(dispatcher: &Dispatcher<'_>, address: &Address) -> bool {
    let rules = &dispatcher.rules;
    let targets = &dispatcher.rules.options.targets;
    rules.language == Language::Terraform
        && !rules.mode.is_destroy()
        && !targets.is_empty()
        && !targets.iter().any(|target| target.contains(address))
}

/// Drops the deletion that ends the replacement of a resource that [is only needed](is_only_needed)
/// by a target, unless a remaining step waits for that deletion. Returns a warning for each.
/// `steps` are in an order in which they can run.
pub(crate) fn leave_deposed(
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
    steps: &mut [Step],
) -> Vec<Diagnostic> {
    let mut awaited = HashSet::new();
    let mut warnings = Vec::new();
    if dispatcher.rules.options.targets.is_empty() {
        return warnings;
    }
    for (index, step) in steps.iter_mut().enumerate().rev() {
        if let Some(task) = step.task.as_ref().filter(|task| task.work == Work::Delete)
            && let Some(PlannedAction { target, .. }) = actions.get(task.target)
            && target.action == Action::CreateThenDelete
            && is_only_needed(dispatcher, &target.address)
            && !awaited.contains(&index)
        {
            warnings.push(stays_deposed(&target.address));
            step.task = None;
        }
        if step.task.is_some() || awaited.contains(&index) {
            awaited.extend(step.needs.iter().copied());
        }
    }
    warnings
}

fn stays_deposed(address: &Address) -> Diagnostic {
    Diagnostic::warning(
        codes::PLAN_KEPT,
        format!("{address} is not a target, so its old object stays as a deposed one"),
    )
    .with_help("the next apply without targets destroys it")
    .with_path(address.to_string())
}
