//! Finds the records of one object at different addresses.
//!
//! Many services answer a create with the existing object of that name. So an undo must not destroy
//! an object that had a record before it was "created", or create one that another record has.

use std::collections::HashMap;

use pravo_model::specification::Kind;
use pravo_model::{Address, Value};

use crate::objects::{ObjectDescription, ObjectIndex, ObjectSide};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::Record;

/// Records whose types declare how to recognise their objects.
#[derive(Default)]
pub(super) struct OtherRecords(ObjectIndex);

impl OtherRecords {
    pub(super) fn add(&mut self, pool: &ProviderPool, record: &Record) {
        if let Some(object) = describe(pool, record) {
            self.0.add(object);
        }
    }

    /// Another address that has this record's object.
    pub(super) fn owner_of(&self, pool: &ProviderPool, record: &Record) -> Option<&Address> {
        let same = self.0.same(&describe(pool, record)?);
        let mut addresses = same.into_iter().map(|(other, _)| &other.address);
        addresses.find(|address| **address != record.address)
    }
}

fn describe(pool: &ProviderPool, record: &Record) -> Option<ObjectDescription> {
    // A provider that identifies its objects reports both cases itself.
    let subject = Subject::of_record(pool, record)
        .ok()
        .filter(|subject| subject.has_declarations() && !subject.features().identifies_objects)?;
    Some(ObjectDescription::stored(
        &subject,
        record,
        ObjectSide::Prior,
        record.object.as_ref()?,
    ))
}

/// The records that may have the object of a forgotten record. No provider is asked before a
/// forgotten record returns, so this covers all types.
#[derive(Default)]
pub(super) struct ObjectOwners {
    objects: ObjectIndex,
    /// Local files, by their type and their identity.
    local: HashMap<(String, Vec<Value>), Address>,
}

impl ObjectOwners {
    pub(super) fn add(&mut self, pool: &ProviderPool, record: &Record) {
        if let Ok(subject) = Subject::of_record(pool, record)
            && subject.kind == Kind::Resource
        {
            ObjectDescription::all_stored(&subject, record)
                .for_each(|object| self.objects.add(object));
            self.local
                .extend(local_key(&subject, record).map(|key| (key, record.address.clone())));
        }
    }

    /// The address of a record that has the same object as `record`.
    pub(super) fn of(&self, subject: &Subject, record: &Record) -> Option<Address> {
        if let Some(key) = local_key(subject, record) {
            return self.local.get(&key).cloned();
        }
        let object =
            ObjectDescription::stored(subject, record, ObjectSide::Prior, record.object.as_ref()?);
        let owner = if subject.is_local_file() {
            self.objects.overlapping(&object).next()
        } else if object.is_identified() {
            self.objects.same(&object).first().map(|(other, _)| *other)
        } else {
            self.objects.with_id_of(&object).next()
        };
        owner.map(|owner| owner.address.clone())
    }
}

/// The type and the identity of a local file. `None` for any other object.
fn local_key(subject: &Subject, record: &Record) -> Option<(String, Vec<Value>)> {
    let file = subject
        .is_local_file()
        .then(|| subject.restore_current(Some(record)))?;
    let key = subject.identity(&file)?;
    Some((record.type_name.clone(), key))
}
