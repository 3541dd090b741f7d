//! The parts of HTTP that involve this crate. The policy is tested in `pravo-net`.

#[path = "../../../net/src/egress/tests/server.rs"]
#[allow(dead_code, reason = "the tests of pravo-net use the rest")]
mod server;

use std::sync::Arc;

use pravo_files::Environment;
use pravo_net::egress::{Phase, Request};
use serde_json::json;

pub(crate) use self::server::{Answer, Server};
use crate::bindings::http::{self, Body, ErrorCode, Host as _};
use crate::bindings::transport::Host as _;
use crate::files::FileSandbox;
use crate::guest::{Guest, ProviderContext, RunContext};
use crate::{Limit, Limits};

#[tokio::test]
async fn bodies_come_from_and_go_to_granted_files() {
    let server = Server::plain(&[
        Answer::new(200, "", &[b'x'; 5_000]),
        Answer::new(404, "", b"no"),
        Answer::Endless,
    ])
    .await;
    let root = tempfile::tempdir().unwrap();
    std::fs::write(root.path().join("up"), "contents").unwrap();
    let grants = serde_json::from_value(
        json!({"net": [server.grant()], "fs": [{"path": ".", "access": "write"}]}),
    )
    .unwrap();
    let (files, limits) = (
        FileSandbox::new(root.path(), &grants),
        Limits::default()
            .with(Limit::Transfer, 1_000)
            .with(Limit::Written, 10_000),
    );
    let run = Arc::new(RunContext::new(root.path(), &Environment::default()));
    let mut guest = Guest::new(Arc::new(ProviderContext::new(
        "test/guest",
        grants,
        limits,
        files,
        run,
    )));
    guest.call.caller.phase = Phase::Apply;
    let mut copy = async |from: &str, to: &str| {
        let (method, url, body, save_to) = (
            "PUT".to_owned(),
            server.url("/"),
            Some(Body::File(from.into())),
            Some(to.into()),
        );
        guest
            .send(http::Request {
                method,
                url,
                headers: Vec::new(),
                body,
                timeout_ms: None,
                retry: false,
                save_to,
                tls: None,
            })
            .await
            .unwrap()
    };
    for (from, to) in [("../up", "down"), ("up", "../down"), ("up", "pravo.lock")] {
        let error = copy(from, to).await.unwrap_err();
        assert!(
            error.code == ErrorCode::File && error.message.contains("permission denied"),
            "{error:?}"
        );
    }
    assert_eq!(copy("up", "down").await.unwrap().body, b"");
    assert!(server.requests()[0].ends_with("\r\n\r\ncontents"));
    assert_eq!(copy("up", "down").await.unwrap().body, b"no");
    let error = copy("up", "down").await.unwrap_err();
    assert!(
        error.code == ErrorCode::TooLarge && error.message.contains("PRAVO_LIMIT_WRITTEN"),
        "{error:?}"
    );
    assert_eq!(
        std::fs::read(root.path().join("down")).unwrap().len(),
        5_000
    );
    assert_eq!(root.path().read_dir().unwrap().count(), 2);
    assert_eq!((guest.call.written, guest.call.created), (5_000, 1));
}

#[tokio::test]
async fn every_import_remembers_a_refusal() {
    let server = Server::plain(&[Answer::new(200, "", b""), Answer::new(200, "", b"")]).await;
    let root = tempfile::tempdir().unwrap();
    let grants = serde_json::from_value(json!({"net": [server.grant()]})).unwrap();
    let files = FileSandbox::new(root.path(), &grants);
    let run = Arc::new(RunContext::new(root.path(), &Environment::default()));
    let shared = ProviderContext::new("test/guest", grants, Limits::default(), files, run);
    let mut guest = Guest::new(Arc::new(shared));
    let request = |method: &str| http::Request {
        method: method.to_owned(),
        url: server.url("/"),
        headers: Vec::new(),
        body: None,
        timeout_ms: None,
        retry: false,
        save_to: None,
        tls: None,
    };

    // A plan may not write.
    guest.send(request("PUT")).await.unwrap().unwrap_err();
    assert!(guest.call.failed_request.take().is_some());
    guest
        .send_encoded(request("PUT"))
        .await
        .unwrap()
        .unwrap_err();
    assert!(guest.call.failed_request.take().is_some());
    let batch = ["PUT", "not a method", "GET"].map(request);
    guest.send_all(batch.into()).await.unwrap();
    guest.send(request("GET")).await.unwrap().unwrap();
    assert!(guest.call.failed_request.is_some());
}
