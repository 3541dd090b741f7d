use std::collections::{BTreeMap, BTreeSet};

use pravo_model::schema::{Attribute, AttributeKind, Nesting};
use pravo_model::{Name, Type, Value};
use pravo_workspace::values::from_json;
use serde_json::{Value as Json, json};

use super::comparison::{Comparison, ReportedZeros, Versions};

fn attribute(kind: AttributeKind, flags: &[&str]) -> Attribute {
    let mut fields = json!({"kind": kind});
    for flag in flags {
        fields[flag] = true.into();
    }
    serde_json::from_value(fields).unwrap()
}

fn schema() -> BTreeMap<Name, Attribute> {
    let plain = |flags: &[&str]| attribute(AttributeKind::Type(Type::Dynamic), flags);
    let key = BTreeMap::from([
        ("name".into(), plain(&["required"])),
        ("note".into(), plain(&["optional"])),
        ("token".into(), plain(&["computed"])),
    ]);
    let keys = attribute(AttributeKind::Nested(Nesting::List, key), &["optional"]);
    BTreeMap::from([
        ("keys".into(), keys),
        ("secret".into(), plain(&["computed", "sensitive"])),
        ("status".into(), plain(&["computed"])),
        ("user_count".into(), plain(&["computed"])),
        ("seen".into(), plain(&["computed"])),
        ("size".into(), plain(&["optional", "computed"])),
        ("was_set".into(), plain(&["optional", "computed"])),
    ])
}

/// The losses of an update whose plan leaves everything but `keys` unknown.
fn lost(before: &Json, after: &Json, response: Json) -> Vec<String> {
    let schema = schema();
    let after = from_json(after);
    let planned = Value::object(schema.keys().map(|name| match &**name {
        "keys" => (name.clone(), without_tokens(after.attribute(name))),
        _ => (name.clone(), Value::Unknown),
    }));
    let comparison = Comparison {
        volatile: &["seen".into()],
        sensitive: &[],
        configured: Some(&BTreeSet::from(["was_set".to_owned()])),
        reported_zeros: &ReportedZeros::of([response]),
    };
    let versions = Versions {
        before: &from_json(before),
        planned: &planned,
        after: &after,
    };
    let paths = comparison.lost_values((&schema).into(), versions);
    paths.iter().map(ToString::to_string).collect()
}

fn without_tokens(keys: &Value) -> Value {
    let keys = keys.as_list().unwrap_or_default().iter().map(|key| {
        Value::object([
            ("name", key.attribute("name").clone()),
            ("note", key.attribute("note").clone()),
            ("token", Value::Unknown),
        ])
    });
    Value::List(keys.collect())
}

#[test]
fn an_emptied_value_is_lost_at_any_depth() {
    let before = json!({
        "keys": [{"name": "a", "token": "1"}, {"name": "b", "token": "2"}],
        "secret": {"hidden-key": "s"},
        "size": 100,
        "status": {"nodes": [{"id": "x", "uuid": "u"}]},
        "user_count": 3,
    });
    let after = json!({
        "keys": [{"name": "b", "token": ""}, {"name": "a", "note": "edited", "token": null}],
        "secret": {"hidden-key": ""},
        "size": 0,
        "status": {"nodes": [{"id": "x", "uuid": "00000000-0000-0000-0000-000000000000"}]},
        "user_count": 0,
    });
    assert_eq!(
        lost(&before, &after, json!({"size": 0, "userCount": 3})),
        [
            "keys[0].token",
            "keys[1].token",
            "secret",
            "size",
            "status.nodes[0].uuid",
            "user_count"
        ]
    );
}

#[test]
fn the_ordinary_results_of_an_update_are_no_loss() {
    let before = json!({
        "keys": [{"name": "old", "token": "1"}],
        "secret": "first",
        "seen": "yesterday",
        "status": {"gone": "x", "nodes": [{"id": "x", "error": "e"}]},
        "user_count": 3,
        "was_set": 5,
    });
    let after = json!({
        "keys": [{"name": "new", "token": null}],
        "secret": "second",
        "seen": null,
        "status": {"nodes": [{"id": "y", "error": ""}]},
        "user_count": 0,
        "was_set": 0,
    });
    assert_eq!(lost(&before, &after, json!({"userCount": 0})), [""; 0]);
}
