//! Finds out whether the records that other runs have changed matter to a plan.
//!
//! Terraform's code asks for whole objects, so the questions do not show which attributes it has
//! used. Instead, the specification is evaluated once more, as in the plan but with the new records.
//! If every change gets the same body, the plan has used nothing that differs.

use std::collections::HashMap;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::state::StateView;

use crate::bodies::Body;
use crate::diagnostics::some_of;
use crate::engine::Engine;
use crate::front_end::known_objects::{KnownObject, KnownObjects};
use crate::front_end::survey::{Found, Known, Survey};
use crate::plan::{Plan, stale};
use crate::providers::instances::Instances;
use crate::providers::pool::Pool;
use crate::run::failure::Failure;

/// Fails if a change of the rebased plan would now be a different one.
pub(super) async fn check(
    engine: &Engine<'_>,
    plan: &Plan,
    state: &dyn StateView,
    pool: &Pool,
    changed: &[&Address],
) -> Result<(), Failure> {
    let refusal = |why: &str| {
        let changed = Vec::from_iter(changed.iter().copied().cloned());
        stale(why).with_detail(format!(
            "Other runs have changed {} since.",
            some_of(&changed)
        ))
    };
    let digests = body_digests(engine, plan, state, pool)
        .await
        .map_err(|mut failure| {
            let error = refusal("its code cannot be evaluated with the current records");
            failure.diagnostics.insert(0, error);
            failure
        })?;
    for target in &plan.content.targets {
        let (address, now) = (&target.address, digests.get(&target.address));
        if target.action == Action::Delete && now.is_some() {
            let why = format!("it deletes {address}, which its code now asks for");
            return Err(Failure::of(refusal(&why)));
        }
        if target.body.is_some_and(|planned| now != Some(&planned)) {
            let why = format!("a value that {address} uses has changed");
            return Err(Failure::of(refusal(&why)));
        }
    }
    Ok(())
}

async fn body_digests(
    engine: &Engine<'_>,
    plan: &Plan,
    state: &dyn StateView,
    pool: &Pool,
) -> Result<HashMap<Address, [u8; 16]>, Failure> {
    let mut purpose = plan.apply_purpose();
    purpose.is_apply = false;
    let mut specification = engine.front_end.start(&purpose)?;
    let (objects, key) = (planned_objects(plan, state, pool)?, state.key());
    let (mut instances, mut digests) = (Instances::default(), HashMap::new());
    let mut add = |instances: &Instances, body: &Body| {
        let provider = instances.get(body.instance);
        let digest = provider.map(|provider| provider.body_digest(pool, &key, body));
        digests.extend(digest.map(|digest| (body.address.clone(), digest)));
    };
    let findings = Survey::new(state, pool, Known::Records)
        .with_objects(Some(&objects))
        .run(specification.as_mut(), |found| match found {
            Found::Instance(instance) => instances.add(instance, None),
            Found::Body(body) => add(&instances, &body),
        })
        .await?;
    findings
        .actions
        .iter()
        .for_each(|action| add(&instances, action));
    Ok(digests)
}

/// What the plan would be told about each address now.
fn planned_objects(
    plan: &Plan,
    state: &dyn StateView,
    pool: &Pool,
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
