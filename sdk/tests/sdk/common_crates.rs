//! The features for `anyhow` and `http`.

use anyhow::Context as _;
use pravo_sdk::http::{Error, ErrorCode, Request, Response};
use pravo_sdk::testing::with_server;
use pravo_sdk::{Diagnostic, DiagnosticExt, Diagnostics};

#[test]
fn an_error_of_anyhow_keeps_its_causes() {
    let failed = "x"
        .parse::<u16>()
        .context("the port is wrong")
        .context("Cannot create the server");
    assert_eq!(
        Diagnostics::from(failed.unwrap_err()),
        Diagnostic::error(
            "Cannot create the server",
            "Caused by: the port is wrong\nCaused by: invalid digit found in string"
        )
        .into()
    );
}

#[test]
fn the_errors_of_the_sdk_pass_through_anyhow() {
    let denied = Error::new(ErrorCode::Denied, "no");
    assert_eq!(
        Diagnostics::from(anyhow::Error::from(denied.clone())),
        denied.into()
    );

    let taken = Diagnostics::from(Diagnostic::error("Taken", "Rename it.").at_attribute("name"));
    let wrapped = || anyhow::Error::from(taken.clone());
    assert_eq!(Diagnostics::from(wrapped()), taken);
    assert_eq!(
        Diagnostics::from(wrapped().context("Cannot create it")),
        Diagnostic::error("Cannot create it", "Caused by: Taken: Rename it.")
            .at_attribute("name")
            .into()
    );
}

#[test]
fn an_author_can_still_convert_an_error_of_their_own() {
    #[derive(Debug, thiserror::Error)]
    #[error("quota")]
    struct QuotaError;

    impl From<QuotaError> for Diagnostics {
        fn from(_: QuotaError) -> Self {
            Diagnostic::error("Own", "").into()
        }
    }
    assert_eq!(Diagnostics::from(QuotaError).0[0].summary, "Own");
}

#[test]
fn a_request_of_the_http_crate_is_sent_and_answered() {
    let request = http::Request::post("https://api.example/things?a=1")
        .header("x-tag", "a")
        .header("x-tag", "ü".as_bytes())
        .body("text")
        .unwrap();
    let server = |request: &Request| {
        let expected = Request::post("https://api.example/things?a=1")
            .header("x-tag", "a")
            .header("x-tag", "ü")
            .body("text");
        assert_eq!(request, &expected);
        let answer = http::Response::builder()
            .status(409)
            .header("link", "1")
            .header("link", "ü".as_bytes());
        answer.body("taken").unwrap().try_into()
    };
    let response = with_server(server, || pravo_sdk::http::send(request)).unwrap();
    assert_eq!(response.status(), 409);
    assert_eq!(response.headers().get_all("link").iter().count(), 2);
    assert_eq!(response.body(), b"taken");
}

#[test]
fn a_request_survives_the_conversion_in_both_directions() {
    for request in [
        Request::get("https://api.example/"),
        Request::put("https://api.example/a?b=c").json(&[1, 2]),
    ] {
        let converted = http::Request::try_from(request.clone()).unwrap();
        assert_eq!(Request::try_from(converted), Ok(request));
    }
}

#[test]
fn what_cannot_be_converted_is_an_error() {
    for request in [
        Request::get("https://api.example/").save_to("file"),
        Request::get("https://api.example/a b"),
        Request::get("https://api.example/").header("a b", "c"),
    ] {
        let error = http::Request::try_from(request).unwrap_err();
        assert_eq!(error.code, ErrorCode::Invalid);
    }

    let binary_header = http::Request::get("https://api.example/").header("a", &b"\xff"[..]);
    let error = Request::try_from(binary_header.body("").unwrap()).unwrap_err();
    assert_eq!(error.message, "the header a is not UTF-8");
    assert!(http::Response::try_from(Response::new(7)).is_err());
}
