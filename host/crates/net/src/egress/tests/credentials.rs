use super::server::{Certified, certified};
use super::*;
use crate::egress::{BodyFiles, PLACEHOLDER_MARK, PendingFile, TlsOptions};

const SECRET: &str = "correct-horse-battery";

fn client(server: &Server, authority: &Certified, credential: Value) -> Client {
    let client = Client::new(
        json!({"net": [{"host": server.host(), "private": true, "authority": {"file": "ca"}, "credential": credential}]}),
    );
    client.write("ca", authority.cert.pem());
    client.write("secret", format!("\u{feff}{SECRET}\r\n"));
    client
}

fn bearer() -> Value {
    json!({"bearer": {"file": "secret"}})
}

#[tokio::test]
async fn the_server_sees_the_credential_and_the_guest_does_not() {
    let own = certified("127.0.0.1");
    let keys =
        json!({"AccessKeyId": "id", "SecretAccessKey": "key", "SessionToken": SECRET}).to_string();
    for (credential, header, secret) in [
        (bearer(), "authorization: Bearer ", SECRET),
        (
            json!({"basic": {"user": "me", "password": {"env": "PASSWORD"}}}),
            "authorization: Basic ",
            "bWU6b3Blbi1zZXNhbWU=",
        ),
        (
            json!({"header": {"name": "X-Key", "value": {"command": ["cat", "secret"]}}}),
            "x-key: ",
            SECRET,
        ),
        (
            json!({"aws": {"region": "r", "service": "s3", "keys": {"command": ["echo", keys]}}}),
            "x-amz-security-token: ",
            SECRET,
        ),
    ] {
        let server = Server::tls(&own, None, &[Answer::Echo]).await;
        let echoed = String::from_utf8(
            client(&server, &own, credential)
                .plan(server.get())
                .await
                .unwrap()
                .body,
        )
        .unwrap();
        let sent = &server.requests()[0];
        assert!(sent.contains(&format!("{header}{secret}\r\n")), "{sent}");
        let mask = format!("{PLACEHOLDER_MARK:*<0$}", secret.len());
        assert_eq!(echoed, sent.replace(secret, &mask));
    }
}

#[tokio::test]
async fn a_credential_goes_to_its_own_verified_host_only() {
    let (own, misnamed) = (certified("127.0.0.1"), certified("other.example"));
    let server = Server::tls(&own, None, &[Answer::status(200)]).await;
    let insecure = Request {
        tls: TlsOptions {
            insecure: true,
            ..TlsOptions::default()
        },
        ..server.get()
    };
    for request in [
        insecure.clone(),
        Request::new("GET", format!("http://{}", server.host())),
        server.get().header("host", "other.example"),
    ] {
        assert_fails(
            client(&server, &own, bearer()).plan(request).await,
            ErrorCode::Denied,
            "credential",
        );
    }
    assert_fails(
        client(&server, &misnamed, bearer())
            .plan(server.get())
            .await,
        ErrorCode::Tls,
        "unknown authority",
    );
    let other = Server::tls(&misnamed, None, &[Answer::status(200)]).await;
    assert_fails(
        client(&other, &misnamed, bearer()).plan(other.get()).await,
        ErrorCode::Tls,
        "other.example",
    );
    assert!(server.requests().is_empty() && other.requests().is_empty());

    let both = Client::new(
        json!({"net": [server.grant(), {"host": other.host(), "private": true, "credential": bearer()}]}),
    );
    both.plan(insecure).await.unwrap();
    assert!(!server.requests()[0].contains("authorization"));
}

#[tokio::test]
async fn a_server_may_present_the_trusted_certificate_itself_until_it_expires() {
    let issuer = rcgen::Issuer::new(
        rcgen::CertificateParams::default(),
        rcgen::KeyPair::generate().unwrap(),
    );
    for (year, is_authority) in [(4000, true), (2000, true), (4000, false), (2000, false)] {
        let mut parameters = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
        parameters.is_ca = if is_authority {
            rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained)
        } else {
            rcgen::IsCa::NoCa
        };
        parameters.not_after = rcgen::date_time_ymd(year, 1, 1);
        let signing_key = rcgen::KeyPair::generate().unwrap();
        let cert = if is_authority {
            parameters.self_signed(&signing_key)
        } else {
            parameters.signed_by(&signing_key, &issuer)
        };
        let own = Certified {
            cert: cert.unwrap(),
            signing_key,
        };
        let server = Server::tls(&own, None, &[Answer::status(200)]).await;
        assert_eq!(
            client(&server, &own, Value::Null)
                .plan(server.get())
                .await
                .is_ok(),
            year == 4000
        );
        assert_fails(
            Client::of(&server).plan(server.get()).await,
            ErrorCode::Tls,
            if year == 4000 {
                "unknown authority"
            } else {
                "expired"
            },
        );
    }
}

#[tokio::test]
async fn a_client_certificate_is_presented() {
    let (own, me) = (certified("127.0.0.1"), certified("me"));
    let server = Server::tls(&own, Some(&me), &[Answer::status(200)]).await;
    assert!(
        client(&server, &own, Value::Null)
            .plan(server.get())
            .await
            .is_err()
    );
    let with_key = async |key: &Certified| {
        let client = client(
            &server,
            &own,
            json!({"tls": {"certificate": {"file": "me"}, "key": {"file": "key"}}}),
        );
        client.write("me", me.cert.pem());
        client.write("key", key.signing_key.serialize_pem());
        client.plan(server.get()).await
    };
    assert_fails(with_key(&own).await, ErrorCode::Invalid, "does not match");
    assert_eq!(with_key(&me).await.unwrap().status, 200);
}

#[tokio::test]
async fn a_refused_token_is_read_again_once() {
    let own = certified("127.0.0.1");
    let server = Server::tls(&own, None, &[200, 401, 200, 401].map(Answer::status)).await;
    let client = client(&server, &own, bearer());
    client.plan(server.get()).await.unwrap();
    client.write("secret", "renewed");
    assert_eq!(client.plan(server.get()).await.unwrap().status, 200);
    assert_eq!(client.plan(server.get()).await.unwrap().status, 401);
    assert_eq!(
        server
            .requests()
            .iter()
            .map(|request| request.contains("renewed"))
            .collect::<Vec<_>>(),
        [false, false, true, true]
    );
}

#[tokio::test]
async fn a_source_that_fails_is_named() {
    let own = certified("127.0.0.1");
    let server = Server::tls(&own, None, &[Answer::status(200)]).await;
    for (source, words) in [
        (
            json!({"env": "PRAVO_TEST_NOT_SET"}),
            "PRAVO_TEST_NOT_SET: it is not set",
        ),
        (json!({"file": "gone"}), "the file \"gone\""),
        (json!({"file": "ca"}), "more than one line"),
        (json!({"command": ["false"]}), "exit status: 1"),
        (json!({"command": ["true"]}), "it is empty"),
        (json!({"command": ["yes"]}), "printed more than"),
    ] {
        assert_fails(
            client(&server, &own, json!({"bearer": source}))
                .plan(server.get())
                .await,
            ErrorCode::Credential,
            words,
        );
    }
    let waiting = client(
        &server,
        &own,
        json!({"bearer": {"command": ["sleep", "600"]}}),
    )
    .limit(Limit::RequestTime, 50);
    assert_fails(
        waiting.plan(server.get()).await,
        ErrorCode::Credential,
        "request-time",
    );
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn certificates_are_fetched_without_a_request() {
    let own = certified("127.0.0.1");
    let server = Server::tls(&own, None, &[Answer::status(200)]).await;
    let fetch = async |client: Client, verify| {
        client
            .sender(Phase::Plan)
            .peer_certificates(server.url(""), verify, None)
            .await
    };
    assert_eq!(
        fetch(Client::of(&server), false).await.unwrap(),
        [own.cert.der().to_vec()]
    );
    assert_fails(
        fetch(Client::of(&server), true).await,
        ErrorCode::Tls,
        "unknown authority",
    );
    assert_fails(
        fetch(Client::new(json!({})), false).await,
        ErrorCode::Denied,
        "$allow",
    );
    assert!(server.requests().is_empty());
}

#[tokio::test]
async fn a_secret_is_masked_without_its_scheme_and_when_it_is_escaped() {
    let own = certified("127.0.0.1");
    let server = Server::tls(
        &own,
        None,
        &[Answer::new(
            401,
            "",
            br"correct/horse+ correct\/horse+ correct%2Fhorse%2B",
        )],
    )
    .await;
    let client = client(
        &server,
        &own,
        json!({"header": {"name": "Authorization", "value": {"file": "secret"}}}),
    );
    client.write("secret", "Token correct/horse+ \n");
    assert_eq!(
        client.plan(server.get()).await.unwrap().body,
        ["PRAVOPLACEHOLDER***"; 3].join(" ").as_bytes()
    );
}

#[test]
fn pem_is_read_as_people_paste_it() {
    let pem = certified("a").cert.pem();
    let read = |text: &str| crate::connection::tls::certificates(&text.repeat(2), "test").unwrap();
    let line_ends = ["\r\n", "\r", "\n    ", " \n", "\\n"].map(|end| pem.replace('\n', end));
    for text in line_ends.into_iter().chain([
        pem.trim().to_owned(),
        format!("\u{feff}{pem}"),
        format!("subject=a\n{pem}"),
    ]) {
        assert_eq!(read(&text), read(&pem), "{text:?}");
    }
}

#[tokio::test]
async fn malformed_aws_keys_are_named_and_not_sent() {
    let own = certified("127.0.0.1");
    let server = Server::tls(&own, None, &[Answer::status(200)]).await;
    let send = async |field: &str, value: &str, region: &str| {
        let client = client(
            &server,
            &own,
            json!({"aws": {"region": region, "service": "s3", "keys": {"file": "keys"}}}),
        );
        let mut keys = json!({"AccessKeyId": "id", "SecretAccessKey": "key", "Expiration": "0000-01-01T00:00:00Z"});
        keys[field] = value.into();
        client.write("keys", keys.to_string());
        client
            .plan(server.get().header("x-amz-meta-name", " caf\u{e9}  \u{a0}"))
            .await
    };
    for field in ["AccessKeyId", "SecretAccessKey", "SessionToken"] {
        for value in ["two\nlines", "nul\0", "caf\u{e9}", "\u{200b}id"] {
            assert_fails(
                send(field, value, "r").await,
                ErrorCode::Credential,
                &format!("{field} has a line break or"),
            );
        }
    }
    assert_fails(
        send("SessionToken", "", "two\nlines").await,
        ErrorCode::Credential,
        "cannot be signed",
    );
    assert!(server.requests().is_empty());
    send("AccessKeyId", " pasted\r\n", "r").await.unwrap();
    assert!(server.requests()[0].contains("Credential=pasted/"));
}

#[tokio::test]
async fn a_login_may_take_longer_than_a_request() {
    let client = Client::new(json!({})).limit(Limit::RequestTime, 500);
    let slow =
        serde_json::from_value(json!({"command": ["sh", "-c", "sleep 0.6; echo token"]})).unwrap();
    assert_eq!(
        client
            .egress
            .network
            .sources
            .read("credential", &slow, &client.egress.limits)
            .await
            .unwrap(),
        "token"
    );
}

#[tokio::test]
async fn all_credentials_of_a_host_are_sent_and_masked() {
    let server = Server::plain(&[Answer::Echo]).await;
    let grant =
        |credential| json!({"host": server.host(), "plain_http": true, "credential": credential});
    let client = Client::new(
        json!({"net": [grant(bearer()), grant(json!({"headers": {"X-One": {"file": "one"}, "X-Two": {"file": "two"}}}))]}),
    );
    let secrets = [
        ("secret", "authorization: Bearer "),
        ("one", "x-one: "),
        ("two", "x-two: "),
    ];
    secrets
        .iter()
        .for_each(|(name, _)| client.write(name, format!("{name}-is-long-enough")));
    let echoed = String::from_utf8(
        client
            .plan(server.get().header("x-one", "forged"))
            .await
            .unwrap()
            .body,
    )
    .unwrap();
    let sent = &server.requests()[0];
    assert!(
        secrets
            .iter()
            .all(|(name, header)| sent.contains(&format!("{header}{name}-is-long-enough\r\n")))
            && !sent.contains("forged"),
        "{sent}"
    );
    assert!(!echoed.contains("long-enough"), "{echoed}");
}

#[tokio::test]
async fn a_credential_follows_the_configuration_only_to_a_pinned_host() {
    let (pinned, other) = (
        Server::plain(&[Answer::status(200)]).await,
        Server::plain(&[Answer::status(200)]).await,
    );
    let config = |server: &Server| pravo_model::Value::object([("url", server.url("/api").into())]);
    let pin = json!({"host": pinned.host(), "from": {"setting": "url"}, "plain_http": true, "credential": bearer()});
    let client =
        Client::new(json!({"net": [{"host": {"setting": "url"}, "credential": bearer()}, pin]}));
    client.write("secret", SECRET);
    assert_fails(
        client.plan(pinned.get()).await,
        ErrorCode::Denied,
        "is not allowed for this provider",
    );
    client.egress.select_hosts(&config(&pinned)).unwrap();
    client.plan(pinned.get()).await.unwrap();
    assert!(
        client
            .egress
            .select_hosts(&config(&other))
            .unwrap_err()
            .to_string()
            .ends_with("which was not approved; run pravo init")
    );
    for server in [&pinned, &other] {
        assert_fails(
            client.plan(server.get()).await,
            ErrorCode::Denied,
            "is not allowed for this provider",
        );
    }
    assert!(pinned.requests()[0].contains(SECRET) && other.connections() == 0);
}

#[tokio::test]
async fn the_id_of_an_aws_key_is_masked_except_in_a_listing() {
    const ID: &str = "AKIAIOSFODNN7EXAMPLE";
    let (own, body) = (
        certified("127.0.0.1"),
        format!("<Id>{ID}</Id><Key>{SECRET}</Key>"),
    );
    let answers = [
        Answer::new(200, "", body.as_bytes()),
        Answer::new(403, "", body.as_bytes()),
        Answer::Echo,
    ];
    let server = Server::tls(&own, None, &answers).await;
    let keys = json!({"AccessKeyId": ID, "SecretAccessKey": SECRET}).to_string();
    let client = client(
        &server,
        &own,
        json!({"aws": {"region": "r", "service": "iam", "keys": {"command": ["echo", keys]}}}),
    );
    for shows_id in [true, false, false] {
        let body = String::from_utf8(client.plan(server.get()).await.unwrap().body).unwrap();
        assert_eq!(
            (body.contains(ID), body.contains(SECRET)),
            (shows_id, false),
            "{body}"
        );
    }
}

struct Uploads;

impl BodyFiles for Uploads {
    fn open(&self, path: &str) -> Result<std::fs::File, String> {
        std::fs::File::open(path).map_err(|error| error.to_string())
    }

    fn replace(&self, _: &str) -> Result<Box<dyn PendingFile>, String> {
        Err("read-only".to_owned())
    }
}

#[tokio::test]
async fn a_mask_is_not_written_back_even_in_a_later_run() {
    let own = certified("127.0.0.1");
    let server = Server::tls(&own, None, &[Answer::new(200, "", SECRET.as_bytes())]).await;
    let read = client(&server, &own, bearer()).plan(server.get()).await;
    let mask = String::from_utf8(read.unwrap().body).unwrap();

    let later = client(&server, &own, bearer());
    let sender = later.sender(Phase::Apply).with_files(Arc::new(Uploads));
    later.write("up", "a".repeat(100_000) + &mask);
    let put = || Request::new("PUT", server.get().url);
    let with = |body| Request { body, ..put() };
    for request in [
        with(Body::Bytes(json!({"token": mask}).to_string().into())),
        with(Body::File(
            later.root.path().join("up").display().to_string(),
        )),
        put().header("x-token", &mask),
        Request::new("PUT", format!("{}?token={mask}", put().url)),
    ] {
        assert_fails(
            sender.send(request).await,
            ErrorCode::Invalid,
            "writing the mask back",
        );
    }
    assert_eq!(server.requests().len(), 1);
    let banner = with(Body::Bytes("*".repeat(SECRET.len()).into()));
    later.apply(banner).await.unwrap();
}
