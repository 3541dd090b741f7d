use super::*;
use crate::egress::policy;

#[test]
fn names_are_judged_as_the_client_reads_them() {
    let client = Client::new(json!({"net": ["api.example", "*.cdn.example"]}));
    let check = |url: &str| {
        policy::check(
            &client.egress,
            Phase::Plan,
            Request::new("GET", url.to_owned()),
            None,
        )
        .map(drop)
    };
    for url in [
        "https://API.example./",
        "http://api.example:80",
        "https://a.b.cdn.example/",
    ] {
        check(url).unwrap();
    }
    for url in [
        "https://api.example.other.example",
        "https://other.example\\@api.example",
        "https://cdn.example",
        "https://api.example:8443",
    ] {
        assert_fails(
            check(url),
            ErrorCode::Denied,
            "is not allowed for this provider",
        );
    }
    assert_fails(
        check("https://other.example/"),
        ErrorCode::Denied,
        r#"$allow: net: ["other.example"]"#,
    );
    assert_fails(
        check("http://0x7f.1/"),
        ErrorCode::Denied,
        r#"{host: "127.0.0.1", private: true}"#,
    );
    for url in [
        "https://me:word@api.example",
        "ftp://api.example",
        "https://*.cdn.example",
        "api.example",
    ] {
        assert_fails(check(url), ErrorCode::Invalid, "");
    }
    assert_fails(
        check(&format!("https://api.example/{}", "x".repeat(40_000))),
        ErrorCode::TooLarge,
        "a URL can have at most",
    );
}

#[test]
fn logs_and_errors_leave_out_what_may_be_secret() {
    assert_eq!(
        policy::describe("GET", "https://me:word@a.example:1/p?key=secret&bare#part"),
        "GET https://a.example:1/p?key=*&*"
    );
}

#[tokio::test]
async fn a_private_address_behind_a_granted_name_needs_the_mark() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let name = format!("localhost:{}", server.port);
    let request = Request::new("GET", format!("http://{name}/"));
    let client = Client::new(json!({"net": [name, server.host()]}));
    assert_fails(
        client.plan(request.clone()).await,
        ErrorCode::Denied,
        &format!("{{host: \"{name}\", private: true}}"),
    );
    assert_fails(
        client.plan(server.get()).await,
        ErrorCode::Denied,
        "private: true",
    );
    assert_eq!(server.connections(), 0);
    assert_eq!(
        Client::new(json!({"net": [{"host": name, "private": true}]}))
            .plan(request)
            .await
            .unwrap()
            .status,
        200
    );
}

#[tokio::test]
async fn a_redirect_is_handed_over_and_its_target_needs_a_grant() {
    let other = Server::plain(&[Answer::status(200)]).await;
    let server = Server::plain(&[Answer::new(
        302,
        &format!("location: {}\r\n", other.url("/")),
        b"",
    )])
    .await;
    let client = Client::of(&server);
    assert_eq!(
        client.plan(server.get()).await.unwrap().header("location"),
        Some(&*other.url("/"))
    );
    assert_fails(
        client.plan(other.get()).await,
        ErrorCode::Denied,
        &other.host(),
    );
    assert_eq!(other.connections(), 0);
}

#[tokio::test]
async fn only_reads_are_sent_before_the_apply() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let client =
        Client::new(json!({"net": [server.grant()], "reads": ["PATCH /things/*?dryRun=All"]}));
    let dry_run = server.request("PATCH", "/things/a?dryRun=All");
    let writes = [
        server.request("DELETE", "/things/a?dryRun=All"),
        server.request("PATCH", "/things/a?dryRun=All&dryRun="),
        server.request("PATCH", "/things/a#?dryRun=All"),
        server.request("PATCH", "/things/%2e%2e?dryRun=All"),
        server.request("GET", "/?%5Fmethod=DELETE"),
        server.get().header("X_HTTP-Method-Override", "DELETE"),
        Request {
            body: Body::Bytes("a=1&_method=DELETE".into()),
            ..dry_run.clone()
        },
    ];
    for write in writes.clone() {
        assert_fails(
            client.plan(write).await,
            ErrorCode::Denied,
            "only reads are sent before the apply",
        );
    }
    assert_eq!(server.connections(), 0);
    client.plan(dry_run).await.unwrap();
    for write in writes {
        client.apply(write).await.unwrap();
    }
}

#[tokio::test]
async fn the_connection_is_not_the_guests_to_steer() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let client = Client::of(&server);
    let headers = [
        ("Upgrade", "websocket"),
        ("Transfer-Encoding", "chunked"),
        ("Host", "other.example"),
    ]
    .map(|(name, value)| server.get().header(name, value));
    for request in headers
        .into_iter()
        .chain(["CONNECT", "trace"].map(|method| server.request(method, "/")))
    {
        assert_fails(client.apply(request).await, ErrorCode::Denied, "");
    }
    assert_fails(
        client.apply(server.get().header("a", "b\r\nc: d")).await,
        ErrorCode::Invalid,
        "malformed",
    );
    assert_fails(
        client
            .apply(server.get().header("a", &"b".repeat(200_000)))
            .await,
        ErrorCode::TooLarge,
        "headers",
    );
    assert_fails(
        client
            .apply((0..300).fold(server.get(), |request, _| request.header("a", "b")))
            .await,
        ErrorCode::TooLarge,
        "headers",
    );
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn a_proxy_is_used_once_it_is_approved() {
    let proxy = Server::plain(&[Answer::status(200)]).await;
    let (url, request) = (
        format!("http://me:word@{}", proxy.host()),
        Request::new("GET", "http://api.invalid/x".to_owned()),
    );
    assert_fails(
        Client::behind(&url, json!({"net": ["api.invalid"]}))
            .plan(request.clone())
            .await,
        ErrorCode::Denied,
        "is not approved",
    );
    assert_eq!(proxy.connections(), 0);
    Client::behind(
        &url,
        json!({"net": ["api.invalid"], "proxies": [proxy.host()]}),
    )
    .plan(request)
    .await
    .unwrap();
    let seen = &proxy.requests()[0];
    assert!(
        seen.starts_with("GET http://api.invalid/x ")
            && seen.contains("proxy-authorization: Basic bWU6d29yZA=="),
        "{seen}"
    );
}

#[tokio::test]
async fn a_host_from_an_https_setting_gets_only_tls() {
    let server = Server::plain(&[Answer::status(200)]).await;
    for (schemes, explicit, is_sent) in [
        (&["https://"][..], None, false),
        (&["HTTPS://"], None, false),
        (&["http://"], None, true),
        (&[""], None, true),
        (&["https://", "http://"], None, true),
        (&["https://"], Some(server.grant()), true),
    ] {
        let mut net = vec![
            json!({"host": {"setting": "url"}}),
            json!({"host": server.host(), "private": true, "from": {"setting": "url"}}),
        ];
        net.extend(explicit);
        let client = Client::new(json!({"net": net}));
        let urls = schemes
            .iter()
            .map(|scheme| format!("{scheme}{}", server.host()).into());
        let config =
            pravo_model::Value::object([("url", pravo_model::Value::List(urls.collect()))]);
        client.egress.select_hosts(&config).unwrap();
        let outcome = client.plan(server.get()).await;
        if is_sent {
            outcome.unwrap();
        } else {
            assert_fails(outcome, ErrorCode::Denied, "no request without TLS");
            assert_eq!(server.connections(), 0);
        }
    }
}
