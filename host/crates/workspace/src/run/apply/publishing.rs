//! The last step of an apply, which stores the values that the root publishes and the values that
//! it has read from other roots.

use pravo_diag::Diagnostic;
use pravo_engine::{PUBLISH, Plan, Publication, PublishAction};

use super::publisher::Publisher;
use super::rounds::FollowUpReview;
use super::{Operation, PlanOrigin};
use crate::base::values::{require_known, some_of};
use crate::root::published;
use crate::{Error, Workspace};

/// Stores the evaluation's memory, the values read from other roots, and the values of `$publish`.
/// After an incomplete apply, the previously published values are kept, because the new values may
/// be wrong.
///
/// An undo stores none of this, and neither does an apply without a transaction. A saved plan
/// without changes does not count as a complete evaluation. If the values differ from the planned
/// ones, they need another approval, and a refusal leaves the old values published.
pub(super) async fn run(
    review: &FollowUpReview<'_>,
    publisher: &Publisher,
    operation: Operation,
    is_complete: bool,
) -> Result<(), Error> {
    let workspace = review.workspace;
    let plan = &review.first.plan;
    if !publisher.has_transaction() || matches!(review.origin, PlanOrigin::Undo(_)) {
        return Ok(());
    }

    let is_evaluated = operation != Operation::Import
        && (!plan.is_empty() || matches!(review.origin, PlanOrigin::Planned(_)));
    publisher
        .remember_evaluation(workspace, is_complete && is_evaluated && !plan.is_partial())
        .await?;
    if !plan.is_destroy() {
        publisher.remember_roots(workspace).await?;
    }

    // A plan file in format 1 does not record what it publishes.
    let publishes =
        plan.publication().is_some() || (plan.provenance().is_none() && !plan.is_partial());
    if !is_complete || !publishes {
        if is_complete && !plan.is_empty() {
            workspace
                .loader
                .warn(outdated_warning(workspace).await?.as_slice());
        }
        return Ok(());
    }

    let mut values = if plan.is_destroy() || !workspace.settings().publishes {
        None
    } else {
        Some(workspace.field(PUBLISH).await?)
    };
    let (key, before) = {
        let view = workspace.view()?;
        (view.key(), published::read(&*view)?)
    };
    let mut planned = plan.publication().cloned();
    if let (Some(planned), PlanOrigin::Saved(_)) = (&mut planned, review.origin)
        && !publisher.is_first_transaction()
    {
        planned.merge(&key, before.as_ref(), &mut values);
    }
    if let Some(values) = &values {
        require_known(&values.value, PUBLISH)?;
    }

    // Values that differ from the planned values need another approval.
    if planned.is_some_and(|planned| !planned.matches(values.as_ref())) {
        let actual = Plan::of_publication(Publication::between(before.as_ref(), values.as_ref()));
        if !actual.is_empty() && !review.approve_publication(actual).await {
            let error = Diagnostic::error(
                "apply.incomplete",
                "the outputs in $publish are not those that were planned, and were not published",
            );
            return Err(Error::of(error.with_help(
                "all other changes are recorded; plan and apply again to publish them",
            )));
        }
    }
    publisher.publish(workspace, values.as_ref()).await
}

/// Warns if other roots still read values that a partial apply has made outdated.
async fn outdated_warning(workspace: &Workspace) -> Result<Option<Diagnostic>, Error> {
    let Some(published) = published::read(&*workspace.view()?)? else {
        return Ok(None);
    };
    if !workspace.settings().publishes {
        return Ok(None);
    }
    let Ok(current) = workspace.field(PUBLISH).await else {
        return Ok(None);
    };
    let publication = Publication::between(Some(&published), Some(&current));
    let names: Vec<&str> = publication
        .changes()
        .iter()
        .filter(|change| change.action == PublishAction::Update)
        .map(|change| &*change.name)
        .collect();
    let warning = || {
        Diagnostic::warning(
            "publish.outdated",
            format!(
                "other roots still read the old value of {}",
                some_of(&names, 10)
            ),
        )
    };
    Ok((!names.is_empty())
        .then(|| warning().with_help("only an apply of the whole specification publishes outputs")))
}
