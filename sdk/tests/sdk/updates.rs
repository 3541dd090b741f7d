//! An update starts from the record, and no stand-in is recorded as a value.

use std::collections::{BTreeMap, BTreeSet};

use pravo_sdk::provider::Server;
use pravo_sdk::testing::Lab;
use pravo_sdk::{
    Attr, Context, Diagnostic, DiagnosticExt, Enum, Nested, Provider, Resource, Result, Value,
};
use uuid::Uuid;

use crate::{assert_fails, value};

#[derive(Enum, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Admin,
    Reader,
}

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Member {
    #[pravo(required)]
    name: String,
    #[pravo(required)]
    role: Role,
    #[pravo(computed, sensitive)]
    key: String,
    #[pravo(computed)]
    joined: Attr<i64>,
}

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Robot {
    #[pravo(required, identity)]
    name: String,
    #[pravo(required)]
    task: String,
    #[pravo(issued_once)]
    token: String,
}

/// Its `update` returns the plan, and its `read` returns no tokens.
#[derive(Resource)]
#[pravo(name = "team")]
struct Team {
    #[pravo(optional)]
    note: String,
    #[pravo(optional, computed)]
    size: u32,
    #[pravo(optional, computed)]
    zone: Option<String>,
    #[pravo(computed)]
    revision: Attr<i64>,
    #[pravo(issued_once)]
    secret: String,
    #[pravo(optional)]
    lead: Option<Member>,
    #[pravo(optional)]
    list: Option<Vec<Member>>,
    #[pravo(optional)]
    set: Option<BTreeSet<Member>>,
    #[pravo(optional)]
    map: Option<BTreeMap<String, Member>>,
    #[pravo(optional)]
    robots: Option<Vec<Robot>>,
    #[pravo(optional)]
    robot_set: Option<BTreeSet<Robot>>,
}

impl Resource for Team {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }

    fn read(mut recorded: Self, _: &Context<'_, ()>) -> Result<Option<Self>> {
        recorded.secret.clear();
        if let Some(robots) = &mut recorded.robots {
            robots.reverse();
            robots.iter_mut().for_each(|robot| robot.token.clear());
        }
        Ok(Some(recorded))
    }

    fn update(_: Self, planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        assert!(planned.revision.is_unknown(), "an Attr can still be asked");
        Ok(planned)
    }
}

fn lab() -> Lab {
    Lab::new(Provider::new("1.0.0").resource::<Team>()).unwrap()
}

/// Updates a team whose only attribute is `name`, and returns that attribute.
fn update(name: &'static str, recorded: Value, configured: Value) -> Value {
    let record = Value::object([(name, recorded), ("revision", 1.into())]);
    let config = Value::object([(name, configured), ("note", "edited".into())]);
    let updated = lab().apply("team", &record, &config).unwrap();
    updated.attribute(name).clone()
}

#[test]
fn computed_values_arrive_and_stay() {
    let record = value!({"note": "a", "size": 100, "zone": "north", "revision": 3, "secret": "s"});
    assert_eq!(
        lab()
            .apply("team", &record, &value!({"note": "b"}))
            .unwrap(),
        value!({"note": "b", "size": 100, "zone": "north", "revision": 3, "secret": "s"})
    );
}

#[test]
fn nested_values_stay_with_their_element() {
    let ann = serde_json::json!({"name": "ann", "role": "admin", "key": "k", "joined": 7});
    let configured = serde_json::json!({"name": "ann", "role": "admin"});
    assert_eq!(update("lead", value!(ann), value!(configured)), value!(ann));
    assert_eq!(
        update("set", value!([ann]), value!([configured])),
        value!([ann])
    );
    assert_eq!(
        update("map", value!({"a": ann}), value!({"a": configured})),
        value!({"a": ann})
    );
    assert_eq!(
        update(
            "list",
            value!([ann]),
            value!([{"name": "ann", "role": "reader"}])
        ),
        value!([{"name": "ann", "role": "reader", "key": "k", "joined": 7}])
    );
}

#[test]
fn a_newcomer_with_the_role_of_a_leaver_inherits_nothing() {
    let stays = serde_json::json!({"name": "stays", "role": "reader", "key": "k2", "joined": 2});
    let recorded = value!([{"name": "leaves", "role": "admin", "key": "k1", "joined": 1}, stays]);
    let configured =
        value!([{"name": "joins", "role": "admin"}, {"name": "stays", "role": "reader"}]);
    let expected = value!([{"name": "joins", "role": "admin", "key": "", "joined": null}, stays]);
    for name in ["list", "set"] {
        let mut updated = update(name, recorded.clone(), configured.clone())
            .as_list()
            .unwrap()
            .to_vec();
        updated.sort_by_key(|member| member.attribute("name").clone());
        assert_eq!(Value::List(updated), expected, "{name}");
    }
}

#[test]
fn an_identity_decides_which_element_is_the_same() {
    for name in ["robots", "robot_set"] {
        let recorded = value!([{"name": "a", "task": "build", "token": "t"}]);
        assert_eq!(
            update(
                name,
                recorded.clone(),
                value!([{"name": "a", "task": "test"}])
            ),
            value!([{"name": "a", "task": "test", "token": "t"}])
        );
        assert_eq!(
            update(name, recorded, value!([{"name": "b", "task": "build"}])),
            value!([{"name": "b", "task": "build", "token": ""}])
        );
    }
}

#[test]
fn a_read_keeps_the_secrets_that_were_issued_once() {
    let first = serde_json::json!({"name": "a", "task": "x", "token": "t1"});
    let second = serde_json::json!({"name": "b", "task": "x", "token": "t2"});
    let read = lab()
        .read("team", &value!({"secret": "s", "robots": [first, second]}))
        .unwrap();
    assert_eq!(read.attribute("secret"), &"s".into());
    assert_eq!(read.attribute("robots"), &value!([second, first]));

    let imported = lab().read("team", &value!({"note": "a"})).unwrap();
    assert_eq!(imported.attribute("secret"), &Value::Null);
}

/// Defines a type whose `create` never sets its ID, and fails after `partial` if it is asked to.
macro_rules! forgetful_resource {
    ($name:ident, $id:ty) => {
        #[derive(Resource)]
        #[pravo(name = "job")]
        struct $name {
            #[pravo(optional)]
            fails: bool,
            #[pravo(computed, keep_prior, identity)]
            id: $id,
        }

        impl Resource for $name {
            type Configuration = ();

            fn create(planned: Self, context: &Context<'_, ()>) -> Result<Self> {
                context.partial(&planned);
                if planned.fails {
                    return Err(Diagnostic::error("Refused", "").into());
                }
                Ok(planned)
            }
        }
    };
}

forgetful_resource!(UuidJob, Uuid);
forgetful_resource!(NumberJob, u64);
forgetful_resource!(TextJob, String);

fn id_after_failed_create(server: &Server) -> Value {
    let request = pravo_model::provider::ApplyRequest {
        prior: Value::Null,
        planned: value!({"fails": true, "id": "?"}),
        config: value!({"fails": true}),
        private: Vec::new(),
    };
    let configured = server.configure(&Value::Null).value.unwrap();
    let reply = server.apply(&configured, "job", &request);
    reply.value.unwrap().value.attribute("id").clone()
}

#[test]
fn a_stand_in_is_no_identity() {
    let providers = || {
        [
            Provider::new("1.0.0").resource::<UuidJob>(),
            Provider::new("1.0.0").resource::<NumberJob>(),
            Provider::new("1.0.0").resource::<TextJob>(),
        ]
    };
    for provider in providers() {
        assert_eq!(id_after_failed_create(&provider.serve()), Value::Null);
    }
    for provider in providers() {
        let lab = Lab::new(provider).unwrap();
        assert_fails(lab.create("job", &value!({})), "empty identity");
    }
}
