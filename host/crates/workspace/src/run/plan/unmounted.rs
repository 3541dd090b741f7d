//! Protects the objects of a Terraform project from a first `.cue` file that lacks `$terraform`.

use pravo_diag::Diagnostic;
use pravo_model::plan::{Action, PlanDocument};
use pravo_model::state::StateView;
use pravo_model::{Address, Segment};
use pravo_specification::Root;
use pravo_terraform::mount::PROVIDER_GROUP;

use crate::Error;

/// Refuses a plan that deletes an object of the `.tf` files while those are still there, but are
/// not read.
pub(super) fn check(root: &Root, state: &dyn StateView, plan: &PlanDocument) -> Result<(), Error> {
    let mut deleted = plan
        .changes
        .iter()
        .filter(|change| change.action == Action::Delete)
        .map(|change| &change.address)
        .peekable();
    if deleted.peek().is_none()
        || !root.ignores_project()
        || root.field_names().contains(PROVIDER_GROUP)
    {
        return Ok(());
    }
    for address in deleted {
        if state
            .record(address)?
            .is_some_and(|record| is_from_block(&record.instance))
        {
            let error = Diagnostic::error(
                "plan.unmounted",
                format!(
                    "{address} would be destroyed, because the .tf files in this directory are \
                     not read"
                ),
            )
            .with_detail(
                "In a directory that has .cue files, they are read only if the specification has \
                 $terraform.",
            )
            .with_help(
                "add $terraform: {} to a .cue file; if their objects should be destroyed, remove \
                 the .tf files",
            );
            return Err(Error::of(error));
        }
    }
    Ok(())
}

/// Whether a provider instance comes from a `provider` block of the `.tf` files, judging by its
/// address.
fn is_from_block(instance: &Address) -> bool {
    instance
        .segments()
        .iter()
        .rev()
        .skip(1)
        .any(|segment| matches!(segment, Segment::Field(name) if name == PROVIDER_GROUP))
}
