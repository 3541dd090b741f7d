use super::*;

#[test]
fn what_a_component_gets_beyond_its_grants() {
    let (own, other) = (Server::service("http"), Server::service("http"));
    let project = project(&format!(
        r#"net: [{{host: "{}", private: true}}, "localhost:{}"]"#,
        own.host, other.port
    ));
    let refusals = [
        (
            "another host",
            format!("http://localhost:{}/", own.port),
            "",
        ),
        ("another port", other.url.clone(), ""),
        (
            "an address behind a granted name",
            format!("http://localhost:{}/", other.port),
            "",
        ),
        (
            "a redirect away",
            format!("{}/redirect?{}/away", own.url, other.url),
            "",
        ),
        ("a body without end", format!("{}/endless", own.url), ""),
        (
            "a write during a plan",
            format!("{}/things", own.url),
            r#"method: "POST""#,
        ),
        (
            "a method override",
            own.url.clone(),
            r#"request_headers: "X-HTTP-Method-Override": "DELETE""#,
        ),
        (
            "an upgrade",
            own.url.clone(),
            r#"request_headers: Upgrade: "websocket""#,
        ),
    ];
    let refusals = refusals.map(|(case, url, fields)| {
        fetch(&project, &url, fields);
        let errors = run(&project, "plan", &[]).exits(1).errors();
        format!(
            "{case}\n{}\n",
            errors
                .lines()
                .find(|line| line.contains("T http://"))
                .expect(&errors)
        )
    });
    let text = refusals
        .concat()
        .replace(&own.port.to_string(), "OWN")
        .replace(&other.port.to_string(), "OTHER");
    insta::assert_snapshot!(text.replace(" ::1 ", " 127.0.0.1 "));
    assert_eq!(
        own.take(),
        ["GET /redirect HTTP/1.1", "GET /endless HTTP/1.1"]
    );
    assert!(other.take().is_empty());
}

#[test]
fn a_stated_read_is_sent_once_it_is_approved() {
    let server = Server::service("http");
    let project = project(&grant(&server.host, ""));
    declare(
        &project,
        "http",
        &format!(
            r#"$allow: {{{}, reads: ["POST /search?dry=true"]}}"#,
            grant(&server.host, "")
        ),
    );
    let search = |query: &str| {
        fetch(
            &project,
            &format!("{}/search?{query}", server.url),
            r#"method: "POST""#,
        );
        run(&project, "plan", &[])
    };
    search("dry=true").exits(1).says(&[
        "may send POST /search?dry=true even during a plan",
        "pravo init",
    ]);
    assert!(
        run(&project, "init", &[])
            .exits(1)
            .stdout
            .contains("  may send POST /search?dry=true even during a plan (not approved yet)")
    );
    run(&project, "init --approve", &[]).exits(0);
    search("dry=true&dry=false")
        .exits(1)
        .says(&["only reads are sent before the apply"]);
    search("dry=true").exits(0);
    assert_eq!(server.take(), ["POST /search HTTP/1.1"]);
}

#[test]
fn the_grants_that_a_plan_needs_are_enough_for_it() {
    let server = Server::service("https");
    let wide = grant(&server.host, BEARER).replace('[', r#"["unused.invalid", "#);
    let project = project(&format!(
        r#"{wide}, reads: ["POST /search", "POST /unused"]"#
    ));
    fetch(
        &project,
        &format!("{}/search", server.url),
        r#"method: "POST""#,
    );
    let printed = run(&project, "grants", &[]).exits(0).stdout;
    let host = format!(
        r#"{{host: "{}", private: true, authority: {{file: "ca.pem"}}, credential: {{bearer: {{env: "API_TOKEN"}}}}}}"#,
        server.host
    );
    assert_eq!(
        printed,
        format!(
            "// $http sent 1 request.\n$allow: {{\n\tnet: [\n\t\t{host},\n\t]\n\treads: \
             [\n\t\t\"POST /search\",\n\t]\n}}\n"
        )
    );
    let document: serde_json::Value =
        serde_json::from_str(&run(&project, "grants --json", &[]).exits(0).stdout).unwrap();
    assert_eq!(
        document["instances"][0]["allow"]["reads"],
        serde_json::json!(["POST /search"])
    );

    declare(&project, "http", &printed);
    run(&project, "plan", &[]).exits(0);
    fetch(
        &project,
        &format!("{}/unused", server.url),
        r#"method: "POST""#,
    );
    assert_eq!(
        run(&project, "grants", &[])
            .exits(1)
            .says(&[r#"reads: ["POST /search", "POST /unused"]"#])
            .stdout,
        ""
    );
}

#[test]
fn a_wildcard_that_the_manifest_does_not_state_is_not_approved() {
    let project = Sandbox::new();
    declare(&project, "http", r#"$allow: net: ["*.api.invalid"]"#);
    run(&project, "init --approve", &[])
        .exits(1)
        .says(&["its manifest does not declare this wildcard"]);
    assert_eq!(project.read("pravo.lock"), None);
}
