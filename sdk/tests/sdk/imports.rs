//! Imported objects get the schema's defaults, and `import_id` replaces the usual `import`.

use pravo_sdk::testing::Lab;
use pravo_sdk::{Context, Enum, Nested, Provider, Resource, Result};

use crate::{assert_fails, value};

#[derive(Enum, Default)]
enum Engine {
    #[default]
    Small,
    Large,
}

#[derive(Nested, Default)]
struct Backup {
    #[pravo(optional, default = 7)]
    days: u32,
}

#[derive(Resource, Default)]
#[pravo(name = "database")]
struct Database {
    #[pravo(optional, replace, default = "standard")]
    template: String,
    #[pravo(optional, default = true)]
    durable: bool,
    #[pravo(optional, default = Engine::Large)]
    engine: Engine,
    #[pravo(optional, default = true)]
    public: Option<bool>,
    #[pravo(required)]
    backup: Backup,
    #[pravo(optional, default = 5, identity)]
    shard: u32,
}

impl Resource for Database {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }

    fn import(id: &str, _: &Context<'_, ()>) -> Result<Self> {
        Ok(Self {
            shard: id.parse()?,
            public: Some(false),
            ..Self::default()
        })
    }
}

#[derive(Resource)]
#[pravo(name = "rule", import_id = "rules/{port}:{name}")]
struct Rule {
    #[pravo(required, replace, identity)]
    port: u16,
    #[pravo(required, replace, identity)]
    name: String,
    #[pravo(required)]
    engine: Engine,
    #[pravo(optional, default = "tcp")]
    protocol: String,
    #[pravo(issued_once)]
    secret: Option<String>,
}

impl Resource for Rule {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

fn lab() -> Lab {
    Lab::new(
        Provider::new("1.0.0")
            .resource::<Database>()
            .resource::<Rule>(),
    )
    .unwrap()
}

#[test]
fn empty_fields_get_their_defaults() {
    assert_eq!(
        lab().import("database", "0").unwrap(),
        value!({
            "template": "standard", "durable": true, "engine": "large", "backup": {"days": 7},
            "public": false, "shard": 0,
        })
    );
}

#[test]
fn the_form_of_an_id_names_its_attributes() {
    assert_eq!(
        lab().import("rule", "rules/22:ssh:old").unwrap(),
        value!({"port": 22, "name": "ssh:old", "engine": "small", "protocol": "tcp"})
    );
    for id in [
        "22:ssh",
        "rules/22",
        "rules/22:",
        "rules/ssh:22",
        "rules/70000:a",
    ] {
        assert_fails(lab().import("rule", id), "has the form rules/{port}:{name}");
    }
}
