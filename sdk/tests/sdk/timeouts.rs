//! The user sets time limits in a block that the provider's struct does not have.

use pravo_sdk::testing::Lab;
use pravo_sdk::wait::{Poll, Wait};
use pravo_sdk::{Context, Provider, Resource, Result, Value};

use crate::{assert_fails, value};

/// It remembers the limit of its last change, and its deletion never ends.
#[derive(Resource)]
#[pravo(name = "cluster", timeout = "10m", user_timeouts)]
struct Cluster {
    #[pravo(required)]
    size: i64,
    #[pravo(computed)]
    limit: u64,
}

impl Resource for Cluster {
    type Configuration = ();

    fn create(planned: Self, context: &Context<'_, ()>) -> Result<Self> {
        let limit = context.timeout().as_secs();
        Ok(Self { limit, ..planned })
    }

    fn update(_: Self, planned: Self, context: &Context<'_, ()>) -> Result<Self> {
        Self::create(planned, context)
    }

    fn delete(_: Self, context: &Context<'_, ()>) -> Result<()> {
        Wait::new("the deletion", context.timeout()).until(|| Ok(Poll::Pending("busy".into())))
    }
}

fn lab() -> Lab {
    Lab::new(Provider::new("1.0.0").resource::<Cluster>()).unwrap()
}

#[test]
fn each_operation_gets_its_own_limit() {
    let lab = lab();
    let limits = serde_json::json!({"create": "1h30m", "delete": "3h"});
    let created = lab
        .create("cluster", &value!({"size": 1, "timeouts": limits}))
        .unwrap();
    assert_eq!(
        created,
        value!({"size": 1, "limit": 5400, "timeouts": limits})
    );
    assert_eq!(lab.read("cluster", &created).unwrap(), created);

    let updated = lab.apply(
        "cluster",
        &created,
        &value!({"size": 2, "timeouts": limits}),
    );
    assert_eq!(updated.unwrap().attribute("limit"), &Value::from(600));
    assert_fails(lab.delete("cluster", &created), "Timed out after 3h");
}

#[test]
fn a_new_limit_alone_does_not_reach_the_provider() {
    let lab = lab();
    let created = lab.create("cluster", &value!({"size": 1})).unwrap();
    let config = value!({"size": 1, "timeouts": {"update": "5s"}});
    let expected = value!({"size": 1, "limit": 600, "timeouts": {"update": "5s"}});
    assert_eq!(
        lab.plan("cluster", &created, &config).unwrap().planned,
        expected
    );
    assert_eq!(lab.apply("cluster", &created, &config).unwrap(), expected);
    assert_eq!(
        lab.apply("cluster", &expected, &value!({"size": 1}))
            .unwrap(),
        created
    );
}

#[test]
fn a_wrong_limit_is_refused() {
    for limit in ["10", "0s", "25h", "soon"] {
        let config = value!({"size": 1, "timeouts": {"create": limit}});
        assert_fails(lab().create("cluster", &config), "timeouts.create: Invalid");
    }
}
