//! `pravo provider test` with cargo, on a provider that uses the network.

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::repository;

use super::*;

#[test]
fn a_scenario_is_recorded_and_played_back_without_server_or_token() {
    let (server, source) = (Server::service("https"), Sandbox::new());
    source
        .pravo(&format!(
            "provider new example/pages --sdk {}",
            repository().join("sdk").display()
        ))
        .exits(0);
    source.write(
        "pages/Cargo.lock",
        std::fs::read(repository().join("Cargo.lock")).unwrap(),
    );
    source.write("pages/src/lib.rs", include_str!("../../guests/pages.rs"));
    source.write("pages/scenarios/one/ca.pem", CERTIFICATE.cert.pem());
    let (allow, url) = (grant(&server.host, BEARER), format!("{}/home", server.url));
    let test = |fields: &str, options: &str, token: &str| {
        let specification = format!(
            r#"package demo
import "pravo.dev/providers/example/pages"
$pages: pages.#Provider & {{$source: "file:provider.wasm", $allow: {allow}}}
home: $pages.#Resource.page & {{url: "{url}", {fields}}}"#
        );
        source.write("pages/scenarios/one/main.cue", specification);
        let mut command = source.command(&format!("provider test pages {options}"));
        guest::outside_of_cargo(&mut command);
        Ran::from(
            command
                .env("API_TOKEN", token)
                .output()
                .expect("pravo starts"),
        )
    };
    test(r#"text: "a""#, "", "")
        .exits(1)
        .says(&["apply.jsonl", "--record"]);
    test(r#"text: "a""#, "--record", TOKEN)
        .exits(0)
        .says(&["cannot tell whether home was deleted"]);
    assert_eq!(
        server.take(),
        ["PUT", "DELETE"].map(|method| format!("{method} /home HTTP/2.0 Bearer {TOKEN}"))
    );
    assert!(
        !source
            .read("pages/scenarios/one/apply.jsonl")
            .unwrap()
            .contains(TOKEN)
    );

    let played = test(r#"text: "a""#, "", "").exits(0).stdout;
    assert!(played.contains("scenario one: ok"), "{played}");
    test(r#"text: "b""#, "", "")
        .exits(1)
        .says(&["the recording has no request to this URL with this body"]);
    test(r#"text: "a", keep: true"#, "", "")
        .exits(1)
        .says(&["recorded, but not sent", &format!("DELETE {url}")]);
    assert!(server.take().is_empty());

    let first = source.read("pages/scenarios/one/main.cue").unwrap();
    let update = |text: &str| {
        source.write(
            "pages/scenarios/one/updates/1-edit/main.cue",
            first.replace(r#"text: "a", keep: true"#, text),
        )
    };
    update(r#"text: "b""#);
    test(r#"text: "a""#, "--record", TOKEN).exits(0);
    assert_eq!(
        server.take(),
        ["PUT", "DELETE", "PUT", "DELETE"]
            .map(|method| format!("{method} /home HTTP/2.0 Bearer {TOKEN}"))
    );
    test(r#"text: "a""#, "", "").exits(0);
    update(r#"text: "c""#);
    test(r#"text: "a""#, "", "")
        .exits(1)
        .says(&["one/updates/1-edit fails at pravo apply"]);
    assert!(server.take().is_empty());
    update(r#"txet: "c""#);
    test(r#"text: "a""#, "--record", TOKEN)
        .exits(1)
        .says(&["one/updates/1-edit fails at pravo", "txet"]);
    assert_eq!(
        server.take(),
        ["PUT", "DELETE"].map(|method| format!("{method} /home HTTP/2.0 Bearer {TOKEN}")),
        "an object is left"
    );

    let project = Sandbox::with(&source.read("pages/scenarios/one/main.cue").unwrap());
    project.write(
        "provider.wasm",
        std::fs::read(
            played
                .lines()
                .find_map(|line| line.strip_prefix("component "))
                .unwrap(),
        )
        .unwrap(),
    );
    files_are_read_only_in_a_plan(&project);
}

fn files_are_read_only_in_a_plan(project: &Sandbox) {
    assert!(
        !run(project, "init --approve", &[])
            .exits(0)
            .stdout
            .contains("may send any request to *.pages.invalid on ports 80 and 443 (approved)")
    );
    run(project, "plan", &[("PRAVO_APPROVALS", "pravo.lock")]).exits(0);
    assert_eq!(project.read("draft"), None);
    run(project, "plan", &[]).exits(0).says(&["`write draft`"]);
    assert_eq!(project.read("draft"), None);
}
