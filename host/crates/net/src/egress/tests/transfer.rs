use futures::FutureExt;

use super::*;
use crate::connection::client::MAX_CLIENTS;
use crate::egress::{Recording, RecordingSession};

async fn outcome(answer: Answer, limit: Limit, value: u64) -> Result<Response, Error> {
    let server = Server::plain(&[answer]).await;
    Client::of(&server)
        .limit(limit, value)
        .plan(server.get())
        .await
}

#[tokio::test]
async fn responses_are_bounded_after_decoding() {
    let packed = Answer::new(200, "content-encoding: gzip\r\n", &gzip(&vec![0; 1 << 20]));
    assert_eq!(
        outcome(packed.clone(), Limit::Transfer, 2 << 20)
            .await
            .unwrap()
            .body
            .len(),
        1 << 20
    );
    for answer in [packed, Answer::Endless] {
        assert_fails(
            outcome(answer, Limit::Transfer, 64 << 10).await,
            ErrorCode::TooLarge,
            "PRAVO_LIMIT_TRANSFER=128KiB",
        );
    }
    for (headers, code) in [
        (
            format!("a: {}\r\n", "b".repeat(200_000)),
            ErrorCode::TooLarge,
        ),
        ("a: b\r\n".repeat(300), ErrorCode::Lost),
    ] {
        assert_fails(
            outcome(Answer::new(200, &headers, b""), Limit::Transfer, 1 << 20).await,
            code,
            "head",
        );
    }
}

#[tokio::test]
async fn responses_share_a_limit_that_failed_attempts_do_not_use_up() {
    let server = Server::plain(&[
        Answer::Endless,
        Answer::new(503, "retry-after: 0\r\n", &[0; 40_000]),
        Answer::new(200, "", &[0; 40_000]),
    ])
    .await;
    let client = Client::of(&server).limit(Limit::Transfer, 64 << 10);
    let sender = client.sender(Phase::Plan);
    assert_fails(
        sender.send(server.get()).await,
        ErrorCode::TooLarge,
        "transfer",
    );
    assert_eq!(
        sender
            .send(Request {
                retry: true,
                ..server.get()
            })
            .await
            .unwrap()
            .status,
        200
    );
    assert_fails(
        sender.send(server.get()).await,
        ErrorCode::TooLarge,
        "transfer",
    );
}

#[tokio::test]
async fn broken_servers_give_errors_that_name_them() {
    const HALF: &str = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nhalf";
    for answer in [Answer::Silence, Answer::Whole(HALF.into())] {
        assert_fails(
            outcome(answer, Limit::RequestTime, 100).await,
            ErrorCode::Timeout,
            "PRAVO_LIMIT_REQUEST_TIME",
        );
    }
    for (text, code) in [
        ("", ErrorCode::Lost),
        ("<html>", ErrorCode::Lost),
        (HALF, ErrorCode::Incomplete),
    ] {
        assert_fails(
            outcome(Answer::Cut(text), Limit::RequestTime, 60_000).await,
            code,
            "GET http://127.0.0.1:",
        );
    }
}

#[tokio::test]
async fn bodies_cannot_use_files_by_default() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let client = Client::of(&server);
    client.write("up", "contents");
    for request in [
        Request {
            body: Body::File("up".into()),
            ..server.get()
        },
        Request {
            save_to: Some("down".into()),
            ..server.get()
        },
    ] {
        assert_fails(
            client.apply(request).await,
            ErrorCode::File,
            "cannot use files",
        );
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn requests_are_repeated_only_where_that_is_safe() {
    let busy = |seconds: u32| Answer::new(429, &format!("retry-after: {seconds}\r\n"), b"");
    for (method, first, retry, attempts) in [
        ("GET", Answer::status(503), true, 2),
        ("GET", Answer::status(503), false, 1),
        ("GET", Answer::status(404), true, 1),
        ("PUT", Answer::Cut(""), true, 2),
        ("POST", Answer::Cut(""), true, 1),
        ("POST", Answer::status(500), true, 1),
        ("POST", busy(0), true, 2),
        ("POST", busy(0), false, 1),
        ("POST", Answer::new(403, "retry-after: 0\r\n", b""), true, 2),
        ("GET", Answer::status(403), true, 1),
        ("GET", busy(3_600), true, 1),
    ] {
        let server = Server::plain(&[first, Answer::status(200)]).await;
        let outcome = Client::of(&server)
            .apply(Request {
                retry,
                ..server.request(method, "/")
            })
            .await;
        assert_eq!(server.requests().len(), attempts, "{method}: {outcome:?}");
    }
    let server = Server::plain(&[Answer::new(503, "retry-after: 0\r\n", b"")]).await;
    let response = Client::of(&server).plan(retried(&server)).await.unwrap();
    assert_eq!((response.status, server.requests().len()), (503, 4));
}

fn retried(server: &Server) -> Request {
    Request {
        retry: true,
        ..server.get()
    }
}

#[tokio::test]
async fn a_rate_limit_only_slows_requests_down() {
    let mut answers = vec![Answer::new(429, "retry-after: 1\r\n", b""); 4 * 16];
    answers.push(Answer::status(200));
    let server = Server::plain(&answers).await;
    let client = Client::of(&server);
    for outcome in futures::future::join_all((0..16).map(|_| client.apply(retried(&server)))).await
    {
        assert_eq!(outcome.unwrap().status, 200);
    }
}

#[tokio::test]
async fn a_rate_limit_is_reported_if_the_call_cannot_wait_for_its_end() {
    let server = Server::plain(&[Answer::new(429, "retry-after: 50\r\n", b"")]).await;
    let client = Client::of(&server);
    let (network, limit) = (&client.egress.network, std::time::Duration::from_secs(40));
    let outcome = network
        .timeout_excluding_logins(limit, client.apply(retried(&server)))
        .await;
    assert_eq!(outcome.unwrap().unwrap().status, 429);
}

/// After an interrupt, a request that would have to wait fails immediately. That reveals the wait
/// without measuring time.
#[tokio::test]
async fn a_host_gets_no_more_than_its_share() {
    let server = Server::plain(&[
        Answer::new(429, "retry-after: 59\r\n", b""),
        Answer::Silence,
    ])
    .await;
    let client = Client::of(&server);
    client.egress.interrupt.cancel();
    client.plan(server.get()).await.unwrap();
    assert_fails(
        client.plan(server.get()).await,
        ErrorCode::Cancelled,
        "before it was sent",
    );

    let slow = Client::new(json!({"net": [{"host": server.host(), "private": true, "rate": 1}]}));
    for client in [
        Client::of(&server).limit(Limit::Requests, 1),
        Client::of(&server).limit(Limit::RequestRate, 1),
        slow,
    ] {
        client.egress.interrupt.cancel();
        let (outcome, ..) =
            futures::future::select_all((0..10).map(|_| client.plan(server.get()).boxed())).await;
        assert_fails(outcome, ErrorCode::Cancelled, "before it was sent");
    }
}

#[tokio::test]
async fn connections_are_kept_and_bounded() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let client = Client::new(json!({"net": [server.grant(), "*.a.invalid"]}));
    for _ in 0..5 {
        client.plan(server.get()).await.unwrap();
    }
    assert_eq!(server.connections(), 1);
    let clients = &client.egress.network.clients;
    for i in 0..2 * MAX_CLIENTS {
        let unsent = crate::egress::policy::check(
            &client.egress,
            Phase::Plan,
            Request::new("GET", format!("https://h{i}.a.invalid")),
            None,
        )
        .unwrap();
        clients
            .get(
                &unsent.connector(&client.egress, None).await.unwrap(),
                &client.egress.network.roots,
            )
            .unwrap();
    }
    assert_eq!(clients.0.lock().unwrap().len(), MAX_CLIENTS);
}

#[tokio::test]
async fn a_recording_is_played_back_without_the_server() {
    let server = Server::plain(&[
        Answer::new(202, "set-cookie: hidden\r\n", b"soon"),
        Answer::new(200, "", b"\xff"),
    ])
    .await;
    let (recorder, player) = (Client::of(&server), Client::of(&server));
    let path = recorder.root.path().join("cassette");
    let session = RecordingSession::of_test();
    recorder
        .egress
        .network
        .cassette
        .set(session.record(&path))
        .unwrap();
    for _ in 0..2 {
        recorder
            .plan(server.get().header("authorization", "hidden"))
            .await
            .unwrap();
    }
    session.save().unwrap();
    assert!(!std::fs::read_to_string(&path).unwrap().contains("hidden"));
    player
        .egress
        .network
        .cassette
        .set(RecordingSession::of_test().play(Recording::read(&path).unwrap()))
        .unwrap();
    for body in [&b"soon"[..], b"\xff", b"\xff"] {
        assert_eq!(player.plan(server.get()).await.unwrap().body, body);
    }
    assert_fails(
        player.plan(server.request("GET", "/other")).await,
        ErrorCode::Other,
        "record again",
    );
    assert_fails(
        player.plan(server.request("POST", "/")).await,
        ErrorCode::Denied,
        "only reads",
    );
    assert_eq!(server.requests().len(), 2);
}

#[tokio::test]
async fn errors_and_certificates_are_played_back_too() {
    let own = super::server::certified("127.0.0.1");
    let (secure, broken) = (
        Server::tls(&own, None, &[]).await,
        Server::plain(&[Answer::Cut("")]).await,
    );
    let file = tempfile::NamedTempFile::new().unwrap();
    for is_playing in [false, true] {
        let session = RecordingSession::of_test();
        let cassette = if is_playing {
            session.play(Recording::read(file.path()).unwrap())
        } else {
            session.record(file.path())
        };
        let client = Client::new(json!({"net": [secure.grant(), broken.grant()]}));
        client.egress.network.cassette.set(cassette).unwrap();
        let sender = client.sender(Phase::Plan);
        assert_fails(
            sender.send(broken.get()).await,
            ErrorCode::Lost,
            "the connection ended",
        );
        assert_fails(
            sender.peer_certificates(secure.url(""), true, None).await,
            ErrorCode::Tls,
            "unknown authority",
        );
        assert_eq!(
            sender
                .peer_certificates(secure.url(""), false, None)
                .await
                .unwrap(),
            [own.cert.der().to_vec()]
        );
        assert_eq!((secure.connections(), broken.connections()), (2, 1));
        session.save().unwrap();
    }
}

#[tokio::test]
async fn a_released_recording_is_played_back() {
    let client = Client::new(json!({"net": [{"host": "127.0.0.1:39481", "private": true}]}));
    let fixture = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../tests/fixtures/recording-1.jsonl"
    );
    client
        .egress
        .network
        .cassette
        .set(RecordingSession::of_test().play(Recording::read(fixture.as_ref()).unwrap()))
        .unwrap();
    assert_eq!(
        client
            .plan(Request::new(
                "GET",
                "https://127.0.0.1:39481/x?k=v".to_owned()
            ))
            .await
            .unwrap()
            .body,
        b"ok"
    );
}

#[tokio::test]
async fn a_replay_puts_secrets_back() {
    let client = Client::new(json!({"net": [{"host": "127.0.0.1:39481", "private": true}]}));
    let fixture = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../tests/fixtures/recording-1-stand-ins.jsonl"
    );
    let cassette = RecordingSession::of_test().play(Recording::read(fixture.as_ref()).unwrap());
    client.egress.network.cassette.set(cassette).unwrap();
    pravo_secrets::Secrets::default().add(&"correct-horse".into());
    let url = "https://127.0.0.1:39481/x?k=correct-horse".to_owned();
    let response = client.plan(Request::new("GET", url)).await.unwrap();
    assert_eq!(response.body, b"got correct-horse");
    assert_eq!(response.header("content-length"), Some("17"));
}
