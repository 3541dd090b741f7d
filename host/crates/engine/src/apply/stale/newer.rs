//! Compares a plan with the records that were written after it was made.

use std::collections::{HashMap, HashSet};

use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::{StateError, StateView};
use pravo_model::{Address, Dependencies};

use super::later_runs::LaterRuns;
use super::records::Compared;
use crate::objects::{Description, Index, Side, losses};
use crate::plan::{Basis, Content};
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::{Load, Record};

/// Why such a record makes the plan stale, if one does.
pub(super) fn conflict(
    content: &Content,
    state: &dyn StateView,
    pool: &Pool,
    later: Option<&LaterRuns>,
    compared: &Compared<'_>,
) -> Result<Option<String>, StateError> {
    let records = match later {
        Some(_) => state.load_all()?,
        None => Vec::new(),
    };
    let is_newer = |record: &&Record| {
        later.is_some_and(|later| later.have_written(record))
            && !compared.current.contains(&record.address)
    };
    let newer = Vec::from_iter(records.iter().filter(is_newer));
    let is_whole_destroy = content.destroy && !content.partial && content.saved().is_some();
    let mut resources = newer
        .iter()
        .filter(|record| record.head.kind == Kind::Resource);
    if is_whole_destroy && let Some(missed) = resources.next() {
        let address = &missed.address;
        return Ok(Some(format!(
            "it destroys everything, and {address} has been applied since"
        )));
    }
    let changed = newer
        .iter()
        .filter(|record| record.head.kind == Kind::Resource)
        .filter(|record| later.is_some_and(|later| !later.have_only_refreshed(record)));
    let changed = changed.map(|record| &record.address).collect();
    if let Some(why) = new_dependent(&content.basis, state, &changed)? {
        return Ok(Some(why));
    }
    if newer.is_empty() {
        return Ok(None);
    }
    let mut index = Index::default();
    for record in &records {
        if let Ok(subject) = Subject::of_record(pool, record)
            && subject.is_in_service()
        {
            Description::all_stored(&subject, record).for_each(|object| index.add(object));
        }
    }
    let newer = newer.iter().map(|record| &record.address).collect();
    Ok(at_risk(content, &index, &newer).or_else(|| recorded_twice(content, &index, &newer, pool)))
}

/// A record that depends on one that is to be destroyed, and either did not when the plan was made,
/// or is among those whose objects were `changed` since.
fn new_dependent(
    basis: &Basis,
    state: &dyn StateView,
    changed: &HashSet<&Address>,
) -> Result<Option<String>, StateError> {
    if basis.destroyed.is_empty() {
        return Ok(None);
    }
    let planned: HashMap<&Address, &Dependencies> = basis
        .dependents
        .iter()
        .map(|(address, dependencies)| (address, dependencies))
        .collect();
    let destroyed: HashSet<&Address> = basis.destroyed.iter().collect();
    let none = Dependencies::default();
    let dependents = state.dependents(&basis.destroyed)?;
    Ok(dependents.into_iter().find_map(|(address, now)| {
        let gained = now.difference(planned.get(&address).unwrap_or(&&none));
        if let Some(old) = gained.iter().find(|old| destroyed.contains(old)) {
            return Some(format!("{address} depends on {old} now"));
        }
        changed.get(&address)?;
        let old = now.iter().find(|old| destroyed.contains(old))?;
        Some(format!(
            "{address} has been applied since, and depends on {old}, which it destroys"
        ))
    }))
}

/// A newer record whose object goes with a deletion, although the plan did not say so.
fn at_risk(content: &Content, index: &Index, newer: &HashSet<&Address>) -> Option<String> {
    let destroyed: HashSet<_> = content.basis.destroyed.iter().collect();
    let retiring = content
        .targets
        .iter()
        .filter(|target| target.action == Action::DeleteDeposed);
    let retiring: HashSet<_> = retiring.map(|target| &target.address).collect();
    let is_deleted = |object: &Description| match object.side {
        Side::Deposed => retiring.contains(&object.address),
        _ => destroyed.contains(&object.address),
    };
    let objects = index.all(Side::Prior).chain(index.all(Side::Deposed));
    let deleted = objects.filter(|object| is_deleted(object));
    let (address, loss) = losses::find(index, deleted, |object| !is_deleted(object))
        .into_iter()
        .find(|(address, _)| newer.contains(address) && !content.basis.at_risk.contains(address))?;
    Some(format!(
        "{address} has been applied since, and would be deleted with {}",
        loss.cause
    ))
}

/// An object that the plan creates or imports, and that has got a record at another address.
fn recorded_twice(
    content: &Content,
    index: &Index,
    newer: &HashSet<&Address>,
    pool: &Pool,
) -> Option<String> {
    let created = content
        .targets
        .iter()
        .filter(|target| target.action == Action::Create || target.action.is_replace())
        .filter_map(|target| target.describe(&target.subject(pool)?));
    let imports: HashSet<_> = content.imports.iter().map(|(address, _)| address).collect();
    let imported = content
        .puts
        .iter()
        .filter(|record| imports.contains(&record.address));
    let imported = imported.filter_map(|record| {
        let subject = Subject::of_record(pool, record).ok()?;
        Some(Description::stored(
            &subject,
            record,
            Side::Prior,
            record.object.as_ref()?,
        ))
    });
    created.chain(imported).find_map(|object| {
        let declared = index.same(&object).into_iter().map(|(other, _)| other);
        let by_id = index
            .with_id_of(&object)
            .filter(|_| object.side == Side::Prior);
        let owner = declared
            .chain(by_id)
            .find(|other| other.side == Side::Prior && newer.contains(&other.address))?;
        Some(format!(
            "{} has been applied since, and has the object of {}",
            owner.address, object.address
        ))
    })
}
