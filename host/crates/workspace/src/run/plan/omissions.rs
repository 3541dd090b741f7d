//! Warns if a plan seems to lack resources that the author meant to declare.

use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_model::plan::PlanDocument;

use crate::Workspace;
use crate::loader::project::is_initialised;

const WHAT_IS_A_RESOURCE: &str = "a resource is a field that has a provider's type: `name: \
    $provider.#Resource.TYPE & {…}`\na definition declares nothing until a field uses it: `name: \
    #Definition`";

pub(super) fn warnings(workspace: &Workspace, plan: &PlanDocument) -> Vec<Diagnostic> {
    if workspace.is_destroy || workspace.loader.purpose.is_test() {
        return Vec::new();
    }
    let mut warnings: Vec<_> = workspace
        .root()
        .files_left_out()
        .iter()
        .filter_map(|file| left_out(file, workspace.loader.directory()))
        .collect();
    // Any other warning is likely to be the better explanation.
    let is_explained = !warnings.is_empty() || !plan.warnings.is_empty();
    if plan.graph.total == 0 && !plan.has_changes() && !is_explained && expects_resources(workspace)
    {
        warnings.push(
            Diagnostic::warning(
                "specification.no_resources",
                "the specification declares no resources",
            )
            .with_help(WHAT_IS_A_RESOURCE),
        );
    }
    warnings
}

/// Whether a root has providers and ordinary fields, and exchanges no values with other roots.
fn expects_resources(workspace: &Workspace) -> bool {
    let root = workspace.root();
    !root.requirements().is_empty()
        && !root.has_terraform()
        && !workspace.settings().publishes
        && workspace.settings().roots.is_empty()
        && root.field_names().iter().any(|name| !name.starts_with('$'))
}

/// The warning for a CUE file that is not part of the specification, unless it belongs to another
/// root.
fn left_out(file: &Path, root: &Path) -> Option<Diagnostic> {
    let (reason, help) = match file.parent().filter(|parent| *parent != Path::new("")) {
        Some(directory) if is_initialised(&root.join(directory)) => return None,
        Some(_) => (
            "it is in a subdirectory",
            "move it next to the root's files, or give it another package name and import it",
        ),
        None => (
            "its name starts with _",
            "rename it, or start it with `@ignore()` if that is intended",
        ),
    };
    let summary = format!(
        "{} is not part of the specification, because {reason}",
        file.display()
    );
    Some(Diagnostic::warning("specification.left_out", summary).with_help(help))
}
