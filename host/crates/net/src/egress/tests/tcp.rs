use std::time::Duration;

use super::server::certified;
use super::*;
use crate::egress::tcp::MAX_CONNECTIONS;
use crate::egress::{Recording, RecordingSession, TcpConnection, TlsOptions};

const REQUEST: &[u8] = b"GET / HTTP/1.1\r\n\r\n";

fn client(server: &Server, mut terms: Value) -> Client {
    (terms["host"], terms["tcp"], terms["private"]) =
        (server.host().into(), true.into(), true.into());
    Client::new(json!({"net": [terms]}))
}

impl Client {
    async fn open(&self, server: &Server) -> Result<TcpConnection, Error> {
        self.sender(Phase::Plan)
            .connect("127.0.0.1", server.port)
            .await
    }
}

#[tokio::test]
async fn only_a_grant_for_tcp_opens_a_connection_and_it_allows_no_requests() {
    let server = Server::plain(&[Answer::status(200)]).await;
    assert_fails(
        Client::of(&server).open(&server).await.map(drop),
        ErrorCode::Denied,
        "private: true, tcp: true}]",
    );
    assert_fails(
        client(&server, json!({})).plan(server.get()).await,
        ErrorCode::Denied,
        "is not allowed for this provider",
    );

    let by_name =
        Client::new(json!({"net": [{"host": format!("localhost:{}", server.port), "tcp": true}]}));
    assert_fails(
        by_name
            .sender(Phase::Plan)
            .connect("localhost", server.port)
            .await
            .map(drop),
        ErrorCode::Denied,
        "is a private address",
    );
    for (name, port) in [
        ("localhost", 0),
        ("*.a.invalid", 1),
        ("a.invalid/b", 1),
        ("", 1),
    ] {
        assert_fails(
            by_name
                .sender(Phase::Plan)
                .connect(name, port)
                .await
                .map(drop),
            ErrorCode::Invalid,
            "write a name or an IP address",
        );
    }

    let unreviewed = client(&server, json!({}));
    unreviewed.egress.network.refuse_tcp();
    assert_fails(
        unreviewed.open(&server).await.map(drop),
        ErrorCode::Denied,
        "PRAVO_APPROVALS",
    );

    let replaying = client(&server, json!({}));
    replaying.write("recording", "");
    replaying.egress.network.set_cassette(
        RecordingSession::of_test()
            .play(Recording::read(&replaying.root.path().join("recording")).unwrap()),
    );
    assert_fails(
        replaying.open(&server).await.map(drop),
        ErrorCode::Other,
        "a recording has no TCP connections",
    );
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn a_connection_survives_a_timeout_and_reports_its_end() {
    let server = Server::plain(&[Answer::Cut("ab")]).await;
    let client = client(&server, json!({}));
    let mut connection = client.open(&server).await.unwrap();
    assert_fails(
        connection.read(1, Some(Duration::from_millis(1))).await,
        ErrorCode::Timeout,
        "nothing arrived",
    );
    connection
        .write(&client.sender(Phase::Plan), REQUEST)
        .await
        .unwrap();
    for expected in ["a", "b", ""] {
        assert_eq!(connection.read(1, None).await.unwrap(), expected.as_bytes());
    }
}

#[tokio::test]
async fn tls_uses_the_operators_authority_and_client_certificate() {
    let (own, me) = (certified("127.0.0.1"), certified("me"));
    let server = Server::tls(&own, Some(&me), &[Answer::status(200)]).await;
    let client = client(
        &server,
        json!({"authority": {"file": "ca"}, "credential": {"tls": {"certificate": {"file": "me"}, "key": {"file": "key"}}}}),
    );
    for (name, pem) in [
        ("ca", own.cert.pem()),
        ("me", me.cert.pem()),
        ("key", me.signing_key.serialize_pem()),
    ] {
        client.write(name, pem);
    }
    let (sender, insecure) = (
        client.sender(Phase::Plan),
        TlsOptions {
            insecure: true,
            ..TlsOptions::default()
        },
    );
    assert_fails(
        sender
            .start_tls(&mut client.open(&server).await.unwrap(), insecure)
            .await,
        ErrorCode::Denied,
        "cannot change the TLS settings",
    );

    let mut connection = client.open(&server).await.unwrap();
    sender
        .start_tls(&mut connection, TlsOptions::default())
        .await
        .unwrap();
    assert_fails(
        sender
            .start_tls(&mut connection, TlsOptions::default())
            .await,
        ErrorCode::Invalid,
        "already",
    );
    connection
        .write(&client.sender(Phase::Plan), REQUEST)
        .await
        .unwrap();
    assert_eq!(connection.read(12, None).await.unwrap(), b"HTTP/1.1 200");
    assert_eq!(connection.peer_certificates(), [own.cert.der().to_vec()]);
}

#[tokio::test]
async fn nothing_is_sent_after_a_failed_handshake() {
    let server = Server::tls(&certified("127.0.0.1"), None, &[Answer::status(200)]).await;
    let client = client(&server, json!({}));
    let mut connection = client.open(&server).await.unwrap();
    assert_fails(
        client
            .sender(Phase::Plan)
            .start_tls(&mut connection, TlsOptions::default())
            .await,
        ErrorCode::Tls,
        "unknown authority",
    );
    assert_fails(
        connection.write(&client.sender(Phase::Plan), REQUEST).await,
        ErrorCode::Lost,
        "closed after an earlier error",
    );
}

#[tokio::test]
async fn open_connections_are_limited() {
    let server = Server::plain(&[Answer::Silence]).await;
    let client = client(&server, json!({}));
    let _others = client
        .egress
        .connections
        .try_acquire_many(MAX_CONNECTIONS as u32 - 1)
        .unwrap();
    let last = client.open(&server).await.unwrap();
    assert_fails(
        client.open(&server).await.map(drop),
        ErrorCode::TooLarge,
        "at most 128 open connections",
    );
    drop(last);
    client.open(&server).await.unwrap();
}

#[tokio::test]
async fn a_mask_is_not_written_to_a_stream() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let client = client(&server, json!({}));
    let mut connection = client.open(&server).await.unwrap();
    connection
        .write(&client.sender(Phase::Plan), b"PRAVO")
        .await
        .unwrap();
    let rest = connection
        .write(&client.sender(Phase::Plan), b"PLACEHOLDER***")
        .await;
    assert_fails(rest, ErrorCode::Invalid, "writing the mask back");
}
