//! Empty values that a manifest leaves for a controller to fill in, such as `caBundle: ""`.

use serde_json::Value as Json;

use super::managers::{FieldManager, managers};
use super::set::FieldSet;
use super::step;
use crate::manifest::mark;
use crate::mark::manager_of;

/// The kinds in which an empty value grants nothing, so that filling it in is always worth
/// reporting.
const ACCESS_RULES: [&str; 5] = [
    "NetworkPolicy",
    "Role",
    "ClusterRole",
    "RoleBinding",
    "ClusterRoleBinding",
];

/// The empty values of a request body that have been filled in. Anyone may fill in a well-known
/// placeholder, and a controller may fill in others.
///
/// The result has the paths that are blank in `body`, have a value in `live`, and belong to a
/// manager other than the one in the object's mark. They are no drift, and an apply leaves them
/// out.
pub fn filled(body: &Json, live: &Json) -> FieldSet {
    let own = mark(live).map(manager_of).unwrap_or_default();
    let is_access_rule = body["kind"]
        .as_str()
        .is_some_and(|kind| ACCESS_RULES.contains(&kind));
    let filled_by = |manager: &FieldManager| {
        let may_fill =
            |path: &[&str]| is_well_known(body, path) || manager.is_controller() && !is_access_rule;
        manager.fields.filter(|path, node| {
            node.is_whole()
                && is_empty_in(body, path)
                && !step::is_blank(step::follow(live, path))
                && may_fill(path)
        })
    };
    let sets: Vec<_> = managers(live)
        .iter()
        .filter(|manager| !manager.is(own) && manager.subresource != "status")
        .map(filled_by)
        .collect();
    FieldSet::union(&sets)
}

/// Whether `body` has the field at `path`, with a blank value.
fn is_empty_in(body: &Json, path: &[&str]) -> bool {
    let field = path
        .split_last()
        .and_then(|(last, parent)| step::follow(body, parent).get(step::name(last)?));
    field.is_some_and(step::is_blank)
}

/// Whether manifests commonly leave the field at `path` empty for somebody else to fill in.
fn is_well_known(body: &Json, path: &[&str]) -> bool {
    match (body["kind"].as_str().unwrap_or_default(), path) {
        ("ClusterRole", ["f:rules"]) => !body["aggregationRule"].is_null(),
        (_, [.., "f:caBundle"])
        | ("Secret", ["f:data", _])
        | ("ServiceAccount", ["f:secrets" | "f:imagePullSecrets"]) => true,
        _ => false,
    }
}
