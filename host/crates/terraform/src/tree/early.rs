//! Evaluates the arguments in which OpenTofu allows ordinary variables before there is a plan: a
//! backend's settings, a module's source and version, `prevent_destroy` and `encryption`.
//!
//! The variables are read only if such an argument needs them, so other projects pay nothing.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_hcl::eval::Evaluator;
use pravo_hcl::syntax::Expression;
use pravo_hcl::types::Type;

use super::sources::{ConstantScope, EarlyInputs, SharedScope};
use super::walk::TreeWalk;
use crate::address::ResourceName;
use crate::config::{Module, Protection};
use crate::mount::check_reference;

/// Whether a `prevent_destroy` that refers to variables protects its block in one call of a module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EarlyProtection {
    Off,
    On,
    /// The value is not known before the plan, so the block counts as protected.
    Unknown,
}

impl TreeWalk<'_, '_> {
    /// The scope in which the project's own arguments are evaluated.
    pub(super) fn project_scope(&mut self, project: &Module) -> SharedScope {
        // The project may still be edited, so the scope gets a copy of what it can refer to.
        let declarations = Arc::new(Module {
            variables: project.variables.clone(),
            locals: project.locals.clone(),
            is_tested: project.is_tested,
            ..Module::default()
        });
        self.project = Some(declarations.clone());
        let inputs = EarlyInputs::Operator(self.operator_values.clone());
        Rc::new(RefCell::new(ConstantScope::early(
            declarations,
            ".",
            inputs,
        )))
    }

    /// Runs `evaluate` in `scope`, once the project's variables have been read.
    pub(super) fn evaluate_early<T>(
        &mut self,
        scope: &SharedScope,
        evaluate: impl FnOnce(&mut ConstantScope, &Evaluator<'static>) -> Result<T, Diagnostic>,
    ) -> Result<T, Diagnostic> {
        if let Some(project) = self.project.clone()
            && self.operator_values.get().is_none()
        {
            match self.read_operator_values(&project) {
                Ok(values) => _ = self.operator_values.set(values),
                Err(errors) => errors.into_iter().next().map_or(Ok(()), Err)?,
            }
        }
        evaluate(&mut scope.borrow_mut(), &self.constants.evaluator)
    }

    /// Gives values to the computed settings of the project's backend.
    pub(super) fn evaluate_backend(&mut self, project: &mut Module) {
        let Some(mut backend) = project.backend.take() else {
            return;
        };
        if !backend.computed.is_empty() {
            let scope = self.project_scope(project);
            for (name, expression) in &backend.computed {
                self.report(undeclared_references(project, expression));
                let what = format!("the backend's `{name}`");
                let value = self.evaluate_early(&scope, |scope, evaluator| {
                    scope.constant(expression, &what, evaluator)
                });
                match value {
                    Ok(value) => _ = backend.settings.insert(name.clone(), value),
                    Err(error) => _ = backend.unresolved.insert(name.clone(), error),
                }
            }
        }
        project.backend = Some(backend);
    }

    /// Evaluates each `prevent_destroy` of `module` that is not a constant.
    pub(super) fn evaluate_protections(
        &mut self,
        module: &Module,
        scope: &SharedScope,
    ) -> BTreeMap<ResourceName, EarlyProtection> {
        let mut protections = BTreeMap::new();
        for (name, resource) in &module.resources {
            let Some(Protection::Conditional(condition)) = &resource.lifecycle.prevent_destroy
            else {
                continue;
            };

            self.report(undeclared_references(module, condition));

            // The variables of a test arrive later, and a test has to clean up its objects.
            if self.reader.options.test_run.is_some() {
                protections.insert(name.clone(), EarlyProtection::Off);
                continue;
            }
            let value = self.evaluate_early(scope, |scope, evaluator| {
                let value = scope.known(condition, "`prevent_destroy`", evaluator)?;
                evaluator.convert(&value, &Type::Bool, condition.span)
            });
            let protection = match value.ok().and_then(|value| value.unmarked().as_bool()) {
                Some(false) => EarlyProtection::Off,
                Some(true) => EarlyProtection::On,
                None => EarlyProtection::Unknown,
            };
            protections.insert(name.clone(), protection);
        }
        protections
    }
}

/// The errors for the variables and local values that an expression uses and `module` lacks. The
/// plan never evaluates such an expression, so a misspelt name would pass for an unknown value.
fn undeclared_references(module: &Module, expression: &Expression) -> Vec<Diagnostic> {
    let references = expression.references();
    references
        .iter()
        .filter(|reference| matches!(reference.root, "var" | "local"))
        .filter_map(|reference| check_reference(module, reference).err())
        .collect()
}
