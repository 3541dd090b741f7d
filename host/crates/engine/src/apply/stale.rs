//! Checks that a plan still matches the state and the specification that it was made from.

mod newer;

use std::collections::{HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::provider::Providers;
use pravo_model::specification::{Input, Kind};
use pravo_model::state::{StateError, StateView};
use pravo_model::{Address, Dependencies};

use crate::plan::{Basis, Content, abandoned, stale};
use crate::providers::pool::Pool;
use crate::records::{Load, Record};
use crate::run::failure::Failure;

/// Fails if another run has changed the outputs that the plan replaces.
pub(crate) fn check_outputs(content: &Content, state: &dyn StateView) -> Result<(), Failure> {
    match &content.outputs {
        Some(planned) if planned.is_stale(state)? => Err(Failure::of(stale("the outputs changed"))),
        _ => Ok(()),
    }
}

/// The reason why the plan must not be applied, if there is one.
pub(crate) fn check(
    content: &Content,
    state: &dyn StateView,
    pool: &Pool,
    lock: &str,
    inputs: &[Input],
) -> Result<Option<Diagnostic>, StateError> {
    if let Some(provenance) = content.saved()
        && let Some(stale) = provenance.staleness(state, content.publication.is_some())?
    {
        return Ok(Some(stale));
    }
    if content.lock != lock {
        return Ok(Some(stale("the lock file changed")));
    }
    let mut tags = content
        .inputs
        .iter()
        .filter_map(|planned| Some((planned, planned.name.strip_prefix("tag:")?)));
    let is_saved = |tag: &str| {
        content
            .tags
            .iter()
            .any(|saved| saved.split('=').next() == Some(tag))
    };
    if let Some((_, tag)) = tags
        .find(|(planned, tag)| !is_saved(tag) && inputs.iter().all(|now| now.name != planned.name))
    {
        let missing = Diagnostic::error(
            "plan.tag",
            format!(
                "the saved plan does not include the tag {tag}, because its value may be part of \
                 a secret"
            ),
        );
        return Ok(Some(missing.with_help(format!(
            "pass the same value as for the plan, with -t, --tag-file or PRAVO_TAG_{tag}"
        ))));
    }
    let counts = |input: &&Input| !content.credential_inputs.contains(&input.name);
    let [planned, inputs] = [content.inputs.as_slice(), inputs]
        .map(|inputs| inputs.iter().filter(counts).cloned().collect::<Vec<_>>());
    if planned.len() != inputs.len()
        || !planned
            .iter()
            .zip(&inputs)
            .all(|(planned, now)| is_same_input(planned, now))
    {
        return Ok(Some(stale(&changed_input(&planned, &inputs))));
    }
    for (index, (address, stamp)) in content.basis.records.iter().enumerate() {
        let was_rewritten = |now: &Record| {
            content
                .basis
                .written_in
                .get(index)
                .is_some_and(|transaction| *transaction != now.transaction)
        };
        match state.load(address)? {
            None => return Ok(Some(stale(&format!("the record of {address} is gone")))),
            Some(now) if now.stamp() != *stamp || was_rewritten(&now) => {
                return Ok(Some(stale(&format!("the record of {address} changed"))));
            }
            Some(_) => {}
        }
    }
    let abandoned = abandoned(state.load_abandoned()?.iter());
    let differs = |one: &&(Address, u64), others: &[(Address, u64)]| !others.contains(one);
    if let Some((address, _)) = content
        .basis
        .abandoned
        .iter()
        .find(|intent| differs(intent, &abandoned))
    {
        return Ok(Some(stale(&format!(
            "the interrupted change to {address} has been resolved"
        ))));
    }
    if let Some((address, _)) = abandoned
        .iter()
        .find(|intent| differs(intent, &content.basis.abandoned))
    {
        return Ok(Some(stale(&format!(
            "a run was interrupted while changing {address}"
        ))));
    }
    for address in &content.basis.absent {
        if state.load(address)?.is_some() {
            return Ok(Some(stale(&format!("{address} has a record now"))));
        }
    }
    if let Some(address) = missed_by_destroy(content, state)? {
        return Ok(Some(stale(&format!(
            "it destroys everything, and {address} has been applied since"
        ))));
    }
    if let Some((new, address)) = new_dependent(content, state)? {
        return Ok(Some(stale(&format!("{new} depends on {address} now"))));
    }
    Ok(newer::conflict(content, state, pool)?.map(|why| stale(&why)))
}

/// An error if the local files in this job differ from those of the saved plan, since nobody has
/// reviewed what it would upload.
pub(super) fn check_input_files(
    content: &Content,
    providers: &dyn Providers,
) -> Option<Diagnostic> {
    content.saved()?;
    let mut planned = content
        .input_files
        .iter()
        .filter_map(|(index, hash)| Some((content.targets.get(*index)?, *hash)));
    let (target, _) =
        planned.find(|(target, hash)| target.input_files(providers) != Some(*hash))?;
    let help = "create a new plan; if the plan job builds these files, pass them on to the apply \
                job together with the plan";
    Some(
        stale(&format!(
            "the local files that {} reads have changed or are missing",
            target.address
        ))
        .with_help(help),
    )
}

/// A resource that was recorded after a plan to destroy everything was saved.
fn missed_by_destroy(
    content: &Content,
    state: &dyn StateView,
) -> Result<Option<Address>, StateError> {
    let Some(provenance) = content
        .saved()
        .filter(|_| content.destroy && !content.partial)
    else {
        return Ok(None);
    };
    let planned: HashSet<&Address> = content
        .basis
        .records
        .iter()
        .map(|(address, _)| address)
        .collect();
    for (address, _) in state
        .load_heads()?
        .into_iter()
        .filter(|(address, head)| head.kind == Kind::Resource && !planned.contains(address))
    {
        if state
            .load(&address)?
            .is_some_and(|record| record.transaction.0 > provenance.transaction())
        {
            return Ok(Some(address));
        }
    }
    Ok(None)
}

/// A record that depends on one that is to be destroyed, and did not when the plan was made.
fn new_dependent(
    content: &Content,
    state: &dyn StateView,
) -> Result<Option<(Address, Address)>, StateError> {
    let Basis {
        destroyed,
        dependents,
        ..
    } = &content.basis;
    if destroyed.is_empty() {
        return Ok(None);
    }
    let planned: HashMap<&Address, &Dependencies> = dependents
        .iter()
        .map(|(address, dependencies)| (address, dependencies))
        .collect();
    let destroyed: HashSet<&Address> = destroyed.iter().collect();
    let none = Dependencies::default();
    let gained = state
        .dependents(&content.basis.destroyed)?
        .into_iter()
        .find_map(|(address, now)| {
            let new = now.difference(planned.get(&address).unwrap_or(&&none));
            Some((
                address,
                new.into_iter().find(|new| destroyed.contains(new))?,
            ))
        });
    Ok(gained)
}

/// Plans from pravo 0.1.0 identify files outside their root by absolute paths.
fn is_same_input(planned: &Input, now: &Input) -> bool {
    let is_absolute_name = || {
        planned.name.starts_with('/')
            && std::path::Path::new(&planned.name).ends_with(now.name.trim_start_matches("../"))
    };
    planned.hash == now.hash && (planned.name == now.name || is_absolute_name())
}

fn changed_input(planned: &[Input], now: &[Input]) -> String {
    let differs = |one: &&Input, others: &[Input]| !others.contains(one);
    let changed = planned
        .iter()
        .find(|input| differs(input, now))
        .or_else(|| now.iter().find(|input| differs(input, planned)));
    match changed.map(|input| input.name.as_str()) {
        Some(name) => match name.strip_prefix("tag:") {
            Some(tag) => format!("the tag {tag} has another value"),
            None => format!("{} changed", name.replace('\n', "/")),
        },
        None => "the order of the inputs changed".to_owned(),
    }
}
