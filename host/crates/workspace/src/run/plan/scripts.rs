//! Warns that the scripts of a pull request may have seen less than they will after the merge.

use pravo_diag::Diagnostic;
use pravo_registry::Package;

use crate::Workspace;

/// A warning if a pull request uses a provider that runs scripts. The kernel reports a denial only
/// to the script, which may carry on with a wrong result. pravo cannot tell whether that has
/// happened, so even a plan without changes may be wrong.
pub(super) fn warning(workspace: &Workspace) -> Option<Diagnostic> {
    if workspace.loader.trust().is_reviewed() {
        return None;
    }
    let provider = workspace
        .root()
        .requirements()
        .iter()
        .filter_map(|required| Some(required.package.parse::<Package>().ok()?.short()))
        .find(|name| pravo_legacy::runs_scripts(name))?;
    let warning = Diagnostic::warning(
        "approvals.scripts",
        format!("the scripts of {provider} ran in a copy of the checkout without .git"),
    );
    Some(warning.with_detail(
        "If the result of one depends on Git, on the checkout's own path, or on setting the modes or \
         times of files, the plan after the merge will differ from this one.",
    ))
}
