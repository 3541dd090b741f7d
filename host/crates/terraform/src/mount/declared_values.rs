//! What `const` and `deprecated` on a variable, and `type` on an output, do in an evaluation.

use std::iter::successors;

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Name, Value};
use pravo_model::front_end::Event;

use super::evaluation::ModuleScope;
use super::modules::ModuleId;
use super::{Mount, Turn};
use crate::config::{Module, Output, Repetition, Variable};

impl Mount {
    /// Refuses a value for a constant variable other than the value with which the modules were
    /// read. CUE's inputs arrive too late to choose a module.
    pub(super) fn check_choice(
        &self,
        module: ModuleId,
        variable: &Variable,
        (value, span): (&Value, Option<Span>),
    ) -> Result<(), Diagnostic> {
        let chosen_by = self.modules.get(module).tree.chosen_by.get(&variable.name);
        if chosen_by.is_none_or(|earlier| earlier.equals(value) != Some(false)) {
            return Ok(());
        }
        let summary = format!(
            "var.{} cannot be set here, because it has already chosen a module or set \
             `prevent_destroy`",
            variable.name
        );
        Err(Diagnostic::error("terraform.variable", summary)
            .at_known(span)
            .at(variable.span, "")
            .with_help("change its default, or set it in a `module` block or a .tfvars file"))
    }

    /// Warns once for each place that gives a deprecated variable a value.
    pub(super) fn warn_if_deprecated(
        &mut self,
        module: ModuleId,
        variable: &Variable,
        (given, span): (&Value, Option<Span>),
        turn: &mut Turn<'_>,
    ) {
        let Some(message) = &variable.deprecation else {
            return;
        };
        if given.is_null() {
            return;
        }

        let caller = |module| self.modules.get(module).caller.as_ref();
        // The call that has the argument is not nested in itself.
        let is_ignored = successors(caller(module), |inner| caller(inner.module))
            .skip(1)
            .any(|outer| outer.call.ignores_nested_deprecations);
        let span = span.unwrap_or(variable.span);
        if !is_ignored && self.modules.deprecated_arguments.insert(span) {
            let summary = format!("the variable `{}` is deprecated", variable.name);
            let warning = Diagnostic::warning(codes::TERRAFORM_DEPRECATED, summary)
                .at(span, "")
                .with_detail(message.trim());
            turn.events.push(Event::Warning(warning.into()));
        }
    }
}

impl ModuleScope<'_> {
    /// Converts the value of an output to its type.
    pub(super) fn typed_output(&self, output: &Output, value: &Value) -> Result<Value, Diagnostic> {
        let Some(constraint) = &output.constraint else {
            return Ok(value.clone());
        };
        let converted = self
            .evaluator
            .constrain(value, constraint, output.value.span);
        converted.map_err(|error| Diagnostic {
            summary: pravo_diag::message!("the output {}: {}", output.name, error.summary),
            ..error
        })
    }
}

/// Makes a list or a map of the instances of a call, if all outputs of its module have exact types.
/// Each instance has the outputs that are `selected`.
pub(super) fn typed_instances(
    called: &Module,
    selected: &[&Name],
    repetition: &Repetition,
    instances: &Value,
) -> Option<Value> {
    let mut attributes = Vec::new();
    for output in called.outputs.values() {
        let ty = output.constraint.as_ref()?.ty();
        if ty.has_dynamic() {
            return None;
        } else if selected.binary_search(&&output.name).is_ok() {
            attributes.push((output.name.clone(), ty.clone()));
        }
    }

    // Without outputs, the instances stay a tuple or an object, as in Terraform 1.11.
    if attributes.is_empty() {
        return None;
    }
    let element = Type::object(attributes);
    // An output that has failed has no type.
    if instances.items().any(|(_, one)| *one.ty() != element) {
        return None;
    }
    match repetition {
        Repetition::Single | Repetition::Enabled(_) => None,
        Repetition::Count(_) => Some(Value::list(element, instances.as_sequence()?.to_vec())),
        Repetition::ForEach(_) => Some(Value::map(element, instances.as_mapping()?.clone())),
    }
}
