use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::*;

const MASKED: &str = "PRAVOPLACEHOLDER********";

fn with_token(port: u16) -> Process {
    Process::granted(
        port,
        json!({"plain_http": true, "credential": {"bearer": {"env": "TOKEN"}}}),
    )
}

#[tokio::test]
async fn a_mask_does_not_go_back_to_the_server() {
    let server = Server::plain(&[Answer::status(200)]).await;
    for (line, header, body, reason) in [
        (
            "PUT /role",
            "",
            format!("uses {MASKED}"),
            "writing the mask back in the body",
        ),
        (
            "PUT /role",
            "",
            BASE64_STANDARD.encode(format!("uses {MASKED}")),
            "writing the mask back in the body",
        ),
        (
            "PUT /role",
            MASKED,
            String::new(),
            "writing the mask back in the header x-description",
        ),
        (
            "GET /PRAVOPLACEHOLDER%2a%2a%2a-vh",
            "",
            String::new(),
            "writing the mask back in the URL",
        ),
        (
            "PUT /role",
            "",
            "PRAVOPLACEHOLDER".to_owned(),
            "the body contains the placeholder",
        ),
    ] {
        let process = with_token(server.port);
        let _permit = process.gateway.gate().allow_writes();
        assert_eq!(
            process
                .send(
                    server.port,
                    request(server.port, line, &[("x-description", header)], full(body))
                )
                .await
                .status(),
            400
        );
        process.assert_refused(reason);
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn a_streamed_write_breaks_off_before_a_mask() {
    let mut server = Manual::start().await;
    let (port, process) = (server.port, with_token(server.port));
    let _permit = process.gateway.gate().allow_writes();
    let (chunks, body) = piped();
    let upload = process.begin(
        port,
        request(port, "PUT /", &[("content-length", "5000024")], body),
    );
    let receive = async {
        chunks.unbounded_send(vec![1; 5_000_000].into()).unwrap();
        let (request, answer) = server.next().await;
        chunks.unbounded_send(MASKED.into()).unwrap();
        assert!(request.into_body().collect().await.is_err());
        answer
    };
    let _ = tokio::join!(upload, receive);
    process.assert_refused("in the body");
}

#[tokio::test]
async fn only_a_credential_that_pravo_has_disclosed_in_full_is_not_masked() {
    for is_before_first_request in [true, false] {
        let server = Server::plain(&[Answer::new(200, "", TOKEN.as_bytes())]).await;
        let process = with_token(server.port);
        let (gate, guess) = (process.gateway.gate(), format!("GET /{TOKEN}"));
        let read = async || {
            process
                .send(server.port, request(server.port, &guess, &[], empty()))
                .await
                .into_body()
        };
        gate.disclose(&TOKEN[1..]);
        if !is_before_first_request {
            assert_eq!(read().await, MASKED);
            assert!(!gate.has_disclosed_credential());
        }
        gate.disclose(&format!("key={TOKEN}"));
        assert_eq!(read().await, TOKEN);
        assert!(gate.has_disclosed_credential());
    }
}
