//! Compares a plan with the records that were written after it was made.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::plan::Action;
use pravo_model::state::{StateError, StateView, TransactionId};

use crate::objects::Place;
use crate::objects::cascade::{self, Member};
use crate::plan::Content;
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::{Load, Record};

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
    let Some(planned) = planned.filter(|_| !content.follows) else {
        return Ok(None);
    };
    if state
        .last_transaction()?
        .is_none_or(|last| last.id <= planned.0)
    {
        return Ok(None);
    }
    let seen: HashSet<_> = basis.records.iter().map(|(address, _)| address).collect();
    let records = state.load_all()?;
    let newer = Vec::from_iter(
        records
            .iter()
            .filter(|record| record.transaction > planned && !seen.contains(&record.address)),
    );
    Ok(at_risk(content, &records, &newer, pool).or_else(|| recorded_twice(content, &newer, pool)))
}

fn at_risk(
    content: &Content,
    records: &[Record],
    newer: &[&Record],
    pool: &Pool,
) -> Option<String> {
    let destroyed: HashSet<_> = content.basis.destroyed.iter().collect();
    let retiring = content
        .targets
        .iter()
        .filter(|target| target.action == Action::DeleteDeposed);
    let retiring: HashSet<_> = retiring.map(|target| &target.address).collect();
    let (mut deleted, mut staying) = (Vec::new(), Vec::new());
    for record in records {
        let member = |object| Member::new(pool, record, object);
        if retiring.contains(&record.address) {
            deleted.extend(record.deposed.iter().filter_map(|old| member(&old.object)));
        }
        let list = if destroyed.contains(&record.address) {
            &mut deleted
        } else {
            &mut staying
        };
        list.extend(record.object.as_ref().and_then(member));
    }
    let losses = cascade::losses(&deleted, &staying);
    let mut unannounced = newer
        .iter()
        .map(|record| &record.address)
        .filter(|address| !content.basis.at_risk.contains(*address));
    unannounced.find_map(|address| {
        Some(format!(
            "{address} has been applied since, and may be deleted with {}",
            losses.get(address)?.cause
        ))
    })
}

/// An object that the plan creates or imports, and that has got a record at another address.
fn recorded_twice(content: &Content, newer: &[&Record], pool: &Pool) -> Option<String> {
    let identify = |record: &Record| {
        let subject = Subject::of_record(pool, record)
            .ok()
            .filter(|subject| subject.schema().exclusive)?;
        Some((
            record.type_name.clone(),
            subject.identity(&subject.restore_current(Some(record)))?,
        ))
    };
    let mut owners = HashMap::<_, Vec<_>>::new();
    for record in newer {
        if let Some(key) = identify(record) {
            owners.entry(key).or_default().push(record);
        }
    }
    let created = content.targets.iter().filter_map(|target| {
        let subject = Subject::new(
            pool,
            &Arc::new(target.binding.clone()),
            target.kind,
            &target.type_name.as_str().into(),
            &target.address,
        )
        .ok()?;
        let key = (target.type_name.clone(), subject.identity(&target.after)?);
        Some((
            &target.address,
            key,
            Place::new(&target.binding.package, &target.handle),
        ))
    });
    let imported = content
        .puts
        .iter()
        .filter_map(|record| Some((&record.address, identify(record)?, Place::of(record))));
    created.chain(imported).find_map(|(address, key, place)| {
        let owner = owners
            .get(&key)?
            .iter()
            .find(|owner| Place::of(owner).may_be(&place))?;
        Some(format!(
            "the object of {address} belongs to {} now",
            owner.address
        ))
    })
}
