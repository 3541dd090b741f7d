//! Warns about references to the deprecated outputs of called modules.

use std::cell::RefCell;
use std::collections::HashSet;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::syntax::{Reference, Step, StepKind};

use super::walk::MAXIMUM_ERRORS;
use super::{Tree, references};
use crate::config::{Module, Repetition};
use crate::mount::label;

/// The warnings for all modules but those below a call with `ignore_nested_deprecations`.
pub(super) fn warnings(top: &Tree) -> Vec<Diagnostic> {
    let warnings = RefCell::new(Vec::new());
    let mut pending = vec![top];
    let mut seen = HashSet::new();
    while let Some(tree) = pending.pop() {
        for (name, call) in &tree.module.calls {
            // A call has no child if its module could not be read.
            if !call.ignores_nested_deprecations
                && let Some(child) = tree.children.get(name)
            {
                pending.push(child);
            }
        }

        let mut outputs = tree
            .children
            .values()
            .flat_map(|child| child.module.outputs.values());
        if seen.insert(Arc::as_ptr(&tree.module))
            && outputs.any(|output| output.deprecation.is_some())
        {
            references::check_all(&tree.module, &|reference| {
                let mut warnings = warnings.borrow_mut();
                if warnings.len() < MAXIMUM_ERRORS {
                    warnings.extend(warning(tree, reference));
                }
                Ok(())
            });
        }
    }
    warnings.into_inner()
}

/// Warns if `reference` names a deprecated output of a module that `tree` calls.
fn warning(tree: &Tree, reference: &Reference<'_>) -> Option<Diagnostic> {
    if reference.root != "module" {
        return None;
    }
    let (first, steps) = reference.steps.split_first()?;
    let call = tree.module.calls.get(label(first)?)?;

    // Find the step that names the output. In a repeated call, it follows the key or is inside the
    // splat.
    let mut steps = steps.iter().chain(reference.rest);
    let step = match (&call.repetition, steps.next()?) {
        (Repetition::Single | Repetition::Enabled(_), step) => step,
        (
            _,
            Step {
                kind: StepKind::Splat(inner),
                ..
            },
        ) => inner.first()?,
        _ => steps.next()?,
    };
    let outputs = &tree.children.get(&call.name)?.module.outputs;
    let output = outputs.get(label(step)?)?;
    let message = output.deprecation.as_ref()?;
    let summary = format!(
        "the output `{}` of module.{} is deprecated",
        output.name, call.name
    );
    (!is_passed_on(&tree.module, reference.span)).then(|| {
        Diagnostic::warning(codes::TERRAFORM_DEPRECATED, summary)
            .at(reference.span.to(step.span), "")
            .with_detail(message.trim())
    })
}

/// Whether a reference is in the value of an output that is deprecated itself.
fn is_passed_on(module: &Module, reference: Span) -> bool {
    module.outputs.values().any(|output| {
        let value = output.value.span;
        output.deprecation.is_some()
            && value.file == reference.file
            && (value.start..value.end).contains(&reference.start)
    })
}
