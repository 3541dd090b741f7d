//! Divides the records of a test into those that a clean-up deletes, and those whose objects a
//! state of the root has come to manage.

use std::collections::{BTreeMap, BTreeSet};

use pravo_engine::LocatedObject;
use pravo_model::Address;
use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, Record, StateStore as _, StateView, TransactionRecord};
use pravo_state::State;
use pravo_workspace::Error;
use pravo_workspace::values::attributes;

use crate::ownership::Ownership;

/// What a clean-up does with the records of a test.
#[derive(Default)]
pub struct Inventory {
    /// The records whose objects are destroyed.
    pub deleted: BTreeSet<Address>,
    /// The records whose objects are left alone, each with the record of another state that has the
    /// same object.
    pub skipped: BTreeMap<Address, String>,
}

impl Inventory {
    /// Sorts the resources of a test's state, including interrupted creates, by whether `others`
    /// has their objects too.
    ///
    /// `others` holds the objects in the root's real states. An address that has both a record and
    /// an interrupted create is skipped if either matches, since deleting would be the unsafe
    /// choice.
    pub(crate) fn of(
        state: &dyn StateView,
        providers: &dyn Providers,
        others: &Ownership,
    ) -> Result<Self, Error> {
        let mut inventory = Self::default();
        let intended = state
            .abandoned()?
            .into_iter()
            .filter_map(|intent| Some(*intent.record?));
        let records = state.records()?.into_iter().chain(intended);
        for record in records.filter(|record| record.head.kind == Kind::Resource) {
            match owner(&record, providers, others) {
                Some(owner) => _ = inventory.skipped.insert(record.address, owner.to_owned()),
                None => _ = inventory.deleted.insert(record.address),
            }
        }
        inventory
            .deleted
            .retain(|address| !inventory.skipped.contains_key(address));
        Ok(inventory)
    }

    /// Removes the skipped records from the test's state, and leaves their objects in place.
    pub(crate) async fn forget_skipped(&self, state: &State) -> Result<(), Error> {
        forget(state, &self.skipped.keys().cloned().collect()).await
    }
}

/// Removes the records and the open intents at these addresses from a test's state.
pub(crate) async fn forget(state: &State, addresses: &BTreeSet<Address>) -> Result<(), Error> {
    if addresses.is_empty() {
        return Ok(());
    }
    let intents = state.view()?.intents()?.into_iter();
    let changes = intents
        .filter(|intent| addresses.contains(&intent.address))
        .map(|intent| Change::Close(intent.address, intent.deposed))
        .chain(addresses.iter().cloned().map(Change::Remove))
        .collect();
    let writer = state.write("test")?;
    writer.commit(changes, Vec::new()).await?;
    writer
        .finish(TransactionRecord::default(), Vec::new())
        .await?;
    Ok(())
}

/// Describes the record of another state that manages one of this record's objects, if there is
/// one.
fn owner<'o>(record: &Record, providers: &dyn Providers, others: &'o Ownership) -> Option<&'o str> {
    let package = &record.binding.package;
    let type_name = &record.type_name;
    // Without its schema, the object cannot be deleted either.
    let schemas = providers.schema(package).ok()?;
    let schema = schemas.get(Kind::Resource, type_name)?;
    let deposed = record.deposed.iter().map(|deposed| &deposed.object);
    record.object.iter().chain(deposed).find_map(|object| {
        let object = LocatedObject::new(object, attributes(object));
        others.owner(
            type_name,
            schema,
            providers.type_facts(package, type_name).storage,
            &object,
        )
    })
}
