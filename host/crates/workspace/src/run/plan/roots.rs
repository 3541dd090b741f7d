//! Checks a plan against the other roots that this root reads.

use pravo_diag::Diagnostic;
use pravo_engine::{Plan, PublishAction};
use pravo_model::specification::Output;
use pravo_model::state::StateView;

use crate::base::values::some_of;
use crate::{Error, Workspace};

/// Refuses a plan that would take over the state of a root that it reads, which happens if
/// `$settings.state` was copied from that root.
///
/// A root may legitimately read its own state, for example if all of its stages read the values
/// that one stage publishes. In that case, it continues to publish at least some of those values.
pub(super) fn check_own_state(
    workspace: &Workspace,
    plan: &Plan,
    published: Option<&Output>,
) -> Result<(), Error> {
    let count = published
        .and_then(|published| published.value.as_map())
        .map_or(0, |values| values.len());
    let withdrawn = plan
        .published()
        .iter()
        .filter(|change| change.action == PublishAction::Delete)
        .count();
    if count == 0 || workspace.settings().publishes && withdrawn < count {
        return Ok(());
    }
    for (name, settings) in &workspace.settings().roots {
        if workspace.loader.store(settings)?.place() == workspace.store.place() {
            let error = Diagnostic::error(
                "specification.roots",
                format!("$settings.state and $settings.roots.{name} name the same state"),
            )
            .with_detail(format!(
                "This root does not publish the values in {}, so it would destroy another root's \
                 objects.",
                workspace.store
            ));
            return Err(Error::of(
                error.with_help("give this root a state of its own in $settings.state"),
            ));
        }
    }
    Ok(())
}

/// Refuses to destroy a resource that is hidden by an unknown value from another root, because it
/// might have `prevent_destroy`.
pub(super) fn check_protection_is_known(workspace: &Workspace, plan: &Plan) -> Result<(), Error> {
    let Some(protection) = workspace.root().possible_protection() else {
        return Ok(());
    };
    let mut visible = std::collections::HashSet::new();
    pravo_engine::for_each_body(&workspace.loaded.front_end(), |body| {
        _ = visible.insert(body.address)
    })?;
    let Some(hidden) = plan
        .document
        .changes
        .iter()
        .find(|change| !visible.contains(&change.address))
    else {
        return Ok(());
    };
    let summary = format!(
        "destroy refused: without the values of $roots, pravo cannot tell whether {} has \
         prevent_destroy",
        hidden.address
    );
    let help = "remove this code from the specification, or apply the other root again";
    let error = Diagnostic::error("plan.prevent_destroy", summary)
        .at(protection, "this may set it")
        .with_help(help);
    Err(workspace.loaded.with_sources(Error::of(error)))
}

/// Warns if a value that the last apply read is no longer published, and a default in `$roots` is
/// now used instead.
pub(super) async fn defaults_in_use(
    workspace: &Workspace,
    state: &dyn StateView,
) -> Result<Vec<Diagnostic>, Error> {
    let withdrawn = workspace.roots.withdrawn(state)?;
    if withdrawn.is_empty() {
        return Ok(Vec::new());
    }
    let declared = workspace
        .field("$roots")
        .await
        .map(|roots| roots.value)
        .unwrap_or_default();
    let mut warnings = Vec::new();
    for (root, names) in withdrawn {
        let has_default = |name: &&String| {
            declared
                .attribute(&root)
                .as_map()
                .is_some_and(|fields| fields.contains_key(name.as_str()))
        };
        let defaulted: Vec<&String> = names.iter().filter(has_default).collect();
        if !defaulted.is_empty() {
            let summary = format!(
                "the root {root} no longer publishes {}, so the default in $roots is used",
                some_of(&defaulted, 10)
            );
            warnings.push(
                Diagnostic::warning("specification.roots", summary)
                    .with_help("if the value was renamed, rename it in $roots too"),
            );
        }
    }
    Ok(warnings)
}
