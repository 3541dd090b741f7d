use super::*;

async fn next_chunk(response: &mut Response<Incoming>) -> Bytes {
    response
        .frame()
        .await
        .unwrap()
        .unwrap()
        .into_data()
        .unwrap()
}

#[tokio::test]
async fn watches_and_long_polls_outlast_the_limits_and_hold_up_nothing() {
    let mut server = Manual::start().await;
    let port = server.port;
    let limits = Limits::default()
        .with(Limit::Requests, 1)
        .with(Limit::RequestTime, 1)
        .with(Limit::Transfer, 4);
    let net = json!([grant(
        port,
        json!({"plain_http": true, "credential": {"bearer": {"env": "TOKEN"}}})
    )]);
    let process = Process::with(net, limits, Names::new("", "", ""));
    let (events, body) = piped();
    let serve = async { server.next().await.1.send(Response::new(body)).unwrap() };
    let mut watch = tokio::join!(
        process.begin(port, request(port, "GET /watch", &[], empty())),
        serve
    )
    .0
    .unwrap();
    let others = async {
        let (_, poll) = server.next().await;
        tokio::join!(
            process.send(port, request(port, "GET /other", &[], empty())),
            server.accept()
        );
        poll.send(Response::new(full("at last"))).unwrap();
    };
    assert_eq!(
        tokio::join!(
            process.send(port, request(port, "GET /poll", &[], empty())),
            others
        )
        .0
        .body(),
        "at last"
    );
    for event in ["added\n", "a binary frame"] {
        events.unbounded_send(event.into()).unwrap();
        assert_eq!(next_chunk(&mut watch).await, event);
    }
    process.assert_nothing_refused();
}

#[tokio::test]
async fn an_upload_of_unknown_length_is_streamed() {
    let mut server = Manual::start().await;
    let (port, process) = (server.port, Process::granted(server.port, json!({})));
    let _permit = process.gateway.gate().allow_writes();
    let (chunks, body) = piped();
    let data: Bytes = (0..5_000_000_u32).map(|i| (i % 251) as u8).collect();
    let receive = async {
        chunks.unbounded_send(data.clone()).unwrap();
        let (request, _answer) = server.next().await;
        drop(chunks);
        assert!(request.into_body().collect().await.unwrap().to_bytes() == data);
    };
    assert_eq!(
        tokio::join!(
            process.send(port, request(port, "PUT /", &[], body)),
            receive
        )
        .0
        .status(),
        200
    );
}

#[tokio::test]
async fn an_upload_breaks_off_when_the_apply_call_ends() {
    for headers in [&[("content-length", "5000001")][..], &[]] {
        let mut server = Manual::start().await;
        let (port, process) = (server.port, Process::granted(server.port, json!({})));
        let (permit, (chunks, body)) = (process.gateway.gate().allow_writes(), piped());
        let receive = async {
            chunks.unbounded_send(vec![0; 5_000_000].into()).unwrap();
            let (request, answer) = server.next().await;
            drop(permit);
            assert!(request.into_body().collect().await.is_err());
            answer
        };
        let _ = tokio::join!(
            process.begin(port, request(port, "PUT /", headers, body)),
            receive
        );
        process.assert_refused("the apply call ended before this write was complete");
    }
}

#[tokio::test]
async fn a_small_write_cannot_be_completed_after_the_apply_call() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let process = Process::granted(server.port, json!({}));
    let (permit, mut stream) = (
        process.gateway.gate().allow_writes(),
        process.connect(local(server.port)).await,
    );
    let head = format!(
        "PUT / HTTP/1.1\r\nHost: {}\r\nExpect: 100-continue\r\nContent-Length: 1\r\nConnection: \
         close\r\n\r\n",
        server.host()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.read_u8().await.unwrap();
    drop(permit);
    assert!(raw(stream, "a").await.contains("HTTP/1.1 400"));
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn streams_are_recorded_and_played_back() {
    let mut server = Manual::start().await;
    let (port, process) = (server.port, Process::granted(server.port, json!({})));
    let path = process.root.path().join("recording");
    let session = RecordingSession::of_test();
    process.network.set_cassette(session.record(&path));
    let upload = || request(port, "PUT /large", &[], full(vec![b'a'; 5_000_000]));
    let _permit = process.gateway.gate().allow_writes();
    let serve = async {
        server
            .next()
            .await
            .1
            .send(Response::new(full("stored")))
            .unwrap()
    };
    tokio::join!(process.send(port, upload()), serve);
    let (events, body) = piped();
    events.unbounded_send("added\n".into()).unwrap();
    let serve = async { server.next().await.1.send(Response::new(body)).unwrap() };
    let mut watch = tokio::join!(
        process.begin(port, request(port, "GET /watch", &[], empty())),
        serve
    )
    .0
    .unwrap();
    assert_eq!(next_chunk(&mut watch).await, "added\n");
    process.gateway.close();
    assert!(watch.frame().await.unwrap().is_err());
    drop(server);

    let replay = Process::granted(port, json!({}));
    session.save().unwrap();
    replay
        .network
        .set_cassette(RecordingSession::of_test().play(Recording::read(&path).unwrap()));
    let _permit = replay.gateway.gate().allow_writes();
    assert_eq!(replay.send(port, upload()).await.body(), "stored");
    assert_eq!(
        replay
            .send(port, request(port, "GET /watch", &[], empty()))
            .await
            .body(),
        "added\n"
    );
    replay.assert_nothing_refused();
    replay
        .send(port, request(port, "GET /other", &[], empty()))
        .await;
    replay.assert_refused("the recording has no request");
}

#[tokio::test]
async fn a_response_that_broke_off_is_not_played_back_as_complete() {
    let server =
        Server::plain(&[Answer::Cut("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\na")]).await;
    let [process, replay] = [(); 2].map(|()| Process::granted(server.port, json!({})));
    let path = process.root.path().join("recording");
    let session = RecordingSession::of_test();
    process.network.set_cassette(session.record(&path));
    raw(
        process.connect(local(server.port)).await,
        &get(server.host(), "/"),
    )
    .await;
    session.save().unwrap();
    replay
        .network
        .set_cassette(RecordingSession::of_test().play(Recording::read(&path).unwrap()));
    assert_eq!(
        raw(
            replay.connect(local(server.port)).await,
            &get(server.host(), "/")
        )
        .await,
        ""
    );
    replay.assert_nothing_refused();
}
