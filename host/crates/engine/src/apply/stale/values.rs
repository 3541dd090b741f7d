//! Finds out whether the records that other runs have changed matter to a plan.
//!
//! Terraform's code asks for whole objects, so the questions do not show which attributes it has
//! used. Instead, the specification is evaluated once more, as in the plan but with the new
//! records. If every change gets the same body, the plan has used nothing that differs.

use std::collections::HashMap;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::state::StateView;

use super::facts::BodyComparison;
use crate::bodies::Body;
use crate::engine::Engine;
use crate::front_end::known_objects::{KnownObject, KnownObjects};
use crate::front_end::survey::{Known, Survey, SurveyItem};
use crate::plan::Plan;
use crate::providers::instances::ProviderInstances;
use crate::providers::pool::ProviderPool;
use crate::run::failure::Failure;

/// Compares the changes of the rebased plan with what its code asks for now.
///
/// A plan is rebased by dropping its findings about the records that other runs have written since.
/// Bodies are compared by their digests, and the first difference is returned. A change without a
/// planned digest, as in older plan files, is not compared.
pub(super) async fn evaluate(
    engine: &Engine<'_>,
    plan: &Plan,
    state: &dyn StateView,
    pool: &ProviderPool,
) -> Result<BodyComparison, Failure> {
    let digests = body_digests(engine, plan, state, pool).await?;
    for target in &plan.content.targets {
        let address = &target.address;
        let now = digests.get(&target.address);
        if target.action == Action::Delete && now.is_some() {
            return Ok(BodyComparison::Keep(address.clone()));
        }
        if target.body.is_some_and(|planned| now != Some(&planned)) {
            return Ok(BodyComparison::Differ(address.clone()));
        }
    }
    let mut reads = plan.content.basis.reads.iter();
    let differing = reads.find(|(address, planned)| digests.get(address) != Some(planned));
    Ok(differing.map_or(BodyComparison::AsPlanned, |(address, _)| {
        BodyComparison::Differ(address.clone())
    }))
}

/// Evaluates the specification as the plan did, but with the current records. Returns a digest of
/// each body and action.
async fn body_digests(
    engine: &Engine<'_>,
    plan: &Plan,
    state: &dyn StateView,
    pool: &ProviderPool,
) -> Result<HashMap<Address, [u8; 16]>, Failure> {
    let mut purpose = plan.apply_purpose();
    purpose.is_apply = false;
    let mut specification = engine.front_end.start(&purpose)?;
    let objects = planned_objects(plan, state, pool)?;
    let key = state.key();

    let mut instances = ProviderInstances::default();
    let mut digests = HashMap::new();
    let mut add = |instances: &ProviderInstances, body: &Body| {
        let provider = instances.get(body.instance);
        let digest = provider.map(|provider| provider.body_digest(pool, &key, body));
        digests.extend(digest.map(|digest| (body.address.clone(), digest)));
    };
    let findings = Survey::new(state, pool, Known::Records)
        .with_objects(Some(&objects))
        .run(specification.as_mut(), |found| match found {
            SurveyItem::Instance(instance) => instances.add(instance, None),
            SurveyItem::Body(body) => add(&instances, &body),
        })
        .await?;
    findings
        .actions
        .iter()
        .for_each(|action| add(&instances, action));
    Ok(digests)
}

/// Returns the objects from which the plan would answer questions now: the planned object where
/// there is a change, and the recorded object elsewhere.
fn planned_objects(
    plan: &Plan,
    state: &dyn StateView,
    pool: &ProviderPool,
) -> Result<KnownObjects, Failure> {
    // The records of other runs may belong to providers that this code neither has nor asks about.
    let mut objects: KnownObjects = plan
        .prior_records(state)?
        .into_iter()
        .filter_map(|(address, record)| {
            Some((address, KnownObject::of_record(pool, &record).ok()??))
        })
        .collect();
    for target in plan
        .content
        .targets
        .iter()
        .filter(|target| !target.after.is_null())
    {
        let planned = target
            .subject(pool)
            .map(|subject| KnownObject::new(&subject, target.after.clone(), &target.sensitive));
        objects.extend(planned.map(|planned| (target.address.clone(), planned)));
    }
    Ok(objects)
}
