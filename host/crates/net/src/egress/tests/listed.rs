use super::*;

fn client(server: &Server) -> Client {
    let mut grant = server.grant();
    grant["requests"] = json!(["GET /cards/**"]);
    Client::new(json!({"net": [grant]}))
}

#[tokio::test]
async fn a_list_is_matched_against_what_the_server_would_see() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let client = client(&server);
    for path in [
        "/users",
        "/cards/../users",
        "/cards/%2e%2E/users",
        "/cards/..%2Fusers",
        "/cards/..%252Fusers",
        "/cards/..;/users",
        "/cards/..\\users",
        "/cards/a?all=true",
    ] {
        for phase in [Phase::Plan, Phase::Apply] {
            let outcome = client.sender(phase).send(server.request("GET", path)).await;
            assert!(outcome.unwrap_err().is_unlisted(), "{path}");
        }
    }
    assert!(server.requests().is_empty());
    client
        .plan(server.request("GET", "/users/../cards/a"))
        .await
        .unwrap();
    assert!(server.requests()[0].contains(" /cards/a "));
}

#[tokio::test]
async fn a_redirect_does_not_lead_out_of_a_list() {
    let server = Server::plain(&[Answer::new(307, "location: /users\r\n", b"")]).await;
    let client = client(&server);
    let response = client.apply(server.request("GET", "/cards/a")).await;
    assert_eq!(response.unwrap().status, 307);
    assert_fails(
        client.apply(server.request("GET", "/users")).await,
        ErrorCode::Denied,
        r#"add "GET /users" to the host's requests"#,
    );
    assert_eq!(server.requests().len(), 1);
}
