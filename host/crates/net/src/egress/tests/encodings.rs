use super::server::certified;
use super::*;

const GZIP: &str = "content-encoding: gzip\r\n";

#[tokio::test]
async fn only_encodings_that_the_host_can_decode_are_asked_for() {
    let server = Server::plain(&[Answer::status(200)]).await;
    for (name, value, sent) in [
        ("Accept-Encoding", "br", "gzip"),
        ("Accept-Encoding", "identity", "identity"),
        ("Range", "bytes=1-2", "identity"),
    ] {
        Client::of(&server)
            .plan(server.get().header(name, value))
            .await
            .unwrap();
        assert!(
            server
                .requests()
                .pop()
                .unwrap()
                .contains(&format!("accept-encoding: {sent}\r\n")),
            "{value}"
        );
    }
}

#[tokio::test]
async fn gzip_is_decoded_whole_or_not_at_all() {
    let fetch = async |headers, body: &[u8]| {
        let server = Server::plain(&[Answer::new(200, headers, body)]).await;
        Client::of(&server).plan(server.get()).await
    };
    let members = [gzip(b"one "), gzip(b"two")].concat();
    for headers in [
        GZIP,
        "Content-Encoding: GZip\r\n",
        "content-encoding: identity\r\ncontent-encoding: gzip\r\n",
    ] {
        let response = fetch(headers, &members).await.unwrap();
        assert_eq!(
            (response.headers, response.body),
            (vec![], b"one two".to_vec())
        );
    }
    assert_eq!(fetch(GZIP, b"").await.unwrap().body, b"");
    for damaged in [&members[..members.len() - 1], &members[..12], b"plain text"] {
        assert_fails(fetch(GZIP, damaged).await, ErrorCode::Incomplete, "damaged");
    }
}

#[tokio::test]
async fn a_component_can_keep_the_encoding() {
    let server = Server::plain(&[Answer::new(200, GZIP, &gzip(b"text")), Answer::Endless]).await;
    let client = Client::of(&server).limit(Limit::Transfer, 64 << 10);
    let sender = client.sender(Phase::Plan);
    let response = sender
        .send(Request {
            keep_encoding: true,
            ..server.get().header("Accept-Encoding", "br, gzip")
        })
        .await
        .unwrap();
    assert_eq!(
        (response.header("content-encoding"), &response.body),
        (Some("gzip"), &gzip(b"text"))
    );
    assert!(server.requests()[0].contains("accept-encoding: br, gzip\r\n"));
    assert_fails(
        sender
            .send(Request {
                keep_encoding: true,
                ..server.get()
            })
            .await,
        ErrorCode::TooLarge,
        "transfer",
    );
    assert_fails(
        sender
            .send(Request {
                keep_encoding: true,
                ..server.request("POST", "/")
            })
            .await,
        ErrorCode::Denied,
        "only reads",
    );
}

#[tokio::test]
async fn an_encoding_does_not_get_a_credential_past_the_mask() {
    let own = certified("127.0.0.1");
    let server = Server::tls(
        &own,
        None,
        &[Answer::new(200, GZIP, &gzip(b"correct-horse"))],
    )
    .await;
    let grant = json!({"host": server.host(), "private": true, "authority": {"file": "ca"}, "credential": {"bearer": {"file": "token"}}});
    let client = Client::new(json!({"net": [grant]}));
    client.write("ca", own.cert.pem());
    client.write("token", "correct-horse");
    let response = client
        .sender(Phase::Plan)
        .send(Request {
            keep_encoding: true,
            ..server.get().header("accept-encoding", "br")
        })
        .await
        .unwrap();
    assert_eq!(response.body, b"PRAVOPLACEHOLDER***");
    assert!(server.requests()[0].contains("accept-encoding: gzip\r\n"));
}
