//! What the operator wants: provider instances and resources, in a form that is easy to edit and to
//! compare with the cloud.

pub mod edits;
pub mod specification;

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::Address;

use crate::cloud::types::Type;
use crate::provider::schema::Profile;

/// Identifies a resource or an instance for the whole history, regardless of its address.
pub type Id = u32;

#[derive(Clone, Debug, PartialEq, Hash)]
pub struct Resource {
    pub address: Address,
    pub kind: Type,
    pub instance: Id,
    pub name: String,
    /// A change replaces the object.
    pub size: i64,
    /// A change updates the object.
    pub note: Note,
    pub password: Password,
    /// The object that this one is in, and is deleted with.
    pub parent: Option<(Id, Link)>,
    pub create_before_destroy: bool,
    pub prevent_destroy: bool,
    pub replace_triggered_by: Option<Id>,
    /// Its earlier addresses, the latest first. Only `moved` blocks name more than one.
    pub from: Vec<Address>,
    pub import: Option<String>,
    /// Whether it may have the name of an older resource's object. Only scripts set this.
    pub shares_object: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Note {
    Text(u8),
    IdOf(Id),
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Password {
    Unset,
    /// A placeholder under `ignore_changes`. The real one is set by hand.
    Ignored,
    /// A reference to the ignored password of another resource.
    CopyOf(Id),
    /// One of several passwords that the cloud accepts but never shows.
    Hidden(u8),
}

/// How a resource refers to its parent.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Link {
    /// By a reference that is known after the apply.
    Id,
    /// By a reference that is known at once.
    Name,
    /// By a literal name, so that there is no dependency.
    Literal,
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub struct Instance {
    /// Where its objects are meant to be.
    pub home: Home,
    pub login: Login,
    pub aim: Aim,
    /// An instance that was removed from the specification is remembered, since the operator may
    /// have to bring it back.
    pub present: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Home {
    Region(&'static str, &'static str),
    /// In the cluster that this resource creates.
    Cluster(Id),
}

/// Where an instance gets its credentials.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Login {
    Profile,
    Literal,
    DataSource,
    Ephemeral,
    /// From this resource.
    Key(Id),
}

/// Where the configuration of an instance points.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Aim {
    Home,
    HomeByAnotherEndpoint,
    HomeByAnotherProfile,
    WrongRegion,
    WrongAccount,
}

impl Resource {
    pub fn new(address: Address, kind: Type, instance: Id, name: String) -> Self {
        Self {
            address,
            kind,
            instance,
            name,
            size: 0,
            note: Note::Text(0),
            password: Password::Unset,
            parent: None,
            create_before_destroy: false,
            prevent_destroy: false,
            replace_triggered_by: None,
            from: Vec::new(),
            import: None,
            shares_object: false,
        }
    }

    fn links(&self) -> impl Iterator<Item = Id> {
        self.references().chain(self.parent.map(|(id, _)| id))
    }

    /// The links that pravo can see.
    fn references(&self) -> impl Iterator<Item = Id> {
        let password = if let Password::CopyOf(id) = self.password {
            Some(id)
        } else {
            None
        };
        let note = if let Note::IdOf(id) = self.note {
            Some(id)
        } else {
            None
        };
        [
            self.parent
                .filter(|(_, link)| *link != Link::Literal)
                .map(|(id, _)| id),
            note,
            password,
            self.replace_triggered_by,
        ]
        .into_iter()
        .flatten()
    }
}

impl Instance {
    pub fn account(&self) -> &'static str {
        if let Home::Region(_, account) = self.home {
            account
        } else {
            crate::cloud::ACCOUNTS[0]
        }
    }

    pub fn is_astray(&self) -> bool {
        matches!(self.aim, Aim::WrongRegion | Aim::WrongAccount)
    }

    /// Whether only a running provider can detect that it points to the wrong place.
    pub fn is_astray_by_token(&self) -> bool {
        self.aim == Aim::WrongAccount && self.login != Login::Profile
    }

    pub fn is_configured_from(&self, resource: Id) -> bool {
        self.home == Home::Cluster(resource) || self.login == Login::Key(resource)
    }
}

pub fn address(text: &str) -> Address {
    text.parse().expect("the address is valid")
}

pub fn instance_address(id: Id) -> Address {
    address(&format!("$p{id}"))
}

#[derive(Clone, Debug, Default, Hash)]
pub struct Project {
    pub profile: Profile,
    pub instances: BTreeMap<Id, Instance>,
    /// Keys and clusters stay here permanently, but are in the specification only while an instance
    /// is configured from them.
    pub resources: BTreeMap<Id, Resource>,
    /// The instance that provides the keys, clusters and tokens of the others.
    pub root: Id,
    /// The generation of the literal tokens.
    pub generation: u32,
    /// The addresses in `$forget` or in `removed` blocks.
    pub forgotten: BTreeSet<Address>,
    /// The addresses whose code has `prevent_destroy`, but no longer gives a resource.
    pub protected_without_body: BTreeSet<Address>,
}

impl Project {
    pub fn new(profile: Profile) -> Self {
        Self {
            profile,
            ..Self::default()
        }
    }

    /// The id of a resource's object, unless the server generates it.
    pub fn object_id(&self, resource: &Resource) -> Option<String> {
        let parent = resource
            .parent
            .and_then(|(parent, _)| self.resources.get(&parent));
        resource
            .kind
            .id(parent.map(|parent| parent.name.as_str()), &resource.name)
    }

    /// The resources that a resource or its provider instance refers to.
    pub fn dependencies(&self, resource: &Resource) -> Vec<&Resource> {
        let instance = &self.instances[&resource.instance];
        self.present_resources()
            .filter(|(id, _)| {
                instance.is_configured_from(*id) || resource.references().any(|other| other == *id)
            })
            .map(|(_, other)| other)
            .collect()
    }

    pub fn present_instances(&self) -> impl Iterator<Item = (Id, &Instance)> {
        self.instances
            .iter()
            .filter(|(_, instance)| instance.present)
            .map(|(id, instance)| (*id, instance))
    }

    pub fn present_resources(&self) -> impl Iterator<Item = (Id, &Resource)> {
        let is_used = |id: Id| {
            self.present_instances()
                .any(|(_, instance)| instance.is_configured_from(id))
        };
        self.resources
            .iter()
            .map(|(id, resource)| (*id, resource))
            .filter(move |(id, resource)| !resource.kind.configures_providers() || is_used(*id))
    }

    /// The resource that a record belongs to.
    pub fn claimant(&self, record: &Address) -> Option<(Id, &Resource)> {
        self.present_resources()
            .find(|(_, resource)| resource.address == *record || resource.from.contains(record))
    }

    pub fn instance_at(&self, address: &Address) -> Id {
        *self
            .instances
            .keys()
            .find(|id| instance_address(**id) == *address)
            .expect("no instance is forgotten")
    }

    pub fn home(&self, resource: &Resource) -> Home {
        self.instances[&resource.instance].home
    }

    /// Whether a cloud could exist that matches this project.
    pub fn is_valid(&self) -> bool {
        let (mut addresses, mut names) = (BTreeSet::new(), Vec::new());
        self.present_resources().all(|(id, resource)| {
            if !self
                .instances
                .get(&resource.instance)
                .is_some_and(|instance| instance.present)
            {
                return false;
            }
            let name = (self.home(resource), self.object_id(resource));
            let is_duplicate =
                resource.kind.name_is_id() && !resource.shares_object && names.contains(&name);
            names.push(name);
            !is_duplicate
                && addresses.insert(&resource.address)
                && self.has_valid_links(id, resource)
        })
    }

    /// Links lead to older resources only, so there are no cycles.
    fn has_valid_links(&self, id: Id, resource: &Resource) -> bool {
        let is_plain = |resource: &Resource| !resource.kind.configures_providers();
        let fits = |(parent, link): (Id, Link)| {
            let parent = &self.resources[&parent];
            resource.kind.fits_in(Some(parent.kind))
                && (parent.kind != Type::Manifest || parent.parent.is_none())
                && self.home(parent) == self.home(resource)
                && (link == Link::Id || parent.kind.name_is_id())
        };
        resource.links().all(|other| {
            other < id && is_plain(resource) && self.resources.get(&other).is_some_and(is_plain)
        }) && resource.parent.map_or(resource.kind.fits_in(None), fits)
    }
}
