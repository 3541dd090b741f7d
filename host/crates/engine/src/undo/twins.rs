//! Finds the records of one object at different addresses.
//!
//! Many services answer a create with the existing object of that name. So an undo must not destroy
//! an object that had a record before it was "created", or create one that another record has.

use std::collections::HashMap;

use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::{Address, Name};

use crate::objects::{Place, names};
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::Record;

#[derive(PartialEq, Eq, Hash)]
enum Key {
    Signature(String, Vec<(Name, String)>),
    Path(String),
}

#[derive(Default)]
pub(super) struct Twins(HashMap<Key, Vec<(Address, Place)>>);

impl Twins {
    pub(super) fn add(&mut self, pool: &Pool, record: &Record) {
        for key in keys(pool, record) {
            self.0
                .entry(key)
                .or_default()
                .push((record.address.clone(), Place::of(record)));
        }
    }

    /// The other addresses that have this record's object.
    pub(super) fn of<'t>(
        &'t self,
        pool: &Pool,
        record: &'t Record,
    ) -> impl Iterator<Item = &'t Address> + use<'t> {
        let same = keys(pool, record)
            .into_iter()
            .filter_map(|key| self.0.get(&key))
            .flatten();
        same.filter(|(address, place)| {
            *address != record.address && place.may_be(&Place::of(record))
        })
        .map(|(address, _)| address)
    }
}

fn keys(pool: &Pool, record: &Record) -> Vec<Key> {
    // A provider that identifies its objects reports both cases itself.
    let subject = Subject::of_record(pool, record).ok().filter(|subject| {
        subject.kind == Kind::Resource
            && subject.storage() == Storage::Service
            && !subject.features().identifies_objects
    });
    let Some(subject) = subject else {
        return Vec::new();
    };
    let value = subject.restore_current(Some(record));
    let signature = names::signature(subject.shape(), &value)
        .map(|signature| Key::Signature(record.type_name.clone(), signature));
    names::paths(&record.type_name, &value)
        .into_iter()
        .map(Key::Path)
        .chain(signature)
        .collect()
}
