//! What the SDK does for an author who has not thought of it.

use std::collections::BTreeSet;

use pravo_sdk::testing::Lab;
use pravo_sdk::{Attr, Context, Nested, Provider, Resource, Result, Value};

use crate::{assert_fails, value};

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Disk {
    #[pravo(required, replace)]
    kind: String,
    #[pravo(required, replace)]
    size: i64,
}

#[derive(Nested)]
struct Rule {
    #[pravo(required)]
    port: i64,
    #[pravo(optional)]
    note: Option<String>,
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

#[derive(Nested)]
struct Image {
    #[pravo(required)]
    name: String,
    #[pravo(computed)]
    digest: Attr<String>,
}

#[derive(Resource)]
#[pravo(name = "server")]
struct Server {
    #[pravo(optional)]
    note: Option<String>,
    #[pravo(optional, computed, replace)]
    zone: Attr<String>,
    #[pravo(optional, replace)]
    image: Option<Image>,
    #[pravo(optional)]
    disks: Option<BTreeSet<Disk>>,
    #[pravo(optional)]
    rules: Option<Vec<Rule>>,
}

impl Resource for Server {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

fn lab() -> Result<Lab> {
    Lab::with_needs(
        Provider::new("1.0.0").resource::<Server>(),
        &Value::Null,
        r#"{"net": ["api.example.com"]}"#,
    )
}

#[test]
fn a_computed_value_does_not_replace_the_object_because_of_another() -> Result<()> {
    let prior = value!({"note": "a", "zone": "z", "image": {"name": "i", "digest": "d"}});
    for (config, forcing) in [
        (value!({"note": "b", "image": {"name": "i"}}), 0),
        (value!({"zone": "y", "image": {"name": "j"}}), 2),
    ] {
        assert_eq!(
            lab()?
                .plan("server", &prior, &config)?
                .requires_replace
                .len(),
            forcing
        );
    }
    Ok(())
}

#[test]
fn values_that_are_exchanged_within_a_set_force_a_replacement() -> Result<()> {
    let disks =
        |a: i64, b: i64| value!({"disks": [{"kind": "a", "size": a}, {"kind": "b", "size": b}]});
    assert_eq!(
        lab()?
            .plan("server", &disks(1, 2), &disks(2, 1))?
            .requires_replace
            .len(),
        1
    );
    Ok(())
}

#[test]
fn a_kept_value_follows_its_element() -> Result<()> {
    let prior =
        value!({"rules": [{"port": 22, "id": "a"}, {"port": 80, "note": "web", "id": "b"}]});
    for (rules, ids) in [
        (value!([{"port": 80, "note": "web"}]), value!(["b"])),
        (
            value!([{"port": 1}, {"port": 80}, {"port": 22}]),
            value!(["?", "b", "a"]),
        ),
        (
            value!([{"port": 8080, "note": "web"}, {"port": 23}]),
            value!(["?", "?"]),
        ),
        (value!([{"port": 22}, {"port": 22}]), value!(["a", "?"])),
    ] {
        let planned = lab()?
            .plan("server", &prior, &Value::object([("rules", rules)]))?
            .planned;
        let rules = planned.attribute("rules").as_list().unwrap().iter();
        assert_eq!(
            Value::List(rules.map(|rule| rule.attribute("id").clone()).collect()),
            ids
        );
    }
    Ok(())
}

#[test]
fn a_missing_method_fails_for_an_object_in_a_service() -> Result<()> {
    let prior = value!({"note": "a"});
    assert_fails(
        lab()?.apply("server", &prior, &value!({"note": "b"})),
        "has no update",
    );
    assert_fails(lab()?.delete("server", &prior), "has no delete");
    Ok(())
}
