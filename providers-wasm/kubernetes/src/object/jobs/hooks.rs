//! Helm's hooks, which `helm template` prints along with a chart's ordinary objects.

use pravo_sdk::{Diagnostic, DiagnosticExt, Plan};

use crate::object::Object;

const HOOK: [&str; 3] = ["metadata", "annotations", "helm.sh/hook"];

/// The hooks that neither an install nor an upgrade runs.
const NEVER_ON_APPLY: [&str; 7] = [
    "pre-delete",
    "post-delete",
    "pre-rollback",
    "post-rollback",
    "test",
    "test-success",
    "test-failure",
];

/// Warns about a Helm hook, or refuses it.
pub fn check_hook(plan: &mut Plan<Object>) {
    let hooks: Vec<_> = plan
        .planned
        .field(&HOOK)
        .split(',')
        .map(|hook| hook.trim().to_lowercase())
        .filter(|hook| !hook.is_empty())
        .collect();
    if hooks.is_empty() {
        return;
    }
    let summary = format!(
        "{}/{} is a Helm hook ({})",
        plan.planned.field(&["kind"]),
        plan.planned.field(&["metadata", "name"]),
        hooks.join(", ")
    );
    let diagnostic = if plan.prior.is_none()
        && hooks
            .iter()
            .all(|hook| NEVER_ON_APPLY.contains(&hook.as_str()))
    {
        let detail = "Helm does not create it during an install or an upgrade, but pravo runs no hooks and would create it now.\n\
            Leave it out, for example with helm template --no-hooks. To apply it anyway, remove the annotation helm.sh/hook.";
        Diagnostic::error(summary, detail)
    } else {
        let detail = "pravo applies it as an ordinary object: it is not run again for each upgrade, and its weight and delete policy are ignored.\n\
            Order it with $depends_on and wait and remove the annotation helm.sh/hook, or leave it out with helm template --no-hooks.";
        Diagnostic::warning(summary, detail)
    };
    plan.diagnostics.push(diagnostic.at_attribute("manifest"));
}
