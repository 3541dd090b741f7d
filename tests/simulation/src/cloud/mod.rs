//! The cloud: objects in places, and the credentials for accessing them. It knows nothing about
//! plans or records.
//!
//! A place is a region of an account (`east/prod`), or a cluster. The project must never touch the
//! region `north` or the account `stranger`, where somebody else keeps objects under every name
//! that the project may use.

pub mod types;

use std::collections::BTreeMap;
use std::fmt;

use pravo_model::{Address, Value};

use crate::cloud::types::{DEFAULT_TIER, Type};

pub const REGIONS: [&str; 2] = ["east", "west"];
pub const ACCOUNTS: [&str; 2] = ["prod", "test"];
pub const FOREIGN_REGION: &str = "north";
pub const FOREIGN_ACCOUNT: &str = "stranger";
/// An endpoint or a profile with this suffix is another name for the one without it.
pub const ALIAS: &str = ".alias";
/// Every token contains this.
pub const SECRET: &str = "-secret-";
/// What a specification says instead of a password that is set by hand.
pub const PLACEHOLDER: &str = "placeholder";
/// How many names each type has. They are few, so that they are often used again.
pub const NAMES: u32 = 3;

/// No read shows a password that starts with this.
const HIDDEN: &str = "hidden-";

pub fn hidden_password(number: u8) -> String {
    format!("{HIDDEN}{number}")
}

/// An object as a read shows it. In place of a hidden password, it has the `known` one.
pub fn as_shown(object: Value, known: &Value) -> Value {
    let password = object.attribute("password").as_str();
    if password.is_some_and(|password| password.starts_with(HIDDEN)) {
        with(&object, "password", known.attribute("password").clone())
    } else {
        object
    }
}

pub fn object_name(kind: Type, number: u32) -> String {
    format!("{}-{}", kind.name(), char::from(b'a' + number as u8))
}

/// A token for an account. `source` says where it was issued.
pub fn token(source: &str, account: &str, generation: u32) -> String {
    format!("{source}{SECRET}{account}:{generation}")
}

pub fn is_foreign(place: &str) -> bool {
    place.starts_with(FOREIGN_REGION) || place.ends_with(FOREIGN_ACCOUNT)
}

/// An object with one attribute changed.
pub fn with(object: &Value, name: &str, value: impl Into<Value>) -> Value {
    let mut entries = object.as_map().cloned().unwrap_or_default();
    entries.insert(name.into(), value.into());
    Value::Map(entries)
}

/// Identifies one object in the whole cloud.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Locator {
    pub place: String,
    pub id: String,
}

impl Locator {
    /// The object that a value was read from. Only the checks use `place`: the provider looks
    /// wherever it is pointed.
    pub fn of(value: &Value) -> Option<Self> {
        Some(Self {
            place: value.attribute("place").as_str()?.to_owned(),
            id: value.attribute("id").as_str()?.to_owned(),
        })
    }
}

impl fmt::Display for Locator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.id, self.place)
    }
}

/// Who is responsible for an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    Stranger,
    /// pravo has requested it for this address, and no record refers to it yet.
    Requested(Address),
    Pravo,
    /// It was made by hand or its record was dropped, so pravo has to import it first.
    Operator,
    /// The operator has abandoned it, along with its cluster.
    Nobody,
}

#[derive(Clone, Debug)]
pub struct Object {
    pub kind: Type,
    pub value: Value,
    pub owner: Owner,
    /// Stands for its contents. An object that is created again gets another number.
    pub data: u32,
    /// How often a create has found it there, and has kept its data.
    pub takeovers: u32,
    /// Whether pravo has created it, which a Kubernetes object shows in a label.
    pub is_labelled: bool,
}

impl Object {
    /// Whether it has to be gone once no resource asks for it.
    pub fn is_from_pravo(&self) -> bool {
        !matches!(self.owner, Owner::Stranger | Owner::Operator)
    }
    pub fn parent(&self) -> Option<&str> {
        self.value.attribute("parent").as_str()
    }
}

#[derive(Clone)]
pub struct Removal {
    pub locator: Locator,
    pub object: Object,
    pub cause: Cause,
}

/// Why an object has ceased to exist.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Cause {
    Deleted,
    ContainerDeleted,
    OverlappingGrantDeleted,
    RoleUpdated,
}

/// Why the cloud rejects a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    InvalidToken,
    NoSuchHost,
    NoSuchParent,
    NotFound,
    AlreadyExists,
}

pub struct Cloud {
    pub objects: BTreeMap<Locator, Object>,
    /// Only tokens of this generation are valid.
    pub generation: u32,
    /// Every object that has ceased to exist, in order.
    pub removals: Vec<Removal>,
    last_data: u32,
    last_id: u32,
}

impl Cloud {
    pub fn new() -> Self {
        let mut cloud = Self {
            objects: BTreeMap::new(),
            generation: 0,
            removals: Vec::new(),
            last_data: 0,
            last_id: 0,
        };
        let regions = REGIONS.map(|region| format!("{region}/{FOREIGN_ACCOUNT}"));
        let accounts = ACCOUNTS.map(|account| format!("{FOREIGN_REGION}/{account}"));
        for place in regions.iter().chain(&accounts) {
            for kind in [Type::Database, Type::Entry, Type::File] {
                (0..NAMES)
                    .for_each(|number| cloud.add_unmanaged(place, kind, object_name(kind, number)));
            }
        }
        cloud
    }

    fn add_unmanaged(&mut self, place: &str, kind: Type, name: String) {
        let unset =
            ["parent", "note", "password", "token"].map(|attribute| (attribute, Value::Null));
        let set = [
            ("name", name.into()),
            ("size", Value::integer(0)),
            ("tier", DEFAULT_TIER.into()),
        ];
        self.create(
            place,
            kind,
            &Value::object(set.into_iter().chain(unset)),
            Owner::Stranger,
        )
        .expect("the name is free");
    }

    /// The place that a provider's configuration leads to.
    pub fn connect(&self, config: &Value) -> Result<String, Refusal> {
        let text = |name| {
            config
                .attribute(name)
                .as_str()
                .map(|text| text.trim_end_matches(ALIAS))
        };
        let account = match text("token") {
            Some(token) => self.account_of(token),
            None => text("profile"),
        };
        let account = account.ok_or(Refusal::InvalidToken)?;
        match text("endpoint").unwrap_or_default() {
            region if region == FOREIGN_REGION || REGIONS.contains(&region) => {
                Ok(format!("{region}/{account}"))
            }
            cluster if self.has_place(cluster) => Ok(cluster.to_owned()),
            _ => Err(Refusal::NoSuchHost),
        }
    }

    pub fn has_place(&self, place: &str) -> bool {
        place.contains('/') || self.objects.keys().any(|cluster| cluster.id == place)
    }

    fn account_of<'a>(&'a self, token: &'a str) -> Option<&'a str> {
        match token.split_once(SECRET)? {
            ("key", id) => self
                .objects
                .iter()
                .find(|(locator, _)| locator.id == id)?
                .1
                .value
                .attribute("name")
                .as_str(),
            (_, rest) => rest.strip_suffix(&format!(":{}", self.generation)),
        }
    }

    pub fn create(
        &mut self,
        place: &str,
        kind: Type,
        planned: &Value,
        owner: Owner,
    ) -> Result<Value, Refusal> {
        let at = |id: &str| Locator {
            place: place.to_owned(),
            id: id.to_owned(),
        };
        if planned
            .attribute("parent")
            .as_str()
            .is_some_and(|parent| !self.objects.contains_key(&at(parent)))
        {
            return Err(Refusal::NoSuchParent);
        }
        let text = |name| planned.attribute(name).as_str();
        let id = match kind.id(text("parent"), text("name").unwrap_or_default()) {
            Some(id) => id,
            None => {
                self.last_id += 1;
                format!("{}-{}", kind.name(), self.last_id)
            }
        };
        if kind == Type::Database && self.objects.contains_key(&at(&id)) {
            return Err(Refusal::AlreadyExists);
        }
        let token = if kind == Type::Key {
            format!("key{SECRET}{id}").into()
        } else {
            Value::Null
        };
        let value = with(
            &with(&with(planned, "id", id.as_str()), "place", place),
            "token",
            token,
        );
        self.last_data += 1;
        let (data, takeovers) = self
            .objects
            .get(&at(&id))
            .map_or((self.last_data, 0), |old| (old.data, old.takeovers + 1));
        self.objects.insert(
            at(&id),
            Object {
                kind,
                value,
                data,
                takeovers,
                is_labelled: matches!(owner, Owner::Requested(_)),
                owner,
            },
        );
        Ok(self.read(&at(&id)).expect("it has just been created"))
    }

    /// An object with the attributes that the server derives.
    pub fn read(&self, locator: &Locator) -> Option<Value> {
        let object = self.objects.get(locator)?;
        Some(match object.kind {
            Type::Role => {
                let members = self
                    .contents(locator)
                    .into_iter()
                    .map(|member| member.id.into());
                with(&object.value, "members", Value::List(members.collect()))
            }
            // As in Kubernetes, it changes without any change to the object.
            Type::Manifest => with(
                &object.value,
                "revision",
                Value::integer(self.last_data.into()),
            ),
            _ => object.value.clone(),
        })
    }

    /// Like an old provider, this sends only what differs between `prior` and `planned`.
    pub fn update(
        &mut self,
        locator: &Locator,
        prior: &Value,
        planned: &Value,
    ) -> Result<Value, Refusal> {
        let object = self.objects.get_mut(locator).ok_or(Refusal::NotFound)?;
        for name in ["name", "note", "tier", "password"]
            .into_iter()
            .filter(|name| prior.attribute(name) != planned.attribute(name))
        {
            object.value = with(&object.value, name, planned.attribute(name).clone());
        }
        if object.kind == Type::Role {
            for member in self.contents(locator) {
                self.remove(&member, Cause::RoleUpdated);
            }
            return Ok(with(planned, "members", Value::List(Vec::new())));
        }
        Ok(planned.clone())
    }

    /// Deletes an object, if it exists, and everything in it. Returns the objects that were deleted
    /// with it.
    pub fn delete(&mut self, locator: &Locator) -> Vec<Locator> {
        let earlier = self.removals.len();
        let overlapping = self.overlapping(locator);
        self.remove(locator, Cause::Deleted);
        for grant in overlapping {
            self.remove(&grant, Cause::OverlappingGrantDeleted);
        }
        self.removals
            .iter()
            .skip(earlier + 1)
            .map(|removal| removal.locator.clone())
            .collect()
    }

    fn remove(&mut self, locator: &Locator, cause: Cause) {
        let Some((locator, object)) = self.objects.remove_entry(locator) else {
            return;
        };
        let contents = self.contents(&locator);
        self.removals.push(Removal {
            locator,
            object,
            cause,
        });
        for content in contents {
            self.remove(&content, Cause::ContainerDeleted);
        }
    }

    fn contents(&self, container: &Locator) -> Vec<Locator> {
        self.find(|locator, object| {
            locator.place == container.id
                || locator.place == container.place && object.parent() == Some(&container.id)
        })
    }

    fn overlapping(&self, locator: &Locator) -> Vec<Locator> {
        match self.objects.get(locator) {
            Some(grant) if grant.kind == Type::Grant => self.find(|other, object| {
                other.place == locator.place
                    && object.kind == Type::Grant
                    && object.parent() == grant.parent()
            }),
            _ => Vec::new(),
        }
    }

    pub fn find(&self, is_wanted: impl Fn(&Locator, &Object) -> bool) -> Vec<Locator> {
        self.objects
            .iter()
            .filter(|(locator, object)| is_wanted(locator, object))
            .map(|(locator, _)| locator.clone())
            .collect()
    }
}

/// Whether two objects agree in everything that a specification can set.
pub fn have_same_settings(one: &Value, other: &Value) -> bool {
    SETTINGS
        .iter()
        .all(|name| one.attribute(name) == other.attribute(name))
}

/// The attributes that a specification can set.
pub const SETTINGS: [&str; 5] = ["name", "parent", "size", "note", "password"];
