//! What is different while a test runs: its variables, mocks, overridden modules and assertions.

use std::cell::{OnceCell, RefCell};
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_hcl::eval::Evaluator;
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{Expression, ExpressionKind, Operator};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Entries, Value};
use pravo_model::front_end::Purpose;
use pravo_model::specification::{Demand, InstanceId};
use pravo_model::text::one_line;
use pravo_model::{Path, json};

use super::evaluation::ModuleScope;
use super::expansion::BlockInstance;
use super::graph::{NodeId, NodeResult};
use super::host::ModuleHost;
use super::modules::ModuleId;
use super::references::Edges;
use super::{Mount, Slot, Trace, Turn};
use crate::address::{InstancePath, ResourceName};
use crate::config::Condition;
use crate::files::Files;
use crate::memory::Memory;
use crate::test_run::{Settings, TestRun};
use crate::values::{MarkedPaths, to_model};

/// How much of a value is shown for an assertion that has failed.
const MAX_SHOWN: usize = 400;

/// Evaluates the variables of a run, given those of the operator.
pub fn test_variables(
    test: &TestRun,
    given: &Settings,
    (files, memory): (&Files, &Memory),
    limits: Limits,
    sources: &mut SourceMap,
) -> Result<Settings, Diagnostic> {
    let mut purpose = Purpose::inspect(Demand::Nothing);
    purpose.is_apply = true;
    purpose.planned_at = Some(std::time::SystemTime::now());
    let host = ModuleHost {
        files,
        current: OnceCell::new(),
        memory,
        purpose: &purpose,
        download: None,
        generation: 0,
        sources: RefCell::new(sources),
        templates: RefCell::default(),
    };
    test.evaluate(given, &Evaluator::new(&host, limits))
}

impl Mount {
    /// The run of a test that this mount evaluates. A validation has none.
    pub(super) fn test(&self) -> Option<&Arc<TestRun>> {
        if self.setup.is_validation {
            return None;
        }
        self.setup.tree.test.as_ref()
    }

    /// The outputs that a test gives to a module instance in place of its contents.
    pub(super) fn overridden_outputs(
        &self,
        module: ModuleId,
    ) -> Option<Result<Entries, Diagnostic>> {
        self.test()?.module_outputs(&self.modules.get(module).path)
    }

    /// The mock that serves the overridden instances of a block, if the block has any and its
    /// provider is real.
    pub(super) fn need_mock(
        &mut self,
        (id, module): (NodeId, ModuleId),
        name: &ResourceName,
        repeats: &[BlockInstance],
        (provider, package): (InstanceId, &str),
    ) -> NodeResult<Option<InstanceId>> {
        let Some(test) = self.test() else {
            return Ok(None);
        };
        if self.mocks.contains_key(&provider) {
            return Ok(None);
        }

        let is_overridden = |repeat: &BlockInstance| {
            test.overrides(InstancePath {
                module: self.modules.get(module).path.clone(),
                resource: name.clone(),
                key: repeat.key.clone(),
            })
        };
        if !repeats.iter().any(is_overridden) {
            return Ok(None);
        }
        let (mock, _) = self.need_provider(id, ModuleId::TOP, Slot::of_overrides(package))?;
        Ok(Some(mock))
    }

    /// The provider instance of one object. If that is a mock, the test is told about the object.
    pub(super) fn provider_of(
        &self,
        (address, path): (&pravo_model::Address, &InstancePath),
        provider: InstanceId,
        mock: Option<InstanceId>,
    ) -> Result<InstanceId, Diagnostic> {
        let Some(test) = self.test() else {
            return Ok(provider);
        };
        let instance = match mock {
            Some(mock) if test.overrides(path.clone()) => mock,
            _ => provider,
        };
        if let Some(slot) = self.mocks.get(&instance) {
            test.add_object(address, path, slot)?;
        }
        Ok(instance)
    }

    /// Evaluates the test's `assert` block at `index`. Whatever goes wrong goes into the verdict,
    /// so that all assertions are judged.
    pub(super) fn assertion(
        &mut self,
        id: NodeId,
        index: usize,
        turn: &mut Turn<'_>,
    ) -> NodeResult {
        let test = self.test().cloned();
        let declarations = self.declarations(ModuleId::TOP);
        let Some((test, assertion)) = test
            .as_ref()
            .and_then(|test| Some((test, test.block.assertions.get(index)?)))
        else {
            return Ok(Trace::default().into());
        };
        let edges =
            Edges::new(ModuleId::TOP, &declarations).conditions(std::slice::from_ref(assertion));
        let trace = self.graph.need_trace(id, edges.items)?;
        let failure = self.evaluate(id, ModuleId::TOP, turn, |names| {
            Ok(names.assert(assertion, test).err())
        })?;
        test.add_to_verdict(|verdict| verdict.failures.extend(failure));
        Ok(trace.into())
    }
}

impl ModuleScope<'_> {
    fn assert(&self, assertion: &Condition, test: &TestRun) -> Result<(), Diagnostic> {
        let condition = &assertion.condition;
        let holds = self
            .evaluator
            .convert(&self.value(condition)?, &Type::Bool, condition.span)?;
        if !holds.is_known() {
            let help = if test.block.applies {
                "an assertion cannot read an ephemeral resource, or what a target has left out"
            } else {
                "use command = apply, or give the value with an override that has override_during = plan"
            };
            let error =
                Diagnostic::error("test.unknown", "the value of this condition is not known");
            return Err(error.at(condition.span, "").with_help(help));
        }
        self.require(std::slice::from_ref(assertion), &"Test assertion failed")
            .map_err(|failure| self.with_operands(failure, condition))
    }

    /// Adds the values that were compared, unless they are written out.
    fn with_operands(&self, failure: Diagnostic, condition: &Expression) -> Diagnostic {
        let ExpressionKind::Operation(first, rest) = &condition.kind else {
            return failure;
        };
        let [(operator, second)] = rest.as_slice() else {
            return failure;
        };
        let operands = [&**first, second].into_iter().filter(|operand| {
            !matches!(operator, Operator::And | Operator::Or) && !operand.references().is_empty()
        });
        operands.fold(failure, |failure, operand| {
            match self.value(operand).ok().and_then(|value| shown(&value)) {
                Some(text) => failure.at(operand.span, format!("this is {text}")),
                None => failure,
            }
        })
    }
}

fn shown(value: &Value) -> Option<String> {
    if value.all_marks().any() {
        return Some("a sensitive value".to_owned());
    }
    let value = to_model(value, &mut Path::root(), &mut MarkedPaths::default()).ok()?;
    let text = json::encode_bytes(&value, &pravo_model::Type::implied(&value)).ok()?;
    Some(one_line(&String::from_utf8_lossy(&text), MAX_SHOWN))
}
