//! The state files of Terraform and OpenTofu, version 4.
//!
//! Each resource instance is decoded separately, so a malformed one does not affect the others.

mod address;
mod instance;

use std::collections::HashMap;

use pravo_engine::migrate::{ForeignRecord, Objects};
use pravo_model::specification::Kind;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use self::address::InstanceAddress;

/// The version of the format that Terraform 0.12 and all later ones write.
const VERSION: u64 = 4;

#[derive(Deserialize)]
#[serde(expecting = "an object")]
struct File<'a> {
    version: Option<u64>,
    #[serde(borrow)]
    resources: Option<Vec<&'a RawValue>>,
    // These fields identify files that are often mistaken for a plain state.
    encrypted_data: Option<IgnoredAny>,
    format_version: Option<IgnoredAny>,
    backend: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(expecting = "an object")]
struct Resource<'a> {
    module: Option<String>,
    mode: Mode,
    #[serde(rename = "type")]
    type_name: String,
    name: String,
    #[serde(borrow)]
    instances: Option<Vec<&'a RawValue>>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Mode {
    Managed,
    Data,
    Ephemeral,
}

/// Returns the resource instances in a state file, in the order in which they appear.
///
/// # Errors
/// If the file as a whole is not a state that can be read.
pub fn records(text: &str) -> Result<Vec<ForeignRecord>, String> {
    let mut reader = Reader::default();
    for (index, entry) in resources(text)?.into_iter().enumerate() {
        match parse::<Resource<'_>>(entry) {
            Ok(resource) => resource.instances.iter().flatten().for_each(|instance| reader.add(&resource, instance)),
            Err(reason) => reader.add_malformed(format!("resources[{index}]"), reason),
        }
    }
    Ok(reader.records)
}

fn resources(text: &str) -> Result<Vec<&RawValue>, String> {
    let not_the_state = |what: &str| Err(format!("{what}: terraform state pull prints the state"));
    if text.trim().is_empty() {
        return not_the_state("it is empty");
    }
    match serde_json::from_str(text).map_err(|error| format!("it is not a Terraform state: {error}"))? {
        File { encrypted_data: Some(_), .. } => Err("it is encrypted: tofu state pull prints it in plain text".to_owned()),
        File { version: Some(VERSION), resources, .. } => Ok(resources.unwrap_or_default()),
        File { format_version: Some(_), .. } => not_the_state("it is the output of terraform show -json"),
        File { backend: Some(_), .. } => not_the_state("it holds the settings of a backend"),
        File { version: None, .. } => Err("it is not a Terraform state: it has no version".to_owned()),
        File { version: Some(version), .. } => {
            let advice = if version < VERSION { ": upgrade it with a newer Terraform" } else { "" };
            Err(format!("it has version {version} of the format, and only version {VERSION} is read{advice}"))
        }
    }
}

/// Decodes a part of the file. Errors omit the position, because it would be relative to the part.
fn parse<'a, T: Deserialize<'a>>(part: &'a RawValue) -> Result<T, String> {
    serde_json::from_str(part.get()).map_err(|error| error.to_string().split(" at line ").take(1).collect())
}

/// Gathers the current and the deposed objects of each address.
#[derive(Default)]
struct Reader {
    records: Vec<ForeignRecord>,
    by_name: HashMap<String, usize>,
}

impl Reader {
    fn add(&mut self, resource: &Resource<'_>, entry: &RawValue) {
        let kind = match resource.mode {
            Mode::Managed => Kind::Resource,
            Mode::Data => Kind::Data,
            Mode::Ephemeral => return,
        };
        let Resource { module, type_name, name, .. } = resource;
        let mut address = InstanceAddress { module: module.as_deref().unwrap_or_default(), kind, type_name, name, key: None };
        let places = match instance::key(entry).map(|key| address.key = key).and_then(|()| address.places()) {
            Ok(places) => places,
            Err(reason) => return self.add_malformed(address.to_string(), reason),
        };
        let index = *self.by_name.entry(address.to_string()).or_insert_with_key(|name| {
            let objects = Ok(Objects::default());
            self.records.push(ForeignRecord { name: name.clone(), block: address.block(), places, kind, type_name: type_name.clone(), objects });
            self.records.len() - 1
        });
        if let Some(record) = self.records.get_mut(index)
            && let Ok(objects) = &mut record.objects
            && let Err(reason) = instance::add(entry, objects)
        {
            record.objects = Err(reason);
        }
    }

    fn add_malformed(&mut self, name: String, reason: String) {
        let (block, type_name, places) = Default::default();
        self.records.push(ForeignRecord { name, block, places, kind: Kind::Resource, type_name, objects: Err(reason) });
    }
}
