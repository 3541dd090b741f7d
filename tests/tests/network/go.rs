//! The requests of Terraform's providers that were built as components.

use pravo_tests::support::binaries;

use super::*;

/// An initialised root in which `$trace` is the component of `test/NAME`, with these grants of
/// hosts.
fn project(name: &str, net: &str) -> Option<Sandbox> {
    let project = Sandbox::new();
    project.write(
        "provider.wasm",
        std::fs::read(binaries::component(name)?).unwrap(),
    );
    project.write("ca.pem", CERTIFICATE.cert.pem());
    let fields = format!(r#"$source: "file:provider.wasm", region: "here", $allow: {{{net}}}"#);
    project.write(
        "trace.cue",
        format!(
            "package demo\nimport p \"pravo.dev/providers/test/{name}\"\n$trace: p.#Provider & \
             {{{fields}}}\n"
        ),
    );
    run(&project, "init --approve", &[]).exits(0);
    Some(project)
}

fn probe(project: &Sandbox, request: &str) -> Ran {
    specify(
        project,
        &format!(r#"probe: $trace.#Data.trace_probe & {{try: "http {request}"}}"#),
    );
    run(project, "apply --auto-approve", &[])
}

#[test]
fn the_host_adds_the_credential_and_a_plan_only_reads() {
    let (server, other) = (Server::service("https"), Server::service("https"));
    let Some(project) = project("framework", &grant(&server.host, BEARER)) else {
        return;
    };
    probe(&project, &format!("GET {}/echo", server.url)).exits(0);
    assert_eq!(
        server.take(),
        [format!("GET /echo HTTP/2.0 Bearer {TOKEN}")]
    );
    let seen = run(&project, "output probe.result --raw", &[]).stdout;
    assert_eq!(
        seen.trim(),
        "200 OK, text/plain, GET /echo HTTP/2.0 Bearer PRAVOPLACEHOLDER*****"
    );

    probe(&project, &format!("DELETE {}/echo", server.url))
        .exits(1)
        .says(&["reads"]);
    probe(&project, &format!("GET {}/echo", other.url))
        .exits(1)
        .says(&["$allow: net"]);
    probe(
        &project,
        &format!("GET {}/echo#another-account", server.url),
    )
    .exits(1)
    .says(&["sends its own authorization header"]);
    assert_eq!([server.take(), other.take()].concat(), [""; 0]);
}

#[test]
fn the_authorities_of_a_transport_are_used() {
    let server = Server::service("https");
    let Some(project) = project(
        "framework",
        &format!(r#"net: [{{host: "{}", private: true}}]"#, server.host),
    ) else {
        return;
    };
    probe(&project, &format!("GET {}/echo", server.url))
        .exits(1)
        .says(&["unknown authority"]);
    probe(
        &project,
        &format!("GET {}/redirect?/echo ca.pem", server.url),
    )
    .exits(0);
    assert_eq!(
        server.take(),
        [
            "GET /redirect HTTP/2.0 Bearer placeholder",
            "GET /echo HTTP/2.0 Bearer placeholder"
        ]
    );
}

/// The plan for `shapes` contradicts its configuration in `text` and `flag`, and `settings` is a
/// block that occurs once.
#[test]
fn a_provider_on_the_old_sdk_writes_in_an_apply_and_converges() {
    let server = Server::service("https");
    let Some(project) = project("sdk", &grant(&server.host, BEARER)) else {
        return;
    };
    let object = format!(
        r#"object: $trace.#Resource.trace_object & {{name: "a", behavior: "post {}/new"}}"#,
        server.url
    );
    specify(
        &project,
        &(object
            + "\nshapes: $trace.#Resource.trace_shapes & {text: \"LOUD\", settings: zone: \"z\"}"),
    );
    let applied = run(&project, "apply --auto-approve", &[]).exits(0).stdout;
    assert!(applied.contains(r#"= "loud""#), "{applied}");
    assert_eq!(
        server.take(),
        [format!("POST /new HTTP/2.0 Bearer {TOKEN}")]
    );
    run(&project, "plan --refresh=all --detailed-exitcode", &[]).exits(0);
    run(&project, "destroy --auto-approve", &[]).exits(0);
}

#[test]
fn an_object_is_not_forgotten_because_a_request_failed() {
    let server = Server::service("https");
    let Some(project) = project("sdk", &grant(&server.host, BEARER)) else {
        return;
    };
    specify(
        &project,
        &format!(
            r#"object: $trace.#Resource.trace_object & {{name: "a", behavior: "locate {}/echo"}}"#,
            server.url
        ),
    );
    run(&project, "apply --auto-approve", &[]).exits(0);
    for command in [
        "apply --auto-approve --refresh=all",
        "destroy --auto-approve --refresh=false",
    ] {
        run(&project, command, &[("API_TOKEN", "")])
            .exits(1)
            .says(&[
                "reports that the object is gone, but its request failed",
                "API_TOKEN",
            ]);
        assert!(
            run(&project, "state list", &[])
                .exits(0)
                .stdout
                .contains("object")
        );
    }
    run(&project, "plan --refresh=all --detailed-exitcode", &[]).exits(0);
    run(&project, "destroy --auto-approve", &[]).exits(0);
}

#[test]
fn a_create_that_fails_after_a_write_is_held_back() {
    let server = Server::service("https");
    let Some(project) = project("sdk", &grant(&server.host, BEARER)) else {
        return;
    };
    specify(
        &project,
        &format!(
            r#"object: $trace.#Resource.trace_object & {{name: "a", behavior: "post-and-fail {}/new"}}"#,
            server.url
        ),
    );
    run(&project, "apply --auto-approve", &[]).exits(1).says(&[
        "Failed after a request",
        "the outcome for object is unknown",
    ]);
    run(&project, "apply --auto-approve", &[])
        .exits(1)
        .says(&["the object may exist"]);
    assert_eq!(server.take().len(), 1);
}

#[test]
fn changes_are_applied_one_at_a_time() {
    let Some(project) = project("sdk", "") else {
        return;
    };
    specify(
        &project,
        r#"for n in ["a", "b", "c"] {(n): $trace.#Resource.trace_object & {name: n}}"#,
    );
    let output = run(&project, "apply --auto-approve", &[]).exits(0).stdout;
    let pair = [": Creating...", ": Creation complete"];
    let events: Vec<&str> = output
        .lines()
        .filter_map(|line| pair.into_iter().find(|event| line.contains(event)))
        .collect();
    assert_eq!(events, pair.repeat(3), "{output}");
}

/// The engine's tests show, on a simulated clock, that the other changes never start.
#[test]
fn a_kill_leaves_only_the_change_in_progress_in_doubt() {
    let Some(project) = project("sdk", "") else {
        return;
    };
    let objects = r#"for n in ["a", "b", "c"] {(n): $trace.#Resource.trace_object & {name: n, behavior: "hang"}}"#;
    specify(&project, &format!("$trace: log: \"log\"\n{objects}"));
    let mut apply = project
        .command("apply --auto-approve")
        .stdout(std::process::Stdio::null())
        .spawn()
        .unwrap();
    while project.read("log").is_none_or(|log| log.is_empty()) {
        assert_eq!(apply.try_wait().unwrap(), None, "the apply has ended early");
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    apply.kill().and_then(|()| apply.wait()).unwrap();
    assert_eq!(project.read("log").as_deref(), Some("waiting\n"));
    let plan = run(&project, "plan", &[]).exits(1);
    assert_eq!(
        plan.stderr.matches("the object may exist").count(),
        1,
        "{}",
        plan.stderr
    );
}
