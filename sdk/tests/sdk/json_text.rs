//! JSON text ignores formatting, and is a document in a service's JSON.

use pravo_sdk::schema::{Documented, Kind};
use pravo_sdk::testing::Lab;
use pravo_sdk::{Context, Enum, Json, JsonText, Nested, Provider, Resource, Result};
use serde_json::json;

use crate::{assert_fails, value};

/// The service returns the model in its own spelling.
#[derive(Resource)]
#[pravo(name = "dashboard")]
struct Dashboard {
    #[pravo(required)]
    model: JsonText,
}

impl Resource for Dashboard {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        let model = serde_json::from_value(json!(planned.model))?;
        Ok(Self { model })
    }

    fn read(recorded: Self, context: &Context<'_, ()>) -> Result<Option<Self>> {
        Self::create(recorded, context).map(Some)
    }
}

#[test]
fn only_the_meaning_is_a_change() {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Dashboard>()).unwrap();
    let written = value!({"model": "{\n  \"b\": 1.50,\n  \"a\": [null]\n}"});
    assert_eq!(lab.create("dashboard", &written).unwrap(), written);
    assert_eq!(lab.read("dashboard", &written).unwrap(), written);

    for (text, is_same) in [
        (r#"{"a":[null],"b":15e-1}"#, true),
        (r#"{"a":[null],"b":"1.5"}"#, false),
        (r#"{"a":[null],"b":1.50000000000000000001}"#, false),
        (r#"{"a":[null],"b":1.5,"c":null}"#, false),
    ] {
        let plan = lab
            .plan("dashboard", &written, &value!({"model": text}))
            .unwrap();
        assert_eq!(plan.planned == written, is_same, "{text}");
    }
    assert_fails(
        lab.create("dashboard", &value!({"model": "{a: 1}"})),
        "model: Unsuitable value: the value must be JSON (key must be a string at line 1",
    );
}

#[derive(Enum, Debug)]
enum Access {
    Read,
}

#[derive(Nested, Debug)]
struct Grant {
    #[pravo(required)]
    access: Access,
    #[pravo(optional)]
    filters: Option<Vec<JsonText>>,
}

#[test]
fn a_nested_text_is_converted_as_a_document() {
    let grants = json!([{"access": "read", "filters": [{"a": 1}, "b", [2]]}]);
    let decoded = Vec::<Grant>::from_json(&grants).unwrap();
    assert_eq!(
        decoded[0].filters.as_ref().unwrap()[0].as_str(),
        r#"{"a":1}"#
    );
    assert_eq!(decoded.to_json().unwrap(), grants);
}

#[test]
fn unexpected_json_is_not_blamed_on_an_attribute() {
    let mismatch = Vec::<Grant>::from_json(&json!([{"access": "owner"}])).unwrap_err();
    assert!(mismatch.path.steps().is_empty());
    let (place, reason) = mismatch.problem.split_once(": ").unwrap();
    assert!(
        place.starts_with("the provider cannot use [0].access in the JSON"),
        "{place}"
    );
    assert!(place.contains(file!()), "{place}");
    assert_eq!(reason, r#"the value must be one of ["read"], got: "owner""#);
}

#[derive(Nested, Debug)]
struct Group {
    #[pravo(required)]
    name: String,
    #[pravo(optional)]
    members: Vec<String>,
    #[pravo(optional)]
    roles: Option<Vec<String>>,
}

#[test]
fn a_missing_collection_is_empty_but_a_missing_string_is_an_error() {
    assert!(Vec::<String>::from_json(&json!(null)).unwrap().is_empty());
    let groups = Vec::<Group>::from_json(&json!([{"name": "a"}])).unwrap();
    assert_eq!(
        groups.to_json().unwrap(),
        json!([{"name": "a", "members": []}])
    );

    assert!(String::from_json(&json!(null)).is_err());
    assert!(Group::from_json(&json!({"members": []})).is_err());
}

#[test]
fn the_documented_example_is_json() {
    let server = Provider::new("1.0.0").resource::<Dashboard>().serve();
    let docs = server
        .schema()
        .docs(Documented::Type(Kind::Resource, "dashboard"));
    assert_eq!(docs.unwrap()["model"].example.as_deref(), Some(r#""{}""#));
}
