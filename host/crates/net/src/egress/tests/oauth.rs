use std::collections::BTreeMap;

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey, VerificationAlgorithm,
};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;

use super::server::certified;
use super::*;

const SECRET: &str = "correct horse+battery";

fn issued(token: &str, seconds: Value) -> Answer {
    Answer::new(
        200,
        "",
        json!({"access_token": token, "token_type": "Bearer", "expires_in": seconds})
            .to_string()
            .as_bytes(),
    )
}

/// A provider with a grant for `api`. `fields` are added to a credential of this kind whose
/// endpoint is `issuer`.
fn client(api: &Server, issuer: &Server, kind: &str, mut fields: Value) -> Client {
    fields["token_url"] = issuer.url("/token").into();
    let client = Client::new(
        json!({"net": [{"host": api.host(), "plain_http": true, "credential": {kind: fields}}]}),
    );
    client.write("secret", SECRET);
    client
}

fn with_secret(api: &Server, issuer: &Server) -> Client {
    client(
        api,
        issuer,
        "oauth2",
        json!({"client_id": "a:b", "client_secret": {"file": "secret"}, "scopes": ["read", "write"]}),
    )
}

fn form(request: &str) -> BTreeMap<String, String> {
    url::form_urlencoded::parse(request.split_once("\r\n\r\n").unwrap().1.as_bytes())
        .into_owned()
        .collect()
}

fn tokens(api: &Server) -> Vec<String> {
    api.requests()
        .iter()
        .map(|request| {
            request
                .lines()
                .find_map(|line| line.strip_prefix("authorization: Bearer "))
                .unwrap()
                .to_owned()
        })
        .collect()
}

#[tokio::test]
async fn one_token_serves_all_requests_and_the_guest_sees_none_of_it() {
    let (api, issuer) = (
        Server::plain(&[Answer::Echo]).await,
        Server::plain(&[issued("the-access-token", json!(3600))]).await,
    );
    let client = with_secret(&api, &issuer);
    for response in futures::future::join_all([(); 3].map(|()| client.plan(api.get()))).await {
        assert!(
            String::from_utf8(response.unwrap().body)
                .unwrap()
                .contains("authorization: Bearer PRAVOPLACEHOLDER***\r\n")
        );
    }
    assert_eq!(tokens(&api), ["the-access-token"; 3]);
    assert_fails(
        client.apply(issuer.request("POST", "/token")).await,
        ErrorCode::Denied,
        "is not allowed for this provider",
    );
    let [asked] = &issuer.requests()[..] else {
        panic!("{:?}", issuer.requests())
    };
    let login = crate::credential::resolved::basic_token("a%3Ab", "correct+horse%2Bbattery");
    assert!(
        asked.starts_with("POST /token ")
            && asked.contains(&format!("authorization: Basic {login}\r\n")),
        "{asked}"
    );
    assert_eq!(
        json!(form(asked)),
        json!({"grant_type": "client_credentials", "scope": "read write"})
    );
}

#[tokio::test]
async fn a_token_is_renewed_when_it_expires_or_is_refused_and_stays_masked() {
    let api = Server::plain(&[
        Answer::status(200),
        Answer::status(401),
        Answer::new(200, "", b"the-second-token"),
    ])
    .await;
    let answers = [
        issued("the-first-token", json!("0")),
        issued("the-second-token", json!(1e300)),
        issued("the-third-token", Value::Null),
    ];
    let issuer = Server::plain(&answers).await;
    let client = with_secret(&api, &issuer);
    client.plan(api.get()).await.unwrap();
    assert_eq!(
        client.plan(api.get()).await.unwrap().body,
        b"PRAVOPLACEHOLDER***"
    );
    assert_eq!(
        tokens(&api),
        ["the-first-token", "the-second-token", "the-third-token"]
    );
}

#[tokio::test]
async fn a_failed_exchange_is_explained_without_secrets() {
    let (api, elsewhere) = (
        Server::plain(&[Answer::status(200)]).await,
        Server::plain(&[issued("stray", Value::Null)]).await,
    );
    let refusal =
        json!({"error": "invalid_client", "error_description": format!("{SECRET} is wrong")})
            .to_string();
    for (answer, words) in [
        (
            Answer::new(401, "", refusal.as_bytes()),
            "401 without an access token: invalid_client: *** is wrong; if the ID",
        ),
        (
            Answer::new(307, &format!("location: {}\r\n", elsewhere.url("/")), b""),
            "it answered 307",
        ),
        (
            Answer::new(200, "", b"<html>"),
            "200 without an access token",
        ),
        (
            Answer::new(200, "", br#"{"access_token": "a", "token_type": "DPoP"}"#),
            "not a bearer token",
        ),
        (issued("two\nlines", Value::Null), "more than one line"),
        (Answer::Endless, "too large"),
    ] {
        let issuer = Server::plain(&[answer]).await;
        let client = with_secret(&api, &issuer).limit(Limit::Transfer, 10_000);
        for _ in 0..2 {
            assert_fails(client.plan(api.get()).await, ErrorCode::Credential, words);
        }
        assert_eq!(issuer.requests().len(), 1);
    }
    assert_eq!(api.connections() + elsewhere.connections(), 0);
}

#[tokio::test]
async fn the_token_endpoint_is_verified_like_the_host() {
    let own = certified("127.0.0.1");
    let server = Server::tls(
        &own,
        None,
        &[issued("token", Value::Null), Answer::status(200)],
    )
    .await;
    let stranger = Server::tls(
        &certified("127.0.0.1"),
        None,
        &[issued("token", Value::Null)],
    )
    .await;
    let get = async |token_url: &str| {
        let oauth = json!({"token_url": token_url, "client_id": "me", "client_secret": {"env": "PASSWORD"}, "client_auth": "post", "parameters": {"audience": "api"}});
        let client = Client::new(
            json!({"net": [{"host": server.host(), "private": true, "authority": {"file": "ca"}, "credential": {"oauth2": oauth}}]}),
        );
        client.write("ca", own.cert.pem());
        client.plan(server.get()).await
    };
    assert_fails(
        get(&stranger.url("/token")).await,
        ErrorCode::Credential,
        "unknown authority",
    );
    get("/oauth/token").await.unwrap();
    let asked = &server.requests()[0];
    assert!(
        asked.starts_with("POST /oauth/token ")
            && !asked.contains("authorization")
            && stranger.requests().is_empty()
    );
    assert_eq!(
        json!(form(asked)),
        json!({"grant_type": "client_credentials", "client_id": "me", "client_secret": "open-sesame", "audience": "api"})
    );
}

#[tokio::test]
async fn a_private_token_endpoint_needs_a_private_grant() {
    let issuer = Server::tls(
        &certified("127.0.0.1"),
        None,
        &[issued("token", Value::Null)],
    )
    .await;
    let oauth = json!({"token_url": issuer.url("/token"), "client_id": "me", "client_secret": {"env": "PASSWORD"}});
    let client = Client::new(
        json!({"net": [{"host": format!("localhost:{}", issuer.port), "credential": {"oauth2": oauth}}]}),
    );
    let outcome = client
        .plan(Request::new(
            "GET",
            format!("https://localhost:{}/", issuer.port),
        ))
        .await;
    assert_fails(
        outcome,
        ErrorCode::Credential,
        "127.0.0.1 is a private address",
    );
    assert_eq!(issuer.connections(), 0);
}

/// Exchanges a JWT, checks its signature, and returns its header, its claims and the rest of the
/// form.
async fn exchanged(
    key: &rcgen::KeyPair,
    algorithm: &'static dyn VerificationAlgorithm,
    file: &str,
    mut fields: Value,
) -> [Value; 3] {
    let (api, issuer) = (
        Server::plain(&[Answer::status(200)]).await,
        Server::plain(&[issued("token", Value::Null)]).await,
    );
    fields["key"] = json!({"file": "key"});
    let client = client(&api, &issuer, "jwt_bearer", fields);
    client.write("key", file);
    client.plan(api.get()).await.unwrap();
    assert_eq!(tokens(&api), ["token"]);
    let mut form = form(&issuer.requests()[0]);
    assert_eq!(
        form.remove("grant_type").unwrap(),
        "urn:ietf:params:oauth:grant-type:jwt-bearer"
    );
    let assertion = form.remove("assertion").unwrap();
    let parts: Vec<_> = assertion
        .split('.')
        .map(|part| BASE64_URL_SAFE_NO_PAD.decode(part).unwrap())
        .collect();
    UnparsedPublicKey::new(algorithm, key.public_key_raw())
        .verify(assertion.rsplit_once('.').unwrap().0.as_bytes(), &parts[2])
        .unwrap();
    let mut claims: serde_json::Map<_, _> = serde_json::from_slice(&parts[1]).unwrap();
    let [audience, issued_at, expiry, id] =
        ["aud", "iat", "exp", "jti"].map(|name| claims.remove(name).unwrap());
    assert!(
        audience == issuer.url("/token")
            && expiry.as_u64().unwrap() - issued_at.as_u64().unwrap() == 180
            && id.is_string()
    );
    [
        serde_json::from_slice(&parts[0]).unwrap(),
        claims.into(),
        json!(form),
    ]
}

#[tokio::test]
async fn a_jwt_is_signed_with_a_key_in_pem() {
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let fields = json!({"key_id": "k", "claims": {"iss": "me"}, "scopes": ["a"], "parameters": {"client_id": "app"}});
    let expected = [
        json!({"alg": "ES256", "typ": "JWT", "kid": "k"}),
        json!({"iss": "me", "sub": "me", "scope": "a"}),
        json!({"scope": "a", "client_id": "app"}),
    ];
    assert_eq!(
        exchanged(&key, &ECDSA_P256_SHA256_FIXED, &key.serialize_pem(), fields).await,
        expected
    );
}

#[tokio::test]
async fn a_jwt_is_signed_with_the_key_of_a_service_account() {
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_RSA_SHA256).unwrap();
    let account = json!({"client_email": "robot@example.com", "private_key": key.serialize_pem(), "private_key_id": "k", "token_uri": "ignored"});
    let expected = [
        json!({"alg": "RS256", "typ": "JWT", "kid": "k"}),
        json!({"iss": "robot@example.com", "scope": "a b"}),
        json!({}),
    ];
    assert_eq!(
        exchanged(
            &key,
            &RSA_PKCS1_2048_8192_SHA256,
            &account.to_string(),
            json!({"scopes": ["a", "b"]})
        )
        .await,
        expected
    );
}

#[tokio::test]
async fn a_key_that_cannot_sign_is_named() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let pem = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
        .unwrap()
        .serialize_pem();
    for (file, words) in [
        ("secret", "not an unencrypted key in PEM"),
        ("{}", "not JSON with client_email"),
        (&pem, "set claims: iss"),
    ] {
        let client = client(
            &server,
            &server,
            "jwt_bearer",
            json!({"key": {"file": "key"}}),
        );
        client.write("key", file);
        assert_fails(
            client.plan(server.get()).await,
            ErrorCode::Credential,
            words,
        );
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn requests_wait_for_a_login_service_that_is_down() {
    let down = vec![Answer::new(503, "retry-after: 0\r\n", b""); 5];
    let answers = [
        down.clone(),
        vec![issued("the-first-token", json!(0))],
        down,
        vec![issued("the-second-token", json!(3600))],
    ];
    let api = Server::plain(&[Answer::status(200)]).await;
    let issuer = Server::plain(&answers.concat()).await;
    let client = with_secret(&api, &issuer);
    for outcome in futures::future::join_all([(); 3].map(|()| client.apply(api.get()))).await {
        outcome.unwrap();
    }
    assert_eq!(
        tokens(&api),
        ["the-first-token", "the-second-token", "the-second-token"]
    );
    assert_eq!(issuer.requests().len(), 12);
}

#[tokio::test]
async fn an_interrupt_ends_the_wait_for_a_login_service() {
    let api = Server::plain(&[Answer::status(200)]).await;
    let issuer = Server::plain(&[issued("the-first-token", json!(0)), Answer::status(503)]).await;
    let client = with_secret(&api, &issuer);
    client.apply(api.get()).await.unwrap();
    client.egress.interrupt.cancel();
    assert_fails(
        client.apply(api.get()).await,
        ErrorCode::Connect,
        "it answered 503",
    );
}
