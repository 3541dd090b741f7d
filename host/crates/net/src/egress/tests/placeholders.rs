use pravo_model::Value as Config;

use super::*;
use crate::credential::resolved::basic_token;

const SECRET: &str = "correct horse&battery\"";
const TOKEN: &str = "0123456789abcdef0123";
const FORM: &str = "application/x-www-form-urlencoded";
const JSON: &str = "application/json";

fn grant(server: &Server, place: &Value) -> Value {
    json!({"host": server.host(), "plain_http": true, "credential": {"placeholder": {"setting": {"token": place}}}})
}

/// A provider, and what it gets in place of its setting `token`.
fn configured(grants: &[Value], secret: &str) -> (Client, String) {
    let client = Client::new(json!({"net": grants}));
    let config = client
        .egress
        .concealed(&Config::object([("token", Config::string(secret))]));
    let placeholder = config.attribute("token").as_str().unwrap().to_owned();
    (client, placeholder)
}

fn post(server: &Server, path: &str, media_type: &str, body: String) -> Request {
    let mut request = server
        .request("POST", path)
        .header("content-type", media_type);
    request.body = Body::Bytes(body.into());
    request
}

#[tokio::test]
async fn the_approved_header_gets_the_secret_and_an_echo_is_masked() {
    let encoded = basic_token("ann", TOKEN);
    let server = Server::plain(&[Answer::new(
        200,
        "",
        format!("{TOKEN} {encoded}").as_bytes(),
    )])
    .await;
    let (client, login) = configured(
        &[grant(&server, &json!({"header": "Authorization"}))],
        &format!("ann:{TOKEN}"),
    );
    let (user, placeholder) = login.split_once(':').unwrap();
    assert!(placeholder != TOKEN && placeholder.len() == TOKEN.len());
    for (sent, received) in [
        (format!("Token token={placeholder}"), TOKEN),
        (
            format!("Basic {}", basic_token(user, placeholder)),
            &encoded,
        ),
    ] {
        let response = client
            .plan(server.get().header("authorization", &sent))
            .await
            .unwrap();
        assert!(server.requests().last().unwrap().contains(received));
        assert!(!String::from_utf8(response.body).unwrap().contains(received));
    }
}

#[tokio::test]
async fn a_placeholder_anywhere_else_stops_the_request() {
    let (server, other) = (
        Server::plain(&[Answer::status(200)]).await,
        Server::plain(&[Answer::status(200)]).await,
    );
    let (client, held) = configured(
        &[
            grant(&server, &json!({"header": "Authorization"})),
            other.grant(),
        ],
        SECRET,
    );
    let authorised = |request: Request| request.header("authorization", &held);
    for (request, words) in [
        (
            server.get().header("x-note", &held),
            r#"credential: {placeholder: {setting: {token: {header: "x-note"}}}}"#,
        ),
        (authorised(other.get()), "The provider chose that place"),
        (
            authorised(server.get()).header("user-agent", &held),
            "two places",
        ),
        (
            server.get().header(
                "authorization",
                &format!("Basic {}", basic_token(&held, "")),
            ),
            "basic_user: true",
        ),
        (
            server.request("GET", &format!("/?key={held}")),
            "the URL, where pravo cannot",
        ),
        (
            post(
                &server,
                "/notes",
                JSON,
                json!({"a": {"b": held}}).to_string(),
            ),
            r#"login: "POST /notes", field: "a.b""#,
        ),
        (
            post(&server, "/notes", "text/plain", held.clone()),
            "the body, where pravo cannot",
        ),
        (
            authorised(post(&server, "/token", FORM, "grant_type=a".into())),
            r#"login: "POST /token", header:"#,
        ),
        (
            server.get().header("authorization", &held[..15]),
            "an earlier run",
        ),
    ] {
        assert_fails(client.apply(request).await, ErrorCode::Denied, words);
    }
    assert!(server.requests().is_empty() && other.requests().is_empty());
    // A run without that grant still knows the placeholder.
    let later = Client::of(&server)
        .apply(post(&server, "/", JSON, held))
        .await;
    assert_fails(later, ErrorCode::Invalid, "contains the placeholder");
}

#[tokio::test]
async fn a_login_needs_no_rule_and_its_tokens_get_placeholders() {
    let issued = json!({"access_token": format!("eyJhbGci.eyJleHAi.{TOKEN}"), "refresh_token": "a-token-to-renew-with", "copy": TOKEN, "token_type": "Bearer"});
    let issuer = Server::plain(&[Answer::new(200, "", issued.to_string().as_bytes())]).await;
    let api = Server::plain(&[Answer::status(200)]).await;
    let grants = [
        grant(&issuer, &json!({"login": "POST /token", "field": "secret"})),
        grant(&api, &json!({"token_header": "X-Token"})),
    ];
    let (client, held) = configured(&grants, SECRET);
    for (media_type, body, received) in [
        (
            FORM,
            format!("id=a&secret={held}"),
            "id=a&secret=correct+horse%26battery%22",
        ),
        (
            JSON,
            json!({"secret": held}).to_string(),
            r#"{"secret":"correct horse\u0026battery\""}"#,
        ),
    ] {
        let response = client
            .plan(post(&issuer, "/token", media_type, body))
            .await
            .unwrap();
        assert!(issuer.requests().last().unwrap().ends_with(received));
        let tokens: Value = serde_json::from_slice(&response.body).unwrap();
        assert!(!tokens.to_string().contains(TOKEN) && !tokens.to_string().contains("to-renew"));
        let [access, refresh] =
            ["access_token", "refresh_token"].map(|name| tokens[name].as_str().unwrap());

        client
            .plan(api.get().header("x-token", access))
            .await
            .unwrap();
        assert!(
            api.requests()
                .last()
                .unwrap()
                .contains(&format!("eyJhbGci.eyJleHAi.{TOKEN}"))
        );
        client
            .plan(post(
                &issuer,
                "/token",
                FORM,
                format!("refresh_token={refresh}"),
            ))
            .await
            .unwrap();
        assert!(
            issuer
                .requests()
                .last()
                .unwrap()
                .ends_with("=a-token-to-renew-with")
        );
        assert_fails(
            client.plan(api.get().header("x-note", access)).await,
            ErrorCode::Denied,
            "a token that was issued",
        );
    }
    let sent = issuer.requests().len();
    for request in [
        api.get().header("x-token", &held),
        post(&issuer, "/token", FORM, format!("user={held}")),
        post(
            &issuer,
            "/token",
            FORM,
            format!("secret={held}&secret={held}"),
        ),
        post(&issuer, "/token/../notes", FORM, format!("secret={held}")),
        post(&issuer, "/token?store=1", FORM, format!("secret={held}")),
        post(
            &issuer,
            "/token",
            FORM,
            format!("secret={held}&_method=PUT"),
        ),
        post(&issuer, "/token", "text/plain", format!("secret={held}")),
    ] {
        assert_fails(client.apply(request).await, ErrorCode::Denied, "");
    }
    assert_eq!(issuer.requests().len(), sent);
}

#[tokio::test]
async fn a_login_whose_token_is_not_found_is_withheld() {
    for body in [
        format!("<token>{TOKEN}</token>"),
        json!({"result": TOKEN}).to_string(),
    ] {
        let server = Server::plain(&[Answer::new(200, "", body.as_bytes())]).await;
        let (client, held) = configured(
            &[grant(
                &server,
                &json!({"login": "POST /token", "field": "secret"}),
            )],
            SECRET,
        );
        assert_fails(
            client
                .plan(post(&server, "/token", FORM, format!("secret={held}")))
                .await,
            ErrorCode::Denied,
            "is withheld",
        );
    }
}

#[tokio::test]
async fn a_rejected_signature_is_explained_but_a_challenge_passes() {
    let server = Server::plain(&[Answer::status(401)]).await;
    let (client, _) = configured(
        &[grant(&server, &json!({"header": "Authorization"}))],
        SECRET,
    );
    assert_eq!(client.plan(server.get()).await.unwrap().status, 401);
    assert_fails(
        client
            .plan(server.get().header("authorization", "HMAC 3fa9"))
            .await,
        ErrorCode::Denied,
        "a signature",
    );
}

#[test]
fn a_component_gets_a_placeholder_in_the_variable_of_its_credential() {
    let environment = Environment::from_iter([("TOKEN", TOKEN)]);
    let value = |credential: Value, env: &[&str]| {
        let client = Client::new(
            json!({"env": env, "net": [{"host": "api.example.com", "credential": credential}]}),
        );
        client
            .egress
            .variables(&environment)
            .remove("TOKEN")
            .unwrap()
    };
    assert_eq!(
        value(json!({"bearer": {"env": "TOKEN"}}), &[]),
        crate::egress::PLACEHOLDER_MARK
    );
    assert_eq!(
        value(json!({"bearer": {"env": "TOKEN"}}), &["TOKEN"]),
        TOKEN
    );
    let bound = json!({"placeholder": {"env": {"TOKEN": {"header": "Authorization"}}}});
    assert_eq!(value(bound, &["TOKEN"]), "77286752234653aaaaab");
}

#[tokio::test]
async fn no_part_of_a_password_with_a_colon_is_revealed() {
    let password = "before:after";
    let server = Server::plain(&[Answer::new(200, "", password.as_bytes())]).await;
    let (client, held) = configured(
        &[grant(&server, &json!({"header": "Authorization"}))],
        password,
    );
    assert!(!held.contains("before") && !held.contains("after"));
    let header = format!("Basic {}", basic_token("ann", &held));
    let response = client
        .plan(server.get().header("authorization", &header))
        .await
        .unwrap();
    assert!(server.requests()[0].contains(&basic_token("ann", password)));
    assert!(!String::from_utf8(response.body).unwrap().contains("before"));
    let stored = server
        .get()
        .header("x-note", held.split_once(':').unwrap().0);
    assert_fails(
        client.apply(stored).await,
        ErrorCode::Denied,
        "cannot replace it",
    );
}

#[tokio::test]
async fn a_user_name_follows_its_password_into_a_login() {
    let server = Server::plain(&[Answer::new(
        200,
        "",
        br#"{"access_token": "issued-for-this-login"}"#,
    )])
    .await;
    let log_in = async |place: Value| {
        let (client, held) = configured(&[grant(&server, &place)], &format!("ann:{TOKEN}"));
        let form = format!("name={}", held.replace(':', "&word="));
        client.plan(post(&server, "/login", FORM, form)).await
    };
    assert_fails(
        log_in(json!({"header": "Authorization"})).await,
        ErrorCode::Denied,
        r#"login: "POST /login", field: "word""#,
    );
    log_in(json!({"login": "POST /login", "field": "word"}))
        .await
        .unwrap();
    assert!(server.requests()[0].contains(&format!("name=ann&word={TOKEN}")));
}

#[tokio::test]
async fn the_advice_for_a_login_takes_the_secret_from_the_host_that_was_guessed() {
    let issuer = Server::plain(&[Answer::status(200)]).await;
    let api = Server::plain(&[Answer::status(200)]).await;
    let grants = [&issuer, &api].map(|server| grant(server, &json!({"header": "Authorization"})));
    let (client, held) = configured(&grants, SECRET);
    let login = post(&issuer, "/token", FORM, format!("secret={held}"));
    let advice = client.plan(login).await.unwrap_err().message;
    assert!(
        advice.contains(r#"{token_header: "Authorization"}"#) && !advice.contains("{header:"),
        "{advice}"
    );
}
