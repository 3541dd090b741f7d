//! Compares a plan with the records that were written after it was made.

use std::collections::HashSet;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::state::{StateError, StateView, TransactionId};

use crate::objects::{Description, Index, Side, losses};
use crate::plan::Content;
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::Load;

/// Why such a record makes the plan stale, if one does.
pub(super) fn conflict(
    content: &Content,
    state: &dyn StateView,
    pool: &Pool,
) -> Result<Option<String>, StateError> {
    let basis = &content.basis;
    let planned = basis.transaction.or(content
        .saved()
        .map(|saved| TransactionId(saved.transaction())));
    // A further round is planned under the lock.
    let Some(mut planned) = planned.filter(|_| !content.follows) else {
        return Ok(None);
    };
    // A transaction that has ended since was still writing when the plan was made.
    if basis.was_open
        && state
            .transactions()?
            .iter()
            .any(|run| run.id == planned.0 && run.ended.is_some())
    {
        planned.0 = planned.0.saturating_sub(1);
    }
    if state
        .last_transaction()?
        .is_none_or(|last| last.id <= planned.0)
    {
        return Ok(None);
    }
    let seen: HashSet<_> = basis.records.iter().map(|(address, _)| address).collect();
    let records = state.load_all()?;
    let mut index = Index::default();
    let mut newer = HashSet::new();
    for record in &records {
        if record.transaction > planned && !seen.contains(&record.address) {
            newer.insert(&record.address);
        }
        if let Ok(subject) = Subject::of_record(pool, record)
            && subject.is_in_service()
        {
            Description::all_stored(&subject, record).for_each(|object| index.add(object));
        }
    }
    Ok(at_risk(content, &index, &newer).or_else(|| recorded_twice(content, &index, &newer, pool)))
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
