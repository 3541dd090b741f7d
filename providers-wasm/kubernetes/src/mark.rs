//! The *mark*: the annotation that says which project owns an object, and with which field manager.
//!
//! It has the form `MANAGER[ of project ID][ adopted at VERSION]`. The default manager contains the
//! project's ID, so it needs no second one.
//!
//! A create adopts any object with this project's mark, which is how an object is found again after
//! a lost response. That adds the last part, so that deleting an older record of the same object (a
//! renamed resource, `create_before_destroy`) leaves the object alone.

use serde_json::Value as Json;

use crate::manifest::mark;

const PROJECT: &str = " of project ";
const ADOPTED: &str = " adopted at ";

/// The field manager and the mark for a project's new objects.
pub fn for_project(project: Option<&str>, field_manager: Option<String>) -> (String, String) {
    let default = project.map_or("pravo".to_owned(), |id| format!("pravo-{id}"));
    let manager = field_manager.unwrap_or_else(|| default.clone());
    let mark = match project {
        Some(id) if manager != default => format!("{manager}{PROJECT}{id}"),
        _ => manager.clone(),
    };
    (manager, mark)
}

/// The mark without its `adopted at` part.
pub fn owner_of(mark: &str) -> &str {
    mark.split_once(ADOPTED).map_or(mark, |(owner, _)| owner)
}

/// The field manager that a mark names.
pub fn manager_of(mark: &str) -> &str {
    let owner = owner_of(mark);
    owner
        .rsplit_once(PROJECT)
        .map_or(owner, |(manager, _)| manager)
}

/// Whether `mark` names a project other than the one in the mark `own`. A mark that an earlier
/// release wrote may name no project.
pub fn is_other_project(mark: &str, own: &str) -> bool {
    project_of(mark).is_some_and(|project| Some(project) != project_of(own))
}

pub fn project_of(mark: &str) -> Option<&str> {
    let owner = owner_of(mark);
    owner
        .rsplit_once(PROJECT)
        .map(|(_, id)| id)
        .or_else(|| owner.strip_prefix("pravo-"))
}

/// Whether `live` has the mark `owner`, ignoring any `adopted at` part.
pub fn is_made_by(live: &Json, owner: &str) -> bool {
    mark(live).map(owner_of) == Some(owner)
}

/// The mark with which `owner` adopts `live` at its current resource version.
pub fn adoption_mark(live: &Json, owner: &str) -> String {
    format!(
        "{owner}{ADOPTED}{}",
        live["metadata"]["resourceVersion"]
            .as_str()
            .unwrap_or_default()
    )
}
