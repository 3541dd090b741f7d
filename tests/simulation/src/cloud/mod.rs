//! The cloud: objects in places, and the credentials for accessing them. It knows nothing about
//! plans or records.
//!
//! A place is a region of an account (`east/prod`), or a cluster. The project must never touch the
//! region `north` or the account `stranger`, where somebody else keeps objects under every name
//! that the project may use.

use std::collections::BTreeMap;
use std::fmt;

use pravo_model::{Address, Value};

use crate::provider::schema::{DEFAULT_TIER, Type};

pub const REGIONS: [&str; 2] = ["east", "west"];
pub const ACCOUNTS: [&str; 2] = ["prod", "test"];
pub const FOREIGN_REGION: &str = "north";
pub const FOREIGN_ACCOUNT: &str = "stranger";
/// An endpoint or a profile with this suffix is another name for the one without it.
pub const ALIAS: &str = ".alias";
/// Every token contains this.
pub const SECRET: &str = "-secret-";
/// How many names each type has. They are few, so that they are often used again.
pub const NAMES: u32 = 3;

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
    /// The operator has abandoned it, along with its cluster.
    Nobody,
}

#[derive(Clone, Debug)]
pub struct Object {
    pub kind: Type,
    pub value: Value,
    pub owner: Owner,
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
    last_id: u32,
}

impl Cloud {
    pub fn new() -> Self {
        let mut cloud = Self {
            objects: BTreeMap::new(),
            generation: 0,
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
        let unset = ["parent", "note", "token"].map(|attribute| (attribute, Value::Null));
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
        let id = match planned.attribute("name").as_str() {
            Some(name) if kind.name_is_id() => name.to_owned(),
            _ => {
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
        self.objects.insert(
            at(&id),
            Object {
                kind,
                value: value.clone(),
                owner,
            },
        );
        Ok(value)
    }

    /// Like an old provider, this sends only what differs between `prior` and `planned`.
    pub fn update(
        &mut self,
        locator: &Locator,
        prior: &Value,
        planned: &Value,
    ) -> Result<Value, Refusal> {
        let object = self.objects.get_mut(locator).ok_or(Refusal::NotFound)?;
        for name in ["name", "note", "tier"]
            .into_iter()
            .filter(|name| prior.attribute(name) != planned.attribute(name))
        {
            object.value = with(&object.value, name, planned.attribute(name).clone());
        }
        Ok(planned.clone())
    }

    /// Deletes an object, if it exists, and everything in it. Returns the objects that were deleted
    /// with it.
    pub fn delete(&mut self, locator: &Locator) -> Vec<Locator> {
        if self.objects.remove(locator).is_none() {
            return Vec::new();
        }
        let is_inside = |(other, object): &(&Locator, &Object)| {
            other.place == locator.id
                || other.place == locator.place
                    && object.value.attribute("parent").as_str() == Some(&locator.id)
        };
        let mut contents: Vec<Locator> = self
            .objects
            .iter()
            .filter(is_inside)
            .map(|(other, _)| other.clone())
            .collect();
        let deeper: Vec<Locator> = contents
            .iter()
            .flat_map(|content| self.delete(content))
            .collect();
        contents.extend(deeper);
        contents
    }
}
