//! Compares a plan with the records that were written after it was made.

use std::collections::{HashMap, HashSet};

use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::{StateError, StateView};
use pravo_model::{Address, Dependencies};

use super::facts::Collision;
use super::later_runs::LaterRuns;
use super::records::RecordComparison;
use crate::objects::{ObjectDescription, ObjectIndex, ObjectSide, losses};
use crate::plan::{Basis, Content};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::{LoadRecords, Record};

/// Finds a record that was written after the plan, and that is in the way of one of the plan's
/// deletions, creates or imports.
pub(super) fn collision(
    content: &Content,
    state: &dyn StateView,
    pool: &ProviderPool,
    later: Option<&LaterRuns>,
    compared: &RecordComparison<'_>,
) -> Result<Option<Collision>, StateError> {
    let records = later.map_or(&[][..], |later| &later.records);
    let is_newer = |record: &&Record| {
        later.is_some_and(|later| later.have_written(record))
            && !compared.current.contains(&record.address)
    };
    let newer: Vec<_> = records.iter().filter(is_newer).collect();

    let is_whole_destroy = content.destroy && !content.partial && content.saved().is_some();
    let mut resources = newer
        .iter()
        .filter(|record| record.head.kind == Kind::Resource);
    if is_whole_destroy && let Some(missed) = resources.next() {
        return Ok(Some(Collision::MissedByDestroy(missed.address.clone())));
    }
    if let Some(collision) = new_edge(&content.basis, state, later)? {
        return Ok(Some(collision));
    }

    if newer.is_empty() {
        return Ok(None);
    }
    let mut index = ObjectIndex::default();
    for record in records {
        if let Ok(subject) = Subject::of_record(pool, record)
            && subject.is_in_service()
        {
            ObjectDescription::all_stored(&subject, record).for_each(|object| index.add(object));
        }
    }
    let newer = newer.iter().map(|record| &record.address).collect();
    Ok(at_risk(content, &index, &newer).or_else(|| recorded_twice(content, &index, &newer, pool)))
}

/// Finds a resource whose object is unchanged, but whose record has come to depend on an object
/// that the plan destroys. Resources that a later run has applied are skipped, because that run
/// tells more precisely what they depend on.
fn new_edge(
    basis: &Basis,
    state: &dyn StateView,
    later: Option<&LaterRuns>,
) -> Result<Option<Collision>, StateError> {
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
    for (address, now) in state.dependents(&basis.destroyed)? {
        let gained = now.difference(planned.get(&address).unwrap_or(&&none));
        if let Some(old) = gained.into_iter().find(|old| destroyed.contains(old))
            && later.is_none_or(|later| !later.have_applied(&address))
            && state
                .load(&address)?
                .is_some_and(|record| record.head.kind == Kind::Resource)
        {
            return Ok(Some(Collision::NewEdge(address, old)));
        }
    }
    Ok(None)
}

/// Finds a `newer` record whose object would disappear with one of the plan's deletions, although
/// the plan did not say so.
fn at_risk(content: &Content, index: &ObjectIndex, newer: &HashSet<&Address>) -> Option<Collision> {
    let destroyed: HashSet<_> = content.basis.destroyed.iter().collect();
    let retiring = content
        .targets
        .iter()
        .filter(|target| target.action == Action::DeleteDeposed);
    let retiring: HashSet<_> = retiring.map(|target| &target.address).collect();
    let is_deleted = |object: &ObjectDescription| match object.side {
        ObjectSide::Deposed => retiring.contains(&object.address),
        _ => destroyed.contains(&object.address),
    };

    let objects = index
        .all(ObjectSide::Prior)
        .chain(index.all(ObjectSide::Deposed));
    let deleted = objects.filter(|object| is_deleted(object));
    let (address, loss) = losses::find(index, deleted, |object| !is_deleted(object))
        .into_iter()
        .find(|(address, _)| newer.contains(address) && !content.basis.at_risk.contains(address))?;
    Some(Collision::Inside(address, loss.cause))
}

/// Finds an object that the plan creates or imports, and that has since got a record at another
/// address.
fn recorded_twice(
    content: &Content,
    index: &ObjectIndex,
    newer: &HashSet<&Address>,
    pool: &ProviderPool,
) -> Option<Collision> {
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
        Some(ObjectDescription::stored(
            &subject,
            record,
            ObjectSide::Prior,
            record.object.as_ref()?,
        ))
    });

    created.chain(imported).find_map(|object| {
        let mut declared = index.same(&object).into_iter().map(|(other, _)| other);
        let is_newer_owner = |other: &&ObjectDescription| {
            other.side == ObjectSide::Prior && newer.contains(&other.address)
        };
        // Only an imported object already has an ID.
        let owner = if object.side == ObjectSide::Prior {
            declared
                .chain(index.with_id_of(&object))
                .find(is_newer_owner)?
        } else {
            declared.find(is_newer_owner)?
        };
        Some(Collision::SameObject(
            owner.address.clone(),
            object.address.clone(),
        ))
    })
}
