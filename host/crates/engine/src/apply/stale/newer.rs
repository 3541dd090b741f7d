//! Compares a plan with the records that were written after it was made.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::Value;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::{StateError, StateView, TransactionId};

use crate::objects::cascade::{self, Member};
use crate::objects::{Certainty, Description, Index, Place, Side, names};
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
    let decode = |record: &Record| {
        let subject = Subject::of_record(pool, record).ok()?;
        let value = subject.restore_current(Some(record));
        Some((subject, value, Place::of(record)))
    };
    let describe = |subject: &Subject, value: &Value| {
        Description::new(
            subject.address(),
            Side::Prior,
            subject,
            subject.address().clone(),
            value,
        )
    };
    let (mut index, mut owners) = (Index::default(), HashMap::new());
    for (subject, value, place) in newer
        .iter()
        .filter(|record| record.head.kind == Kind::Resource)
        .filter_map(|record| decode(record))
    {
        index.add(describe(&subject, &value));
        owners.insert(subject.address().clone(), (value, place));
    }
    let created = content
        .targets
        .iter()
        .filter(|target| target.action == Action::Create || target.action.is_replace())
        .filter_map(|target| {
            let subject = Subject::new(
                pool,
                &Arc::new(target.binding.clone()),
                target.kind,
                &target.type_name.as_str().into(),
                &target.address,
            )
            .ok()?;
            Some((
                subject,
                target.after.clone(),
                Place::new(&target.binding.package, &target.handle),
            ))
        });
    let imports: HashSet<_> = content.imports.iter().map(|(address, _)| address).collect();
    let imported = content
        .puts
        .iter()
        .filter(|record| imports.contains(&record.address))
        .filter_map(decode);
    created.chain(imported).find_map(|(subject, value, place)| {
        let coordinates = names::coordinates(subject.shape(), &value);
        let agrees = |(other, other_place): &(Value, Place)| {
            other_place.may_be(&place)
                && coordinates
                    .iter()
                    .all(|(name, text)| other.attribute(name).as_str() == Some(text))
        };
        let owner = index
            .same(
                &describe(&subject, &value),
                Side::Prior,
                Certainty::Possible,
            )
            .find(|owner| {
                owner.family.type_name == subject.type_name
                    && owners.get(&owner.address).is_some_and(agrees)
            })?;
        Some(format!(
            "{} has been applied since, and may be the object of {}",
            owner.address,
            subject.address()
        ))
    })
}
