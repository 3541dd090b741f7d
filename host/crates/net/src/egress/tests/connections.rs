use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::server::{Certified, certified, tls_config};
use super::*;

fn trusting(host: &str, own: &Certified) -> Client {
    let client =
        Client::new(json!({"net": [{"host": host, "private": true, "authority": {"file": "ca"}}]}));
    client.write("ca", own.cert.pem());
    client
}

#[tokio::test]
async fn a_client_certificate_is_shown_to_its_host_and_not_to_the_proxy() {
    let (own, of_proxy, me) = (
        certified("api.invalid"),
        certified("127.0.0.1"),
        certified("me"),
    );
    let server = Server::tls(&own, Some(&me), &[Answer::status(200)]).await;
    let through_proxy = async |wanted| {
        let proxy = Server::tls(&of_proxy, wanted, &[Answer::Tunnel(server.port)]).await;
        let credential = json!({"tls": {"certificate": {"file": "me"}, "key": {"file": "key"}}});
        let grant =
            json!({"host": "api.invalid", "authority": {"file": "ca"}, "credential": credential});
        let client = Client::behind(
            &proxy.url(""),
            json!({"net": [grant], "proxies": [proxy.host()]}),
        );
        client.write("ca", own.cert.pem() + &of_proxy.cert.pem());
        client.write("me", me.cert.pem());
        client.write("key", me.signing_key.serialize_pem());
        client
            .plan(Request::new("GET", "https://api.invalid/".to_owned()))
            .await
    };
    assert_fails(
        through_proxy(Some(&me)).await,
        ErrorCode::Tls,
        "client certificate required",
    );
    assert_eq!(server.connections(), 0);
    assert_eq!(through_proxy(None).await.unwrap().status, 200);
}

#[tokio::test]
async fn a_components_proxy_must_be_approved_and_leads_only_to_granted_hosts() {
    let own = certified("api.invalid");
    let proxy = Server::plain(&[Answer::Tunnel(Server::tls(&own, None, &[]).await.port)]).await;
    let fetch = async |proxies, url: &str| {
        let client =
            Client::new(json!({"net": ["api.invalid", proxy.grant()], "proxies": proxies}));
        client
            .sender(Phase::Plan)
            .peer_certificates(url.to_owned(), false, Some(&proxy.url("")))
            .await
    };
    assert_fails(
        fetch(vec![], "https://api.invalid").await,
        ErrorCode::Denied,
        "$allow: proxies",
    );
    assert_fails(
        fetch(vec![proxy.host()], "https://other.invalid").await,
        ErrorCode::Denied,
        "not allowed for this provider",
    );
    assert_eq!(proxy.connections(), 0);
    assert_eq!(
        fetch(vec![proxy.host()], "https://api.invalid")
            .await
            .unwrap(),
        [own.cert.der().to_vec()]
    );
}

/// An HTTP/2 server that resets its first streams for these reasons. It serves only its first
/// connection, but counts all of them.
async fn resetting(own: &Certified, reasons: Vec<h2::Reason>) -> (String, Arc<AtomicUsize>) {
    let mut config = tls_config(own, None);
    config.alpn_protocols = vec![b"h2".into()];
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let host = listener.local_addr().unwrap().to_string();
    let connections = Arc::new(AtomicUsize::new(1));
    let counter = connections.clone();
    tokio::spawn(async move {
        let first = listener.accept().await.unwrap().0;
        tokio::spawn(async move {
            while listener.accept().await.is_ok() {
                counter.fetch_add(1, Ordering::Relaxed);
            }
        });
        let stream = TlsAcceptor::from(Arc::new(config))
            .accept(first)
            .await
            .unwrap();
        let (mut connection, mut reasons) = (
            h2::server::handshake(stream).await.unwrap(),
            reasons.into_iter(),
        );
        while let Some(Ok((request, mut respond))) = connection.accept().await {
            assert!(
                !request.headers().contains_key("host"),
                "the host is named twice"
            );
            match reasons.next() {
                Some(reason) => respond.send_reset(reason),
                None => drop(respond.send_response(http::Response::new(()), true)),
            }
        }
    });
    (host, connections)
}

#[tokio::test]
async fn a_write_is_sent_again_only_if_its_stream_was_refused() {
    let own = certified("127.0.0.1");
    for (reasons, expected) in [
        (vec![h2::Reason::REFUSED_STREAM; 2], Ok(200)),
        (vec![h2::Reason::REFUSED_STREAM; 3], Err(ErrorCode::Connect)),
        (vec![h2::Reason::INTERNAL_ERROR], Err(ErrorCode::Lost)),
    ] {
        let (host, _) = resetting(&own, reasons).await;
        let outcome = trusting(&host, &own)
            .apply(Request::new("POST", format!("https://{host}/")).header("host", &host))
            .await;
        assert_eq!(
            outcome
                .map(|response| response.status)
                .map_err(|error| error.code),
            expected
        );
    }
}

#[tokio::test]
async fn a_components_proxy_does_not_make_localhost_public() {
    let proxy = Server::plain(&[Answer::status(403)]).await;
    let client = Client::new(json!({"net": ["localhost"], "proxies": [proxy.host()]}));
    let outcome = client
        .sender(Phase::Plan)
        .peer_certificates("https://localhost".to_owned(), false, Some(&proxy.url("")))
        .await;
    assert_fails(outcome, ErrorCode::Denied, "private");
}

#[tokio::test]
async fn a_proxy_that_repeats_its_password_does_not_show_it() {
    let proxy = Server::plain(&[Answer::Echo]).await;
    let client = Client::behind(
        &format!("http://me:open-sesame@{}", proxy.host()),
        json!({"net": ["api.invalid"], "proxies": [proxy.host()]}),
    );
    let page = client
        .plan(Request::new("GET", "http://api.invalid/".to_owned()))
        .await
        .unwrap()
        .body;
    assert!(proxy.requests()[0].contains("proxy-authorization: Basic bWU6b3Blbi1zZXNhbWU=\r\n"));
    assert!(
        String::from_utf8(page)
            .unwrap()
            .contains("proxy-authorization: Basic PRAVOPLACEHOLDER****\r\n")
    );
}

#[tokio::test]
async fn an_old_server_is_understood_unless_its_answer_is_short() {
    let own = certified("127.0.0.1");
    let answers = [
        "HTTP/1.0 200 OK\r\na : b\r\n c\r\n\r\nhi",
        "HTTP/1.0 200 OK\r\ncontent-length: 3\r\n\r\nhi",
    ]
    .map(Answer::Cut);
    let server = Server::tls(&own, None, &answers).await;
    let client = trusting(&server.host(), &own);
    let response = client.plan(server.get()).await.unwrap();
    assert_eq!(
        (response.header("a"), &response.body[..]),
        (Some("b c"), &b"hi"[..])
    );
    assert_fails(
        client.plan(server.get()).await,
        ErrorCode::Incomplete,
        "cut off",
    );
}

#[tokio::test]
async fn an_unverified_certificate_may_be_one_that_cannot_be_checked() {
    let mut extension = rcgen::CustomExtension::from_oid_content(&[2, 999, 1], vec![5, 0]);
    extension.set_criticality(true);
    let (mut parameters, signing_key) = (
        rcgen::CertificateParams::default(),
        rcgen::KeyPair::generate().unwrap(),
    );
    parameters.custom_extensions.push(extension);
    let own = Certified {
        cert: parameters.self_signed(&signing_key).unwrap(),
        signing_key,
    };
    let server = Server::tls(&own, None, &[]).await;
    let fetch = async |verify| {
        trusting(&server.host(), &own)
            .sender(Phase::Plan)
            .peer_certificates(server.url(""), verify, None)
            .await
    };
    assert_fails(
        fetch(true).await,
        ErrorCode::Tls,
        "certificate is not valid",
    );
    assert_eq!(fetch(false).await.unwrap(), [own.cert.der().to_vec()]);
}

#[tokio::test]
async fn the_first_requests_to_an_http2_host_share_one_connection() {
    let own = certified("127.0.0.1");
    let (host, connections) = resetting(&own, Vec::new()).await;
    let client = trusting(&host, &own);
    let requests = (0..8).map(|_| client.plan(Request::new("GET", format!("https://{host}/"))));
    assert!(
        futures::future::join_all(requests)
            .await
            .into_iter()
            .all(|response| response.is_ok_and(|response| response.status == 200))
    );
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}
