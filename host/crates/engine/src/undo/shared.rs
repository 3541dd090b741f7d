//! Finds the records of one object at different addresses.
//!
//! Many services answer a create with the existing object of that name. So an undo must not destroy
//! an object that had a record before it was "created", or create one that another record has.

use pravo_model::Address;

use crate::objects::{Description, Index, Side};
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::Record;

#[derive(Default)]
pub(super) struct OtherRecords(Index);

impl OtherRecords {
    pub(super) fn add(&mut self, pool: &Pool, record: &Record) {
        if let Some(object) = describe(pool, record) {
            self.0.add(object);
        }
    }

    /// Another address that has this record's object.
    pub(super) fn owner_of(&self, pool: &Pool, record: &Record) -> Option<&Address> {
        let same = self.0.same(&describe(pool, record)?);
        let mut addresses = same.into_iter().map(|(other, _)| &other.address);
        addresses.find(|address| **address != record.address)
    }
}

fn describe(pool: &Pool, record: &Record) -> Option<Description> {
    // A provider that identifies its objects reports both cases itself.
    let subject = Subject::of_record(pool, record)
        .ok()
        .filter(|subject| subject.has_declarations() && !subject.features().identifies_objects)?;
    Some(Description::stored(
        &subject,
        record,
        Side::Prior,
        record.object.as_ref()?,
    ))
}
