//! The choices and ranges of types and checks reach the schema.

use pravo_sdk::schema::{Documented, Kind};
use pravo_sdk::validators::{among, at_least, at_most, between, each, one_of, titled};
use pravo_sdk::{Context, Enum, Problem, Provider, Resource, Result};

const PROTOCOLS: &[&str] = &["tcp", "udp"];

#[derive(Enum)]
enum Tier {
    Free,
    Paid,
}

fn either(
    one: impl Fn(&i64) -> std::result::Result<(), Problem>,
    other: impl Fn(&i64) -> std::result::Result<(), Problem>,
) -> impl Fn(&i64) -> std::result::Result<(), Problem> {
    move |value| one(value).or_else(|_| other(value))
}

#[derive(Resource)]
#[pravo(name = "service")]
struct Service {
    #[pravo(required)]
    tier: Tier,
    #[pravo(optional, validate = each(one_of(PROTOCOLS)))]
    protocols: Vec<String>,
    #[pravo(optional, validate = titled("Wrong size", among([2048, 4096])))]
    bits: Option<i64>,
    #[pravo(required, validate = at_least(1024))]
    port: u16,
    #[pravo(required)]
    offset: i8,
    #[pravo(required, validate = at_least(0.5), validate = at_most(2.0))]
    weight: f64,
    #[pravo(required, validate = either(between(1, 2), between(8, 9)))]
    combined: i64,
    #[pravo(required, validate = between("1".to_owned(), "5".to_owned()))]
    text: String,
}

impl Resource for Service {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

#[test]
fn only_what_is_certain_is_declared() {
    let server = Provider::new("1.0.0").resource::<Service>().serve();
    let schema = server.schema();
    let docs = schema
        .docs(Documented::Type(Kind::Resource, "service"))
        .unwrap();
    for (name, expected) in [
        ("tier", Some(r#""free" or "paid""#)),
        ("protocols", Some(r#""tcp" or "udp""#)),
        ("bits", Some("2048 or 4096")),
        ("port", Some("from 1024 to 65535")),
        ("offset", Some("from -128 to 127")),
        ("weight", Some("from 0.5 to 2")),
        ("combined", None),
        ("text", None),
    ] {
        let kind = schema.resources["service"].block.attributes[name].value_type();
        let described = docs
            .get(name)
            .and_then(|docs| docs.allowed(&kind).describe());
        assert_eq!(described.as_deref(), expected, "{name}");
    }
}
