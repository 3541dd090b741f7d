//! Options at every depth, unknowns in collections, and bare types.

use std::collections::{BTreeMap, BTreeSet};

use pravo_sdk::testing::Lab;
use pravo_sdk::validators::{among, between, each, length, matches, one_of};
use pravo_sdk::{Attr, Context, Nested, Plan, Provider, Resource, Result, Value};

use crate::{assert_fails, value};

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Rule {
    #[pravo(required, replace, validate = between(1, 65_535))]
    port: i64,
    #[pravo(optional, default = "tcp")]
    protocol: Attr<String>,
    #[pravo(optional, write_only)]
    secret: Option<String>,
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Rule {
    fn made(self) -> Self {
        let id = self.id.known().cloned().unwrap_or_else(|| {
            format!(
                "{}{}",
                self.port,
                self.secret.as_deref().unwrap_or_default()
            )
        });
        Self {
            id: id.into(),
            ..self
        }
    }
}

#[derive(Resource)]
#[pravo(name = "wall")]
struct Wall {
    #[pravo(optional)]
    single: Option<Rule>,
    #[pravo(optional)]
    list: Option<Vec<Rule>>,
    #[pravo(optional)]
    set: Option<BTreeSet<Rule>>,
    #[pravo(optional)]
    map: Option<BTreeMap<String, Rule>>,
}

impl Resource for Wall {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(Self {
            single: planned.single.map(Rule::made),
            list: planned
                .list
                .map(|rules| rules.into_iter().map(Rule::made).collect()),
            set: planned
                .set
                .map(|rules| rules.into_iter().map(Rule::made).collect()),
            map: planned.map.map(|rules| {
                rules
                    .into_iter()
                    .map(|(key, rule)| (key, rule.made()))
                    .collect()
            }),
        })
    }
}

#[derive(Resource)]
#[pravo(name = "bare")]
struct Bare {
    #[pravo(optional, validate = matches("^[a-z]*$"), validate = length(..=3))]
    name: String,
    #[pravo(optional, default = 2, validate = among([2_i64, 4]))]
    size: i64,
    #[pravo(optional, validate = each(one_of(&["a", "b"])))]
    whole: Attr<BTreeSet<String>>,
    #[pravo(optional)]
    parts: Attr<BTreeSet<Attr<String>>>,
    #[pravo(optional)]
    plain: Option<BTreeSet<String>>,
    #[pravo(computed)]
    double: Attr<i64>,
    #[pravo(computed)]
    id: String,
}

impl Resource for Bare {
    type Configuration = ();

    fn plan(plan: &mut Plan<Self>) {
        plan.planned.double = (plan.planned.size * 2).into();
    }

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(Self {
            id: "made".to_owned(),
            ..planned
        })
    }
}

#[derive(Resource)]
#[pravo(name = "disk", plan_reads(size))]
struct Disk {
    #[pravo(required)]
    size: i64,
    #[pravo(required, replace)]
    zone: String,
    #[pravo(optional)]
    tags: Option<BTreeSet<String>>,
    #[pravo(computed)]
    seen: Attr<String>,
}

impl Resource for Disk {
    type Configuration = ();

    fn validate_with(config: &Self, _: &Context<'_, ()>) -> Result<()> {
        assert_eq!(config.zone, "north");
        Ok(())
    }

    fn plan(plan: &mut Plan<Self>) {
        let Self {
            size, zone, tags, ..
        } = &plan.config;
        plan.planned.seen = format!("{size} [{zone}] {tags:?}").into();
    }

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

fn lab() -> Lab {
    Lab::new(
        Provider::new("1.0.0")
            .resource::<Wall>()
            .resource::<Bare>()
            .resource::<Disk>(),
    )
    .unwrap()
}

#[test]
fn marks_work_in_every_nesting() -> Result<()> {
    let lab = lab();
    for (name, replaced) in [
        ("single", "single.port"),
        ("list", "list[0].port"),
        ("set", "set"),
        ("map", "map.a.port"),
    ] {
        let wall = |rule| match name {
            "single" => Value::object([(name, rule)]),
            "map" => Value::object([(name, Value::object([("a", rule)]))]),
            _ => Value::object([(name, Value::List(vec![rule]))]),
        };
        let config = wall(value!({"port": 80, "secret": "s"}));
        assert_fails(
            lab.create("wall", &wall(value!({"port": 0}))),
            ".port: Invalid Attribute Value",
        );
        assert_eq!(
            lab.plan("wall", &Value::Null, &config)?.planned,
            wall(value!({"port": 80, "protocol": "tcp", "id": "?"}))
        );
        let made = lab.create("wall", &config)?;
        assert_eq!(
            made,
            wall(value!({"port": 80, "protocol": "tcp", "id": "80s"}))
        );
        assert_eq!(lab.plan("wall", &made, &config)?.planned, made);
        assert_eq!(
            lab.plan(
                "wall",
                &made,
                &wall(value!({"port": 80, "protocol": "udp"}))
            )?
            .requires_replace,
            []
        );
        assert_eq!(
            lab.plan("wall", &made, &wall(value!({"port": 81})))?
                .requires_replace[0]
                .to_string(),
            replaced
        );
        assert_eq!(
            lab.plan("wall", &made, &value!({}))?.requires_replace.len(),
            1
        );
    }
    Ok(())
}

#[test]
fn elements_of_a_set_keep_what_belongs_to_them() -> Result<()> {
    let lab = lab();
    let made = lab.create("wall", &value!({"set": [{"port": 1, "secret": "z"}, {"port": 1, "protocol": "udp", "secret": "a"}]}))?;
    assert_eq!(
        made,
        value!({"set": [{"port": 1, "protocol": "udp", "id": "1a"}, {"port": 1, "protocol": "tcp", "id": "1z"}]})
    );
    let planned = lab
        .plan(
            "wall",
            &made,
            &value!({"set": [{"port": 1}, {"port": 1, "protocol": "sctp"}]}),
        )?
        .planned;
    assert_eq!(
        planned,
        value!({"set": [{"port": 1, "protocol": "sctp", "id": "?"}, {"port": 1, "protocol": "tcp", "id": "1z"}]})
    );
    Ok(())
}

#[test]
fn unknown_elements_do_not_keep_the_hook_from_running() -> Result<()> {
    let planned = lab()
        .plan(
            "bare",
            &Value::Null,
            &value!({"whole": ["?", "a"], "parts": ["?", "?", "a"]}),
        )?
        .planned;
    assert_eq!(
        planned,
        value!({"whole": ["?", "a"], "parts": ["?", "?", "a"], "name": "", "size": 2, "double": 4, "id": "?"})
    );
    Ok(())
}

#[test]
fn a_hook_that_cannot_run_is_reported() -> Result<()> {
    let lab = lab();
    assert!(
        lab.plan("bare", &Value::Null, &value!({"plain": ["?"]}))?
            .planned
            .attribute("double")
            .is_unknown()
    );
    assert!(
        lab.warnings()[0]
            .detail
            .contains("declaring plain as an Attr")
    );
    Ok(())
}

#[test]
fn bare_types_can_be_optional_computed_and_validated() -> Result<()> {
    let lab = lab();
    assert_eq!(
        lab.create("bare", &value!({}))?,
        value!({"name": "", "size": 2, "double": 4, "id": "made"})
    );
    assert_fails(lab.create("bare", &value!({"name": "A"})), "must match");
    assert_fails(
        lab.create("bare", &value!({"name": "abcd"})),
        "at most 3, got: 4",
    );
    assert_fails(lab.create("bare", &value!({"size": 3})), "one of [2, 4]");
    assert_fails(
        lab.create("bare", &value!({"whole": ["a", "c"]})),
        "got: \"c\"",
    );
    Ok(())
}

#[test]
fn a_hook_depends_only_on_what_it_reads() -> Result<()> {
    let lab = lab();
    let made = lab.create("disk", &value!({"size": 1, "zone": "north", "tags": ["a"]}))?;
    assert_eq!(
        made,
        value!({"size": 1, "zone": "north", "tags": ["a"], "seen": "1 [] None"})
    );
    let plan = lab.plan(
        "disk",
        &made,
        &value!({"size": 2, "zone": "?", "tags": ["?", "a"]}),
    )?;
    assert_eq!(
        plan.planned,
        value!({"size": 2, "zone": "?", "tags": ["?", "a"], "seen": "2 [] None"})
    );
    assert_eq!(plan.requires_replace[0].to_string(), "zone");
    assert!(
        lab.plan("disk", &made, &value!({"size": "?", "zone": "north"}))?
            .planned
            .attribute("seen")
            .is_unknown()
    );
    assert_eq!(lab.warnings(), []);
    Ok(())
}

#[test]
fn attributes_that_are_gone_are_dropped_at_every_depth() -> Result<()> {
    let stored = |rule: serde_json::Value| {
        lab().upgrade(
            "wall",
            0,
            &serde_json::json!({"list": [rule], "map": {"a": rule}}),
        )
    };
    assert_eq!(
        stored(serde_json::json!({"port": 1, "old": 2}))?,
        stored(serde_json::json!({"port": 1}))?
    );
    Ok(())
}
