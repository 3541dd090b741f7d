//! Grants for a service whose address, users and certificates differ from team to team.

use pravo_tests::support::registry::Registry;

use super::*;
use crate::network::servers::CERTIFICATE;

const FETCH: &str = r#"a: LOOK & {strict: true, steps: ["GET URL/"]}"#;

#[test]
fn a_user_name_can_come_from_a_variable() {
    let probe = Probe::new(FETCH);
    probe.grant(r#"$allow: net: [{host: env: "PROBE_SERVER", credential: basic: {user: env: "NAME", password: env: "WORD"}}]"#);
    probe
        .run(INIT)
        .exits(0)
        .prints(&["the user name from the environment variable NAME"]);
    probe
        .run_with("plan", &[("NAME", "ann"), ("WORD", "pw")])
        .exits(0);
    assert!(probe.service.take()[0].contains("Basic YW5uOnB3"));
    probe
        .run_with("plan", &[("WORD", "pw")])
        .exits(1)
        .says(&["cannot get the user name from the environment variable NAME"]);
}

#[test]
fn a_host_from_a_variable_is_pinned_and_is_part_of_the_location() {
    let (probe, other) = (Probe::new("a: JOB & {steps: []}"), Server::service("http"));
    let elsewhere = [("PROBE_SERVER", other.url.as_str())];
    probe
        .run_with(INIT, &[("PROBE_SERVER", "")])
        .exits(0)
        .says(&["PROBE_SERVER is not set"]);
    probe.run(INIT).exits(0).prints(&[&probe.service.host]);
    probe
        .run_with("plan", &elsewhere)
        .exits(1)
        .says(&[&other.host, "was not approved"]);

    probe.run(APPLY).exits(0);
    probe.run_with(INIT, &elsewhere).exits(0);
    for line in ["plan", "destroy --auto-approve"] {
        probe.run_with(line, &elsewhere).says(&["--relocate"]);
    }
    probe.run("plan --detailed-exitcode").exits(0);
    probe.grant("$allow: net: []");
    probe.run("init --prune").exits(0);
    probe.run("destroy --auto-approve").exits(0);
}

#[test]
fn adding_an_authority_does_not_drop_the_credential_silently() {
    let probe = Probe::with_scheme("https", FETCH);
    probe.write("ca.pem", CERTIFICATE.cert.pem());
    probe.run(INIT).exits(0);
    let unknown = probe
        .run("plan")
        .exits(1)
        .says(&["unknown authority"])
        .stderr;
    probe.grant(r#"$allow: net: [{host: env: "PROBE_SERVER", authority: file: "ca.pem"}]"#);
    let dropped = probe
        .run(INIT)
        .exits(0)
        .prints(&["its credential is not sent"])
        .stdout;
    for advice in [unknown, dropped] {
        assert!(!probe.follow(&advice).stdout.contains("is not sent"));
        probe.run("plan").exits(0);
        assert!(probe.service.take()[0].contains("Bearer"));
    }
}

#[test]
fn the_advice_for_a_second_host_keeps_the_first() {
    let other = Server::service("http");
    let probe = Probe::new(&format!(
        r#"{FETCH}, b: LOOK & {{strict: true, steps: ["GET {}/"]}}"#,
        other.url
    ));
    probe.run(INIT).exits(0);
    probe.follow(&probe.run("plan").exits(1).stderr);
    probe.service.take();
    probe.run("plan").exits(0);
    assert!(probe.service.take()[0].contains("Bearer") && !other.take()[0].contains("Bearer"));
}

#[test]
fn a_published_component_can_be_inspected_before_it_is_approved() {
    let Some(registry) = Registry::start() else {
        return;
    };
    let variables = std::collections::BTreeMap::from_iter(registry.variables());
    let (probe, repository) = (
        Probe::new(""),
        format!("oci://{}/test/probe", variables["REGISTRY"]),
    );
    let login = Vec::from_iter(
        variables
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str())),
    );
    let run = |line: &str| probe.run_with(line, &login);
    let published = run(&format!("provider publish probe.wasm --to {repository}"))
        .exits(0)
        .stdout;
    let digest = published.trim().rsplit_once('@').unwrap().1;
    let inspect = |end: &str| run(&format!("provider inspect {repository}{end}"));
    for end in ["", ":0.1.0", &format!("@{digest}")] {
        inspect(end)
            .exits(0)
            .prints(&["may read the environment variable DEPLOY_KEY", "probe_job"]);
    }
    inspect(":9.9.9").exits(1).says(&["has nothing at"]);
    assert_eq!(probe.read("pravo.lock"), None);
}
