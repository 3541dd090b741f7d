//! Lets a plan that was made with a local history be applied in another checkout.
//!
//! The plan carries a copy of that state. The other checkout takes the copy in place of its own
//! history, which is safe as long as Terraform's state has everything that the history has.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_engine::Plan;
use pravo_engine::migrate::rule::interruptions;
use pravo_model::state::StateStore as _;
use pravo_state::{PlanKey, State};
use pravo_tfstate::TfstateVersion;

use crate::base::advice::save_new_plan;
use crate::run::plan::provenance;
use crate::sync::{SyncSetting, Syncer, current_view, has_local_history};
use crate::{Error, Loader};

/// Adds a copy of `state` to a plan that is being saved, if that state is only in this checkout.
pub(super) fn attach(plan: &mut Plan, state: &State) -> Result<(), Error> {
    if has_local_history(state) {
        plan.set_carried_state(Some(STANDARD.encode(state.portable_copy()?)));
    }
    Ok(())
}

/// The key that seals the plans of a synced state. With a local history, that comes from the random
/// lineage of Terraform's state, which is all that every checkout knows.
pub(super) fn plan_key(state: &State) -> Result<Option<PlanKey>, Error> {
    let key = state.plan_key()?;
    if !Syncer::of(state).is_some_and(|syncer| syncer.has_local_history()) {
        return Ok(key);
    }
    let version = TfstateVersion::read(&*state.view()?)?;
    Ok(version.map(|version| PlanKey::of_shared_secret(&version.lineage)))
}

/// Replaces the local history with the one that `plan` carries, unless it is that one already. If
/// the plan is stale or for another state, nothing is replaced, and the caller's checks say so.
pub(super) fn adopt(loader: &Loader, plan: &Plan) -> Result<(), Error> {
    let (Some(copy), Some(origin)) = (plan.carried_state(), plan.provenance()) else {
        return Ok(());
    };
    let root_state = loader.open_state()?;
    let state = root_state.store();
    let view = current_view(state)?;
    let place = provenance::place_of(&loader.context, root_state.settings(), state);
    let Some(syncer) = Syncer::active(state).filter(|syncer| syncer.has_local_history()) else {
        return Ok(());
    };
    if !origin.is_for(&place) || origin.has_other_tfstate(&*view)? || plan.is_based_on(&*view)? {
        return Ok(());
    }

    let stored = state.stored()?;
    if has_own_knowledge(&stored)? {
        let summary = "the plan was made in another checkout, and lacks the results of a run that \
                       was interrupted in this one";
        return Err(Error::of(
            Diagnostic::error("plan.stale", summary).with_help(message!(
                "run {} here, and create a new plan here",
                Subcommand::StateSyncTfstate
            )),
        ));
    }

    let damaged = |_| {
        let error = Diagnostic::error("plan.file", "the state in the saved plan is damaged");
        Error::of(error.with_help(save_new_plan()))
    };
    let copy = STANDARD.decode(copy).map_err(damaged)?;
    syncer.prepare_local_history()?;
    let is_still_replaceable = || matches!(has_own_knowledge(&stored), Ok(false));
    Ok(stored.replace_with_copy(&copy, is_still_replaceable)?)
}

/// Whether a state has results or interrupted changes that Terraform's state does not show.
fn has_own_knowledge(state: &State) -> Result<bool, Error> {
    let view = state.view()?;
    let has_unwritten = match SyncSetting::read(&*view)? {
        Some(setting) => setting.has_unwritten(&*view)?,
        None => !view.heads()?.is_empty(),
    };
    Ok(has_unwritten || !interruptions(&*view)?.is_empty())
}
