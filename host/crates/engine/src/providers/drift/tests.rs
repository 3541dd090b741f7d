use pravo_model::{Type, Value, json};
use serde_json::{Value as Json, json};

use super::comparison::Comparison;

fn kind() -> Type {
    let rule =
        json!(["object", {"blocks": ["list", "string"], "note": "string", "port": "number"}]);
    let attributes = json!({"rules": ["set", rule], "steps": ["list", rule], "tags": ["map", "string"], "policy": "string", "on": "bool"});
    json::decode_type(&json!(["object", attributes])).unwrap()
}

fn value(object: &Json) -> Value {
    json::decode(object, &kind()).unwrap()
}

fn terraform(ignored: &[&str]) -> Comparison {
    Comparison {
        has_loose_values: true,
        ignored: ignored.iter().map(ToString::to_string).collect(),
    }
}

fn is_same(comparison: &Comparison, left: &Json, right: &Json) -> bool {
    comparison.is_same(&kind(), &value(left), &value(right))
}

#[test]
fn null_equals_empty_even_if_that_reorders_a_set() {
    let recorded = json!({"rules": [{"port": 443}, {"blocks": [], "port": 80}]});
    let read = json!({"rules": [{"blocks": [], "note": "", "port": 443}, {"blocks": [], "note": "", "port": 80}], "tags": {}, "on": false});
    assert!(is_same(&terraform(&[]), &recorded, &read));
}

#[test]
fn an_empty_element_or_key_is_a_change() {
    for read in [
        json!({"rules": [{}]}),
        json!({"steps": [{"port": 0}]}),
        json!({"tags": {"a": ""}}),
        json!({"on": true}),
    ] {
        assert!(!is_same(&terraform(&[]), &json!({}), &read), "{read}");
    }
    assert!(!is_same(
        &terraform(&[]),
        &json!({"steps": [{"port": 1}, {"port": 2}]}),
        &json!({"steps": [{"port": 2}, {"port": 1}]})
    ));
}

#[test]
fn json_is_compared_by_structure_except_in_the_values_of_a_map() {
    let (written, formatted) = (
        r#"{"b":[1,2],"a":"\u003c"}"#,
        "{\n  \"a\": \"<\",\n  \"b\": [1, 2]\n}",
    );
    assert!(is_same(
        &terraform(&[]),
        &json!({"policy": written}),
        &json!({"policy": formatted})
    ));
    assert!(!is_same(
        &terraform(&[]),
        &json!({"policy": written}),
        &json!({"policy": r#"{"b":[2,1],"a":"<"}"#})
    ));
    assert!(!is_same(
        &terraform(&[]),
        &json!({"policy": "[9007199254740992]"}),
        &json!({"policy": "[9007199254740993]"})
    ));
    assert!(!is_same(
        &terraform(&[]),
        &json!({"tags": {"file": written}}),
        &json!({"tags": {"file": formatted}})
    ));
}

#[test]
fn a_component_means_what_it_says_apart_from_empty_collections() {
    let component = Comparison {
        has_loose_values: false,
        ..terraform(&[])
    };
    assert!(is_same(
        &component,
        &json!({}),
        &json!({"tags": {}, "rules": []})
    ));
    assert!(!is_same(&component, &json!({}), &json!({"on": false})));
    assert!(!is_same(
        &component,
        &json!({"policy": "[1]"}),
        &json!({"policy": "[ 1 ]"})
    ));
}

#[test]
fn only_the_real_changes_are_left_after_aligning() {
    let recorded =
        json!({"rules": [{"port": 80}, {"port": 443}], "steps": [{"port": 1}], "policy": "[ 1 ]"});
    let rule = |port| json!({"blocks": [], "note": "new", "port": port});
    let read = json!({"rules": [rule(22), rule(80), rule(443)], "steps": [{"blocks": [], "port": 2}], "policy": "[1]", "tags": {}});
    let expected = json!({"rules": [rule(80), rule(443)], "steps": [{"blocks": [], "port": 1}], "policy": "[1]", "tags": {}});
    assert_eq!(
        terraform(&["rules.note"]).aligned(&kind(), &value(&recorded), &value(&read)),
        value(&expected)
    );
}
