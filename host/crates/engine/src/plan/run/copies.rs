//! Finds the copies of provider instances ahead of a plan. Options and confirmed addresses may name
//! them, and apply from the first body on.

use std::sync::Arc;

use pravo_model::front_end::Purpose;
use pravo_model::specification::Demand;
use pravo_model::state::{StateError, StateView};

use super::request::PlanRun;
use crate::front_end::survey::{Known, Survey};
use crate::providers::instances::PassedInstances;
use crate::providers::services::RunServices;
use crate::records::addresses::ConfirmedAddresses;
use crate::run::failure::Failure;
use crate::run::observer::Silent;

/// Surveys the specification for the provider instances that are copies of others. Evaluates
/// nothing if neither an option nor a confirmed address can name a copy.
pub(super) async fn find(request: &PlanRun<'_>) -> Result<PassedInstances, Failure> {
    let state = request.state;
    if request.relocate.is_empty() && request.also_at.is_empty() && !may_confirm_copy(state)? {
        return Ok(PassedInstances::default());
    }
    let engine = &request.engine;
    let services = RunServices::new(&engine.providers, &(Arc::new(Silent) as _));
    let mut specification = engine.front_end.start(&Purpose::inspect(Demand::Nothing))?;
    let survey = Survey::new(state, &services.pool, Known::Records);
    // The plan's own evaluation reports what is wrong with the specification.
    let findings = survey.run(specification.as_mut(), drop).await;
    Ok(findings.map(|found| found.passed).unwrap_or_default())
}

/// Whether an instance with confirmed addresses is stored with the same configuration as another.
fn may_confirm_copy(state: &dyn StateView) -> Result<bool, StateError> {
    let confirmed = ConfirmedAddresses::read(state)?.by_instance;
    if confirmed.is_empty() {
        return Ok(false);
    }
    let stored = state.instances()?;
    let mut candidates = stored
        .iter()
        .filter(|(address, _)| confirmed.contains_key(address));
    Ok(candidates.any(|(address, instance)| {
        stored
            .iter()
            .any(|(other_address, other)| other_address != address && other == instance)
    }))
}
