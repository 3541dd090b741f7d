//! What the state says between two commands, in the terms of the cloud.

use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{IntentAction, Object, Record, StateView, Status};

use crate::cloud::Locator;
use crate::project::{Home, Id, Project};
use crate::provider::schema::Type;

/// The record of a resource, or the intent to create one.
pub struct Entry {
    pub address: Address,
    pub kind: Type,
    pub instance: Address,
    pub current: Option<Locator>,
    pub deposed: Vec<Locator>,
    pub create_before_destroy: bool,
    /// Whether it says that an object may exist which it cannot identify.
    pub is_uncertain: bool,
}

#[derive(Default)]
pub struct Inventory {
    pub entries: Vec<Entry>,
    /// The stored configurations of provider instances.
    pub configurations: String,
    /// The stored attributes of resources and data sources.
    pub attributes: String,
}

impl Inventory {
    pub fn read(view: &dyn StateView) -> Self {
        let records = view.records().expect("the records can be read");
        let objects = records.iter().flat_map(|record| &record.object);
        let attributes = objects
            .map(|object| String::from_utf8_lossy(&object.attributes))
            .collect();
        let configurations = view
            .instances()
            .expect("the instances can be read")
            .into_iter()
            .map(|(_, instance)| instance.config)
            .collect();
        let mut entries: Vec<Entry> = records
            .iter()
            .filter(|record| record.head.kind == Kind::Resource)
            .map(Entry::of)
            .collect();
        let creates = view
            .abandoned()
            .expect("the intents can be read")
            .into_iter()
            .filter(|intent| intent.action == IntentAction::Create);
        entries.extend(creates.filter_map(|intent| {
            Some(Entry {
                is_uncertain: true,
                deposed: Vec::new(),
                ..Entry::of(intent.record.as_ref()?)
            })
        }));
        Self {
            entries,
            configurations,
            attributes,
        }
    }

    pub fn names(&self, locator: &Locator) -> bool {
        self.entries
            .iter()
            .any(|entry| entry.current.as_ref() == Some(locator) || entry.deposed.contains(locator))
    }

    /// The object of a resource. A file whose create was interrupted is found by its name.
    pub fn locate(&self, project: &Project, id: Id) -> Option<Locator> {
        let resource = &project.resources[&id];
        let entry = self
            .entries
            .iter()
            .find(|entry| entry.address == resource.address)?;
        let by_name = || {
            Some(Locator {
                place: self.place(project, project.home(resource))?,
                id: resource.name.clone(),
            })
        };
        if entry.is_uncertain && entry.kind == Type::File {
            by_name()
        } else {
            entry.current.clone()
        }
    }

    /// The name of a place; `None` for a cluster that does not exist yet.
    pub fn place(&self, project: &Project, home: Home) -> Option<String> {
        match home {
            Home::Region(region, account) => Some(format!("{region}/{account}")),
            Home::Cluster(id) => self.locate(project, id).map(|cluster| cluster.id),
        }
    }
}

impl Entry {
    fn of(record: &Record) -> Self {
        let current = record.object.as_ref().and_then(locator);
        Self {
            address: record.address.clone(),
            kind: Type::named(&record.type_name),
            instance: record.instance.clone(),
            is_uncertain: record.head.status == Status::Uncertain
                || record.object.is_some() && current.is_none(),
            deposed: record
                .deposed
                .iter()
                .filter_map(|deposed| locator(&deposed.object))
                .collect(),
            create_before_destroy: record.create_before_destroy,
            current,
        }
    }
}

fn locator(object: &Object) -> Option<Locator> {
    let attributes: serde_json::Value =
        serde_json::from_slice(&object.attributes).expect("attributes are JSON");
    Some(Locator {
        place: attributes["place"].as_str()?.to_owned(),
        id: attributes["id"].as_str()?.to_owned(),
    })
}
