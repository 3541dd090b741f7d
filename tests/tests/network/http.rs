use super::*;

/// The output `shown` after a request with these headers.
fn shown(project: &Sandbox, url: &str, headers: &str, expression: &str) -> String {
    specify(
        project,
        &format!(
            "page: $http.#Data.http & {{url: {url:?}, request_headers: {{{headers}}}}}\nshown: \
             page.{expression}"
        ),
    );
    run(project, "apply --auto-approve", &[]).exits(0);
    run(project, "output --raw shown", &[])
        .exits(0)
        .stdout
        .trim()
        .to_owned()
}

#[test]
fn a_body_stays_encoded_if_the_user_asked_for_the_encoding() {
    let server = Server::service("http");
    let project = project(&grant(&server.host, ""));
    let body = |headers| {
        shown(
            &project,
            &format!("{}/gzip", server.url),
            headers,
            "response_body_base64",
        )
    };
    assert_eq!(body(""), "aGk=");
    assert!(body(r#""Accept-Encoding": "gzip""#).starts_with("H4sI"));
}

#[test]
fn a_host_header_is_sent_over_http_1() {
    let server = Server::service("https");
    let project = project(&grant(&server.host, "").replace("[", r#"["site.invalid", "#));
    assert_eq!(
        shown(&project, &server.url, "", "response_body"),
        "GET / HTTP/2.0"
    );
    assert_eq!(
        shown(
            &project,
            &server.url,
            r#"Host: "site.invalid""#,
            "response_body"
        ),
        "GET / HTTP/1.1"
    );
}
