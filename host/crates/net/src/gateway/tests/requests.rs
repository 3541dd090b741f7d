use super::*;
use crate::credential::TokenClient as _;

#[tokio::test]
async fn requests_pass_over_tls_on_one_connection() {
    let own = certified("localhost");
    let server = Server::tls(
        &own,
        None,
        &[Answer::new(
            200,
            "x-kept: 1\r\nkeep-alive: timeout=5\r\n",
            b"body",
        )],
    )
    .await;
    let host = format!("localhost:{}", server.port);
    let process =
        Process::new(json!([{"host": host, "private": true, "authority": {"file": "ca"}}]));
    process.write("ca", own.cert.pem());
    let mut client = client(
        process
            .tls(
                process
                    .connect(process.resolve("localhost", server.port).await)
                    .await,
                "localhost",
            )
            .await,
    )
    .await;
    for _ in 0..2 {
        let request = Request::get("/a?b=c")
            .header("host", &host)
            .header("connection", "x-hop")
            .header("x-hop", "1")
            .header("te", "trailers");
        client.ready().await.unwrap();
        let response = whole(
            client
                .send_request(request.header("user-agent", "go").body(empty()).unwrap())
                .await
                .unwrap(),
        )
        .await;
        assert_eq!(
            format!("{:?} {:?}", response.headers(), response.body()),
            r#"{"x-kept": "1", "content-length": "4"} b"body""#
        );
    }
    assert_eq!(
        server.requests()[1],
        format!("GET /a?b=c HTTP/1.1\r\nuser-agent: go\r\nhost: {host}\r\n\r\n")
    );
    assert_eq!(server.connections(), 1);
    process.assert_nothing_refused();
}

#[tokio::test]
async fn a_host_that_is_not_granted_is_refused_with_its_request() {
    let names = Names::new("", "192.0.2.9 b.invalid", "");
    let process = Process::with(json!(["a.invalid"]), Limits::default(), names);
    let stream = process
        .tls(
            process.connect("192.0.2.9:443".parse().unwrap()).await,
            "b.invalid",
        )
        .await;
    let answer = raw(stream, &get("b.invalid", "/path?key=secret")).await;
    let message = r#"GET https://b.invalid/path?key=*: b.invalid:443 is not allowed for this provider; allow it with $allow: net: ["a.invalid", "b.invalid"]"#;
    assert!(
        answer.starts_with("HTTP/1.1 400") && answer.contains(message),
        "{answer}"
    );
    assert_eq!(process.gateway.gate().refusals(), [message]);
}

#[tokio::test]
async fn all_that_names_the_server_has_to_agree() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let (host, port) = (server.host(), server.port);
    for (text, reason) in [
        (get("other.invalid", "/"), "the header Host must name that"),
        (get("127.0.0.1:1", "/"), "the header Host must name that"),
        (get(format!("{host}/x"), "/"), "does not name a valid host"),
        (get(&host, "http://other.invalid/"), "name a single host"),
        (
            get(format!("{host}\r\nHost: other.invalid"), "/"),
            "name a single host",
        ),
        (
            "GET / HTTP/1.0\r\n\r\n".to_owned(),
            "does not name a valid host",
        ),
    ] {
        let process = Process::new(json!([server.grant(), "other.invalid"]));
        assert!(
            raw(process.connect(local(port)).await, &text)
                .await
                .contains(" 400 "),
            "{text}"
        );
        process.assert_refused(reason);
    }
    let process = Process::granted(port, json!({}));
    raw(
        process
            .tls(process.connect(local(port)).await, "other.invalid")
            .await,
        &get(&host, "/"),
    )
    .await;
    process.assert_refused("a TLS connection for other.invalid");
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn a_write_passes_only_during_an_apply_call() {
    let server = Server::plain(&[Answer::status(204)]).await;
    let process = Process::granted(server.port, json!({}));
    let delete = || process.send(server.port, request(server.port, "DELETE /a", &[], empty()));
    let permit = process.gateway.gate().allow_writes();
    assert_eq!(delete().await.status(), 204);
    process.assert_nothing_refused();
    drop(permit);
    assert_eq!(delete().await.status(), 400);
    process.assert_refused(r#"reads: ["DELETE /a"]"#);
    assert_eq!(server.requests().len(), 1);
}

#[tokio::test]
async fn a_write_that_waits_for_its_turn_does_not_outlast_the_apply_call() {
    let server = Server::plain(&[Answer::status(204)]).await;
    let process = Process::granted(server.port, json!({"rate": 1}));
    let delete = || process.send(server.port, request(server.port, "DELETE /a", &[], empty()));
    let permit = process.gateway.gate().allow_writes();
    let (first, _, waiting) =
        futures::future::select_all([(); 5].map(|()| Box::pin(delete()))).await;
    drop(permit);
    assert_eq!(first.status(), 204);
    let refused = futures::future::join_all(waiting)
        .await
        .iter()
        .filter(|response| response.status() == 400)
        .count();
    process.assert_refused("the apply call ended");
    assert_eq!(server.requests().len() + refused, 5);
}

#[tokio::test]
async fn a_path_is_sent_as_it_is_or_refused() {
    let server = Server::plain(&[Answer::status(200)]).await;
    for target in [
        "//a//b/",
        "/a%2Fb",
        "/a+b%20c%2B",
        "/%C3%A4",
        "/a..b/...",
        "/a%2F..%2Fb",
        "/a%5Cb",
        "/?a=%2F+b&&c",
    ] {
        let process = Process::granted(server.port, json!({}));
        raw(
            process.connect(local(server.port)).await,
            &get(server.host(), target),
        )
        .await;
        assert!(
            server
                .requests()
                .last()
                .unwrap()
                .starts_with(&format!("GET {target} ")),
            "{target}"
        );
    }
    let sent = server.requests().len();
    for target in ["/a/../b", "/./a", "/a/%2E%2e/b", "/a/.", "/a\\b"] {
        let process = Process::granted(server.port, json!({}));
        raw(
            process.connect(local(server.port)).await,
            &get(server.host(), target),
        )
        .await;
        process.assert_refused(&format!("the path was written as {target},"));
    }
    assert_eq!(server.requests().len(), sent);
}

#[tokio::test]
async fn redirects_and_errors_go_back_to_the_provider() {
    let server = Server::plain(&[
        Answer::new(307, "location: /b\r\n", b""),
        Answer::status(503),
        Answer::status(429),
    ])
    .await;
    let process = Process::granted(server.port, json!({}));
    for status in [307, 503, 429] {
        assert_eq!(
            process
                .send(server.port, request(server.port, "GET /", &[], empty()))
                .await
                .status(),
            status
        );
    }
    assert_eq!(server.requests().len(), 3);
    process.assert_nothing_refused();
}

#[tokio::test]
async fn a_failure_of_the_network_is_no_response_and_no_refusal() {
    let server = Server::plain(&[
        Answer::Cut(""),
        Answer::Cut("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n"),
    ])
    .await;
    let closed = listen().await.1;
    let process = Process::new(json!([server.grant(), grant(closed, json!({}))]));
    assert_eq!(
        raw(
            process.connect(local(server.port)).await,
            &get(server.host(), "/")
        )
        .await,
        ""
    );
    let cut_off = async {
        process
            .begin(server.port, request(server.port, "GET /", &[], empty()))
            .await?
            .into_body()
            .collect()
            .await
    };
    assert!(cut_off.await.is_err());
    let answer = raw(
        process.connect(local(closed)).await,
        &get(local(closed), "/"),
    )
    .await;
    assert!(
        answer.starts_with("pravo_gateway:_GET_http://127.0.0.1:")
            && answer.contains("cannot_connect"),
        "{answer}"
    );
    process.assert_nothing_refused();
}

#[tokio::test]
async fn a_server_that_is_not_trusted_is_a_refusal() {
    let server = Server::tls(&certified("127.0.0.1"), None, &[Answer::status(200)]).await;
    let process = Process::granted(server.port, json!({}));
    let stream = process
        .tls(process.connect(local(server.port)).await, "127.0.0.1")
        .await;
    assert!(
        raw(stream, &get(server.host(), "/"))
            .await
            .starts_with("HTTP/1.1 400")
    );
    process
        .assert_refused("unknown authority; add the authority to the system's, or list this host");
}

#[tokio::test]
async fn a_login_to_a_server_that_is_not_trusted_names_the_setting_of_its_provider() {
    let server = Server::tls(&certified("127.0.0.1"), None, &[Answer::status(200)]).await;
    let grant = json!({"host": server.host(), "private": true, "credential": {"provider": {"service": "vault"}}});
    let grant = serde_json::from_value(grant).unwrap();
    let process = Process::granted(server.port, json!({}));
    let login = crate::egress::Request::new("POST", format!("https://{}/login", server.host()));
    let error = process
        .gateway
        .egress
        .post(&grant, login)
        .await
        .unwrap_err();
    assert!(
        error
            .message
            .contains("unknown authority; check VAULT_CACERT"),
        "{error}"
    );
}

#[tokio::test]
async fn too_many_headers_are_a_refusal() {
    let server = Server::plain(&[Answer::status(200)]).await;
    for (count, reason) in [
        (300, "at most 256 headers"),
        (600, "malformed or too large"),
    ] {
        let process = Process::granted(server.port, json!({}));
        raw(
            process.connect(local(server.port)).await,
            &get(server.host() + &"\r\na: b".repeat(count), "/"),
        )
        .await;
        process.assert_refused(reason);
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn the_provider_is_asked_to_continue() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let process = Process::granted(server.port, json!({}));
    let _permit = process.gateway.gate().allow_writes();
    let (mut stream, mut interim) = (process.connect(local(server.port)).await, [0; 25]);
    let head = format!(
        "PUT / HTTP/1.1\r\nHost: {}\r\nExpect: 100-continue\r\nContent-Length: 2\r\nConnection: \
         close\r\n\r\n",
        server.host()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.read_exact(&mut interim).await.unwrap();
    assert_eq!(&interim, b"HTTP/1.1 100 Continue\r\n\r\n");
    assert!(raw(stream, "ab").await.starts_with("HTTP/1.1 200"));
    assert!(
        server.requests()[0].ends_with("\r\n\r\nab") && !server.requests()[0].contains("expect")
    );
}

#[tokio::test]
async fn a_throttled_read_lowers_the_concurrency_only_if_that_adapts() {
    for (is_adaptive, expected) in [(true, Some(5)), (false, None)] {
        let mut server = Manual::start().await;
        let port = server.port;
        let process = Process::granted(port, json!({"plain_http": true}));
        process.network.set_adaptive(is_adaptive);
        let throttle = async {
            let response = Response::builder().status(429).body(empty()).unwrap();
            server.next().await.1.send(response).unwrap();
        };
        let read = || request(port, "GET /", &[], empty());
        tokio::join!(process.send(port, read()), throttle);

        // A service counts only while it is busy.
        let observe = async {
            let _unanswered = server.next().await;
            process
                .gateway
                .concurrency(pravo_model::provider::CallKind::Read)
        };
        let (_, found) = tokio::join!(process.send(port, read()), observe);
        assert_eq!(found, expected);
    }
}
