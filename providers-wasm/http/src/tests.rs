use pravo_sdk::http::{ErrorCode, Response};
use pravo_sdk::serde_json::{self, json};
use pravo_sdk::testing::{Lab, Script};
use pravo_sdk::{Json, Result, Value};

fn read(script: &Script, config: serde_json::Value) -> Result<Value> {
    script.run(|| Lab::new(crate::provider())?.read_data("http", &Value::from_json(&config)?))
}

fn redirect(location: &str) -> Response {
    Response::new(302).with_header("Location", location)
}

#[test]
fn credentials_do_not_follow_a_redirect_to_another_origin() {
    for away in [
        "https://b.example/c",
        "//a.example:8443/c",
        "http://a.example/c",
    ] {
        let script = Script::new()
            .answer("GET /x/a", redirect("../b"))
            .answer("GET /b", redirect(away))
            .answer("GET /c", Response::new(200));
        read(&script, json!({"url": "https://me:secret@a.example/x/a", "request_headers": {"Cookie": "c", "Accept": "*/*"}})).unwrap();
        let names: Vec<Vec<_>> = script
            .requests()
            .into_iter()
            .map(|request| request.headers.into_iter().map(|(name, _)| name).collect())
            .collect();
        assert_eq!(names[1], ["accept", "cookie", "authorization"]);
        assert_eq!(names[2], ["accept"], "{away}");
    }
}

#[test]
fn a_circle_of_redirects_ends_without_showing_secrets() {
    let script = (0..10).fold(Script::new(), |script, _| {
        script.answer("GET /?key=secret", redirect("/?key=secret"))
    });
    let error = read(
        &script,
        json!({"url": "https://me:secret@a.example/?key=secret", "retry": {"attempts": 2}}),
    )
    .unwrap_err();
    assert_eq!(
        error.0[0].detail,
        "Giving up after 1 attempt: https://a.example/: stopped after 10 redirects"
    );
}

#[test]
fn only_passing_failures_are_retried() {
    let script = Script::new()
        .fail("GET /", ErrorCode::Lost)
        .answer("GET /", Response::new(503))
        .fail("GET /", ErrorCode::Tls);
    let error = read(
        &script,
        json!({"url": "https://a.example", "retry": {"attempts": 9}}),
    )
    .unwrap_err();
    assert!(
        error.0[0].detail.starts_with("Giving up after 3 attempts"),
        "{error:?}"
    );
}

#[test]
fn malformed_urls_send_nothing() {
    for url in [
        "",
        "://a",
        "http://",
        "http://[::1",
        "http://a b/",
        "http://a:99999",
        "http://a/%zz",
        "http://a/\n",
        "file:///etc/hosts",
    ] {
        assert_eq!(
            read(&Script::new(), json!({"url": url})).unwrap_err().0[0].summary,
            "Error creating request",
            "{url}"
        );
    }
}

#[test]
fn headers_of_a_body_go_with_it() {
    let script = Script::new()
        .answer("GET /", redirect("/b"))
        .answer("GET /b", Response::new(200));
    let headers = json!({"Content-Type": "a/b", "Transfer-Encoding": "chunked", "Host": "", "A": "1", "a": "1"});
    read(
        &script,
        json!({"url": "https://a.example", "request_body": "x", "request_headers": headers}),
    )
    .unwrap();
    let sent: Vec<_> = script
        .requests()
        .iter()
        .map(|request| (request.headers.len(), request.body.is_some()))
        .collect();
    assert_eq!(sent, [(2, true), (1, false)]);
}

#[test]
fn paths_and_headers_are_spelled_as_by_go() {
    let script = Script::new().answer(
        "GET /a%7C%5E?b|",
        Response::new(200)
            .with_header("trailer", "x")
            .with_header("x-a", "1"),
    );
    let page = read(&script, json!({"url": "https://a.example/a|^?b|"})).unwrap();
    assert_eq!(
        page.attribute("response_headers").to_json().unwrap(),
        json!({"X-A": "1"})
    );
}
