//! Integers, hash maps, newtypes, timestamps, URLs and UUIDs as attributes.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt::Debug;

use chrono::{DateTime, FixedOffset, Utc};
use pravo_sdk::provider::Kind;
use pravo_sdk::testing::Lab;
use pravo_sdk::validators::{Problem, at_least, length};
use pravo_sdk::{
    Attr, AttributeValue, Configuration, Context, DataSource, Json, Nested, Newtype, Provider,
    Resource, Result, Value,
};
use url::Url;
use uuid::Uuid;

use crate::{assert_fails, value};

const ID: &str = "67e55044-10b1-426f-9247-bb680e5fe0c8";

fn number(text: &str) -> Value {
    Value::Number(text.parse().unwrap())
}

#[track_caller]
fn assert_range<T: AttributeValue + Debug>(least: &str, largest: &str, outside: [&str; 2]) {
    for inside in [least, largest, "0", "1e2", "7.0"] {
        let value = number(inside);
        assert_eq!(T::from_value(&value).unwrap().to_value(), value);
    }
    for wrong in outside.into_iter().chain(["0.5", "1e400"]) {
        let problem = T::from_value(&number(wrong)).unwrap_err().problem;
        let expected = format!("the value must be an integer between {least} and {largest}, got: ");
        assert!(problem.starts_with(&expected), "{problem}");
    }
    assert!(T::from_value(&Value::Unknown).unwrap_err().unknown);
    assert!(!T::from_value(&"1".into()).unwrap_err().unknown);
}

#[test]
fn each_integer_type_accepts_exactly_its_range() {
    assert_range::<u8>("0", "255", ["-1", "256"]);
    assert_range::<i8>("-128", "127", ["-129", "128"]);
    assert_range::<u16>("0", "65535", ["-1", "65536"]);
    assert_range::<i16>("-32768", "32767", ["-32769", "32768"]);
    assert_range::<u32>("0", "4294967295", ["-1", "4294967296"]);
    assert_range::<usize>("0", "4294967295", ["-1", "4294967296"]);
    assert_range::<i32>("-2147483648", "2147483647", ["-2147483649", "2147483648"]);
    assert_range::<isize>("-2147483648", "2147483647", ["-2147483649", "2147483648"]);
    assert_range::<u64>("0", &u64::MAX.to_string(), ["-1", "18446744073709551616"]);
    assert_range::<u128>("0", &u128::MAX.to_string(), ["-1", "3.5e38"]);
    let least = i128::MIN.to_string();
    let largest = i128::MAX.to_string();
    assert_range::<i128>(&least, &largest, ["-1.8e38", "1.8e38"]);
}

#[derive(Newtype)]
struct Port(u16);

fn unprivileged(port: &Port) -> std::result::Result<(), Problem> {
    at_least(1024)(&port.0)
}

#[derive(Nested)]
struct Backend {
    #[pravo(required)]
    weight: u8,
}

#[derive(Resource)]
#[pravo(name = "listener")]
struct Listener {
    #[pravo(optional)]
    address: String,
    #[pravo(optional, default = Port(8080), validate = unprivileged)]
    port: Port,
    #[pravo(optional, default = 60 * 60, validate = at_least(1))]
    timeout: u32,
    #[pravo(optional, default = 3)]
    retries: Option<u8>,
    #[pravo(optional, validate = at_least(0.5))]
    ratio: f64,
    #[pravo(optional)]
    other_ports: Attr<Vec<u16>>,
    #[pravo(optional, validate = length(..=30))]
    backends: HashMap<String, Backend>,
    #[pravo(optional)]
    zones: HashSet<String>,
}

impl Resource for Listener {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

fn listener_errors(config: &Value) -> Vec<String> {
    let server = Provider::new("1.0.0").resource::<Listener>().serve();
    let diagnostics = server.validate(Kind::Managed, "listener", config);
    diagnostics
        .iter()
        .map(|diagnostic| format!("{}: {}", diagnostic.path, diagnostic.detail))
        .collect()
}

#[test]
fn validate_reports_each_value_out_of_range_once_even_beside_unknown_values() {
    let config = value!({
        "address": "?",
        "port": 65536,
        "timeout": -1,
        "other_ports": ["?", 70000],
        "backends": {"a": {"weight": 256}},
    });
    assert_eq!(
        listener_errors(&config),
        [
            "port: the value must be an integer between 0 and 65535, got: 65536.",
            "timeout: the value must be an integer between 0 and 4294967295, got: -1.",
            "other_ports[1]: the value must be an integer between 0 and 65535, got: 70000.",
            "backends.a.weight: the value must be an integer between 0 and 255, got: 256.",
        ]
    );
}

#[test]
fn validators_work_on_integers_floats_and_newtypes() {
    assert_eq!(
        listener_errors(&value!({"port": 80, "timeout": 0, "ratio": 0.25})),
        [
            "port: The value must be at least 1024, got: 80.",
            "timeout: The value must be at least 1, got: 0.",
            "ratio: The value must be at least 0.5, got: 0.25.",
        ]
    );
}

#[test]
fn defaults_have_the_type_of_their_field() -> Result<()> {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Listener>())?;
    let made = lab.create("listener", &value!({}))?;
    let defaults = ["port", "timeout", "retries"].map(|name| made.attribute(name).clone());
    assert_eq!(defaults, [8080, 3600, 3].map(Value::from));
    Ok(())
}

#[test]
fn hash_maps_and_sets_give_the_same_value_in_any_order() {
    let names: Vec<String> = (0..50).map(|index| format!("n{index:02}")).collect();
    let set: HashSet<String> = names.iter().cloned().collect();
    assert_eq!(set.to_value(), names.to_value());

    let map: HashMap<String, u8> = names.iter().cloned().zip(0..).collect();
    let value = map.to_value();
    let keys = value.as_map().unwrap().keys().map(ToString::to_string);
    assert_eq!(keys.collect::<Vec<_>>(), names);
    assert_eq!(HashMap::from_value(&value), Ok(map));
}

#[derive(Newtype, PartialEq, Eq, PartialOrd, Ord)]
struct Mirror {
    url: Url,
}

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Delivery {
    #[pravo(required)]
    to: Url,
    #[pravo(computed, keep_prior)]
    number: u32,
}

#[derive(Resource)]
#[pravo(name = "hook")]
struct Hook {
    #[pravo(optional, default = "https://Example.com", replace)]
    url: Url,
    #[pravo(optional)]
    owner: Option<Uuid>,
    #[pravo(optional)]
    starts: Option<DateTime<Utc>>,
    #[pravo(optional)]
    ends: Attr<DateTime<FixedOffset>>,
    #[pravo(optional)]
    pauses: Vec<time::OffsetDateTime>,
    #[pravo(optional)]
    deadlines: HashMap<String, jiff::Timestamp>,
    #[pravo(optional)]
    mirrors: BTreeSet<Mirror>,
    #[pravo(optional)]
    deliveries: BTreeSet<Delivery>,
    #[pravo(computed, keep_prior, identity)]
    id: Uuid,
}

impl Hook {
    /// What a service that keeps its times in UTC would return.
    fn stored_by_service(mut self) -> Self {
        if let Attr::Known(ends) = &mut self.ends {
            *ends = ends.to_utc().fixed_offset();
        }
        for pause in &mut self.pauses {
            *pause = pause.to_offset(time::UtcOffset::UTC);
        }
        let numbered = |delivery| Delivery {
            number: 7,
            ..delivery
        };
        self.deliveries = self.deliveries.into_iter().map(numbered).collect();
        self.id = ID.parse().unwrap();
        self
    }
}

impl Resource for Hook {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned.stored_by_service())
    }

    fn read(recorded: Self, _: &Context<'_, ()>) -> Result<Option<Self>> {
        Ok(Some(recorded.stored_by_service()))
    }
}

fn unusual_spellings() -> Value {
    value!({
        "url": "HTTPS://Example.com:443",
        "owner": ID.to_uppercase(),
        "starts": "2030-01-01T02:00:00.000+02:00",
        "ends": "2030-01-02T02:00:00+02:00",
        "pauses": ["2030-01-03T02:00:00+02:00", "2030-01-03T00:00:00.0Z"],
        "deadlines": {"a": "2030-01-04T02:00:00+02:00"},
        "mirrors": ["https://B.example", "https://a.example", "https://a.example/"],
        "deliveries": [{"to": "https://B.example"}, {"to": "https://a.example"}],
    })
}

#[test]
fn a_value_that_is_only_respelled_is_no_change() -> Result<()> {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Hook>())?;
    let config = unusual_spellings();
    assert!(
        lab.plan("hook", &Value::Null, &config)?
            .planned
            .attribute("id")
            .is_unknown()
    );

    let made = lab.create("hook", &config)?;
    for name in [
        "url",
        "owner",
        "starts",
        "ends",
        "pauses",
        "deadlines",
        "mirrors",
    ] {
        assert_eq!(made.attribute(name), config.attribute(name));
    }
    assert_eq!(made.attribute("id"), &ID.into());
    assert_eq!(lab.read("hook", &made)?, made);
    assert_eq!(lab.plan("hook", &made, &config)?.planned, made);

    let usual_spellings = value!({
        "owner": ID,
        "starts": "2030-01-01T00:00:00Z",
        "ends": "2030-01-02T00:00:00Z",
        "pauses": ["2030-01-03T00:00:00Z", "2030-01-03T00:00:00Z"],
        "deadlines": {"a": "2030-01-04T00:00:00Z"},
        "mirrors": ["https://a.example/", "https://b.example/"],
        "deliveries": [{"to": "https://a.example/"}, {"to": "https://b.example/"}],
    });
    let plan = lab.plan("hook", &made, &usual_spellings)?;
    assert_eq!(plan.planned, made);
    assert_eq!(plan.requires_replace, []);
    Ok(())
}

#[test]
fn another_value_is_a_change_and_keeps_its_spelling() -> Result<()> {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Hook>())?;
    let made = lab.create("hook", &value!({"starts": "2030-01-01T00:00:00Z"}))?;
    let config = value!({"url": "https://Example.com/A", "starts": "2030-01-01T00:00:00+01:00"});
    let plan = lab.plan("hook", &made, &config)?;
    for name in ["url", "starts"] {
        assert_eq!(plan.planned.attribute(name), config.attribute(name));
    }
    assert_eq!(plan.requires_replace.len(), 1);
    Ok(())
}

#[test]
fn a_string_that_cannot_be_parsed_is_an_error_at_its_attribute() -> Result<()> {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Hook>())?;
    let config = value!({"url": "example.com", "owner": "me", "pauses": ["2030-01-01"]});
    for expected in [
        "url: Unsuitable value: the value must be a URL",
        "owner: Unsuitable value: the value must be a UUID",
        "pauses[0]: Unsuitable value: the value must be a timestamp",
    ] {
        assert_fails(lab.create("hook", &config), expected);
    }
    Ok(())
}

#[derive(Resource)]
#[pravo(name = "member")]
struct Member {
    #[pravo(required, replace, identity)]
    user: Uuid,
}

impl Resource for Member {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

#[test]
fn a_configured_identity_has_only_one_spelling() -> Result<()> {
    let lab = Lab::new(Provider::new("1.0.0").resource::<Member>())?;
    lab.create("member", &value!({"user": ID}))?;
    assert_fails(
        lab.create("member", &value!({"user": ID.to_uppercase()})),
        &format!("must be written as \"{ID}\""),
    );
    Ok(())
}

#[derive(Configuration)]
struct Settings {
    #[pravo(optional, default = "https://api.example")]
    endpoint: Url,
    #[pravo(optional)]
    port: Option<u16>,
}

#[derive(DataSource)]
#[pravo(name = "link")]
struct Link {
    #[pravo(required)]
    target: Url,
    #[pravo(computed)]
    endpoint: Url,
}

impl DataSource for Link {
    type Configuration = Settings;

    fn read(config: Self, context: &Context<'_, Settings>) -> Result<Self> {
        Ok(Self {
            endpoint: context.configuration.endpoint.clone(),
            ..config
        })
    }
}

#[test]
fn data_sources_and_settings_take_the_same_types() -> Result<()> {
    let provider = || Provider::configured("1.0.0", Ok).data_source::<Link>();
    let link = Lab::new(provider())?.read_data("link", &value!({"target": "https://A.example"}))?;
    assert_eq!(
        link.to_json()?,
        serde_json::json!({"target": "https://A.example", "endpoint": "https://api.example/"})
    );

    let errors = provider().serve().validate_provider(&value!({"port": -1}));
    assert_eq!(errors.len(), 1);
    assert_eq!(errors[0].path.to_string(), "port");
    Ok(())
}
