//! Validations, pre- and postconditions, and `check` blocks. An unknown condition passes, and is
//! judged again in the apply.

use std::fmt::Display;

use pravo_diag::{Diagnostic, Severity};
use pravo_hcl::types::Type;
use pravo_hcl::value::Name;
use pravo_model::Address;
use pravo_model::front_end::Event;

use super::evaluation::ModuleScope;
use super::graph::{NodeId, NodeResult};
use super::modules::ModuleId;
use super::references::Edges;
use super::{Mount, Turn, declared};
use crate::config::Condition;
use crate::test_run::FAILED_CONDITION;

impl ModuleScope<'_> {
    /// Fails at the first condition that is false, with `summary` and the condition's own message.
    pub(super) fn require(
        &self,
        conditions: &[Condition],
        summary: &dyn Display,
    ) -> Result<(), Diagnostic> {
        if self.mount.setup.is_validation {
            self.check_conditions(conditions)?;
        }
        for Condition { condition, message } in conditions {
            if self
                .mount
                .test()
                .is_some_and(|test| test.skips(condition.span))
            {
                continue;
            }

            let error = |summary: String| {
                Diagnostic::error(FAILED_CONDITION, summary).at(condition.span, "")
            };
            let holds =
                self.evaluator
                    .convert(&self.value(condition)?, &Type::Bool, condition.span)?;
            if holds.is_null() {
                return Err(error(
                    "a condition must be true or false, not null".to_owned(),
                ));
            }
            if holds.as_bool() != Some(false) {
                continue;
            }

            let message =
                self.evaluator
                    .convert(&self.value(message)?, &Type::String, message.span)?;
            let detail = match message.as_str() {
                _ if message.marks().any() => {
                    "The message is not shown, because it could reveal a secret."
                }
                Some(text) => text.trim(),
                None => "The message is not known yet.",
            };
            return Err(error(summary.to_string()).with_detail(detail));
        }
        Ok(())
    }
}

impl Mount {
    /// Whether conditions about these addresses are checked, which requires that the plan covers
    /// all of them.
    pub(super) fn checks<'a>(&self, addresses: impl IntoIterator<Item = &'a Address>) -> bool {
        let selected = self.setup.purpose.selected.as_ref();
        self.provisions()
            && selected.is_none_or(|all| addresses.into_iter().all(|one| all.contains(one)))
    }

    /// Evaluates a `check` block. Whatever goes wrong in its assertions is only a warning in a
    /// plan.
    pub(super) fn check(
        &mut self,
        id: NodeId,
        module: ModuleId,
        name: &Name,
        turn: &mut Turn<'_>,
    ) -> NodeResult {
        let declarations = self.declarations(module);
        let assertions = &declared(&declarations.checks, name)?.assertions;
        let trace = self.graph.need_trace(
            id,
            Edges::new(module, &declarations)
                .conditions(assertions)
                .items,
        )?;

        if self.setup.is_validation {
            self.evaluate(id, module, turn, |names| names.check_assertions(assertions))?;
        }
        if !self.checks(trace.resources.iter()) {
            return Ok(trace.into());
        }

        let summary = format!("the check {name} has failed");
        let failures = |names: &ModuleScope<'_>| {
            Ok(assertions
                .chunks(1)
                .filter_map(|one| names.require(one, &summary).err())
                .collect::<Vec<_>>())
        };
        for failure in self.evaluate(id, module, turn, failures)? {
            turn.events.push(Event::Warning(
                Diagnostic {
                    severity: Severity::Warning,
                    ..self.in_context(id, failure)
                }
                .into(),
            ));
        }
        Ok(trace.into())
    }
}
