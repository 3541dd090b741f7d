//! Decides whether a plan can still be applied, after other runs may have changed the state.
//!
//! A plan relies on its code, on the records that it changes, and on the values that went into its
//! changes. Other runs may have done anything else. The plan is then rebased: it leaves their
//! records, provider configurations and outputs as they are.
//!
//! | Question | Module |
//! | --- | --- |
//! | Are the code, the variables and the files the same? | `inputs` |
//! | What has happened to the records that the plan has loaded? | `records` |
//! | Do the values that have changed matter? | `values` |
//! | Is a newer record in the way of a deletion or a create? | `newer` |
//! | Which runs came after the plan? | `later_runs` |

mod inputs;
mod later_runs;
mod newer;
mod records;
mod values;

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use pravo_model::Address;
use pravo_model::specification::Input;
use pravo_model::state::{StateError, StateView};

pub(crate) use self::inputs::check_code;
pub(super) use self::inputs::check_input_files;
use self::later_runs::LaterRuns;
use crate::engine::Engine;
use crate::plan::{Content, Plan, abandoned, instance_digest, stale};
use crate::providers::pool::Pool;
use crate::records::{Load, Record};
use crate::run::failure::Failure;

/// Returns the plan as it is to be applied, or fails if it is stale.
pub(crate) async fn check<'p>(
    engine: &Engine<'_>,
    plan: &'p Plan,
    state: &dyn StateView,
    pool: &Pool,
    lock: &str,
    inputs: &[Input],
) -> Result<Cow<'p, Plan>, Failure> {
    let content = &plan.content;
    if let Some(error) = inputs::check(content, state, lock, inputs)? {
        return Err(Failure::of(error));
    }
    let later = LaterRuns::read(content, state)?;
    let puts = content.unsealed_puts(&state.key()).map_err(Failure::of)?;
    let compared = records::compare(content, &puts, state, later.as_ref())?;
    refuse(interruption(content, state)?)?;
    records::check_absent(content, state)?;
    refuse(newer::conflict(
        content,
        state,
        pool,
        later.as_ref(),
        &compared,
    )?)?;
    if let Some(outputs) = &content.outputs {
        refuse(outputs.conflict(state)?)?;
    }
    if later.is_none() && compared.superseded.is_empty() {
        return Ok(Cow::Borrowed(plan));
    }
    let rebased = rebase(plan, puts, state, &compared.superseded)?;
    if !compared.changed.is_empty() && !content.destroy {
        Box::pin(values::check(
            engine,
            &rebased,
            state,
            pool,
            &compared.changed,
        ))
        .await?;
    }
    Ok(Cow::Owned(rebased))
}

fn refuse(why: Option<String>) -> Result<(), Failure> {
    why.map_or(Ok(()), |why| Err(Failure::of(stale(&why))))
}

/// An interrupted change may have left any object behind, so it concerns every plan.
fn interruption(content: &Content, state: &dyn StateView) -> Result<Option<String>, StateError> {
    let (then, now) = (
        &content.basis.abandoned,
        &abandoned(state.load_abandoned()?.iter()),
    );
    let only_in = |one: &[(Address, u64)], other: &[(Address, u64)]| {
        let intent = one.iter().find(|intent| !other.contains(intent));
        intent.map(|(address, _)| address.clone())
    };
    let resolved = only_in(then, now)
        .map(|address| format!("the interrupted change to {address} has been resolved"));
    Ok(resolved.or_else(|| {
        only_in(now, then).map(|address| format!("a run was interrupted while changing {address}"))
    }))
}

/// The plan without its findings about what other runs have written since.
fn rebase(
    plan: &Plan,
    mut puts: Vec<Record>,
    state: &dyn StateView,
    superseded: &HashSet<&Address>,
) -> Result<Plan, StateError> {
    let mut plan = plan.clone();
    let content = &mut plan.content;
    content.is_rebased = true;
    puts.retain(|record| !superseded.contains(&record.address));
    (content.puts, content.sealed) = (puts, Vec::new());
    content
        .heads
        .retain(|(address, _)| !superseded.contains(address));

    let stored: HashMap<_, _> = state.instances()?.into_iter().collect();
    for (address, then) in &content.basis.instances {
        let now = stored
            .get(address)
            .map(|now| instance_digest(&state.key(), now));
        let is_planned = content.instances.iter().any(|(own, _)| own == address);
        if now.is_some_and(|now| now != *then) && !is_planned {
            content.displaced.push(address.clone());
        }
    }
    Ok(plan)
}
