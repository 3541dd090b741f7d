//! Values that their Rust types cannot hold as they are configured, and kept values in lists.

use pravo_sdk::serde_json::{self, json};
use pravo_sdk::testing::Lab;
use pravo_sdk::{Attr, Context, Enum, Json, Nested, Provider, Resource, Result, Value};

#[derive(Enum)]
enum Visibility {
    Public,
    Private,
}

#[derive(Nested)]
struct Member {
    #[pravo(required)]
    name: String,
    #[pravo(optional)]
    admin: bool,
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

#[derive(Resource)]
#[pravo(name = "team")]
struct Team {
    #[pravo(optional, default = Visibility::Public)]
    visibility: Visibility,
    #[pravo(optional)]
    share: f64,
    #[pravo(optional)]
    members: Vec<Member>,
}

impl Resource for Team {
    type Configuration = ();

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        for member in &mut planned.members {
            member.id = member.name.clone().into();
        }
        Ok(planned)
    }
}

fn lab() -> Result<Lab> {
    Lab::new(Provider::new("1.0.0").resource::<Team>())
}

#[test]
fn a_float_keeps_its_digits_and_an_enum_gets_its_default() -> Result<()> {
    let third = serde_json::from_str(r#"{"share": 0.3333333333333333333333333333333333}"#)?;
    let third = Value::from_json(&third)?;
    let made = lab()?.create("team", &third)?;
    assert_eq!(made.attribute("share"), third.attribute("share"));
    assert_eq!(made.attribute("visibility").as_str(), Some("public"));
    let inexact = Value::object([("share", Value::integer((1 << 53) + 1))]);
    crate::assert_fails(lab()?.create("team", &inexact), "too large");
    Ok(())
}

#[test]
fn a_shared_option_does_not_pass_on_an_id() -> Result<()> {
    let config =
        |name: &str| Value::from_json(&json!({"members": [{"name": name, "admin": true}]}));
    let lab = lab()?;
    let made = lab.create("team", &config("alice")?)?;
    assert!(
        !lab.plan("team", &made, &config("carol")?)?
            .planned
            .is_wholly_known()
    );
    Ok(())
}
