//! Tracks which project owns an object.
//!
//! An object carries a *mark* in an annotation: the field manager that created it. A create adopts any object with this project's
//! mark, which is how an object is found again after a lost response. Adoption adds a suffix to the mark, so that deleting an
//! older record of the same object (a renamed resource, `create_before_destroy`) leaves the object alone.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::Context;
use crate::id::Id;
use crate::manifest;

const ADOPTED: &str = " adopted at ";

/// A record's private data.
#[derive(Serialize, Deserialize)]
pub struct Claim {
    /// The plan for a replacement has no record, so this tells it which object is about to be deleted.
    pub id: String,
    pub mark: String,
}

impl Claim {
    pub fn load(context: &Context) -> Self {
        serde_json::from_slice(&context.private()).unwrap_or_else(|_| Self { id: String::new(), mark: context.configuration.manager.clone() })
    }

    /// Claims an object under its current mark. An object that another state created keeps its manager, so that its fields can
    /// still be removed.
    pub fn store(context: &Context, id: &Id, live: &Json) {
        let claim = Self { id: id.to_string(), mark: manifest::mark(live).unwrap_or(&context.configuration.manager).to_owned() };
        context.set_private(serde_json::to_vec(&claim).unwrap_or_default());
    }
}

pub fn manager_of(mark: &str) -> &str {
    mark.split_once(ADOPTED).map_or(mark, |(manager, _)| manager)
}

pub fn is_made_by(live: &Json, manager: &str) -> bool {
    manifest::mark(live).map(manager_of) == Some(manager)
}

pub fn adoption_mark(live: &Json, manager: &str) -> String {
    format!("{manager}{ADOPTED}{}", live["metadata"]["resourceVersion"].as_str().unwrap_or_default())
}
