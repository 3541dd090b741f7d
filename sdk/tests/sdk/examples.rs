//! The planning examples that the TypeScript SDK runs too, so that a correction reaches both.

use std::collections::BTreeMap;

use pravo_sdk::testing::Lab;
use pravo_sdk::{Attr, Context, Nested, Provider, Resource, Result};

use crate::value;

#[derive(Nested)]
struct Member {
    #[pravo(required)]
    name: Attr<String>,
    #[pravo(optional, default = "reader")]
    role: Attr<String>,
    #[pravo(computed, keep_prior)]
    key: Attr<String>,
}

#[derive(Nested)]
struct Rule {
    #[pravo(optional)]
    port: Option<i64>,
    #[pravo(optional)]
    open: Option<bool>,
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

#[derive(Nested)]
struct Disk {
    #[pravo(required)]
    size: i64,
    #[pravo(computed)]
    serial: Attr<String>,
}

#[derive(Nested)]
struct Volume {
    #[pravo(required)]
    name: String,
    #[pravo(optional, replace)]
    disk: Option<Disk>,
}

#[derive(Resource)]
#[pravo(name = "site")]
struct Site {
    #[pravo(optional, replace, equivalent = |a, b| is_same_host(a.as_deref(), b.as_deref()))]
    host: Option<String>,
    #[pravo(optional)]
    note: Option<String>,
    #[pravo(optional, write_only)]
    password: Option<String>,
    #[pravo(optional, replace)]
    disk: Option<Disk>,
    #[pravo(optional)]
    members: Option<Vec<Member>>,
    #[pravo(optional)]
    seats: Option<BTreeMap<String, Member>>,
    #[pravo(optional)]
    rules: Option<Vec<Rule>>,
    #[pravo(optional)]
    volumes: Option<Vec<Volume>>,
}

fn is_same_host(one: Option<&str>, other: Option<&str>) -> bool {
    one.map(str::to_lowercase) == other.map(str::to_lowercase)
}

impl Resource for Site {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

#[test]
fn the_shared_examples_are_planned() {
    let examples: Vec<serde_json::Value> =
        serde_json::from_str(include_str!("../../typescript/tests/planning.json")).unwrap();
    let lab = Lab::new(Provider::new("1.0.0").resource::<Site>()).unwrap();
    for example in examples {
        let [prior, config, planned] =
            ["prior", "config", "planned"].map(|key| value!(example[key]));
        let (plan, name) = (lab.plan("site", &prior, &config).unwrap(), &example["name"]);
        assert_eq!(plan.planned, planned, "{name}");
        assert_eq!(
            example["replaces"],
            !plan.requires_replace.is_empty(),
            "{name}"
        );
    }
}
