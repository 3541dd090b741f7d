//! Defaults that an update makes invalid, such as `rollingUpdate` when the strategy becomes
//! `Recreate`. Nobody owns a default, so a server-side apply does not remove it.

use serde_json::Value as Json;

use crate::fields::set::FieldSet;
use crate::fields::step;

/// The fields at or below the path `refused` that have no owner and that a new object would not
/// get. `copy` is the dry run of a new object, and `owned` has the fields of all managers.
pub fn defaults(refused: &str, live: &Json, copy: &Json, owned: &FieldSet) -> FieldSet {
    // An index in the server's path refers to the merged list, so the whole list is searched. A
    // rule on the object itself has the path `<nil>`.
    let names = refused
        .split('[')
        .next()
        .unwrap_or_default()
        .split('.')
        .filter(|name| !matches!(*name, "" | "<nil>"));
    let mut stale = FieldSet::default();
    collect(
        &mut names.map(step::field).collect(),
        live,
        copy,
        owned,
        &mut stale,
    );
    stale
}

/// Adds to `stale` the fields at or below `path` that `live` has, `copy` lacks and nobody owns.
///
/// `copy` is the dry run of a new object. Unlike in `leftovers`, `owned` is the set for the whole
/// object, and is not narrowed on the way down. `path` is restored before returning.
fn collect(
    path: &mut Vec<String>,
    live: &Json,
    copy: &Json,
    owned: &FieldSet,
    stale: &mut FieldSet,
) {
    let value = step::follow(live, path);
    let owners = owned.follow(path);
    if value.is_null()
        || path
            .first()
            .is_some_and(|first| first == "f:metadata" || first == "f:status")
    {
        return;
    }
    if step::follow(copy, path).is_null() {
        if owners.is_empty() {
            stale.insert(path);
        }
        return;
    }
    let steps: Vec<_> = match value {
        _ if owners.is_whole() => Vec::new(),
        Json::Object(fields) => fields.keys().map(|name| step::field(name)).collect(),
        _ => owners.children().map(|(step, _)| step.to_owned()).collect(),
    };
    for step in steps {
        path.push(step);
        collect(path, live, copy, owned, stale);
        path.pop();
    }
}
