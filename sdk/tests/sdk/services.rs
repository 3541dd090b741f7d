//! Requests, waits, bulk calls and private data.

use std::time::Duration;

use pravo_sdk::http::{self, ErrorCode, Request, Response};
use pravo_sdk::testing::{Lab, Script, with_interrupt, with_server};
use pravo_sdk::wait::{Poll, Wait};
use pravo_sdk::{
    Context, Diagnostic, DiagnosticExt, Json, Plan, Provider, Resource, Result, Value,
};

use crate::{assert_fails, value};

#[derive(Resource)]
#[pravo(name = "item", bulk, plans_delete, timeout = "1h")]
struct Item {
    #[pravo(required)]
    name: String,
}

fn note(context: &Context<'_, ()>, step: &str) {
    context.set_private([&context.private(), step.as_bytes()].concat());
}

impl Resource for Item {
    type Configuration = ();

    fn validate_with(_: &Self, context: &Context<'_, ()>) -> Result<()> {
        note(context, "validate ");
        Ok(())
    }

    fn plan_with(_: &mut Plan<Self>, context: &Context<'_, ()>) -> Result<()> {
        note(context, "plan ");
        Ok(())
    }

    fn plan_delete(recorded: &Self, _: &Context<'_, ()>) -> Result<()> {
        Err(Diagnostic::error("In use", &recorded.name).into())
    }

    fn create(planned: Self, context: &Context<'_, ()>) -> Result<Self> {
        note(context, "create ");
        let state = if planned.name == "stuck" {
            Poll::Pending("starting".to_owned())
        } else {
            Poll::Ready(())
        };
        Wait::new("the item", Duration::from_secs(1800)).until(|| Ok(state.clone()))?;
        Ok(planned)
    }

    fn read_all(recorded: Vec<(Self, &Context<'_, ()>)>) -> Vec<Result<Option<Self>>> {
        let responses = http::send_all(
            recorded
                .iter()
                .map(|(item, _)| Request::get("https://a.example/").query("name", &item.name))
                .collect(),
        );
        recorded
            .iter()
            .for_each(|(_, context)| note(context, "read"));
        recorded
            .into_iter()
            .zip(responses)
            .map(|((item, _), response)| Ok(response?.is_success().then_some(item)))
            .collect()
    }
}

fn lab() -> Lab {
    Lab::new(Provider::new("1.0.0").resource::<Item>()).unwrap()
}

#[test]
fn each_object_of_a_bulk_read_has_its_own_result_and_private_data() -> Result<()> {
    let lab = lab();
    let made = lab.create("item", &value!({"name": "a&b"}))?;
    let script = Script::new()
        .answer("GET /?name=a%26b", Response::new(200))
        .fail("GET /?name=c", ErrorCode::Lost)
        .answer("GET /?name=d", Response::new(404));
    let results = script.run(|| {
        lab.read_all(
            "item",
            &[
                value!({}),
                made.clone(),
                value!({"name": "c"}),
                value!({"name": "d"}),
            ],
        )
    })?;
    assert_eq!(
        results.into_iter().map(Result::ok).collect::<Vec<_>>(),
        [None, Some(made.clone()), None, Some(Value::Null)]
    );
    assert_eq!(lab.private("item", &made), b"validate plan create read");
    assert_fails(lab.delete("item", &made), "In use: a&b");
    Ok(())
}

#[test]
fn a_wait_ends_with_its_last_state() {
    let lab = lab();
    let create = || lab.create("item", &value!({"name": "stuck"}));
    assert_fails(
        create(),
        "Timed out after 30m waiting for the item: The last state was: starting",
    );
    assert_eq!(lab.progress(), ["waiting for the item: starting"]);
    assert_fails(
        with_interrupt(Duration::from_secs(60), create),
        "Interrupted while waiting for the item",
    );
}

#[test]
fn errors_keep_what_the_server_said() {
    let get = |status, body: &'static str| {
        let send = || {
            Request::get("https://a.example/x?token=secret")
                .send()?
                .error_for_status()?
                .json::<i64>()
        };
        with_server(move |_| Ok(Response::new(status).with_body(body)), send).unwrap_err()
    };
    let late = pravo_sdk::Diagnostics::from(get(408, ""));
    assert!(format!("{late:?}").contains("The request timed out"));
    let refused = get(409, "name\n  taken");
    assert_eq!(
        (refused.status(), refused.message.as_str()),
        (
            Some(409),
            "GET https://a.example/x: the server answered 409: name taken"
        )
    );
    assert!(
        get(200, "<html>Log in</html>")
            .message
            .ends_with("<html>Log in</html>")
    );
    assert!(
        !get(200, r#"{"token": "secret"}"#)
            .message
            .contains("secret")
    );
    assert!(
        get(200, r#""secret""#)
            .message
            .ends_with("JSON (expected i64 at line 1 column 8)")
    );
}

#[test]
fn json_keeps_numbers_exact_and_names_what_is_unknown() {
    let json = r#"{"a":[0.1,123456789012345678901234567890,null]}"#
        .parse()
        .unwrap();
    assert_eq!(Value::from_json(&json).unwrap().to_json().unwrap(), json);
    assert_eq!(
        value!({"a": [1, "?"]}).to_json().unwrap_err().to_string(),
        "a[1]: the value is not known yet"
    );
}

#[test]
fn any_key_of_a_response_is_a_key() {
    let json = serde_json::json!([{"$serde_json::private::Number": "1"}, {"$serde_json::private::RawValue": "x", "b": 1.5}]);
    assert_eq!(
        Response::new(200)
            .with_json(&json)
            .json::<serde_json::Value>()
            .unwrap(),
        json
    );
}

#[test]
fn a_request_is_built_in_any_order() {
    let request = Request::patch("https://a.example/x#top")
        .json(&1)
        .header("Content-Type", "application/merge-patch+json")
        .query("a", "b");
    assert_eq!(request.path(), "/x?a=b");
    assert_eq!(
        request.headers,
        [(
            "Content-Type".to_owned(),
            "application/merge-patch+json".to_owned()
        )]
    );
}
